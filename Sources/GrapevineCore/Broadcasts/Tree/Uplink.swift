// One copy of each message leaves a sender whose uplink is the bottleneck.
//
// The sender's links bring every message first, so the tree keeps them all, and each gets a share of the uplink. When its
// pushes wait on all of them, it prunes all but one. The others then graft each other. A neighbour that falls behind that
// way gets its own copy again: the bottleneck may not be the sender's. A single link may also lead to a slow neighbour, so a
// second one is tried first.

/// Whether the sender's pushes wait for its uplink, and the neighbours that others cannot supply.
struct Uplink {
  /// The neighbours that get their own copy.
  private(set) var unserved: SlotSet = []
  private var thinUntil: Instant = Instant()
  /// Until when it stays thin while messages flow, because our copies have overloaded it.
  private var overloadedUntil: Instant?
  /// When the neighbours are checked next, and the last message that had reached the tree at the check before.
  private var checkAt: Instant = Instant()
  private var arrived: UInt64 = 0
  /// Until when a second link is tried.
  private var trialUntil: Instant?

  /// The wait of a push that shows a bottleneck, besides the round trips in which a window opens. Chosen here: five times the
  /// queue at which a window stops growing.
  static var longWait: Nanoseconds { 250_000_000 }

  /// A single copy does not wait, so only a trial shows that an overload is over. Chosen here: each trial delays messages.
  private static var overloadTime: Nanoseconds { 240_000_000_000 }

  /// Whether a neighbour has stopped answering. One behind a thin uplink acknowledges all the time.
  static func isSilent(_ link: borrowing Link, now: Instant) -> Bool {
    now.since(link.lastHeard) >= longWait + link.path.roundTrip.least
  }

  /// Returns the time in which a link shows its rate.
  static func period(_ links: borrowing Links) -> Nanoseconds { 2 * longWait + 4 * links.longestRoundTrip }

  func isOnTrial(now: Instant) -> Bool { trialUntil.map { now < $0 } ?? false }

  mutating func beginTrial(until end: Instant) { trialUntil = end }

  /// Whether the uplink counts as thin.
  func isThin(now: Instant) -> Bool { now < thinUntil }

  /// Whether a neighbour is to get our messages from others.
  func spares(_ slot: Int, now: Instant) -> Bool { isThin(now: now) && !unserved.contains(slot) }

  /// Records that pushes wait on all links of the tree.
  ///
  /// - Parameter isOverloaded: Whether light traffic causes the wait. It will return with the copies, unlike that of a burst.
  mutating func didWait(isOverloaded: Bool, now: Instant) {
    let hasReturned: Bool = overloadedUntil.map { now >= $0 && now < $0 + 3 * DigestPace.caution } ?? false
    if !isThin(now: now) { self = Uplink() }
    thinUntil = now + DigestPace.caution
    if isOverloaded || hasReturned { overloadedUntil = now + Self.overloadTime }
  }

  /// Keeps an overloaded uplink thin, as long as others supply all neighbours.
  mutating func prolong(now: Instant) {
    if let overloadedUntil, now < overloadedUntil, unserved.isEmpty { thinUntil = now + DigestPace.caution }
  }

  /// Returns the last message that had reached the tree a period ago; nil before that period is over.
  mutating func check(arrived last: UInt64, period: Nanoseconds, now: Instant) -> UInt64? {
    guard isThin(now: now), now >= checkAt else { return nil }
    defer { (arrived, checkAt) = (last, now + period) }
    return arrived
  }

  mutating func set(_ slot: Int, isUnserved: Bool) {
    if isUnserved { unserved.insert(slot) } else { unserved.remove(slot) }
  }
}
