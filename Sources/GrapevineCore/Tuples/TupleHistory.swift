// How long a member's map has reflected what all members wrote and removed.
//
// Tombstones are dropped after a while. A member that was away for longer drops the tuples that others lack.
// Only a map that has reflected all removals since then proves that they were removed. So this history
// survives restarts, and a newcomer inherits it together with the map.

/// A member's knowledge of removals, which a store keeps together with its tuples.
public struct TupleHistory: Hashable, Sendable, BitwiseCopyable {
  /// Up to when other members have all of this member's tuples; 0 when it never met any.
  public var sharedAt: TupleClock
  /// Since when its map reflects all removals; 0 when that is unknown.
  public var sharedSince: TupleClock
  /// Milliseconds for which departed members that it does not know of may still return; 0 when it knows all
  /// of them.
  public var doubt: UInt64

  /// Creates a history; by default that of a new member.
  public init(
    sharedAt: TupleClock = TupleClock(bits: 0), sharedSince: TupleClock = TupleClock(bits: 0),
    doubt: UInt64 = .max
  ) {
    self.sharedAt = sharedAt
    self.sharedSince = sharedSince
    self.doubt = doubt
  }
}

extension TupleMap {
  /// The time after which members have nearly always detected each other's failure. Chosen here: three times
  /// the usual time.
  private static var touchMilliseconds: UInt64 { 30_000 }

  /// The longest absence after which a member still learns who left meanwhile. Chosen here: for ten minutes,
  /// neighbours notify newcomers of departed members.
  private static var awayMilliseconds: UInt64 { 600_000 }

  /// The history to keep for the next run.
  var history: TupleHistory {
    // The history in the store still holds while this run has met nobody.
    let since = sharedSince.bits == 0 && agreedAt.bits == 0 ? recalledSince : sharedSince
    return TupleHistory(
      sharedAt: rightDate(of: max(sharedAt, agreedAt)), sharedSince: rightDate(of: since),
      doubt: max(marks.doubt, marks.nextDoubt))
  }

  /// Returns a reading of this node's clock minus its lead over the neighbours' clocks. Otherwise the next
  /// run would not know for how long it was away.
  private func rightDate(of reading: TupleClock) -> TupleClock {
    guard watch.lead > 0, reading.milliseconds > watch.rightUntil else { return reading }
    return TupleClock(milliseconds: reading.milliseconds - min(reading.milliseconds, watch.lead))
  }

  /// Continues the history of an earlier run.
  ///
  /// - Parameters:
  ///   - isWhole: Whether the store lost no tuple.
  ///   - now: The present time; without it, the clock cannot continue at the time of the store.
  mutating func recall(_ history: TupleHistory, isWhole: Bool, now: Instant?) {
    sharedAt = history.sharedAt
    if !ablations.contains(.continuity) { recalledSince = history.sharedSince }
    hasLost = !isWhole
    guard let now else { return }
    resumeClock(at: history.sharedAt.milliseconds, now: now)
    let away = clock.milliseconds(now) - min(clock.milliseconds(now), history.sharedAt.milliseconds)
    let isUpToDate = away < Self.awayMilliseconds && !clock.isResumed && !ablations.contains(.earlyRelease)
    marks.doubt = isUpToDate ? history.doubt : .max
  }

  /// Whether a stored tuple has expired, or a removal is older than the horizon.
  func isOver(_ stored: StoredTuple, now: Instant) -> Bool {
    let present = clock.milliseconds(now)
    guard !stored.isTombstone else { return stored.tuple.version.clock.milliseconds &+ horizon < present }
    return stored.tuple.expiresAt.map { $0 <= present } ?? false
  }

  /// Records that this node leaves after it has handed over its broadcasts. When the neighbours had the same
  /// map before, all tuples are shared.
  mutating func didPart(up: SlotSet, now: Instant) {
    guard isEnabled, writers.isInTouch, agreedAt.bits != 0, !isDoubted(now) else { return }
    if up.allSatisfy({ links[$0].agreed != 0 }) { agreedAt = clock.reading(now) }
  }

  /// Begins the history of a new cluster, unless this node continues one.
  mutating func found(now: Instant) {
    guard isEnabled, sharedAt.bits == 0, sharedSince.bits == 0 else { return }
    marks.doubt = 0
    sharedSince = clock.reading(now)
    marks.foundedAt = sharedSince
  }

