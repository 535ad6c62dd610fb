// Whether others have all versions from here, for replicas that are about to end.

extension TupleReplica {
  /// Whether the replica at the other end of a link has the map that is here now, according to its last
  /// summary.
  package func isShared(_ slot: Int, now: Instant) -> Bool {
    guard replicas.contains(slot) else { return false }
    return map.links[slot].agreed == map.table.fingerprint && !hasMessage(slot, now: now)
  }

  /// Schedules an immediate request for the summary of the replica on a link, for `isShared`.
  package mutating func ask(_ slot: Int, now: Instant) {
    guard replicas.contains(slot) else { return }
    map.askSummary(slot, at: now)
  }
}
