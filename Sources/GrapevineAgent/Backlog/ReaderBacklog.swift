// The messages and losses that wait for an agent's listeners and commands.
//
// The node's thread appends, and never waits. Each message is stored once, and only if a reader wants it. A page holds messages
// of one topic, so a slow reader keeps no other topic in memory.

import Grapevine
import GrapevineBacklog
import GrapevineControl
import GrapevineCore
import GrapevineTransport
import Synchronization

/// The backlog, and a cursor for each of its readers.
final class ReaderBacklog: Sendable {
  fileprivate typealias Cursors = [ObjectIdentifier: BacklogCursor]

  /// The readers of a topic.
  fileprivate final class Audience {
    /// The listeners that receive every message, and the readers that choose.
    @exclusivity(unchecked) var listeners: [BacklogCursor] = []
    @exclusivity(unchecked) var choosers: [BacklogCursor] = []
    @exclusivity(unchecked) private var pages: SharedBacklog
    private let meter: BacklogMeter

    init(pageBytes: Int, _ whole: BacklogMeter) {
      (pages, meter) = (SharedBacklog(sizes: 0...pageBytes), BacklogMeter(partOf: whole))
    }

    func store(_ message: HeardMessage) -> SharedRecords { pages.append(message, meter) }
  }

  fileprivate struct State: @unchecked Sendable {
    let meter: BacklogMeter
    let limit: Int
    var start: RunStart
    /// The topics of the agent itself.
    var own: Set<String> = []
    /// The cursors that receive messages, and the same by topic.
    var subscribed: Cursors = [:]
    var audiences: [String?: Audience] = [:]
    /// The cursors whose readers have not found them empty.
    var behind: Cursors = [:]
    /// The cursors to wake once the lock is released.
    var woken: [BacklogCursor] = []
    /// Records in a row, which their listeners get in one step.
    var row: (records: SharedRecords, audience: Audience, isLate: Bool)?
    var samples = LeakyBucket()
    /// The pages of the commands of an earlier run.
    var restored = SharedBacklog(sizes: 0...4_096)
  }

  private let meter = BacklogMeter()
  private let state: Mutex<State>
  private let clock: @Sendable () -> Instant

  /// The memory of a listener's full connection. Chosen here: a batch of lines, and Linux's default `net.core.wmem_default`.
  private static var connectionBytes: Int { 320 << 10 }

  init(limit: Int = CatchUp.limit, clock: @escaping @Sendable () -> Instant = { MonotonicClock.now() }) {
    state = Mutex(State(meter: meter, limit: limit, start: RunStart()))
    self.clock = clock
  }

  /// The memory of all entries and cursors.
  var bytes: Int { meter.bytes }

  /// The topics of the agent itself, which readers without topics receive.
  var ownTopics: Set<String> {
    get { state.withLock { $0.own } }
    set {
      change { state in
        let followers: [BacklogCursor] = state.subscribed.values.filter(\.topics.isEmpty)
        for cursor in followers { state.unsubscribe(cursor) }
        state.own = newValue
        for cursor in followers { state.subscribe(cursor) }
      }
    }
  }

  /// Changes the state, and wakes the readers that the change concerns.
  private func change(_ body: (inout State) -> Void) {
    let woken: [BacklogCursor] = state.withLock { state in
      body(&state)
      return exchange(&state.woken, with: [])
    }
    for cursor in woken { cursor.signal.open() }
  }

  /// Drops entries until they fit into some memory beside the listeners' connections, and returns the memory of both.
  ///
  /// In each group of losers, the readers that hold the most lose first. Each reader keeps a small share.
  ///
  /// - Parameters:
  ///   - least: The bytes of entries that stay in any case.
  ///   - free: The memory beyond which stalled readers lose their entries, even if these fit into `memory`.
  @discardableResult
  func fit(into memory: Int, least: Int = 0, withStalledInto free: Int = .max) -> Int {
    state.withLock { state in
      let full: Int = state.behind.values.count {
        $0.intake == nil && ($0.missed > 0 || $0.heldBytes > Self.connectionBytes / 4)
      }
      let connections: Int = full * Self.connectionBytes
      shrinkStalled(of: state, to: free - connections, least: least)
      let room: Int = max(least, memory / 2, memory - connections)
      let share: Int = room / 4 / max(1, state.behind.count)
      for group in bytes > room ? state.losers(share: share, now: clock()) : [] { shrink(group, to: room) }
      return bytes + connections
    }
  }

  /// Drops entries of stalled readers until the backlog has released some bytes, or has only `least` bytes left.
  func releaseStalled(_ count: Int, least: Int) {
    state.withLock { shrinkStalled(of: $0, to: bytes - count, least: least) }
  }

  /// The stalled readers keep a quarter of `least` between them, so a reader of a quiet topic loses nothing.
  private func shrinkStalled(of state: State, to room: Int, least: Int) {
    guard bytes > max(least, room) else { return }
    let now: Instant = clock()
    let stalled: [BacklogCursor] = state.behind.values.filter { $0.isStalled(now: now) }
    shrink(stalled.map { ($0, least / 4 / stalled.count) }, to: max(least, room))
  }

