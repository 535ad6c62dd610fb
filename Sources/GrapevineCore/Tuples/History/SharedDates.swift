// The dates up to which maps were shared. The horizon is measured by them, and they decide who yields.

/// Up to when others have this node's tuples, and since when its map reflects all removals.
struct SharedDates {
  /// Up to which reading other members have all that is here.
  private(set) var sharedAt: TupleClock = .none
  /// Since when the map reflects all removals, here or at its source; 0 while that is not known.
  private(set) var sharedSince: TupleClock = .none
  /// The last reading at which a neighbour had the same map; 0 while this node may be cut off.
  private(set) var agreedAt: TupleClock = .none
  /// The next `sharedAt`, unless this node turns out to be cut off; 0 for none.
  private var sharedNext: TupleClock = .none
  /// `sharedSince` as an earlier run knew it, until a neighbour confirms it.
  private var recalledSince: TupleClock = .none
  /// The greatest `sharedAt` that a neighbour reported.
  private var sharedElsewhere: TupleClock = .none
  /// The `sharedAt` of a store of such a release; 0 for other stores.
  private var unprovenStoreAt: TupleClock = .none
  /// Whether a disk lost tuples since `sharedAt`. Tuples that are missing here do not count as removed then.
  private var hasLost: Bool = false
  /// How long to wait for a neighbour with a longer unbroken history.
  private(set) var doubtedUntil: Instant = Instant()
  /// Milliseconds for which tombstones are kept at most.
  private let horizon: UInt64

  /// The time after which members have nearly always detected each other's failure. Chosen here: three times the usual time.
  private static var touchMilliseconds: UInt64 { 30_000 }
  /// Time for which a node that was away for long waits for a neighbour that was not. Chosen here.
  private static var doubtTime: Nanoseconds { 30_000_000_000 }

  init(horizon: UInt64) { self.horizon = horizon }

  /// Whether this node may have missed removals that no member has a removed key of.
  var hasUnprovenStore: Bool { sharedAt != .none && sharedAt <= unprovenStoreAt }

  /// The greatest `sharedAt` of this node and its neighbours.
  var latest: TupleClock { max(sharedAt, sharedElsewhere) }

  /// The dates for the next run. Those of the store still hold while this run has met nobody.
  var stored: (at: TupleClock, since: TupleClock) {
    (max(sharedAt, agreedAt), sharedSince == .none && agreedAt == .none ? recalledSince : sharedSince)
  }

  /// - Parameter isWhole: Whether the store lost no tuple.
  mutating func recall(_ history: TupleHistory, isWhole: Bool) {
    (sharedAt, recalledSince, hasLost) = (history.sharedAt, history.sharedSince, !isWhole)
    if !history.isProven { unprovenStoreAt = sharedAt }
  }

  /// Begins the history of a new cluster, unless this node continues one.
  mutating func found(at reading: TupleClock) {
    if sharedAt == .none, sharedSince == .none { sharedSince = reading }
  }

  mutating func didFindFirstNeighbour(now: Instant) { doubtedUntil = now + Self.doubtTime }

  mutating func didLoseTouch() { (sharedNext, agreedAt) = (.none, .none) }

  mutating func didAgree(at reading: TupleClock) { agreedAt = reading }

  /// Records a neighbour's `sharedAt`, and returns whether it is the greatest so far.
  mutating func didHear(_ date: TupleClock) -> Bool {
    defer { sharedElsewhere = max(sharedElsewhere, date) }
    return date > sharedElsewhere
  }

  /// Inherits a neighbour's history together with its map, as a newcomer or after a restart.
  ///
  /// This node's own history continues if the neighbour's map reflected all removals while this node was away. Otherwise both
  /// may lack what was written in that time, and cannot distinguish it from what was removed.
  mutating func inherit(from theirs: TupleSummary) {
    guard theirs.sharedSince != .none, !hasLost else { return }
    if sharedSince == .none {
      let isUnbroken = recalledSince != .none && theirs.sharedSince <= sharedAt
      sharedSince = isUnbroken ? min(recalledSince, theirs.sharedSince) : theirs.sharedSince
      recalledSince = .none
    } else if theirs.sharedSince <= sharedAt {
      sharedSince = min(sharedSince, theirs.sharedSince)
    }
    sharedAt = max(sharedAt, theirs.sharedAt)
  }

  /// Records that a neighbour has all tuples that were here at `reading`. Its map reflects all removals from `since` on.
  mutating func didShare(through reading: TupleClock, since: TupleClock) {
    // The reading counts once it is clear that the cluster was not partitioned by then.
    let wait = min(Self.touchMilliseconds, horizon / 8)
    guard sharedNext != .none, reading.milliseconds >= sharedNext.milliseconds &+ wait else {
      if sharedNext == .none { sharedNext = reading }
      return
    }
    settleShare(sharedNext, since: since)
    sharedNext = reading
  }

  private mutating func settleShare(_ reading: TupleClock, since: TupleClock) {
    defer { sharedAt = max(sharedAt, reading) }
    if hasLost || sharedAt != .none && isLonger(reading, than: sharedAt) {
      // The history restarts after a gap.
      (sharedSince, hasLost) = (reading, false)
    } else if sharedSince == .none {
      // Stores of earlier versions do not record since when.
      sharedSince = recalledSince == .none && sharedAt != .none ? sharedAt : reading
    }
    recalledSince = .none
    if since != .none { sharedSince = min(sharedSince, since) }
  }

  /// Resets the readings that lie in the future: by these, all tombstones would seem expired.
  mutating func distrustFuture(of clock: HybridClock, _ now: Instant) {
    guard !clock.accepts(max(latest, sharedNext, sharedSince), now) else { return }
    if !clock.accepts(sharedAt, now) { (sharedAt, sharedSince, unprovenStoreAt) = (.none, .none, .none) }
    if !clock.accepts(sharedSince, now) { sharedSince = .none }
    if !clock.accepts(sharedNext, now) { sharedNext = .none }
    if !clock.accepts(agreedAt, now) { agreedAt = .none }
    if !clock.accepts(sharedElsewhere, now) { sharedElsewhere = .none }
  }
}

// Who was away for long.
extension SharedDates {
  /// Whether a reading is so much later than another that tombstones between them may have been dropped.
  ///
  /// The limit is three quarters of the horizon, so that no member drops them earlier.
  private func isLonger(_ reading: TupleClock, than other: TupleClock) -> Bool {
    reading.milliseconds > other.milliseconds &+ (horizon - horizon / 4)
  }

  /// Whether a reading is that long after this node was last in touch.
  func wasAway(until reading: TupleClock) -> Bool { sharedAt != .none && isLonger(reading, than: sharedAt) }

  /// Whether this node was away for long, and a neighbour was in touch all the time: one that joined later has seen no removals.
  func isBehind(_ theirs: TupleSummary) -> Bool {
    wasAway(until: theirs.sharedAt) && theirs.sharedSince != .none && theirs.sharedSince <= sharedAt
  }

  /// The same the other way round.
  func isAhead(of theirs: TupleSummary) -> Bool {
    theirs.sharedAt != .none && isLonger(sharedAt, than: theirs.sharedAt) && sharedSince != .none
      && sharedSince <= theirs.sharedAt
  }
}

extension TupleClock {
  fileprivate static var none: TupleClock { TupleClock(bits: 0) }
}
