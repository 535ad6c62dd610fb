// When tombstones are released.
//
// A release is safe at any time, because it leaves a removed key. Members release by whole minutes, and follow a neighbour that
// is a minute further, so that their maps stay equal. They wait for a member that is away: with the tombstone it sees a
// plain removal, and with the removed key it must set the tuple aside.

/// The minutes whose tombstones are released, and when the next ones are.
struct TombstoneRelease {
  /// The minute since 1970 before which tombstones are released, here or at another member.
  private(set) var minute: UInt64 = 0
  /// The date of the latest removal.
  private(set) var latest: TupleClock = TupleClock(bits: 0)
  /// When to check next; `never` without tombstones.
  private(set) var checkAt: Instant = .never
  /// Since when no check has found a member away; `never` after one that has.
  private var quietSince: Instant = .never
  /// The index at which the search for tombstones to discard continues; nil while there is none.
  var dropNext: Int?
  /// The index at which the search for a tombstone to evict continues.
  var evictNext: Int = 0

  /// The milliseconds of a minute.
  static var step: UInt64 { 60_000 }
  /// The time in which a member that has returned fetches the tombstones, and a newcomer learns who is away. Chosen here: a
  /// little less than that between two checks.
  private static var quietTime: Nanoseconds { 50_000_000_000 }

  /// Records a tombstone.
  ///
  /// - Parameter isChecked: Whether this node knows who is away.
  mutating func note(_ date: TupleClock, isChecked: Bool) {
    latest = max(latest, date)
    if isChecked, checkAt == .never { checkAt = Instant() }
  }

  /// Records a check, and returns whether to release.
  mutating func check(isWaiting: Bool, next: Instant, now: Instant) -> Bool {
    (quietSince, checkAt) = (isWaiting ? .never : min(quietSince, now), next)
    return !isWaiting && now.since(quietSince) >= Self.quietTime
  }

  /// Releases the tombstones before a minute, and returns whether that is new.
  mutating func advance(to later: UInt64) -> Bool {
    defer { minute = max(minute, later) }
    return later > minute
  }

  /// Records that the clock was set. Neighbours have to confirm it before it decides.
  mutating func didSetClock() { quietSince = .never }

  /// Records that the clock was set back: the minute may be in the future.
  mutating func forgetMinute() { minute = 0 }
}

extension TupleMap {
  /// Releases the settled tombstones once a minute, unless a member is away or this node's clock is ahead.
  ///
  /// - Parameter mayLead: Whether this node is connected, and so learns who is away.
  mutating func releaseSettled(_ members: borrowing MemberTable, mayLead: Bool, now: Instant) {
    guard now >= release.checkAt else { return }
    let next: Instant = clock.instant(
      of: (clock.milliseconds(now) / TombstoneRelease.step + 1) * TombstoneRelease.step)
    let isWaiting: Bool =
      !mayLead || isClockAhead || members.isAnyMissed(within: rules.horizon.asNanoseconds, now: now)
    let hasTombstones: Bool = table.tombstoneCount > 0
    if release.check(isWaiting: isWaiting, next: hasTombstones ? next : .never, now: now), hasTombstones {
      releaseAll(before: settledMilliseconds(now) / TombstoneRelease.step)
    }
    makeRoom(now: now)
  }

  /// Releases the settled tombstones of a map that is half full, without waiting for members that are away.
  mutating func makeRoom(now: Instant) {
    guard table.tombstoneCount > 0, table.isHalfFull, !isClockAhead else { return }
    releaseAll(before: settledMilliseconds(now) / TombstoneRelease.step)
  }

  /// Whether tombstones make way for tuples. Replicas would forget the removals, because they keep no removed keys.
  var mayEvict: Bool { !isReplica && !isClockAhead }

  /// Releases tombstones early until a record fits.
  ///
  /// The search goes round the table, and a new key takes the entry that was just freed. So the oldest tombstones go first,
  /// and members evict nearly the same ones.
  ///
  /// - Returns: Nil when the record fits, `deferred` when it will fit later, and `refused` when the map is full of tuples.
  @inline(__always)
  mutating func evictTombstones(for record: TupleRecord, at place: Int?, into changes: inout ChangeBuffer)
    -> Reception?
  {
    var skipped: Int = 0
    while !table.hasRoom(for: record, at: place) {
      guard mayEvict, table.hasRoomWithoutTombstones(for: record, at: place),
        let victim = table.tombstone(from: release.evictNext)
      else { return .refused }
      if victim == place || outbox.contains(victim) {
        skipped += 1
        guard skipped <= table.tombstoneCount else { return .deferred }
      } else {
        guard release(at: victim, into: &changes) else { return .deferred }
        readiness.evictedTombstones += 1
      }
      release.evictNext = victim + 1
    }
    return nil
  }

  /// Releases the tombstones that a neighbour has released.
  mutating func followRelease(before minute: UInt64, now: Instant) {
    // A later minute comes from a clock that is ahead.
    if minute <= (settledMilliseconds(now) &+ clock.skew) / TombstoneRelease.step {
      releaseAll(before: minute)
    }
  }

  /// Whether the tombstones of a date are released before the horizon. Replicas keep theirs.
  func isReleased(_ date: TupleClock) -> Bool {
    !isReplica && date.milliseconds / TombstoneRelease.step < release.minute
  }

  /// Whether tombstones seem older here than they are. Their removed keys could be dated in the future.
  private var isClockAhead: Bool { watch.lead > 0 || clock.isInQuestion }

  private mutating func releaseAll(before minute: UInt64) {
    if !isReplica, release.advance(to: minute) { release.dropNext = 0 }
  }

  /// Returns the date before which all tuples have arrived, unless a clock is wrong by more than is allowed. Twice the skew:
  /// broadcasts are applied for `skew` and `settleMilliseconds`, and clocks may differ by `skew`.
  private func settledMilliseconds(_ now: Instant) -> UInt64 {
    clock.milliseconds(now) - min(clock.milliseconds(now), 2 * clock.skew + Self.settleMilliseconds)
  }
}

/// The tombstones that a member keeps, so that members that missed the removals do not bring the tuples back.
public struct TupleRemovals: Sendable, Equatable {
  /// The number of tombstones. They are released early if tuples need their room.
  public var count: Int
  /// When the last of them is dropped at the latest, in milliseconds since 1970. All are dropped within
  /// minutes while no member is missing.
  public var until: UInt64
}

extension Node {
  /// The tombstones that this node keeps; nil when there are none.
  package var removals: TupleRemovals? {
    guard tuples.table.tombstoneCount > 0 else { return nil }
    return TupleRemovals(
      count: tuples.table.tombstoneCount, until: tuples.release.latest.milliseconds &+ tuples.horizon)
  }
}
