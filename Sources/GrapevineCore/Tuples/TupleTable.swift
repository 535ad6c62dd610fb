// All tuples of a node, found by key and by version.

/// The tuples: entries that do not move, three indexes over them, and the arena with their bytes.
struct TupleTable: ~Copyable {
  private let entries: FixedTable<TupleEntry>
  private var arena: TupleArena
  private var byKey: GrowingIndex
  private var byHash: GrowingIndex
  private let byPrefix: TuplePrefixIndex
  private let secret: SecretKey
  /// The head of the free list: an index plus 1.
  private var firstFree: UInt32 = 0
  private let byteLimit: Int
  /// The memory of an entry with its share of the indexes.
  private let entryBytes: Int
  /// The memory that the table may use at present.
  var room: Int = .max

  /// Entries from this index on were never used.
  private(set) var placesUsed = 0
  /// The number of entries in use, tombstones included.
  private(set) var count = 0
  /// The entries that are tombstones, and their units in the arena.
  private var tombstones: BitTable
  private var tombstoneUnits: Int = 0
  /// The number of hidden tuples, whose writers have departed.
  private(set) var hiddenCount = 0
  private(set) var ephemeralCount = 0
  /// The sum of all hashes, each mixed: maps with the same tuples have the same.
  private(set) var fingerprint: UInt64 = 0

  init(capacity: Int, bytes: Int, secret: SecretKey) {
    entries = FixedTable(count: capacity)
    arena = TupleArena(bytes: bytes)
    tombstones = BitTable(limit: capacity)
    byteLimit = bytes
    entryBytes = Self.entryBytes(capacity: capacity)
    byKey = GrowingIndex(capacity: capacity)
    byHash = GrowingIndex(capacity: capacity)
    byPrefix = TuplePrefixIndex(capacity: capacity, secret: secret.first)
    self.secret = secret
  }

  /// Returns the size of a full table in bytes.
  static func bytes(capacity: Int, bytes: Int) -> Int {
    capacity * MemoryLayout<TupleEntry>.stride + TupleArena.bytes(bytes) + 2
      * GrowingIndex.bytes(capacity: capacity) + TuplePrefixIndex.bytes(capacity: capacity)
      + BitTable.bytes(limit: capacity)
  }

  static func entryBytes(capacity: Int) -> Int { bytes(capacity: capacity, bytes: 0) / max(1, capacity) }

  var tombstoneCount: Int { tombstones.count }

  /// Returns the next tombstone from an index on, continuing at the table's start.
  func tombstone(from place: Int) -> Int? { tombstones.first(from: place) ?? tombstones.first(from: 0) }

  /// The number of tuples that are neither tombstones nor hidden.
  var visibleCount: Int { count - tombstoneCount - hiddenCount }

  /// Whether half of its entries, bytes or room are in use.
  var isHalfFull: Bool {
    2 * count >= entries.count || 2 * contentBytes >= byteLimit || 2 * liveBytes >= room
  }

  /// The bytes of keys and values.
  var contentBytes: Int { arena.liveUnits * TupleArena.unit }

  /// The memory that the table needs for its tuples.
  var liveBytes: Int { count * entryBytes + contentBytes }

  /// The entries, the bytes of keys and values, and the memory that would remain if all tombstones were released.
  var sizeWithoutTombstones: (keys: Int, bytes: Int, memory: Int) {
    let (keys, bytes): (Int, Int) = (count - tombstoneCount, contentBytes - tombstoneUnits * TupleArena.unit)
    return (keys, bytes, keys * entryBytes + bytes)
  }

  /// The memory that the table has touched.
  var residentBytes: Int { placesUsed * entryBytes + arena.touchedUnits * TupleArena.unit }

  subscript(place: Int) -> TupleEntry { entries[place] }

  func traits(_ place: Int) -> TupleTraits { arena.traits(of: entries[place].block) }

  /// Whether an entry is neither a tombstone nor hidden.
  func isVisible(_ place: Int) -> Bool { traits(place).isDisjoint(with: [.tombstone, .hidden]) }

