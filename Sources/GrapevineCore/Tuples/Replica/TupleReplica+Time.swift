// Timed work of a replica.

extension TupleReplica {
  /// The delay before a comparison with all neighbours. Chosen here: it coalesces several causes, and records
  /// in flight arrive.
  static var gatherTime: Nanoseconds { 200_000_000 }
  /// The maximum time that this is postponed while a whole map is received. Chosen here: a large map on a
  /// slow link needs about as long.
  private static var putOffLimit: Nanoseconds { 10_000_000_000 }

  /// Handles the work that is due.
  package mutating func advance(now: Instant, into changes: inout ChangeBuffer) {
    present = max(present, now)
    if map.clock.isInQuestion { askAll(now: now) }
    renew(now: now, into: &changes)
    map.advance(up: map.news.replicas, now: now, counters: &counters, into: &changes)
    askNeighbours(now: now)
    forget(now: now)
    settleOverrun()
  }

  /// When `advance` must be called; `hasMessage` and `write` may have something afterwards.
  package var nextDeadline: Instant {
    let forgets = !wasLinked && map.table.tombstoneCount > 0
    return min(
      map.nextDeadline(up: map.news.replicas, asked: present),
      min(replicas.isEmpty ? .never : askAt, forgets ? forgetAt : .never))
  }

  /// Schedules requests for the summaries of all neighbours.
  mutating func askAll(now: Instant) {
    guard askAt == .never else { return }
    askAt = now + map.jittered(Self.gatherTime)
    askBy = now + Self.putOffLimit
  }

  private mutating func askNeighbours(now: Instant) {
    guard now >= askAt, !replicas.isEmpty else { return }
    // Neighbours need not send tuples that another one is already sending.
    let isTaking = !map.comparison.isIdle || map.streams.isReceiving(now: now)
    guard !isTaking || now >= askBy else {
      askAt = now + map.jittered(Self.gatherTime)
      return
    }
    (askAt, askBy) = (.never, .never)
    map.askOthers(except: nil, up: map.news.replicas, now: now)
  }

  /// Renews the tuples that this replica keeps alive.
  private mutating func renew(now: Instant, into changes: inout ChangeBuffer) {
    while let place = map.takeRenewal(now: now) {
      let record = map.composeRenewal(place, now: now)
      guard changes.hasRoom(for: record.key.count + record.value.count) else {
        return map.putOffRenewal(place, now: now)
      }
      put(record, unneeded: [], now: now, into: &changes)
    }
  }

  /// Drops old tombstones while no other replica can know the removed tuples. Once one was linked,
  /// comparisons decide which are old.
  private mutating func forget(now: Instant) {
    guard !wasLinked, map.table.tombstoneCount > 0, now >= forgetAt else { return }
    forgetAt = now + map.rules.syncInterval.asNanoseconds
    _ = map.dates.didHear(map.clock.reading(now))
    if map.release.dropNext == nil { map.release.dropNext = 0 }
  }
}
