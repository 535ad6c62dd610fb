// Decides whether senders wait for a neighbour.
//
//   WAITING   0x15         a neighbour of the sender is late with messages of others, so the sender may soon be late too
//
// Senders wait for every neighbour but two kinds: a stalled one has made no progress for `Configuration.stallLimit`, and one that is
// left behind has been overdue for `Configuration.slowMemberLimit`. A neighbour is not blamed while it says WAITING, while most
// others are as late, while this node is slow with large messages itself, or while this node is the bottleneck.
//
// A sender whose last link has timed out waits for a new link as for a neighbour without progress.

extension MessageKind {
  static let waiting: UInt8 = 0x15
}

/// The neighbours that senders wait for.
struct NeighbourWaits: ~Copyable {
  /// The state of one link. Swift 6.3 cannot link other modules in debug builds if this type is private.
  struct Record: BitwiseCopyable {
    var peer: UInt64 = 0
    var rounds: ConfirmationRounds = ConfirmationRounds()
    /// The least round trip at the last check. A new link may have measured only across the neighbour's pauses, so the figure of
    /// the former link bounds it for a while.
    var roundTrip: Nanoseconds = .max
    /// Since when it holds up a sender without any progress; zero when it does not.
    var blockingSince: Instant = Instant()
    /// When its last WAITING expires.
    var waitsUntil: Instant = Instant()
    /// Until when this node counts as equally busy.
    var excusedUntil: Instant = Instant()
    /// Our own messages up to this number, and the log's entries below this index, do not wait for it.
    var ownBase: UInt64 = 0
    var passedUntil: UInt64 = 0
  }

  /// A neighbour whose link has closed.
  struct Former {
    var record: Record
    var isLeftBehind: Bool
    /// Whether it fell silent while it lacked messages.
    var isMissed: Bool
    var at: Instant
  }

  private let records: FixedTable<Record>
  private let limit: Nanoseconds?
  private var linked: SlotSet = []
  private var stalled: SlotSet = []
  private(set) var leftBehind: SlotSet = []
  /// The links that have held up a sender since the last check, and those that have held up messages of others in their round.
  private var blocking: SlotSet = []
  private var blockingOthers: SlotSet = []
  private var waitingDue: SlotSet = []
  private var checkedAt: Instant = Instant()
  private var isWatching: Bool = false
  /// The latest of those. A slow member loses links often.
  private var former: [Former] = []
  /// When the wait for a new link ends; `never` without that wait.
  private var aloneUntil: Instant = .never

  /// The time between two checks. Chosen here: a late neighbour is found one check before an overdue one.
  static var period: Nanoseconds { 200_000_000 }
  /// The overdue time from which a neighbour is named. Chosen here: longer than a stall that a lost link or a burst of losses causes.
  private static var slowTime: Nanoseconds { 3_000_000_000 }
  /// The time for which WAITING counts. Source: Docs/wire.md. Members repeat it at every check.
  private static var waitingTime: Nanoseconds { 3_000_000_000 }

  /// The age of a link up to which the round trip of the former one counts. Chosen here: as long as `RoundTrip` keeps a least sample.
  private static var youth: Nanoseconds { 60_000_000_000 }

  init(_ configuration: Configuration) {
    records = FixedTable(count: configuration.linkSlots)
    limit = configuration.slowMemberLimit?.asNanoseconds
  }

  /// The bytes for each link.
  static var linkBytes: Int { MemoryLayout<Record>.stride + 2 * MemoryLayout<Former>.stride }

  /// The neighbours that senders wait for.
  var awaited: SlotSet { @inline(__always) get { linked - stalled - leftBehind } }

  /// Whether there are several neighbours, and senders have stopped waiting for each of them as too slow.
  var hasLeftAllBehind: Bool { linked.count > 1 && leftBehind == linked }

  /// Whether own messages that no neighbour has confirmed wait for a new link.
  var awaitsLink: Bool { aloneUntil != .never }