  /// Returns when a tuple expires, in milliseconds since 1970; 0 when it does not.
  func expiresAt(_ place: Int) -> UInt64 {
    traits(place).contains(.timed) ? arena.expiresAt(entries[place].block) : 0
  }

  /// Returns the key; valid until the table changes.
  func key(_ place: Int) -> UnsafeRawBufferPointer {
    let entry = entries[place]
    return UnsafeRawBufferPointer(
      arena.bytes(
        entry.block, count: entry.keyLength, isTimed: arena.traits(of: entry.block).contains(.timed)))
  }

  /// Returns the value; valid until the table changes.
  func value(_ place: Int) -> UnsafeRawBufferPointer {
    let entry = entries[place]
    let all = arena.bytes(
      entry.block, count: entry.keyLength + entry.valueLength, isTimed: traits(place).contains(.timed))
    return UnsafeRawBufferPointer(rebasing: all[entry.keyLength...])
  }

  /// Returns a tuple as a record, for comparing and for sending; valid until the table changes.
  func record(_ place: Int) -> TupleRecord {
    let entry = entries[place]
    return TupleRecord(
      key: key(place), value: value(place), clock: TupleClock(bits: entry.clock), writer: entry.writer,
      traits: traits(place), expiresAt: expiresAt(place))
  }

  /// Returns a tuple as applications see it.
  func tuple(_ place: Int) -> Tuple {
    let expiry = expiresAt(place)
    return Tuple(
      key: Array(key(place)), value: Array(value(place)), version: entries[place].version,
      expiresAt: expiry == 0 ? nil : expiry, isEphemeral: traits(place).contains(.ephemeral))
  }

  /// Returns a tuple or tombstone as stores keep it.
  func stored(_ place: Int) -> StoredTuple {
    StoredTuple(tuple(place), isTombstone: traits(place).contains(.tombstone))
  }

  /// All records, in any order.
  var allStored: [StoredTuple] {
    var found: [StoredTuple] = []
    for place in 0..<placesUsed where !self[place].isFree { found.append(stored(place)) }
    return found
  }

  /// Returns the visible tuples with keys that begin with `prefix`, in order of their keys.
  func tuples(prefix: [UInt8]) -> [Tuple] {
    var found: [Tuple] = []
    if !prefix.isEmpty { extendPrefixIndex() }
    byPrefix.forEach(prefix: prefix, keys: { key($0) }) { place in
      if isVisible(place) { found.append(tuple(place)) }
      return true
    }
    for place in byPrefix.covered..<placesUsed where !self[place].isFree {
      guard isVisible(place), key(place).starts(with: prefix) else { continue }
      found.append(tuple(place))
    }
    found.sort { $0.key.lexicographicallyPrecedes($1.key) }
    return found
  }

  /// Calls `body` with the entries of a prefix after a key, in order of their keys, until it returns false. The first calls for
  /// a large table only build the index.
  ///
  /// - Returns: Whether it has reached the end.
  func visit(prefix: [UInt8], after last: [UInt8]?, _ body: (Int) -> Bool) -> Bool {
    extendPrefixIndex()
    return byPrefix.covered == placesUsed
      && byPrefix.forEach(prefix: prefix, after: last, keys: { key($0) }, body)
  }

  /// The entries that one read adds to the index of prefixes. Chosen here: some hundredths of a second.
  private static var indexedAtOnce: Int { 1 << 15 }

  private func extendPrefixIndex() {
    let end = min(placesUsed, byPrefix.covered + Self.indexedAtOnce)
    for place in byPrefix.covered..<end where !self[place].isFree { byPrefix.insert(place) { key($0) } }
    byPrefix.covered = end
  }

  /// Returns the hash of a key for this node's index.
  func keyHash(_ key: UnsafeRawBufferPointer) -> UInt64 {
    var hash = SipHash(key: secret)
    hash.add(key)
    return hash.finish()
  }

