// Keeps removed tuples removed after their tombstones are released, and lets tombstones make room.
//
//   REMOVAL_SUMMARY   0x5b  flags(1)  checksum(4)  minute(v)        before a SUMMARY, unless all three are 0
//
// A member that is offered an old version of a removed key makes the tombstone anew, and comparisons spread that. One that
// has such a version, and learns of the removal, drops it.

/// What a member says about removals with each summary.
struct RemovalSummary: BitwiseCopyable, Equatable {
  /// Whether it goes by the rules of `TupleMap+Yielding.swift`.
  var yields: Bool = false
  /// The checksum of its removed keys.
  var sum: UInt32 = 0
  /// The minute since 1970 before which tombstones have made room.
  var evictedMinute: UInt64 = 0

  static var lengthLimit: Int { 1 + 1 + 4 + 5 }

  func write(to writer: inout Writer) {
    guard self != RemovalSummary() else { return }
    writer.write(MessageKind.removalSummary)
    writer.write(UInt8(yields ? 1 : 0))
    writer.write(sum)
    writer.writeVariable(evictedMinute)
  }
}

extension RemovalSummary {
  init(from cursor: inout Cursor) throws(DecodeError) {
    yields = try cursor.read(UInt8.self) & 1 != 0
    sum = try cursor.read(UInt32.self)
    evictedMinute = try cursor.readVariable(in: 0...TupleClock.lastMillisecond / TupleMap.markMilliseconds)
  }
}

/// The state of removals beyond their tombstones.
struct TupleRemovalState: ~Copyable {
  var keys: RemovedKeys
  var exchange: RemovedKeysExchange
  /// The minute before which tombstones have made room, here or at another member.
  var evictedMinute: UInt64 = 0
  /// The index at which the check of the own tuples against new removed keys continues; nil while there is none.
  fileprivate var checkNext: Int?
  /// For each entry of the table, the weight of the tuples that it has replaced and that would outlive it; 0 for none.
  fileprivate let weights: FixedTable<UInt8>

  /// - Parameter links: 0 for a map that keeps no removed keys.
  init(capacity: Int, links: Int) {
    keys = RemovedKeys(isEnabled: links > 0)
    exchange = RemovedKeysExchange(links: links)
    weights = FixedTable(count: capacity)
  }

  /// Whether removed keys are being fetched, or the own tuples are still to be checked against them.
  var isBusy: Bool { exchange.source != nil || checkNext != nil }

  var deadline: Instant { exchange.source == nil && checkNext != nil ? Instant() : exchange.deadline }

  static func bytes(capacity: Int, links: Int) -> Int {
    RemovedKeys.bytes + RemovedKeysExchange.bytes(links: links) + capacity
  }
}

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

  /// Forgets the removal of a key that is dated in the future: it would end this tuple when its time has come.
  @inline(__always)
  mutating func dismissFutureRemoval(of record: TupleRecord, now: Instant) {
    guard let date = removals.keys.removal(of: record.key, after: record.clock), !clock.accepts(date, now)
    else { return }
    removals.keys.remove(record.key)
  }

  /// Returns the weight of a version that replaces the one at an index; nil when the weight stays.
  @inline(__always)
  func weight(of record: TupleRecord, replacing old: Int?) -> UInt8? {
    guard let old else { return record.traits.contains(.tombstone) ? 1 : 0 }
    guard !record.traits.isDisjoint(with: .shared), record.version != table[old].version else { return nil }
    let traits = table.traits(old)
    let endsLater = traits.contains(.timed) && table.expiresAt(old) <= record.expiresAt
    let endsWithIt =
      traits.intersection(record.traits).contains(.ephemeral) && table[old].writer == record.writer
    guard !endsLater, !endsWithIt, !traits.contains(.tombstone) || record.traits.contains(.tombstone) else {
      return nil
    }
    let life =
      record.clock.milliseconds - min(record.clock.milliseconds, table[old].version.clock.milliseconds)
    return max(removals.weights[old], RemovedKey.weight(milliseconds: life))
  }

  @inline(__always)
  func setWeight(_ weight: UInt8?, at place: Int) {
    // Pages of zeros that are only read need no memory.
    if let weight, removals.weights[place] != weight { removals.weights[place] = weight }
  }

  /// Releases a tombstone. A tuple that has merely ended leaves nothing, since every member ends it too.
  mutating func release(_ place: Int, into changes: inout ChangeBuffer) {
    if removals.weights[place] > 0, ablations.isDisjoint(with: [.removedKeys, .tombstones]) {
      removals.keys.insert(
        RemovedKey(key: table.key(place), weight: removals.weights[place], date: table[place].version.clock))
    }
    forget(place, into: &changes)
  }

  /// Releases the settled tombstones of a map that is half full, without waiting for members that are away.
  mutating func makeRoom(now: Instant) {
    guard table.tombstoneCount > 0, table.isHalfFull else { return }
    evict(before: settledMilliseconds(now) / Self.markMilliseconds)
  }

  private mutating func evict(before minute: UInt64) {
    // Released members would keep the tombstones, and never have the same map as others.
    guard minute > removals.evictedMinute, !hasReleasedMembers else { return }
    (removals.evictedMinute, dropNext) = (minute, 0)
  }
}

