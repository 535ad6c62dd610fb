// How long a member's map has reflected what all members wrote and removed.
//
// The horizon is measured by these dates. Members that yield (`TupleMap+Yielding.swift`) do so only to a map that has reflected all
// removals since they left. So this history survives restarts, and a newcomer inherits it together with the map.

/// A member's knowledge of removals, which a store keeps together with its tuples.
public struct TupleHistory: Hashable, Sendable, BitwiseCopyable {
  /// Up to when other members have all of this member's tuples; 0 when it never met any.
  public var sharedAt: TupleClock
  /// Since when its map reflects all removals; 0 when that is unknown.
  public var sharedSince: TupleClock
  /// Unused. The releases up to 0.4.0 wait this many milliseconds for members that they do not know of.
  public var doubt: UInt64
  /// Whether the cluster has the removed keys of all removals that the store may have missed.
  package var isProven: Bool = false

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
  /// The history to keep for the next run.
  var history: TupleHistory {
    // Without the clock's lead: the next run would not know for how long it was away.
    var history = TupleHistory(
      sharedAt: watch.rightDate(of: dates.stored.at), sharedSince: watch.rightDate(of: dates.stored.since))
    // The next run has to wait for its contacts too.
    if readiness.isNew, !readiness.isReached { history = TupleHistory() }
    history.isProven = !dates.hasUnprovenStore
    return history
  }

  /// Continues the history of an earlier run.
  ///
  /// - Parameters:
  ///   - isWhole: Whether the store lost no tuple.
  ///   - now: The present time; without it, the clock cannot continue at the time of the store.
  mutating func recall(_ history: TupleHistory, isWhole: Bool, now: Instant?) {
    dates.recall(history, isWhole: isWhole)
    guard let now else { return }
    resumeClock(at: history.sharedAt.milliseconds, now: now)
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
    guard isEnabled, writers.isInTouch, dates.agreedAt.bits != 0, !isDoubted(now) else { return }
    if up.allSatisfy({ links[$0].agreed != 0 }) { dates.didAgree(at: clock.reading(now)) }
  }

  /// Begins the history of a new cluster, unless this node continues one.
  mutating func found(now: Instant) {
    if isEnabled { dates.found(at: clock.reading(now)) }
  }

  /// Records that a neighbour has the same map.
  mutating func didAgree(with theirs: TupleSummary, now: Instant) {
    let before = dates.sharedAt
    if clock.accepts(theirs.sharedAt, now) { dates.inherit(from: theirs) }
    if comparison.terms.isYielding, dates.sharedAt != before {
      // Whether to yield was decided by a history that this one replaces.
      askSummary(comparison.terms.slot, at: now)
      comparison.end(&sketch)
    }
    guard writers.isInTouch else { return }
    dates.didAgree(at: clock.reading(now))
    dates.didShare(through: dates.agreedAt, since: theirs.sharedSince)
  }
}
