// Keeps removed tuples removed after their tombstones are released.
//
// A member that is offered an old version of a removed key makes the tombstone anew, and comparisons spread that. One that
// has such a version, and learns of the removal, drops it.

extension TupleRecord {
  /// The writer of a tombstone that was made anew. It beats all versions of its date.
  static var remaker: UInt64 { .max }

  var isRemade: Bool { writer == Self.remaker && traits.contains(.tombstone) }
}

// Tombstones and removed keys.
extension TupleMap {
  /// Returns the tombstone of a version that was removed; nil when no removal of it is known.
  @inline(__always)
  func proof(against record: TupleRecord, now: Instant) -> TupleRecord? {
    guard !record.traits.contains(.tombstone),
      let date = removals.keys.removal(of: record.key, after: record.clock),
      clock.accepts(date, now)
    else { return nil }
    var tombstone = record
    tombstone.end()
    // Not the date itself: a tuple of that date may have ended here alone, by a wrong clock or a false failure.
    (tombstone.clock, tombstone.writer) = (TupleClock(bits: date.bits - 1), TupleRecord.remaker)
    return tombstone
  }

  /// Reports a tuple that is about to be dropped without the tombstone of its removal, so that a store can set it aside.
  ///
  /// - Parameter others: The changes of its key that follow.
  /// - Returns: Whether there is room for all.
  mutating func reportDropped(
    _ place: Int, before others: Int, now: Instant, into changes: inout ChangeBuffer
  ) -> Bool {
    let record = table.record(place)
    let isLasting = record.traits.isDisjoint(with: [.tombstone, .ephemeral])
    if isLasting,
      changes.hasRoom(for: (others + 1) * record.key.count + record.value.count, changes: others + 1)
    {
      var change = ChangeBuffer.Record(record, kind: .removed, isTold: false, isStored: false)
      change.isDropped = true
      changes.append(change, key: record.key, value: record.value)
    } else if isLasting && changes.count > 0
      || !changes.hasRoom(for: others * record.key.count, changes: others)
    {
      return false
    }
    if isLasting { notices.didDrop(now: now) }
    return true
  }

  /// Releases a tombstone, and returns whether there was room for the changes. A store gets the removed key first.
  mutating func release(at place: Int, into changes: inout ChangeBuffer) -> Bool {
    if ablations.isDisjoint(with: [.removedKeys, .tombstones]) { removals.keepKey(at: place, in: table) }
    guard removals.report(into: &changes), changes.hasRoom(for: table[place].keyLength) else { return false }
    forget(place, into: &changes)
    return true
  }
}

// Neighbours.
extension TupleMap {
  var removalSummary: RemovalSummary {
    RemovalSummary(
      yields: dates.hasUnprovenStore, sum: removals.keys.sum, releasedMinute: release.minute)
  }

  /// Handles a message about removals.
  ///
  /// - Returns: Whether it requires an acknowledgement.
  mutating func onRemovals(_ kind: UInt8, _ cursor: inout Cursor, from slot: Int, now: Instant)
    throws(DecodeError) -> Bool
  {
    guard !isReplica else { throw .unknownKind }
    let latest = TupleClock(milliseconds: clock.milliseconds(now) &+ clock.skew)
    try removals.receive(kind, &cursor, from: slot, latest: latest, timeout: links[slot].answerTime, now: now)
    return kind == MessageKind.removed
  }

  /// Continues to fetch removed keys, and then removes the tuples here that they prove to be removed.
  mutating func advanceRemovals(
    up: SlotSet, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    removals.report(into: &changes)
    guard let start = removals.advance(now: now) else { return }
    let (end, before) = (min(start + Self.slice, table.placesUsed), table.count)
    defer { if table.count != before { askOthers(except: nil, up: up, now: now) } }
    for place in start..<end where !table[place].isFree {
      guard let tombstone = proof(against: table.record(place), now: now) else { continue }
      guard take(tombstone, isProof: true, now: now, counters: &counters, into: &changes) != .deferred else {
        return removals.continueCheck(at: place)
      }
      // The others have released it, and may refuse it.
      if changes.hasRoom(for: table[place].keyLength) { forget(place, into: &changes) }
    }
    removals.continueCheck(at: end < table.placesUsed ? end : nil)
  }

  /// Acts on what came before a neighbour's summary, and returns it.
  mutating func takeRemovalSummary(from slot: Int, now: Instant) -> RemovalSummary {
    let theirs = removals.takeSummary(from: slot, now: now)
    followRelease(before: theirs.releasedMinute, now: now)
    return theirs
  }
}

extension Node {
  /// Returns the date of a key's removal, if that has left a removed key.
  package func removalDate(of key: [UInt8]) -> TupleClock? {
    key.withUnsafeBytes { tuples.removals.keys.removal(of: $0, after: TupleClock(bits: 0)) }
  }

  /// All removed keys, for a backup.
  package var removedKeys: [RemovedKeysPage] { tuples.removals.keys.all }

  /// Returns the removed keys that have changed since the last call. A store writes them with that step's changes.
  package mutating func takeRemovedKeys() -> [RemovedKeysPage] { tuples.removals.takeChanged() }

  /// Restores the removed keys of a store, before joining.
  package mutating func recall(_ pages: [RemovedKeysPage]) { tuples.removals.recall(pages) }
}
