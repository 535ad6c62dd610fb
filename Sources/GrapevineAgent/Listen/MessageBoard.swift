// The latest messages and gaps of an agent, for listeners that each read at their own pace.
//
// All listeners share one bounded list. The node's thread appends to it and never waits. A listener that
// falls behind the oldest entry is notified of how many messages it missed, and of the gaps among them.
// A listener that has read everything has no place in the list, so messages of other topics cost it nothing.

import GrapevineControl
import Grapevine
import GrapevineCore
import GrapevineTransport
import Synchronization

/// Messages and gaps that are kept for listeners.
final class MessageBoard: Sendable {
  /// The next entries for a listener.
  struct News: Sendable {
    /// Messages that were dropped before these, because the listener had not read them for too long.
    var missed = 0
    var entries: [BoardEntry] = []
  }

  fileprivate struct Listener {
    /// The number of the next entry to look at; nil while no entry is for it.
    var place: Int?
    let signal: Signal = Signal()
    /// Entries that precede those of the board.
    var opening: ArraySlice<BoardEntry> = []
    var missed = 0
    /// The gaps that were dropped before it read them, as one.
    var droppedGaps: MessageLoss?
    /// The subscribed topics; without any, those of the agent and messages without a topic.
    var topics: Set<String>
    /// Whether it receives only as much as people can read.
    var isBrief: Bool

    /// Its keys in `State.audiences`.
    var audiences: [String?] { topics.isEmpty ? [nil] : Array(topics) }

    /// Whether an entry is for it. Every gap is: nobody knows the topic of a lost message.
    func hears(_ entry: BoardEntry, own: Set<String>) -> Bool {
      guard let message = entry.message else { return true }
      guard let topic = message.topic else { return topics.isEmpty }
      return (topics.isEmpty ? own : topics).contains(topic)
    }
  }

  /// Wakes the task of one listener.
  fileprivate final class Signal: Sendable {
    private struct State: ~Copyable, WaitedFor {
      var isRaised: Bool = false
      var waiters: Waiters<Bool> = Waiters()
    }

    private let state: Mutex<State> = Mutex(State())

    func raise() {
      let waiter: UnsafeContinuation<Bool, Never>? = state.withLock { state in
        state.isRaised = state.waiters.isEmpty
        return state.waiters.takeFirst()
      }
      waiter?.resume(returning: true)
    }

    /// Waits for the signal; returns false when the task is cancelled.
    nonisolated(nonsending) func wait() async -> Bool {
      await state.wait(cancelled: false) { exchange(&$0.isRaised, with: false) ? true : nil }
    }
  }

  fileprivate struct State: ~Copyable {
    var entries = FrontQueue<BoardEntry>()
    /// The numbers of the first entry and of the next one.
    var first = 0
    var next = 0
    var weight = 0
    /// The entry whose weight does not count: the heaviest long message.
    var exempt: (number: Int, weight: Int)?
    var record: RunRecord
    /// The topics of the agent itself.
    var own: Set<String> = []
    var listeners: [Int: Listener] = [:]
    /// The listeners of each topic; under nil, those without topics.
    var audiences: [String?: Set<Int>] = [:]
    /// The listeners that have a place.
    var behind: Set<Int> = []
    /// The signals to raise once the lock is released.
    var woken: [Signal] = []
    var lastListener = 0
    var isFinished = false
    var samples = LeakyBucket()
  }

  /// The most bytes that are buffered besides one long message. Chosen here: half a minute of 1,000
  /// short messages a second.
  static let byteLimit = 16 << 20
  /// The least length of that message. Ordered messages wait for it, and would evict it as they all arrive at once. Chosen here.
  fileprivate static let longMessage: Int = 1 << 20
  /// The most entries and bytes that a listener receives in one batch of at least one entry. Chosen here: as
  /// much as a socket accepts at once.
  private static let newsLimit = (entries: 256, bytes: 64 << 10)