  /// Detects a neighbour that was a member before this node founded the cluster: a restarted founder without
  /// a store does not know who left.
  mutating func noteOlder(_ theirs: TupleSummary, now: Instant) {
    guard marks.foundedAt.bits != 0, theirs.sharedSince.bits != 0, theirs.sharedSince < marks.foundedAt else {
      return
    }
    marks.foundedAt = TupleClock(bits: 0)
    marks.beginDoubt(horizon: horizon, now: now)
  }

  /// Records that a neighbour has the same map.
  mutating func didAgree(with theirs: TupleSummary, now: Instant) {
    let before = sharedAt
    inherit(from: theirs, now: now)
    if session.isYielding, sharedAt != before {
      // Whether to yield was decided by a history that this one replaces.
      askSummary(session.slot, at: now)
      endSession()
    }
    guard writers.isInTouch else { return }
    agreedAt = clock.reading(now)
    didShare(through: agreedAt, since: theirs.sharedSince)
  }

  /// Inherits a neighbour's history together with its map, as a newcomer or after a restart.
  ///
  /// This node's own history continues if the neighbour's map reflected all removals while this node was
  /// away. Otherwise both may lack what was written in that time, and cannot distinguish it from what was
  /// removed.
  private mutating func inherit(from theirs: TupleSummary, now: Instant) {
    guard theirs.sharedSince.bits != 0, clock.accepts(theirs.sharedAt, now), !hasLost,
      !ablations.contains(.continuity)
    else { return }
    if sharedSince.bits == 0 {
      let isUnbroken = recalledSince.bits != 0 && theirs.sharedSince <= sharedAt
      sharedSince = isUnbroken ? min(recalledSince, theirs.sharedSince) : theirs.sharedSince
      recalledSince = TupleClock(bits: 0)
    } else if theirs.sharedSince <= sharedAt {
      sharedSince = min(sharedSince, theirs.sharedSince)
    }
    sharedAt = max(sharedAt, theirs.sharedAt)
  }

  /// Records that a neighbour has all tuples that were here at `reading`. Its map reflects all removals from
  /// `since` on.
  mutating func didShare(through reading: TupleClock, since: TupleClock) {
    guard writers.isInTouch else { return }
    // The reading counts once it is clear that the cluster was not partitioned by then.
    let wait = min(Self.touchMilliseconds, horizon / 8)
    guard sharedNext.bits != 0, reading.milliseconds >= sharedNext.milliseconds &+ wait else {
      if sharedNext.bits == 0 { sharedNext = reading }
      return
    }
    settleShare(sharedNext, since: since)
    sharedNext = reading
  }

  private mutating func settleShare(_ reading: TupleClock, since: TupleClock) {
    defer { sharedAt = max(sharedAt, reading) }
    if hasLost || sharedAt.bits != 0 && isLonger(reading, than: sharedAt) {
      // The history restarts after a gap.
      sharedSince = reading
      hasLost = false
    } else if sharedSince.bits == 0 {
      // Stores of earlier versions do not record since when.
      sharedSince = recalledSince.bits == 0 && sharedAt.bits != 0 ? sharedAt : reading
    }
    recalledSince = TupleClock(bits: 0)
    if since.bits != 0 { sharedSince = min(sharedSince, since) }
  }

  /// Whether a reading is so much later than another that tombstones between them may have been dropped.
  ///
  /// The limit is three quarters of the horizon, so that no member drops them earlier.
  func isLonger(_ reading: TupleClock, than other: TupleClock) -> Bool {
    reading.milliseconds > other.milliseconds &+ (horizon - horizon / 4)
  }

  /// Resets readings of the history that lie in the future: by these, all tombstones would seem expired.
  mutating func distrustFuture(_ now: Instant) {
    guard !clock.accepts(max(max(sharedAt, sharedNext), max(sharedSince, sharedElsewhere)), now) else {
      return
    }
    let nothing = TupleClock(bits: 0)
    if !clock.accepts(sharedAt, now) { (sharedAt, sharedSince) = (nothing, nothing) }
    if !clock.accepts(sharedSince, now) { sharedSince = nothing }
    if !clock.accepts(sharedNext, now) { sharedNext = nothing }
    if !clock.accepts(agreedAt, now) { agreedAt = nothing }
    if !clock.accepts(sharedElsewhere, now) { sharedElsewhere = nothing }
  }
}