  /// Begins that wait, before `linkDown`: the last link has timed out. The time that its neighbour has held up senders counts.
  mutating func awaitLink(for stallLimit: Nanoseconds, now: Instant) {
    let since: Instant = linked.first.map { records[$0].blockingSince } ?? Instant()
    aloneUntil = (since == Instant() ? now : since) + min(stallLimit, limit ?? .max)
  }

  /// Begins to wait for a neighbour, from the next message on.
  ///
  /// A neighbour that was silent for the limit, while another one answered, is left behind until it has been timely again.
  mutating func linkUp(_ slot: Int, ownFloor: UInt64, logHead: UInt64, _ links: borrowing Links, now: Instant)
  {
    records[slot] = Record(peer: links[slot].peer, ownBase: ownFloor, passedUntil: logHead)
    aloneUntil = .never
    defer { linked.insert(slot) }
    guard let index = former.firstIndex(where: { $0.record.peer == links[slot].peer }) else { return }
    let known: Former = former.remove(at: index)
    (records[slot].rounds, records[slot].roundTrip) = (known.record.rounds, known.record.roundTrip)
    if known.isMissed, now.since(known.at) >= limit ?? .max,
      awaited.contains(where: { links[$0].upSince < known.at && known.at < links[$0].lastHeard })
    {
      return leaveBehind(slot)
    }
    records[slot].rounds.credit(now.since(known.at))
    if known.isLeftBehind, records[slot].rounds.overdue > 0 { leftBehind.insert(slot) }
  }

  mutating func linkDown(_ slot: Int, isSilent: Bool, now: Instant) {
    if linked.contains(slot), checkedAt != Instant() {
      if former.count == records.count { former.removeFirst() }
      let isMissed: Bool = isSilent && records[slot].rounds.mark != nil
      records[slot].rounds.cancel()
      former.append(
        Former(record: records[slot], isLeftBehind: leftBehind.contains(slot), isMissed: isMissed, at: now))
    }
    let gone: SlotSet = SlotSet(slot)
    (linked, stalled, leftBehind) = (linked - gone, stalled - gone, leftBehind - gone)
    (blocking, blockingOthers, waitingDue) = (blocking - gone, blockingOthers - gone, waitingDue - gone)
    records[slot] = Record()
  }
}

// Senders that find no room.
extension NeighbourWaits {
  /// Records that a neighbour holds up a sender, and returns whether the sender still waits for it.
  ///
  /// - Parameters:
  ///   - stallLimit: The longest wait without progress.
  ///   - repairTime: Extends that wait. Only the origin multiplies it, since forwarders must stop waiting before the origin does.
  ///   - isHeldBack: Whether its requests wait here. It then has four times as long, as it has while it waits for another member.
  ///     Chosen here: not for ever, since members may wait for each other in a ring.
  mutating func holdsUp(
    _ slot: Int, isOwn: Bool, stallLimit: Nanoseconds, repairTime: Nanoseconds, isHeldBack: Bool, now: Instant
  )
    -> Bool
  {
    if records[slot].blockingSince == Instant() { records[slot].blockingSince = now }
    blocking.insert(slot)
    if !isOwn { blockingOthers.insert(slot) }
    let factor: UInt64 = isHeldBack || now < records[slot].waitsUntil ? 4 : 1
    let usual: Nanoseconds = stallLimit + repairTime
    let wait: Nanoseconds = max(usual, factor * (isOwn ? usual : stallLimit))
    if now >= records[slot].blockingSince + wait { stalled.insert(slot) }
    return !stalled.contains(slot)
  }

  /// Returns how long a neighbour has held up a sender without any progress.
  func blockedTime(by slot: Int, now: Instant) -> Nanoseconds {
    records[slot].blockingSince == Instant() ? 0 : now.since(records[slot].blockingSince)
  }

  /// Restarts the time without progress: something has arrived there, or this node holds the messages back.
  @inline(__always)
  mutating func restartStall(_ slot: Int) { records[slot].blockingSince = Instant() }