  /// Drops entries of the readers that hold the most, until the backlog fits or each reader holds its `least` bytes.
  private func shrink(_ group: [(cursor: BacklogCursor, least: Int)], to room: Int) {
    while bytes > room,
      let most = group.lazy.filter({ $0.cursor.heldBytes > $0.least }).map({ $0.cursor.heldBytes }).max()
    {
      for (cursor, least) in group { cursor.shrink(to: max(least, most - 1 - most / 64)) }
    }
  }
}

// Writers.
extension ReaderBacklog {
  /// Adds messages. Those that nobody would read are only counted, and not made.
  func post(
    count: Int, topic: (_ index: Int) -> String?, _ message: (_ index: Int, _ topic: String?) -> HeardMessage
  ) {
    change { state in
      guard state.start.isKeeping || !state.audiences.isEmpty else { return state.start.skip(count) }
      let now: Instant = clock()
      for index in 0..<count { state.append(in: topic(index), now: now) { message(index, $0) } }
      state.endRow(now: now)
    }
  }

  /// Adds a gap for all listeners.
  func post(_ gap: MessageLoss) {
    change { state in
      let record: SharedRecords = BacklogEntry.gap(gap, position: state.start.position + 1).attached(meter)
      state.start.add(record, own: state.own)
      for cursor in state.subscribed.values where cursor.intake == nil {
        state.queue(record, at: cursor, isLate: false, now: clock())
      }
    }
  }

  /// Adds a command of an earlier run. Its event stays on the disk, so it takes less memory than in that run.
  func post(_ file: CommandSpool.File, to cursor: BacklogCursor) {
    change { $0.queue($0.restored.append(file, meter), at: cursor, isLate: true, now: clock()) }
  }

  /// Adds an event for one handler.
  func post(_ event: HandlerEvent, to cursor: BacklogCursor) {
    change {
      $0.queue(
        BacklogEntry.event(event).attached(meter), at: cursor, isLate: false, now: clock())
    }
  }
}

// Readers.
extension ReaderBacklog {
  /// Begins to listen.
  ///
  /// - Parameter start: Where the listener begins; nil for now, without a report of earlier messages.
  /// - Returns: Also its position, unless its first entries are gaps.
  func begin(_ topics: Set<String> = [], isBrief: Bool = false, from start: ListenStart? = nil) -> (
    cursor: BacklogCursor, position: Int?
  ) {
    let cursor = BacklogCursor(isBrief ? .person : .listener, topics: topics, meter)
    var position: Int?
    change { state in
      let records: [SharedRecords]
      (records, position) = state.start.opening(from: start, in: state.topics(of: cursor), meter)
      for record in records {
        if isBrief, case .message(let message) = record.entry, !message.head.isSample {
          cursor.skip(1)
        } else {
          state.queue(record, at: cursor, isLate: true, now: clock())
        }
      }
      state.subscribe(cursor)
    }
    return (cursor, position)
  }

  /// Returns the cursor of a handler, which receives no messages before `subscribe`.
  func makeCursor(for intake: HandlerIntake) -> BacklogCursor {
    BacklogCursor(.handler(intake), topics: intake.option.topic.map { [$0] } ?? [], meter)
  }

  /// Passes later messages to some cursors, and no longer to others, which keep their entries.
  func subscribe(_ new: [BacklogCursor], insteadOf old: [BacklogCursor]) {
    change { state in
      for cursor in old { state.unsubscribe(cursor) }
      for cursor in new { state.subscribe(cursor) }
    }
  }

  /// Stops listening.
  func end(_ cursor: BacklogCursor) {
    change { state in
      state.unsubscribe(cursor)
      state.behind[ObjectIdentifier(cursor)] = nil
    }
  }

  /// Returns a reader's next step; nil when it must wait for its cursor's signal.
  func next(for cursor: BacklogCursor) -> BacklogCursor.Step? {
    state.withLock { state in
      let step: BacklogCursor.Step? = cursor.next(now: clock())
      if step == nil { state.behind[ObjectIdentifier(cursor)] = nil }
      return step
    }
  }

  /// See `BacklogCursor.again`.
  func again(for cursor: BacklogCursor) -> BacklogEntry? {
    state.withLock { _ in cursor.again(now: clock()) }
  }

  /// Whether the sockets of all listeners have all their entries.
  var isDrained: Bool {
    state.withLock { state in
      state.subscribed.values.allSatisfy { cursor in
        guard case .listener = cursor.reader else { return true }
        return cursor.count == 0 && cursor.isWaiting.load(ordering: .relaxed)
      }
    }
  }

  func unreadCount(of cursor: BacklogCursor) -> Int { state.withLock { _ in cursor.count } }

  func takeMissed(of cursor: BacklogCursor) -> Int { state.withLock { _ in cursor.takeMissed() } }
}

