// What remains of a tombstone after its release: the hash of its key, and its date.
//
// That proves the removal to a member that brings an older version of the key, however long it was away. The absence of a
// tuple proves nothing, so neither another cluster nor a damaged store can remove one.
//
// Each bucket keeps the entries that are most worth keeping, by the same rule at all members. So tables that take each
// other's entries become equal.

/// One removal; all zero when the entry is free.
struct RemovedKey: BitwiseCopyable, Equatable {
  /// The hash of the key, with the weight in place of its lowest bits.
  private(set) var word: UInt64
  /// The date of the tombstone.
  private(set) var date: TupleClock

  private static var weightMask: UInt64 { 31 }

  init(word: UInt64, date: TupleClock) { (self.word, self.date) = (word, date) }

  init(key: UnsafeRawBufferPointer, weight: UInt8 = 0, date: TupleClock = TupleClock(bits: 0)) {
    var hash = SipHash(key: SecretKey(first: 0x7475_706c_6573, second: 0x72_656d_6f76_6564))
    hash.add(key)
    self.init(word: hash.finish() & ~Self.weightMask | UInt64(weight), date: date)
  }

  /// Returns the weight of a tuple that lived for so long: the bits of its seconds, and 1 at least.
  static func weight(milliseconds: UInt64) -> UInt8 {
    UInt8(min(Int(weightMask), 65 - (milliseconds / 1_000).leadingZeroBitCount))
  }

  var isFree: Bool { date.bits == 0 }

  func isOfSameKey(as other: RemovedKey) -> Bool { (word ^ other.word) & ~Self.weightMask == 0 }

  /// Returns the entry that says as much as two of one key.
  func joined(with other: RemovedKey) -> RemovedKey {
    RemovedKey(word: max(word, other.word), date: max(date, other.date))
  }

  /// Of two entries, the one with the lesser worth goes first. A tuple that lived long is in many backups, so its removal
  /// counts as later by about a thousand times its life: short-lived keys do not displace settings.
  var worth: (UInt64, UInt64) {
    isFree ? (0, 0) : (date.milliseconds &+ 256_000 << (word & Self.weightMask), word)
  }

  /// Its share of a checksum.
  var sum: UInt32 {
    let product = (word ^ date.bits).multipliedFullWidth(by: 0x9e37_79b9_7f4a_7c15)
    return isFree ? 0 : UInt32(truncatingIfNeeded: product.high ^ product.low)
  }
}

/// A part of the removed keys, as a store keeps it.
package struct RemovedKeysPage: Sendable, Equatable {
  package var number: Int
  /// Two for each entry.
  package var words: [UInt64]

  package init(number: Int, words: [UInt64]) { (self.number, self.words) = (number, words) }
}

/// The keys whose tombstones were released. Memory becomes resident as pages are used.
struct RemovedKeys: ~Copyable {
  /// The first page of each bucket, then the second of each, and so on.
  private let entries: FixedTable<RemovedKey>
  private let sums: FixedTable<UInt32>
  private let pagesUsed: FixedTable<UInt8>
  /// The entries that have changed since a store took them.
  private var changed: BitTable
  /// The checksum of all entries; 0 for none.
  private(set) var sum: UInt32 = 0
  /// No entry has a later date.
  private var latest: TupleClock = TupleClock(bits: 0)

  /// The layout, which is part of the wire and of stores: as many entries as a map has tuples by default, in 4 MiB. A page
  /// fits into the shortest datagram.
  static var buckets: Int { 1_024 }
  static var pagesPerBucket: Int { 16 }
  static var pageSize: Int { 16 }
  static var pages: Int { buckets * pagesPerBucket }

  init(isEnabled: Bool) {
    entries = FixedTable(count: isEnabled ? Self.pages * Self.pageSize : 0)
    sums = FixedTable(count: isEnabled ? Self.buckets : 0)
    pagesUsed = FixedTable(count: isEnabled ? Self.buckets : 0)
    changed = BitTable(limit: entries.count)
  }

  /// The bytes of a full table.
  static var bytes: Int {
    pages * pageSize * MemoryLayout<RemovedKey>.stride + buckets * 5 + BitTable.bytes(limit: pages * pageSize)
  }

  var isEnabled: Bool { entries.count > 0 }

  /// Returns the date of a key's removal, if that is after `date`.
  @inline(__always)
  func removal(of key: UnsafeRawBufferPointer, after date: TupleClock) -> TupleClock? {
    guard date < latest, let index = find(RemovedKey(key: key)), date < entries[index].date else {
      return nil
    }
    return entries[index].date
  }