// Neighbours.
extension TupleMap {
  /// The time before a neighbour is asked for its removed keys again. Chosen here: they differ for a moment whenever tombstones
  /// are released, and one member that has an entry is enough.
  private static var exchangeInterval: Nanoseconds { 600_000_000_000 }

  var removalSummary: RemovalSummary {
    RemovalSummary(
      yields: dates.hasReleasedStore, sum: removals.keys.sum, evictedMinute: removals.evictedMinute)
  }

  /// Handles a message about removals.
  ///
  /// - Returns: Whether it requires an acknowledgement.
  mutating func onRemovals(_ kind: UInt8, _ cursor: inout Cursor, from slot: Int, now: Instant)
    throws(DecodeError) -> Bool
  {
    guard links[slot].provesRemovals else { throw .unknownKind }
    switch kind {
    case MessageKind.removalSummary: links[slot].removals = try RemovalSummary(from: &cursor)
    case MessageKind.removedWanted: try removals.exchange.onQuestion(&cursor, from: slot)
    default:
      let before = removals.keys.sum
      defer { if removals.keys.sum != before { removals.checkNext = 0 } }
      try removals.exchange.onPart(
        &cursor, from: slot, into: &removals.keys,
        latest: TupleClock(milliseconds: clock.milliseconds(now) &+ clock.skew),
        timeout: links[slot].answerTime, now: now)
    }
    return kind == MessageKind.removed
  }

  /// Continues to fetch removed keys, and then removes the tuples here that they prove to be removed.
  mutating func advanceRemovals(
    up: SlotSet, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    removals.exchange.advance(now: now)
    guard removals.exchange.source == nil, let start = removals.checkNext else { return }
    let (end, before) = (min(start + Self.slice, table.placesUsed), table.count)
    defer { if table.count != before { askOthers(except: nil, up: up, now: now) } }
    for place in start..<end where !table[place].isFree {
      guard let tombstone = proof(against: table.record(place), now: now) else { continue }
      guard take(tombstone, isProof: true, now: now, counters: &counters, into: &changes) != .deferred else {
        removals.checkNext = place
        return
      }
      // The others have released it, and may refuse it.
      if changes.hasRoom(for: table[place].keyLength) { forget(place, into: &changes) }
    }
    removals.checkNext = end < table.placesUsed ? end : nil
  }

  /// Acts on what came before a neighbour's summary, and returns it.
  mutating func takeRemovalSummary(from slot: Int, now: Instant) -> RemovalSummary {
    let theirs = links[slot].removals
    links[slot].removals = RemovalSummary()
    // A later minute comes from a clock that is ahead.
    let settled = (settledMilliseconds(now) &+ clock.skew) / Self.markMilliseconds
    if theirs.evictedMinute <= settled { evict(before: theirs.evictedMinute) }
    if theirs.sum != 0, theirs.sum != removals.keys.sum, removals.exchange.source == nil,
      now >= links[slot].exchangeAt
    {
      links[slot].exchangeAt = now + Self.exchangeInterval
      removals.exchange.begin(with: slot)
    }
    return theirs
  }
}

extension Node {
  /// Whether tombstones have been released to make room.
  package var hasMadeRoom: Bool { tuples.removals.evictedMinute > 0 }

  /// All removed keys, for a backup.
  package var removedKeys: [RemovedKeysPage] { tuples.removals.keys.all }

  /// Returns the removed keys that have changed since the last call. A store writes them with that step's changes.
  package mutating func takeRemovedKeys() -> [RemovedKeysPage] { tuples.removals.keys.takeChanged() }

  /// Restores the removed keys of a store, before joining.
  package mutating func recall(_ pages: [RemovedKeysPage]) {
    for page in pages { tuples.removals.keys.recall(page) }
    // The earlier run may have ended before it had checked its tuples.
    if !pages.isEmpty { tuples.removals.checkNext = 0 }
  }
}
