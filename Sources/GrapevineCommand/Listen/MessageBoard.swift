// The latest messages of an agent, for listeners that each read at their own pace.
//
// All listeners share one bounded list. The node's thread appends to it and never waits. A listener that
// falls behind the oldest entry is notified of how many messages it missed.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// Messages that are kept for listeners, as long as there are any.
final class MessageBoard: Sendable {
  /// A message on the board, and its line once a listener has asked for that.
  final class Entry: Sendable {
    let message: HeardMessage
    /// Whether brief listeners receive it too.
    let isSample: Bool
    private let written = Mutex<[UInt8]?>(nil)

    init(_ message: HeardMessage, isSample: Bool = true) {
      (self.message, self.isSample) = (message, isSample)
    }

    /// The line for all listeners; nil until the first of them has made it.
    var line: [UInt8]? {
      get { written.withLock { $0 } }
      set { written.withLock { $0 = newValue } }
    }

    fileprivate var weight: Int { 2 * message.content.count + Self.overhead }
    /// An entry's size in bytes besides its payload, which is stored a second time as a line. Chosen here.
    private static let overhead = 512
  }

  /// The next entries for a listener.
  struct News: Sendable {
    /// Messages that were dropped before these, because the listener had not read them for too long.
    var missed = 0
    var entries: [Entry] = []
  }

  fileprivate struct Listener {
    /// The number of the next entry to look at.
    var place: Int
    var missed = 0
    /// The count of skipped messages at the listener's last notification.
    var skipped: Int
    /// The subscribed topics; an empty one stands for messages without a topic.
    var topics: Set<String>
    /// Whether it receives only as much as people can read.
    var isBrief: Bool

    func hears(_ message: HeardMessage) -> Bool { topics.contains(message.topic ?? "") }
  }

  fileprivate struct State: ~Copyable, WaitedFor {
    var entries = FrontQueue<Entry>()
    /// The numbers of the first entry and of the next one.
    var first = 0
    var next = 0
    var weight = 0
    var listeners: [Int: Listener] = [:]
    var lastListener = 0
    var isFinished = false
    var samples = SampleRate()
    var waiters = Waiters<News?>()
  }

  /// The most bytes that are buffered; a single message may be larger. Chosen here: half a minute of 1,000
  /// short messages a second.
  static let byteLimit = 16 << 20
  /// The most entries and bytes that a listener receives in one batch of at least one entry. Chosen here: as
  /// much as a socket accepts at once.
  private static let newsLimit = (entries: 256, bytes: 64 << 10)

  private let state = Mutex(State())
  private let byteLimit: Int
  /// The end of the pause for brief listeners, in nanoseconds; 0 while any listener wants more.
  private let restsUntil = Atomic<UInt64>(0)
  /// Messages that were skipped during such pauses.
  private let skipped = Atomic<Int>(0)
  /// The pause for brief listeners that have reached their rate. Chosen here: people see no difference, and
  /// the node's thread only reads the clock.
  private static let rest: Nanoseconds = 50_000_000

  init(byteLimit: Int = MessageBoard.byteLimit) { self.byteLimit = byteLimit }

  /// Whether there is a listener for the next message. When all listeners are brief and have enough, it counts as missed.
  var isRead: Bool {
    let end = restsUntil.load(ordering: .relaxed)
    guard end == 0 || MonotonicClock.now().nanoseconds >= end else { return skip() }
    let (isRead, rests) = state.withLock { state in
      guard !state.listeners.isEmpty, state.listeners.values.allSatisfy(\.isBrief), !state.samples.hasRoom()
      else {
        restsUntil.store(0, ordering: .relaxed)
        return (!state.listeners.isEmpty, false)
      }
      restsUntil.store((MonotonicClock.now() + Self.rest).nanoseconds, ordering: .relaxed)
      return (false, true)
    }
    return rests ? skip() : isRead
  }

  private func skip() -> Bool {
    skipped.wrappingAdd(1, ordering: .relaxed)
    return false
  }

  /// Adds a message. Returns at once; without listeners nothing is kept.
  func post(_ message: HeardMessage) {
    let waiting = state.withLock { state -> [UnsafeContinuation<News?, Never>] in
      guard !state.listeners.isEmpty else { return [] }
      let entry = Entry(message, isSample: state.samples.take())
      state.next = state.entries.append(entry) + 1
      state.weight += entry.weight
      while state.weight > byteLimit, state.next - state.first > 1 { state.dropFirst() }
      return state.waiters.takeAll()
    }
    // An empty result makes the waiters check again.
    for one in waiting { one.resume(returning: News()) }
  }