  /// Returns the index of a key; nil when there is none.
  func find(_ key: UnsafeRawBufferPointer) -> Int? { find(key, keyHash(key)) }

  /// Returns the index of a key whose hash is known; nil when there is none.
  func find(_ key: UnsafeRawBufferPointer, _ keyHash: UInt64) -> Int? {
    byKey.find(keyHash) { place in
      entries[place].keyLength == key.count && self.key(place).hasBytes(of: key)
    }
  }

  /// Returns the index of the version with this hash; nil when there is none.
  func find(hash: UInt64) -> Int? {
    byHash.find(scattered(hash)) { entries[$0].hash == hash }
  }

}

// Updates.
extension TupleTable {
  /// Whether a record fits in place of another, or into a new entry when there is none.
  func hasRoom(for record: TupleRecord, at place: Int?) -> Bool {
    hasRoom(for: growth(units: units(of: record), at: place))
  }

  /// Returns what a record of so many units adds in place of another, or in a new entry when there is none.
  private func growth(units: Int, at place: Int?) -> TupleGrowth {
    let released: Int = place.map { arena.units(of: entries[$0].block) } ?? 0
    return TupleGrowth(keys: place == nil ? 1 : 0, bytes: (units - released) * TupleArena.unit)
  }

  /// Whether the table may grow by so much. The last new entry may exceed `room`.
  private func hasRoom(for growth: TupleGrowth, freeing freed: TupleGrowth = TupleGrowth()) -> Bool {
    guard count - freed.keys + growth.keys <= entries.count else { return false }
    let memory: Int = growth.bytes + max(0, growth.keys - 1) * entryBytes
    guard memory <= 0 || liveBytes - freed.bytes - freed.keys * entryBytes + memory <= room else {
      return false
    }
    return contentBytes - freed.bytes + growth.bytes <= byteLimit
  }

  /// Whether a record would fit if all tombstones were released.
  func hasRoomWithoutTombstones(for record: TupleRecord, at place: Int?) -> Bool {
    hasRoomWithoutTombstones(for: growthWithoutTombstones(units: units(of: record), at: place))
  }

  /// Returns what a record would add if all tombstones were released, including that of its own key.
  func growthWithoutTombstones(units: Int, at place: Int?) -> TupleGrowth {
    growth(units: units, at: place.flatMap { tombstones.contains($0) ? nil : $0 })
  }

  /// Whether the table could grow by so much if all tombstones were released.
  func hasRoomWithoutTombstones(for growth: TupleGrowth) -> Bool {
    hasRoom(for: growth, freeing: TupleGrowth(keys: tombstoneCount, bytes: tombstoneUnits * TupleArena.unit))
  }

  private func units(of record: TupleRecord) -> Int {
    TupleArena.units(
      key: record.key.count, value: record.value.count, isTimed: record.traits.contains(.timed))
  }

  /// Inserts a record, or replaces an older version of its key; call only when `hasRoom` returns true. The
  /// record's bytes may be the table's own.
  ///
  /// - Returns: Its index.
  mutating func put(_ record: TupleRecord, hash: UInt64, keyHash: UInt64, at old: Int?) -> Int {
    let units = units(of: record)
    guard let old else {
      let place = takePlace()
      fill(place, arena.allocate(units, for: place, traits: record.traits), with: record, hash: hash)
      byKey.enter(place, keyHash)
      // A node that reads prefixes keeps its index complete, so that no read pays for a burst of writes.
      if place == byPrefix.covered, place > 0 { byPrefix.covered += 1 }
      if place < byPrefix.covered { byPrefix.insert(place) { key($0) } }
      count += 1
      return place
    }
    uncount(old)
    byHash.leave(old, scattered(entries[old].hash))
    let released = entries[old].block
    if arena.units(of: released) == units, record.key.baseAddress != key(old).baseAddress {
      fill(old, released, with: record, hash: hash)
      return old
    }
    fill(old, arena.allocate(units, for: old, traits: record.traits), with: record, hash: hash)
    arena.release(released)
    compactIfWorthIt()
    return old
  }

