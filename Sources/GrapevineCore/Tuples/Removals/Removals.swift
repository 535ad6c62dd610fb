// What a map keeps of removals beyond their tombstones, and what it exchanges about them with neighbours.
//
//   REMOVAL_SUMMARY   0x5b  flags(1)  checksum(4)  minute(v)        before a SUMMARY, unless all three are 0

/// What a member says about removals with each summary.
struct RemovalSummary: BitwiseCopyable, Equatable {
  /// Whether it goes by the rules of `TupleMap+Yielding.swift`.
  var yields: Bool = false
  /// The checksum of its removed keys.
  var sum: UInt32 = 0
  /// The minute since 1970 before which tombstones are released.
  var releasedMinute: UInt64 = 0

  static var lengthLimit: Int { 1 + 1 + 4 + 5 }

  func write(to writer: inout Writer) {
    guard self != RemovalSummary() else { return }
    writer.write(MessageKind.removalSummary)
    writer.write(UInt8(yields ? 1 : 0))
    writer.write(sum)
    writer.writeVariable(releasedMinute)
  }
}

extension RemovalSummary {
  init(from cursor: inout Cursor) throws(DecodeError) {
    yields = try cursor.read(UInt8.self) & 1 != 0
    sum = try cursor.read(UInt32.self)
    releasedMinute = try cursor.readVariable(in: 0...TupleClock.lastMillisecond / TombstoneRelease.step)
  }
}

/// The removed keys of a map, and the weights of those that its tombstones will leave.
struct Removals: ~Copyable {
  struct Link: BitwiseCopyable {
    /// What the neighbour has said before its next summary.
    var summary: RemovalSummary = RemovalSummary()
    /// When it may be asked for its removed keys.
    var exchangeAt: Instant = Instant()
  }

  /// The time before a neighbour is asked for its removed keys again. Chosen here: they differ for a moment whenever tombstones
  /// are released, and one member that has an entry is enough.
  private static var exchangeInterval: Nanoseconds { 600_000_000_000 }

  private(set) var keys: RemovedKeys
  /// Whether the driver takes the removed keys in pages. Otherwise they are among the records and the changes.
  let isPaged: Bool
  private var exchange: RemovedKeysExchange
  /// The index at which the check of the own tuples against new removed keys continues; nil while there is none.
  private var checkNext: Int?
  /// For each entry of the table, the weight of the tuples that it has replaced and that would outlive it; 0 for none.
  private let weights: FixedTable<UInt8>
  private let links: FixedTable<Link>

  /// - Parameter links: 0 for a map that keeps no removed keys.
  init(capacity: Int, links: Int, isPaged: Bool) {
    self.isPaged = isPaged
    keys = RemovedKeys(isEnabled: links > 0)
    exchange = RemovedKeysExchange(links: links)
    weights = FixedTable(count: capacity)
    self.links = FixedTable(count: links)
  }

  static func bytes(capacity: Int, links: Int) -> Int {
    RemovedKeys.bytes + RemovedKeysExchange.bytes(links: links) + capacity + links * MemoryLayout<Link>.stride
  }

  /// Whether removed keys are being fetched, or the own tuples are still to be checked against them.
  var isBusy: Bool { exchange.source != nil || checkNext != nil }

  /// When `advance` must be called.
  var deadline: Instant {
    exchange.source == nil && checkNext != nil || !isPaged && keys.hasChanged ? Instant() : exchange.deadline
  }

  /// Continues to fetch removed keys. After that, returns the index from which the table is to be checked against them.
  mutating func advance(now: Instant) -> Int? {
    exchange.advance(now: now)
    return exchange.source == nil ? checkNext : nil
  }

  /// Sets the index at which the check continues; nil at its end.
  mutating func continueCheck(at place: Int?) { checkNext = place }
}

// Keys.
extension Removals {
  mutating func insert(_ key: RemovedKey) { keys.insert(key) }

  /// Forgets the removal of a record's key that is dated in the future: it would end this tuple when its time has come.
  @inline(__always)
  mutating func dismissFutureRemoval(of record: TupleRecord, _ clock: HybridClock, now: Instant) {
    guard let date = keys.removal(of: record.key, after: record.clock), !clock.accepts(date, now) else {
      return
    }
    keys.remove(record.key)
  }

  /// Returns the removed keys that have changed since the last call.
  mutating func takeChanged() -> [RemovedKeysPage] { isPaged ? keys.takeChanged() : [] }