  /// Adds an entry, unless its bucket is full of better ones.
  mutating func insert(_ entry: RemovedKey) {
    guard isEnabled, !entry.isFree else { return }
    if let index = find(entry) { return replace(index, with: entries[index].joined(with: entry)) }
    let bucket = Self.bucket(of: entry)
    var least = Self.index(0, in: bucket)
    for position in 0..<Self.pagesPerBucket * Self.pageSize where !entries[least].isFree {
      let index = Self.index(position, in: bucket)
      if entries[index].worth < entries[least].worth { least = index }
    }
    if entries[least].worth < entry.worth { replace(least, with: entry) }
  }

  mutating func remove(_ key: UnsafeRawBufferPointer) {
    guard let index = find(RemovedKey(key: key)) else { return }
    replace(index, with: RemovedKey(word: 0, date: TupleClock(bits: 0)))
  }

  private func find(_ entry: RemovedKey) -> Int? {
    let bucket = Self.bucket(of: entry)
    for position in 0..<Int(pagesUsed[bucket]) * Self.pageSize {
      let index = Self.index(position, in: bucket)
      if entries[index].isOfSameKey(as: entry), !entries[index].isFree { return index }
    }
    return nil
  }

  private mutating func replace(_ index: Int, with entry: RemovedKey) {
    guard entries[index] != entry else { return }
    let (page, change) = (index / Self.pageSize, entry.sum &- entries[index].sum)
    let bucket = page % Self.buckets
    entries[index] = entry
    (sums[bucket], sum) = (sums[bucket] &+ change, sum &+ change)
    pagesUsed[bucket] = max(pagesUsed[bucket], UInt8(page / Self.buckets + 1))
    latest = max(latest, entry.date)
    changed.insert(index)
  }

  private static func bucket(of entry: RemovedKey) -> Int { Int(entry.word >> 32) % buckets }

  private static func index(_ position: Int, in bucket: Int) -> Int {
    (position / pageSize * buckets + bucket) * pageSize + position % pageSize
  }
}

// For neighbours.
extension RemovedKeys {
  func sum(of buckets: Range<Int>) -> UInt32 { buckets.reduce(0) { $0 &+ sums[$1] } }

  func pagesUsed(in bucket: Int) -> Int { Int(pagesUsed[bucket]) }

  subscript(page page: Int, position: Int) -> RemovedKey { entries[page * Self.pageSize + position] }
}

// For stores.
extension RemovedKeys {
  /// Whether an entry may be at an index.
  static func belongs(_ entry: RemovedKey, at index: Int) -> Bool {
    !entry.isFree && 0..<pages * pageSize ~= index && bucket(of: entry) == index / pageSize % buckets
  }

  subscript(index: Int) -> RemovedKey { entries[index] }

  var hasChanged: Bool { !changed.isEmpty }

  /// Returns the index of an entry that has changed since a store took it.
  mutating func takeFirstChanged() -> Int? { changed.takeFirst() }

  /// Returns the pages that have changed since the last call.
  mutating func takeChanged() -> [RemovedKeysPage] {
    var pages: [RemovedKeysPage] = []
    while let index = changed.takeFirst() {
      if pages.last?.number != index / Self.pageSize { pages.append(page(index / Self.pageSize)) }
    }
    return pages
  }

  /// All pages in use.
  var all: [RemovedKeysPage] { usedPages.map { page($0) } }

  var usedIndexes: [Int] {
    usedPages.flatMap { $0 * Self.pageSize..<($0 + 1) * Self.pageSize }.filter { !entries[$0].isFree }
  }

  private var usedPages: [Int] {
    (0..<pagesUsed.count).flatMap { bucket in (0..<pagesUsed(in: bucket)).map { $0 * Self.buckets + bucket } }
  }

  /// Restores a page, without the entries that do not belong there.
  mutating func recall(_ page: RemovedKeysPage) {
    guard 0..<Self.pages ~= page.number else { return }
    for position in 0..<min(Self.pageSize, page.words.count / 2) {
      let entry = RemovedKey(
        word: page.words[2 * position], date: TupleClock(bits: page.words[2 * position + 1]))
      recall(entry, at: page.number * Self.pageSize + position)
    }
  }

  /// Restores an entry, unless it does not belong there.
  mutating func recall(_ entry: RemovedKey, at index: Int) {
    guard isEnabled, Self.belongs(entry, at: index) else { return }
    guard entries[index].isFree, find(entry) == nil else { return insert(entry) }
    replace(index, with: entry)
    changed.remove(index)
  }

  private func page(_ number: Int) -> RemovedKeysPage {
    let used = (0..<Self.pageSize).map { self[page: number, $0] }.filter { !$0.isFree }
    return RemovedKeysPage(number: number, words: used.flatMap { [$0.word, $0.date.bits] })
  }
}
