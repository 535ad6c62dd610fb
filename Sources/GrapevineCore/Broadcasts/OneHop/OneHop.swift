// Chooses the way of our own reliable messages: one hop, or the tree.
//
// In a small cluster, the tree adds detours, and a member that pauses delays the messages between the others. So a sender with a link to
// every member pushes light traffic on all links, and nobody forwards it. Such messages do not shape the tree. After a change of links,
// one sender therefore grafts all its links for one message. That message takes no detour either, and its duplicates prune the other links.
//
// Invariants:
// - The way decides only who pushes. Digests and repairs cover every message, so a wrong choice costs time, and never a message.
// - A sender leaves one hop at once, and returns after a hold. The hold is short, unless its copies have queued on its uplink.
// - `sent` holds consecutive messages, and each was queued on all links that were up then.
// - A mark names only messages that have begun to leave, so the others can still change their way.

/// The way of a sender's messages.
struct OneHop {
  enum Way {
    case oneHop, tree
    /// The tree, after the sender has grafted all its links.
    case newTree
  }

  /// The latest messages that took one hop.
  private(set) var sent: Range<UInt64> = 0..<0
  /// Whether the last message took one hop.
  private(set) var isActive: Bool = false
  private var loadedAt: Instant?
  var queue = QueueCheck()
  /// Until when a queue on the uplink keeps messages on the tree; nil if there has been none.
  private var queuedUntil: Instant?
  private var volume = LeakyBucket()
  /// When to shape the tree; `never` while a message has used the tree since its last change.
  private var shapeAt: Instant = .never

  /// The budget for the copies of all neighbours together: bytes at once, and bytes per second. Five links send such a burst in two
  /// round trips, and their rate exceeds what `DigestPace` calls heavy.
  private static var budget: (burst: UInt64, rate: UInt64) { (160 << 10, 2_560 << 10) }
  /// The part of the burst from which copies may wait on a slow uplink. It takes 80 ms at 1 Mbit/s.
  private static var probedBurst: UInt64 { 10 << 10 }
  /// The hold after load. It bridges the pauses within a burst.
  private static var loadHold: Nanoseconds { 250_000_000 }
  /// The holds after a first queue and after a repeated queue. Each new attempt delays messages.
  private static var queueHold: (first: Nanoseconds, repeated: Nanoseconds) {
    (8_000_000_000, 240_000_000_000)
  }

  /// Whether no message has used the tree since its last change.
  var awaitsShaping: Bool { shapeAt != .never }

  /// Whether load was met in this step. Further messages of a flood then need no choice.
  @inline(__always)
  func isLoaded(at now: Instant) -> Bool { loadedAt == now }

  /// Returns why messages stay on the tree at a time; nil if the hold is over.
  func hold(at now: Instant) -> TreeReason? {
    if let queuedUntil, now < queuedUntil { return .slowUplink }
    return loadedAt.flatMap { now < $0 + Self.loadHold ? .load : nil }
  }

  /// Returns the way of the next message.
  ///
  /// - Parameter copies: The number of neighbours; nil if some member cannot get its own copy.
  mutating func choose(for sequence: UInt64, length: Int, copies: Int?, now: Instant) -> Way {
    // With fewer than five neighbours, the tree would save less, but a slow uplink is no faster.
    let bytes: UInt64 = UInt64((length + Path.headers) * max(5, copies ?? 0))
    if bytes <= Self.budget.burst, hasRoom(bytes: Self.budget.burst - bytes, now: now) {
      volume.charge(bytes: bytes, rate: Self.budget.rate, now: now)
    } else {
      didMeetLoad(now: now)
    }
    let wasActive: Bool = exchange(&isActive, with: copies != nil && hold(at: now) == nil)
    guard isActive else { return .tree }
    if !wasActive { queue = QueueCheck() }
    guard now < shapeAt else { return .newTree }
    sent = (sent.upperBound == sequence ? sent.lowerBound : sequence)..<sequence + 1
    queue.willSend(isBurst: !hasRoom(bytes: Self.probedBurst, now: now), now: now)
    return .oneHop
  }

  private func hasRoom(bytes: UInt64, now: Instant) -> Bool {
    volume.hasRoom(depth: bytes * 1_000_000_000 / Self.budget.rate, now: now)
  }

  /// Begins or prolongs the short hold, because traffic is heavy.
  mutating func didMeetLoad(now: Instant) { loadedAt = now }

  /// Begins a long hold, because copies wait for the uplink.
  mutating func didMeetQueue(now: Instant) {
    let isRepeated: Bool = queuedUntil.map { now < $0 + Self.queueHold.repeated } ?? false
    (loadedAt, queuedUntil) = (now, now + (isRepeated ? Self.queueHold.repeated : Self.queueHold.first))
  }

  /// Takes back the messages from a number on, which no mark has named.
  mutating func takeBack(from first: UInt64) { sent = sent.clamped(to: 0..<first) }

  /// Records that the tree may have a cut or a cycle. Shaping waits for as long as a request keeps its link from being pruned.
  ///
  /// - Parameter turn: A further wait that differs between members, so that one message shapes the tree for all.
  mutating func didChangeTree(turn: Nanoseconds, now: Instant) { shapeAt = now + Path.longestWait + turn }

  /// Records that a message of any sender has used the tree.
  @inline(__always)
  mutating func didUseTree() { shapeAt = .never }
}