  private mutating func takePlace() -> Int {
    guard firstFree != 0 else {
      placesUsed += 1
      return placesUsed - 1
    }
    let place = Int(firstFree) - 1
    firstFree = entries[place].lengths
    entries[place].lengths = 0
    return place
  }

  private mutating func fill(_ place: Int, _ block: UInt32, with record: TupleRecord, hash: UInt64) {
    entries[place].clock = record.clock.bits
    entries[place].writer = record.writer
    entries[place].hash = hash
    entries[place].block = block
    entries[place].setLengths(key: record.key.count, value: record.value.count)
    arena.setTraits(record.traits, of: block)
    let isTimed = record.traits.contains(.timed)
    if isTimed { arena.setExpiresAt(record.expiresAt, of: block) }
    let bytes = arena.bytes(block, count: record.key.count + record.value.count, isTimed: isTimed)
    bytes.copyMemory(from: record.key)
    UnsafeMutableRawBufferPointer(rebasing: bytes[record.key.count...]).copyMemory(from: record.value)
    byHash.enter(place, scattered(hash))
    fingerprint &+= Self.mixed(hash)
    note(place, by: 1)
  }

  /// Scatters a version's hash with a secret, for this node's index. Anybody can make versions with hashes
  /// that end alike, but not ones that collide here.
  @inline(__always)
  private func scattered(_ hash: UInt64) -> UInt64 {
    let product = (hash ^ secret.first).multipliedFullWidth(by: secret.second | 1)
    return product.high ^ product.low
  }

  /// Mixes a hash for the fingerprint. A sum of unmixed hashes would stay the same when two exchange bits.
  private static func mixed(_ hash: UInt64) -> UInt64 {
    let product = hash.multipliedFullWidth(by: 0x9e37_79b9_7f4a_7c15)
    return product.high ^ product.low
  }

  private mutating func note(_ place: Int, by step: Int) {
    let traits: TupleTraits = self.traits(place)
    if traits.contains(.tombstone) {
      if step > 0 { tombstones.insert(place) } else { tombstones.remove(place) }
      tombstoneUnits += step * arena.units(of: entries[place].block)
    }
    if traits.contains(.hidden) { hiddenCount += step }
    if traits.contains(.ephemeral) { ephemeralCount += step }
  }

  private mutating func uncount(_ place: Int) {
    note(place, by: -1)
    fingerprint &-= Self.mixed(entries[place].hash)
  }

  /// Removes an entry, without leaving a tombstone.
  mutating func remove(_ place: Int) {
    uncount(place)
    byHash.leave(place, scattered(entries[place].hash))
    byKey.leave(place, keyHash(key(place)))
    if place < byPrefix.covered { byPrefix.remove(place) { key($0) } }
    arena.release(entries[place].block)
    entries[place] = TupleEntry()
    entries[place].lengths = firstFree
    firstFree = UInt32(truncatingIfNeeded: place + 1)
    count -= 1
    compactIfWorthIt()
  }

  /// Hides or shows an ephemeral tuple.
  mutating func setHidden(_ isHidden: Bool, _ place: Int) {
    var traits = traits(place)
    guard traits.contains(.hidden) != isHidden else { return }
    if isHidden { traits.insert(.hidden) } else { traits.remove(.hidden) }
    arena.setTraits(traits, of: entries[place].block)
    hiddenCount += isHidden ? 1 : -1
  }

  /// Returns the position of a timed tuple in the heap of timers.
  func position(_ place: Int) -> Int { arena.position(entries[place].block) }

  func setPosition(_ position: Int, _ place: Int) { arena.setPosition(position, of: entries[place].block) }

  private mutating func compactIfWorthIt() {
    guard arena.isWorthCompacting(spare: room - liveBytes) else { return }
    // A block is live when the entry that it names points back to it.
    arena.compact(isLiving: { entries[$1].block == $0 }, moved: { entries[$0].block = $1 })
    if room != .max { arena.shrink() }
  }
}