  /// Records that one of a neighbour's floors has risen.
  @inline(__always)
  mutating func didConfirm(_ slot: Int) { stalled.remove(slot) }

  /// Returns the number up to which our own messages do not wait for a neighbour.
  @inline(__always)
  func ownBase(_ slot: Int) -> UInt64 { records[slot].ownBase }

  /// Returns the index below which log entries may leave for the archive without a neighbour's confirmation.
  @inline(__always)
  func passedUntil(on slot: Int) -> UInt64 { records[slot].passedUntil }

  /// Lets the log entries below an index pass a neighbour that catches up.
  mutating func pass(until index: UInt64, on slot: Int) { records[slot].passedUntil = index }

  /// Lets more of our own messages pass a neighbour that catches up. The log may have moved on while that neighbour was not waited for.
  mutating func passOwn(_ count: UInt64, evicted: UInt64, last: UInt64, on slot: Int) {
    records[slot].ownBase = min(last, max(evicted, records[slot].ownBase) &+ count)
  }
}

// WAITING.
extension NeighbourWaits {
  mutating func onWaiting(_ slot: Int, now: Instant) { records[slot].waitsUntil = now + Self.waitingTime }

  @inline(__always)
  func hasWaitingDue(_ slot: Int) -> Bool { waitingDue.contains(slot) }

  mutating func writeWaiting(_ slot: Int, to writer: inout Writer) {
    guard waitingDue.contains(slot), writer.remaining > 0 else { return }
    writer.write(MessageKind.waiting)
    waitingDue.remove(slot)
  }

  /// Whether a neighbour's WAITING is recent enough to explain its delay.
  private func isWaiting(_ slot: Int, now: Instant) -> Bool {
    now + (Self.waitingTime - 5 * Self.period) < records[slot].waitsUntil
  }
}

// Checks.
extension NeighbourWaits {
  @inline(__always)
  func isDue(now: Instant) -> Bool { now >= checkedAt + Self.period }

  /// When the next check cannot wait for a digest; `never` while nobody is late, has large arrears, is left behind or holds up a sender.
  var deadline: Instant {
    @inline(__always) get {
      isWatching || !(blocking | leftBehind).isEmpty ? checkedAt + Self.period : aloneUntil
    }
  }

  /// Returns the message that ends a neighbour's present round.
  func mark(of slot: Int) -> MessageName? { records[slot].rounds.mark }

  /// Measures the wait for a neighbour. Call it for each link, and then `judge`.
  mutating func measure(
    _ slot: Int, isConfirmed: Bool, _ arrears: Arrears?, _ links: borrowing Links, now: Instant
  ) {
    var arrears: Arrears? = arrears
    if (blocking | leftBehind).contains(slot) { arrears?.isLarge = true }
    if isConfirmed, !isStuck(slot, now: now) { blockingOthers.remove(slot) }
    let bound: Nanoseconds = now.since(links[slot].upSince) < Self.youth ? records[slot].roundTrip : .max
    let path: RoundTrip = links[slot].path.roundTrip
    let roundTrip: Nanoseconds = min(bound, path.least)
    if path.isMeasured { records[slot].roundTrip = roundTrip }
    // A longer time between two checks is a pause of this node.
    records[slot].rounds.advance(
      by: min(now.since(checkedAt), DigestPace.longest), isConfirmed: isConfirmed, arrears,
      roundTrip: roundTrip)
  }

  /// Records that this node needs long for large messages itself. Chosen here: that counts for two seconds, which bridges its waits for memory.
  mutating func excuse(_ slot: Int, now: Instant) {
    if !leftBehind.contains(slot) { records[slot].excusedUntil = now + 10 * Self.period }
  }