  private let state: Mutex<State>
  private let byteLimit: Int

  init(byteLimit: Int = MessageBoard.byteLimit, record: RunRecord = RunRecord()) {
    self.byteLimit = byteLimit
    state = Mutex(State(record: record))
  }

  /// The topics of the agent itself, which listeners without topics receive.
  var ownTopics: Set<String> {
    get { state.withLock { $0.own } }
    set { state.withLock { $0.own = newValue } }
  }

  /// Adds messages, and returns at once. Those that nobody would read are only counted, and not made.
  func post(count: Int, _ message: (_ index: Int) -> HeardMessage) {
    for index in 0..<count {
      guard change({ $0.admitsNext(orSkips: count - index) }) else { return }
      post(.message(message(index)))
    }
  }

  /// Adds a message or a gap, and returns at once.
  func post(_ content: BoardEntry.Content) {
    change { $0.append(content, byteLimit: byteLimit) }
  }

  /// Changes the state, and wakes the listeners that the change concerns.
  private func change<Result: Sendable>(_ body: (inout State) -> Result) -> Result {
    let (result, woken): (Result, [Signal]) = state.withLock { state in
      (body(&state), exchange(&state.woken, with: []))
    }
    for signal in woken { signal.raise() }
    return result
  }

  /// Begins to listen.
  ///
  /// - Parameters:
  ///   - topics: The topics to receive; without any, those of the agent and messages without a topic.
  ///   - isBrief: Whether the listener receives only as much as people can read.
  ///   - start: Where it begins; nil for now, without a report of earlier messages.
  /// - Returns: The listener's number, and its position unless its first entries are gaps.
  func begin(
    _ topics: Set<String> = [], isBrief: Bool = false, from start: ListenStart? = nil
  ) -> (listener: Int, position: Int?) {
    state.withLock { state in
      var listener: Listener = Listener(topics: topics, isBrief: isBrief)
      var position: Int? = state.record.position
      if let start {
        let own: Set<String> = state.own
        let opening = state.record.opening(from: start) { listener.hears($0, own: own) }
        (listener.opening, position) = (opening.entries[...], opening.position)
      }
      state.lastListener += 1
      state.listeners[state.lastListener] = listener
      for topic in listener.audiences { state.audiences[topic, default: []].insert(state.lastListener) }
      return (state.lastListener, position)
    }
  }

  /// Stops listening.
  func end(_ listener: Int) {
    state.withLock { state in
      for topic in state.listeners.removeValue(forKey: listener)?.audiences ?? [] {
        state.audiences[topic]?.remove(listener)
        if state.audiences[topic]?.isEmpty == true { state.audiences[topic] = nil }
      }
      state.behind.remove(listener)
      state.dropRead()
      guard state.listeners.isEmpty else { return }
      state.entries = FrontQueue()
      (state.first, state.next) = (0, 0)
    }
  }

  /// Waits for a listener's next messages. Returns nil when there will be none, or the task is cancelled.
  nonisolated(nonsending) func next(for listener: Int) async -> News? {
    while !Task.isCancelled {
      let (news, signal): (News?, Signal?) = state.withLock { state in
        (
          state.takeNews(for: listener, Self.newsLimit),
          state.isFinished ? nil : state.listeners[listener]?.signal
        )
      }
      guard news == nil, let signal, await signal.wait() else { return news }
    }
    return nil
  }

  /// Marks the end of the messages, and wakes all waiting listeners.
  func finish() {
    change { state in
      state.isFinished = true
      state.woken = state.listeners.values.map(\.signal)
    }
  }
}

extension MessageBoard.State {
  /// Returns whether anybody may read the next message. If not, it counts that message and those behind it as missed.
  fileprivate mutating func admitsNext(orSkips count: Int) -> Bool {
    if record.isKeeping || listeners.values.contains(where: { !$0.isBrief }) { return true }
    // A copy, since `append` charges the message.
    var trial: LeakyBucket = samples
    if !listeners.isEmpty, trial.payForSample() { return true }
    record.skip(count)
    for id in Array(listeners.keys) { listeners[id]?.missed += count }
    woken = listeners.values.map(\.signal)
    return false
  }