extension ReaderBacklog.State {
  /// Returns ever larger groups of the readers that are behind, beginning with those that have read nothing for longest.
  ///
  /// A flood fills the memory before a reader counts as standing still. Readers lose in groups, since they share their pages.
  /// Each keeps `least` bytes: its share, and unless it stands still, as much as a spared reader of its topics keeps in memory anyway.
  fileprivate func losers(share: Int, now: Instant) -> [[(cursor: BacklogCursor, least: Int)]] {
    let all: [BacklogCursor] = behind.values.sorted { $0.readAt < $1.readAt }
    let still: Int = all.count { $0.isStalled(now: now) }
    // Chosen here: a reader that is catching up takes messages more often than every 50 ms.
    let waiting: Int = all.count { now.since($0.readAt) >= 50_000_000 }
    return [still, waiting / 2, waiting - 1, waiting, all.count].map { count in
      let (group, spared): (ArraySlice<BacklogCursor>, ArraySlice<BacklogCursor>) = (
        all.prefix(max(still, count)), all.dropFirst(max(still, count))
      )
      let kept = Dictionary(spared.map { ($0.topics, $0.heldBytes) }, uniquingKeysWith: max)
      return group.enumerated().map { ($1, $0 < still ? share : max(share, kept[$1.topics] ?? 0)) }
    }
  }

  fileprivate func topics(of cursor: BacklogCursor) -> Set<String?> {
    cursor.topics.isEmpty ? (own as Set<String?>).union([nil]) : cursor.topics
  }

  fileprivate mutating func subscribe(_ cursor: BacklogCursor) {
    subscribed[ObjectIdentifier(cursor)] = cursor
    for topic in topics(of: cursor) {
      // A slow reader loses a page at a time, which must be a small part of its limit.
      let audience: ReaderBacklog.Audience =
        audiences[topic]
        ?? ReaderBacklog.Audience(pageBytes: min(SharedBacklog.pageBytes, limit / 128), meter)
      if case .listener = cursor.reader {
        audience.listeners.append(cursor)
      } else {
        audience.choosers.append(cursor)
      }
      audiences[topic] = audience
    }
  }

  fileprivate mutating func unsubscribe(_ cursor: BacklogCursor) {
    subscribed[ObjectIdentifier(cursor)] = nil
    for topic in topics(of: cursor) {
      guard let audience = audiences[topic] else { continue }
      audience.listeners.removeAll { $0 === cursor }
      audience.choosers.removeAll { $0 === cursor }
      if audience.listeners.isEmpty, audience.choosers.isEmpty { audiences[topic] = nil }
    }
  }

  fileprivate mutating func append(in topic: String?, now: Instant, _ make: (String?) -> HeardMessage) {
    let (audience, isKept): (ReaderBacklog.Audience?, Bool) = (audiences[topic], start.keeps(topic))
    let choosers: [BacklogCursor] = audience?.choosers ?? []
    // 200 messages a second, and 200 at once. Chosen here: more than people can read.
    let isSample: Bool =
      (isKept || choosers.contains { $0.intake == nil })
      && samples.pay(interval: 5_000_000, burst: 199, now: now)
    for person in choosers where !isSample && person.intake == nil {
      person.skip(1)
      wake(person, now: now)
    }
    guard
      isKept || isSample || audience?.listeners.isEmpty == false
        || choosers.contains(where: { $0.intake != nil })
    else { return start.skip(1) }
    var message: HeardMessage = make(topic)
    (message.head.position, message.head.isSample) = (start.position + 1, isSample)
    message.head.isShared = audience?.listeners.count ?? 0 > 1
    // A record that may outlast its neighbours has a page of its own.
    var apart = SharedBacklog(sizes: 0...0)
    let record: SharedRecords =
      (isKept || isSample ? nil : audience)?.store(message) ?? apart.append(message, meter)
    if isKept { start.add(record, own: own) } else { start.skip(1) }
    for cursor in choosers where cursor.intake?.admits(message.head) ?? isSample {
      queue(record, at: cursor, isLate: message.head.isLate, now: now)
    }
    guard let audience, row?.isLate != message.head.isLate || row?.records.join(record) != true else {
      return
    }
    endRow(now: now)
    row = (record, audience, message.head.isLate)
  }

  fileprivate mutating func endRow(now: Instant) {
    guard let (records, audience, isLate) = row.take() else { return }
    for cursor in audience.listeners { queue(records, at: cursor, isLate: isLate, now: now) }
  }

  fileprivate mutating func queue(
    _ records: SharedRecords, at cursor: BacklogCursor, isLate: Bool, now: Instant
  ) {
    if cursor.count == 0 { wake(cursor, now: now) }
    cursor.append(records, isLate: isLate, limit: limit, now: now)
  }

  private mutating func wake(_ cursor: BacklogCursor, now: Instant) {
    let wasIdle: Bool = behind.updateValue(cursor, forKey: ObjectIdentifier(cursor)) == nil
    if wasIdle { cursor.didFallBehind(now: now) }
    // A handler may have an idle thread beside a busy one.
    if wasIdle || cursor.intake != nil { woken.append(cursor) }
  }
}