  /// Blames the overdue neighbours, leaves them behind at the limit, and waits for them again once they have recovered.
  ///
  /// - Parameters:
  ///   - isBehind: Whether this node lacks many messages itself.
  ///   - queues: The neighbours that still answer, and for which output waits.
  /// - Returns: The neighbours that are slow.
  mutating func judge(isBehind: Bool, queues: SlotSet, _ links: borrowing Links, now: Instant) -> SlotSet {
    let waiting: SlotSet = linked.reduce([]) { isWaiting($1, now: now) ? $0 | SlotSet($1) : $0 }
    let isBusy: Bool = isBehind && blockingOthers.isEmpty
    let wasPaused: Bool = isWatching && now.since(checkedAt) > 3 * Self.period
    let isBottleneck: Bool =
      isBusy || wasPaused
      || !queues.isEmpty && waiting.isEmpty && linked.allSatisfy { records[$0].rounds.lateness > 0 }
    var (slow, delaying): (SlotSet, SlotSet) = ([], [])
    for slot in linked {
      let rounds: ConfirmationRounds = records[slot].rounds
      // Our own messages leave room for those of others.
      let isForwarded: Bool = rounds.mark?.origin != links.identity || blockingOthers.contains(slot)
      // A node that receives slowly itself is an equal of its neighbours. WAITING would make the sender blame the others.
      let isExcused: Bool = now < records[slot].excusedUntil
      let isLate: Bool = rounds.isLate && rounds.isPressing && !isExcused
      if isLate && isForwarded || isStuck(slot, now: now) && blockingOthers.contains(slot) {
        delaying.insert(slot)
      }
      // Without this neighbour, the log would drop messages that have not left this node.
      let isLastWayOut: Bool = awaited == SlotSet(slot) && queues.contains(slot)
      if !rounds.isOverdue || isExcused || isAmongEquals(slot, besides: waiting) {
        records[slot].rounds.credit()
        if records[slot].rounds.overdue == 0 { leftBehind.remove(slot) }
      } else if !isBottleneck, !isLastWayOut, !waiting.contains(slot), blame(slot) {
        slow.insert(slot)
      }
    }
    // No neighbour is excused by its own delay, and a busy node is late whoever else is.
    for slot in linked where !isBusy {
      if !(delaying & awaited - SlotSet(slot)).isEmpty { waitingDue.insert(slot) }
    }
    (checkedAt, blocking) = (now, [])
    if now >= aloneUntil { aloneUntil = .never }
    isWatching =
      !leftBehind.isEmpty || linked.contains { records[$0].rounds.isPressing || records[$0].rounds.isLate }
    return slow
  }

  /// Whether a neighbour holds up a sender without any progress. It may have no round: idle streams begin none.
  private func isStuck(_ slot: Int, now: Instant) -> Bool {
    blocking.contains(slot) && blockedTime(by: slot, now: now) >= 2 * Self.period
  }

  /// Counts a wait against a neighbour, and returns whether the neighbour is slow.
  private mutating func blame(_ slot: Int) -> Bool {
    records[slot].rounds.blame(for: 2 * Self.period, atMost: max(limit ?? 0, Self.slowTime))
    guard leftBehind.contains(slot) || records[slot].rounds.overdue >= limit ?? .max else {
      return records[slot].rounds.overdue >= Self.slowTime
    }
    leaveBehind(slot)
    return true
  }

  /// Chosen here: the neighbour returns after six timely seconds, whatever the limit.
  private mutating func leaveBehind(_ slot: Int) {
    leftBehind.insert(slot)
    records[slot].rounds.setOverdue(Self.slowTime / 2)
  }

  /// Whether most other neighbours are late too. Chosen here: by a quarter of this one's wait at least.
  ///
  /// - Parameter waiting: Those that are late only because they wait for somebody, who may be this neighbour.
  private func isAmongEquals(_ slot: Int, besides waiting: SlotSet) -> Bool {
    let rounds: ConfirmationRounds = records[slot].rounds
    var balance: Int = 0
    // An origin never lacks its messages.
    for other in linked - SlotSet(slot) where records[other].peer != rounds.mark?.origin {
      balance += !waiting.contains(other) && 4 * records[other].rounds.lateness >= rounds.lateness ? 1 : -1
    }
    return balance > 0
  }
}
