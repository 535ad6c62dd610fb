// Continues an ephemeral tuple that an earlier process of this member wrote.
//
// A new version would win over a removal that has not arrived yet, for example during a partition. So the tuple continues with
// the successor of its last version, as in a renewal.

/// The earlier processes whose tuples this node has resumed.
struct ResumedWriters {
  private var runs: SIMD8<UInt64> = SIMD8()
  private var count: Int = 0

  func contains(_ run: UInt64) -> Bool { count > 0 && any(runs .== run) }

  /// Adds a process, and forgets the oldest one if there is no room.
  mutating func insert(_ run: UInt64) {
    guard !contains(run) else { return }
    runs[count % runs.scalarCount] = run
    count += 1
  }
}

extension TupleMap {
  /// Gives a new ephemeral record the earliest timestamp that follows `last` and all that this node knows about the key.
  mutating func backdate(_ record: inout TupleRecord, toFollow last: TupleVersion) {
    var latest: TupleClock = last.clock
    if let place = table.find(record.key) { latest = max(latest, table[place].version.clock) }
    latest = removals.keys.removal(of: record.key, after: latest) ?? latest
    if latest < record.clock { record.clock = TupleClock(bits: latest.bits + 1) }
    if last.writer.value != identity { writers.resumed.insert(last.writer.value) }
  }

  /// Keeps a resumed tuple if `record` is a late renewal or removal by the earlier process, which happened before the resumption.
  ///
  /// - Returns: Whether the tuple was kept, so that `record` is outdated.
  mutating func keepResumed(at place: Int, against record: TupleRecord) -> Bool {
    guard writers.resumed.contains(record.writer), !writers.isLiving(record.writer, own: identity),
      !record.traits.isDisjoint(with: [.tombstone, .ephemeral]), table[place].writer == identity,
      table.traits(place).contains(.ephemeral), table.isVisible(place)
    else { return false }
    var kept: TupleRecord = table.record(place)
    kept.clock = record.clock
    put(kept, kept.hash, table.keyHash(kept.key), at: place)
    renewals.add(place)
    return true
  }
}