  /// Begins to listen: to messages from now on.
  ///
  /// - Parameters:
  ///   - topics: The topics to receive; an empty one stands for messages without a topic.
  ///   - isBrief: Whether the listener receives only as much as people can read.
  /// - Returns: The listener's number.
  func begin(_ topics: Set<String>, isBrief: Bool = false) -> Int {
    state.withLock { state in
      state.lastListener += 1
      restsUntil.store(0, ordering: .relaxed)
      state.listeners[state.lastListener] = Listener(
        place: state.next, skipped: skipped.load(ordering: .relaxed), topics: topics, isBrief: isBrief)
      return state.lastListener
    }
  }

  /// Stops listening.
  func end(_ listener: Int) {
    state.withLock { state in
      state.listeners[listener] = nil
      guard state.listeners.isEmpty else { return }
      while state.first < state.next { state.dropFirst() }
      state.entries = FrontQueue()
      (state.first, state.next) = (0, 0)
    }
  }

  /// Waits for a listener's next messages. Returns nil when there will be none, or the task is cancelled.
  nonisolated(nonsending) func next(for listener: Int) async -> News? {
    while true {
      let news = await state.wait(cancelled: nil) { state -> News?? in
        let skipped = skipped.load(ordering: .relaxed)
        if let news = state.takeNews(for: listener, Self.newsLimit, skipped: skipped) { return news }
        return state.isFinished ? .some(nil) : nil
      }
      guard let news else { return nil }
      if news.missed > 0 || !news.entries.isEmpty { return news }
    }
  }

  /// Marks the end of the messages, and wakes all waiting listeners.
  func finish() {
    let waiting = state.withLock { state in
      state.isFinished = true
      return state.waiters.takeAll()
    }
    for one in waiting { one.resume(returning: News()) }
  }
}

extension MessageBoard.State {
  /// Drops the oldest entry, and counts it for each listener that had not received it.
  fileprivate mutating func dropFirst() {
    guard let entry = entries.popFirst() else { return }
    weight -= entry.weight
    for (id, listener) in listeners where listener.place <= first {
      listeners[id]?.place = first + 1
      if listener.hears(entry.message) { listeners[id]?.missed += 1 }
    }
    first += 1
  }

  /// Returns the entries that a listener has not received yet; nil when there are none.
  fileprivate mutating func takeNews(
    for id: Int, _ limit: (entries: Int, bytes: Int), skipped: Int
  ) -> MessageBoard.News? {
    guard var listener = listeners[id] else { return nil }
    var (news, bytes) = (MessageBoard.News(missed: listener.missed + skipped - listener.skipped), 0)
    (listener.missed, listener.skipped) = (0, skipped)
    while listener.place < next, news.entries.count < limit.entries, bytes < limit.bytes {
      defer { listener.place += 1 }
      guard let entry = entries[listener.place], listener.hears(entry.message) else { continue }
      guard entry.isSample || !listener.isBrief else {
        news.missed += 1
        continue
      }
      news.entries.append(entry)
      bytes += entry.message.content.count
    }
    // Brief listeners learn of missed messages with the next message; otherwise they would be notified
    // constantly.
    if news.entries.isEmpty, listener.isBrief { listener.missed = news.missed }
    listeners[id] = listener
    // The board drops messages that all listeners have.
    while first < next, listeners.values.allSatisfy({ $0.place > first }) { dropFirst() }
    return news.entries.isEmpty && (listener.isBrief || news.missed == 0) ? nil : news
  }
}

/// The rate limit of messages for brief listeners.
private struct SampleRate {
  /// Messages a second, and at once. Chosen here: more than people can read.
  private static let limit = 200.0

  private var room = limit
  private var at = MonotonicClock.now()

  mutating func hasRoom() -> Bool {
    let now = MonotonicClock.now()
    room = min(Self.limit, room + Double(now.since(at)) / 1e9 * Self.limit)
    at = now
    return room >= 1
  }

  mutating func take() -> Bool {
    guard hasRoom() else { return false }
    room -= 1
    return true
  }
}