  fileprivate mutating func append(_ content: BoardEntry.Content, byteLimit: Int) {
    let isSample: Bool = if case .message = content { samples.payForSample() } else { true }
    let entry: BoardEntry = record.add(content, isSample: isSample)
    guard !listeners.isEmpty else { return }
    if let message = entry.message {
      if let topic = message.topic { place(audiences[topic] ?? []) }
      if message.topic.map(own.contains) ?? true { place(audiences[nil] ?? []) }
    } else {
      place(listeners.keys)
    }
    guard !behind.isEmpty else { return }
    next = entries.append(entry) + 1
    weight += entry.weight
    if entry.length >= MessageBoard.longMessage, entry.weight > exempt?.weight ?? 0 {
      exempt = (next - 1, entry.weight)
    }
    while weight - (exempt?.weight ?? 0) > byteLimit, next - first > 1 { dropFirst() }
  }

  /// Places idle listeners before the next entry, and wakes them.
  private mutating func place(_ ids: some Sequence<Int>) {
    for id in ids where behind.insert(id).inserted {
      listeners[id]?.place = next
      if let signal = listeners[id]?.signal { woken.append(signal) }
    }
  }

  /// Drops the entries that all listeners have.
  fileprivate mutating func dropRead() {
    while first < next, !behind.contains(where: { listeners[$0]?.place == first }) { dropFirst() }
  }

  /// Drops the oldest entry, and records it for each listener that had not received it.
  fileprivate mutating func dropFirst() {
    guard let entry = entries.popFirst() else { return }
    weight -= entry.weight
    if exempt?.number == first { exempt = nil }
    for id in behind {
      guard let listener = listeners[id], listener.place == first else { continue }
      listeners[id]?.place = first + 1
      if let gap = entry.gap {
        listeners[id]?.droppedGaps = listener.droppedGaps?.merged(with: gap) ?? gap
      } else if listener.hears(entry, own: own) {
        listeners[id]?.missed += 1
      }
    }
    first += 1
  }

  /// Returns the entries that a listener has not received yet; nil when there are none, and it has missed none.
  fileprivate mutating func takeNews(for id: Int, _ limit: (entries: Int, bytes: Int)) -> MessageBoard.News? {
    guard var listener = listeners[id] else { return nil }
    var (news, bytes) = (MessageBoard.News(missed: listener.missed), 0)
    listener.missed = 0
    if let gap = listener.droppedGaps.take() { news.entries.append(BoardEntry(.gap(gap))) }
    while news.entries.count < limit.entries, bytes < limit.bytes, let entry = takeEntry(for: &listener) {
      guard entry.isSample || !listener.isBrief else {
        news.missed += 1
        continue
      }
      news.entries.append(entry)
      bytes += entry.length
    }
    if listener.place == next {
      listener.place = nil
      behind.remove(id)
    }
    listeners[id] = listener
    dropRead()
    return news.entries.isEmpty && news.missed == 0 ? nil : news
  }

  private func takeEntry(for listener: inout MessageBoard.Listener) -> BoardEntry? {
    if let entry = listener.opening.popFirst() {
      // An empty slice still holds its array.
      if listener.opening.isEmpty { listener.opening = [] }
      return entry
    }
    while let place = listener.place, place < next {
      listener.place = place + 1
      if let entry = entries[place], listener.hears(entry, own: own) { return entry }
    }
    return nil
  }
}

extension LeakyBucket {
  /// Charges a message for brief listeners if their rate limit allows it.
  ///
  /// The limit is 200 messages a second, and 200 at once. Chosen here: more than people can read.
  fileprivate mutating func payForSample() -> Bool {
    pay(interval: 5_000_000, burst: 199, now: MonotonicClock.now())
  }
}