  /// Appends the removed keys that have changed, unless the driver takes pages. Returns whether all had room.
  @discardableResult
  mutating func report(into changes: inout ChangeBuffer) -> Bool {
    isPaged || keys.reportChanged(into: &changes)
  }

  /// Restores a store's record if it is a removed key, and returns whether it is.
  mutating func recall(_ stored: StoredTuple) -> Bool {
    guard let (index, entry) = RemovedKeys.entry(in: stored) else { return false }
    keys.recall(entry, at: index)
    checkNext = 0
    return true
  }

  /// Restores the removed keys of a store.
  mutating func recall(_ pages: [RemovedKeysPage]) {
    for page in pages { keys.recall(page) }
    // The earlier run may have ended before it had checked its tuples.
    if !pages.isEmpty { checkNext = 0 }
  }

  /// Returns the weight of a version that replaces the one at an index; nil when the weight stays.
  ///
  /// - Parameter isReady: Whether this node has the tuples of its cluster. Until then it cannot know what a version has replaced.
  @inline(__always)
  func weight(of record: TupleRecord, replacing old: Int?, in table: borrowing TupleTable, isReady: Bool)
    -> UInt8?
  {
    guard let old else { return record.traits.isDisjoint(with: isReady ? .tombstone : .shared) ? 0 : 1 }
    guard !record.traits.isDisjoint(with: .shared), record.version != table[old].version else { return nil }
    let traits = table.traits(old)
    let endsLater = traits.contains(.timed) ? table.expiresAt(old) <= record.expiresAt : false
    let endsWithIt =
      table[old].writer == record.writer && traits.intersection(record.traits).contains(.ephemeral)
    guard !endsLater, !endsWithIt, !traits.contains(.tombstone) || record.traits.contains(.tombstone) else {
      return nil
    }
    let life =
      record.clock.milliseconds - min(record.clock.milliseconds, table[old].version.clock.milliseconds)
    return max(weights[old], RemovedKey.weight(milliseconds: life))
  }

  @inline(__always)
  func setWeight(_ weight: UInt8?, at place: Int) {
    // Pages of zeros that are only read need no memory.
    if let weight, weights[place] != weight { weights[place] = weight }
  }

  /// Keeps the key of a tombstone that is released. A tuple that has merely ended needs none, since every member ends it too.
  mutating func keepKey(at place: Int, in table: borrowing TupleTable) {
    guard weights[place] > 0 else { return }
    insert(RemovedKey(key: table.key(place), weight: weights[place], date: table[place].version.clock))
  }
}

// Neighbours.
extension Removals {
  /// Forgets all about a link.
  mutating func reset(_ slot: Int) {
    guard keys.isEnabled else { return }
    links[slot] = Link()
    exchange.linkDown(slot)
  }

  /// Handles a message about removals.
  ///
  /// - Parameter latest: The latest date that this node accepts.
  mutating func receive(
    _ kind: UInt8, _ cursor: inout Cursor, from slot: Int, latest: TupleClock, timeout: Nanoseconds,
    now: Instant
  ) throws(DecodeError) {
    switch kind {
    case MessageKind.removalSummary: links[slot].summary = try RemovalSummary(from: &cursor)
    case MessageKind.removedWanted: try exchange.onQuestion(&cursor, from: slot)
    default:
      let before = keys.sum
      defer { if keys.sum != before { checkNext = 0 } }
      try exchange.onPart(&cursor, from: slot, into: &keys, latest: latest, timeout: timeout, now: now)
    }
  }

  /// Returns what came before a neighbour's summary, and begins to fetch its removed keys if they differ.
  mutating func takeSummary(from slot: Int, now: Instant) -> RemovalSummary {
    guard keys.isEnabled else { return RemovalSummary() }
    let theirs = links[slot].summary
    links[slot].summary = RemovalSummary()
    if theirs.sum != 0, theirs.sum != keys.sum, exchange.source == nil, now >= links[slot].exchangeAt {
      links[slot].exchangeAt = now + Self.exchangeInterval
      exchange.begin(with: slot)
    }
    return theirs
  }

  func hasQuestion(_ slot: Int) -> Bool { exchange.hasQuestion(slot) }

  mutating func writeQuestion(_ slot: Int, to writer: inout Writer, timeout: Nanoseconds, now: Instant) {
    exchange.writeQuestion(slot, to: &writer, timeout: timeout, now: now)
  }

  func hasAnswers(_ slot: Int) -> Bool { exchange.hasAnswers(slot) }

  func writeAnswers(_ slot: Int, to writer: inout Writer) {
    exchange.writeAnswers(slot, of: keys, to: &writer)
  }
}
