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
  /// When the neighbours are checked next, and the last message that had left at the check before.
  private var checkAt: Instant = Instant()
  private var sent: UInt64 = 0
  /// Until when a second link is tried.
  private var trialUntil: Instant?

  /// The wait of a push that shows a bottleneck, besides the round trips in which a window opens. Chosen here: five times the
  /// queue at which a window stops growing.
  static var longWait: Nanoseconds { 250_000_000 }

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
  mutating func didWait(now: Instant) {
    if !isThin(now: now) { self = Uplink() }
    thinUntil = now + DigestPace.caution
  }

  /// Returns the last message that had left a period ago; nil before that period is over.
  mutating func check(sent last: UInt64, period: Nanoseconds, now: Instant) -> UInt64? {
    guard isThin(now: now), now >= checkAt else { return nil }
    defer { (sent, checkAt) = (last, now + period) }
    return sent
  }

  mutating func set(_ slot: Int, isUnserved: Bool) {
    if isUnserved { unserved.insert(slot) } else { unserved.remove(slot) }
  }
}

// The sender.
extension Broadcasts {
  /// Adapts the tree to the uplink, while our own messages are under way.
  @inline(__always)
  mutating func spareUplink(_ links: borrowing Links, now: Instant) {
    guard store[0].needed > 0, strategy == .plumtree else { return }
    pruneForUplink(links, now: now)
    if uplink.isThin(now: now) { graftUnserved(links, now: now) }
    followTree(links, now: now)
  }

  /// Prunes all links but the fastest, if our own messages wait on all.
  private mutating func pruneForUplink(_ links: borrowing Links, now: Instant) {
    var kept: Int?
    for slot in tree.eager {
      guard hasPush(slot, links), store.log[pushes.cursor(slot)].stream == 0,
        store.log[pushes.cursor(slot)].sentAt.age(at: now) >= Uplink.longWait + 4
          * links[slot].path.roundTrip.least
      else { return }
      if pushes.cursor(slot) >= kept.map({ pushes.cursor($0) }) ?? 0 { kept = slot }
    }
    guard let kept, !uplink.isOnTrial(now: now) else { return }
    if tree.eager.count == 1, !uplink.isThin(now: now) || Uplink.isSilent(links[kept], now: now),
      let other = nearest(of: window.waits.awaited - tree.eager - tree.quiet)
    {
      uplink.beginTrial(until: now + Uplink.period(links))
      return tree.graft(other)
    }
    uplink.didWait(now: now)
    guard uplink.unserved.isEmpty else { return }
    for slot in tree.eager - links.surroundings.bridges where slot != kept { prune(slot, now: now) }
  }

  /// Grafts the neighbours that have not got as far as we had sent a while ago.
  private mutating func graftUnserved(_ links: borrowing Links, now: Instant) {
    guard let sent = uplink.check(sent: pushes.unsent.first - 1, period: Uplink.period(links), now: now)
    else {
      return
    }
    for slot in links.up - tree.eager
    where streams[0, on: slot].high < sent && window.isWaitedFor(slot, in: 0, streams) {
      uplink.set(slot, isUnserved: true)
      tree.graft(slot)
    }
  }

  /// Handles a GRAFT.
  mutating func onGraft(_ slot: Int, now: Instant) {
    guard !tree.isEager(slot) else { return tree.onGraft(slot) }
    guard !uplink.spares(slot, now: now) || tree.eager.isEmpty else { return prune(slot, now: now) }
    states[slot].graftedAt = now
    tree.onGraft(slot)
  }
}

// Its neighbours.
extension Broadcasts {
  /// Whether a neighbour is a stream's origin, and wants others to be asked for its messages.
  func isSparing(_ slot: Int, _ place: Int, _ links: borrowing Links) -> Bool {
    links[slot].peer == streams[place].origin && states[slot].hops == GossipHeader.hopsLimit
  }

  /// Returns the messages of a stream that one request may name. While its origin is sparing, that is few: a request cannot be
  /// withdrawn, and the origin may turn out to be faster. Chosen here: half a second of datagrams at 1 Mbit/s.
  func requestLimit(_ place: Int, _ links: borrowing Links) -> UInt64 {
    let bytes: UInt64 = 64 << 10
    return links.up.contains { isSparing($0, place, links) } ? max(1, bytes / store.log.meanSize) : .max
  }
}
