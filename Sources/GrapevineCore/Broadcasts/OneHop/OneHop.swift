// Chooses the way of our own reliable messages: one hop, or the tree.
//
// In a small cluster, the tree adds detours, and a member that pauses delays the messages between the others. So a sender with a link to
// every member pushes light traffic on all links, and nobody forwards it. Such messages do not shape the tree. After a change of links,
// one sender therefore grafts all its links for one message. That message takes no detour either, and its duplicates prune the other links.
//
// Invariants:
// - The way decides only who pushes. Digests and repairs cover every message, so a wrong choice costs time, and never a message.
// - A sender leaves one hop at once, and returns after a hold. The hold doubles whenever load ends a short stay.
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
  /// Since when messages take one hop; `never` while they take the tree.
  private var since: Instant = .never
  private var heldUntil = Instant()
  private var loadedAt: Instant = .never
  var queue = QueueCheck()
  /// Whether a queue has ended the last stay.
  private var hasQueued: Bool = false
  /// Whether neighbours forward the rest of a burst whose beginning took one hop.
  private var isHandedOver: Bool = false
  private var holds = Retry()
  private var volume = LeakyBucket()
  /// When to shape the tree; `never` while a message has used the tree since its last change.
  private var shapeAt: Instant = .never

  /// The longest message, and the bytes at once and in a second that count as light. Chosen here: a link's first window takes such a
  /// message, two round trips take the burst, and the rate exceeds what `DigestPace` calls heavy with the default log.
  private static var light: (length: Int, burst: UInt64, rate: UInt64) { (8 << 10, 32 << 10, 512 << 10) }
  /// The bytes at once whose copies may wait on a thin uplink. Chosen here: the fifth copy waits for 66 ms at 1 Mbit/s.
  private static var leastBurst: UInt64 { 2 << 10 }
  /// The first hold, and the longest. Chosen here: a thin uplink is tried every few minutes.
  private static var hold: (least: Nanoseconds, most: Nanoseconds) { (1_000_000_000, 256_000_000_000) }

  var isActive: Bool { since != .never }

  /// Whether no message has used the tree since its last change.
  var awaitsShaping: Bool { shapeAt != .never }

  /// Whether load was met in this step. Further messages of a flood then need no choice.
  @inline(__always)
  func isLoaded(at now: Instant) -> Bool { loadedAt == now }

  /// Returns the way of the next message.
  ///
  /// - Parameter reachesAll: Whether every member is a neighbour that may get its own copy.
  mutating func choose(for sequence: UInt64, length: Int, reachesAll: Bool, now: Instant) -> Way {
    if length <= Self.light.length, hasRoom(bytes: Self.light.burst, now: now) {
      volume.charge(bytes: UInt64(length + Path.headers), rate: Self.light.rate, now: now)
    } else {
      didMeetLoad(now: now)
    }
    if !reachesAll { heldUntil = max(heldUntil, now + Self.hold.least) }
    guard now >= heldUntil else {
      // Load must not meet a tree in which its sender has every link.
      let isCutOff: Bool = exchange(&since, with: .never) != .never && !isLoaded(at: now)
      return isCutOff && awaitsShaping ? .newTree : .tree
    }
    if !isActive { (since, queue) = (now, QueueCheck()) }
    // The sender that shapes the tree forwards the floods of all others, which a thin uplink cannot.
    guard now < shapeAt || hasQueued else { return .newTree }
    sent = (sent.upperBound == sequence ? sent.lowerBound : sequence)..<sequence + 1
    queue.willSend(isBurst: !hasRoom(bytes: Self.leastBurst, now: now), now: now)
    return .oneHop
  }

  private func hasRoom(bytes: UInt64, now: Instant) -> Bool {
    volume.hasRoom(depth: bytes * 1_000_000_000 / Self.light.rate, now: now)
  }

  /// Begins or prolongs a hold, because traffic is heavy.
  ///
  /// - Parameter isQueueing: Whether the copies wait for the uplink. Each such trial delays messages, so it counts as four.
  mutating func didMeetLoad(isQueueing: Bool = false, now: Instant) {
    if isActive, now >= heldUntil {
      if now.since(since) >= (isQueueing ? Self.hold.most : DigestPace.caution) { holds.reset() }
      for _ in 0..<(isQueueing ? 4 : 1) { holds.fail() }
      (heldUntil, hasQueued) = (now + holds.last(timeout: Self.hold.least, limit: Self.hold.most), isQueueing)
    }
    loadedAt = now
    heldUntil = max(heldUntil, now + holds.last(timeout: Self.hold.least, limit: DigestPace.caution))
  }

  /// Takes back the messages from a number on, which no mark has named.
  mutating func takeBack(from first: UInt64) { sent = sent.clamped(to: 0..<first) }

  /// Records that neighbours forward the rest of a burst.
  mutating func didHandOver() { isHandedOver = true }

  /// Returns whether the links get their second window early. The first is full of copies that nobody forwards, so forwarding would
  /// begin a round trip late. Links outside the tree only finish the copies that have begun, before later messages overtake them.
  @inline(__always)
  mutating func takeHandOver() -> Bool { exchange(&isHandedOver, with: false) }

  /// Records that the tree may have a cut or a cycle. Shaping waits for as long as a request keeps its link from being pruned.
  ///
  /// - Parameter turn: A further wait that differs between members, so that one message shapes the tree for all.
  mutating func didChangeTree(turn: Nanoseconds, now: Instant) { shapeAt = now + Path.longestWait + turn }

  /// Records that a message of any sender has used the tree.
  @inline(__always)
  mutating func didUseTree() { shapeAt = .never }
}
