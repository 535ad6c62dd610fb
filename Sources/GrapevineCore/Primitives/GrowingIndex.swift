// A hash index for a large table of which little may be used.

/// A hash index over the entries of a table that grows by one bucket with each entry: linear hashing (Litwin,
/// VLDB 1980), with chains.
///
/// It needs 12 bytes an entry, independent of the table's capacity, and never rehashes all entries at once.
/// 32 bits of each hash are kept beside the chains. So the table itself is read only for a probable match,
/// and never to move an entry to another bucket.
struct GrowingIndex: ~Copyable {
  /// Buckets and entries share a table, so that a small index uses one page.
  private let links: FixedTable<GrowingLink>
  private var count = 0
  private var buckets = GrowingIndex.leastBuckets
  /// The greatest power of two that is not above `buckets`, minus 1.
  private var mask: UInt64 = UInt64(GrowingIndex.leastBuckets - 1)

  private static var leastBuckets: Int { 16 }

  /// Creates an empty index for a table of `capacity` entries.
  init(capacity: Int) { links = FixedTable(count: max(capacity, Self.leastBuckets)) }

  /// Returns the size in bytes of the index of a full table of `capacity` entries.
  static func bytes(capacity: Int) -> Int {
    max(capacity, leastBuckets) * MemoryLayout<GrowingLink>.stride
  }

  /// Returns the bucket of a hash, or of its stored part: there are never 2^32 buckets.
  @inline(__always)
  private func bucket(_ hash: UInt64) -> Int {
    let wide = Int(truncatingIfNeeded: hash & (mask << 1 | 1))
    return wide < buckets ? wide : Int(truncatingIfNeeded: hash & mask)
  }

  /// Returns the table index with this hash that satisfies `isIt`; nil when there is none.
  @inline(__always)
  func find(_ hash: UInt64, _ isIt: (Int) -> Bool) -> Int? {
    var next = links[bucket(hash)].head
    while next != 0 {
      let place = Int(next) - 1
      let link = links[place]
      if link.hash == UInt32(truncatingIfNeeded: hash), isIt(place) { return place }
      next = link.next
    }
    return nil
  }

  /// Inserts a table index that is not there yet.
  mutating func enter(_ place: Int, _ hash: UInt64) {
    if count >= buckets, buckets < links.count { split() }
    links[place].hash = UInt32(truncatingIfNeeded: hash)
    link(place, to: bucket(hash))
    count += 1
  }

  /// Removes a table index that was inserted with this hash.
  mutating func leave(_ place: Int, _ hash: UInt64) {
    let bucket = bucket(hash)
    var next = links[bucket].head
    var before: Int?
    while next != 0 {
      let found = Int(next) - 1
      next = links[found].next
      if found == place {
        if let before { links[before].next = next } else { links[bucket].head = next }
        links[found].next = 0
        count -= 1
        return
      }
      before = found
    }
  }

  @inline(__always)
  private func link(_ place: Int, to bucket: Int) {
    links[place].next = links[bucket].head
    links[bucket].head = UInt32(truncatingIfNeeded: place + 1)
  }

  /// Adds a bucket, and moves its entries out of the bucket that is split.
  private mutating func split() {
    let old = buckets - Int(truncatingIfNeeded: mask) - 1
    buckets += 1
    if UInt64(buckets) == (mask + 1) << 1 { mask = mask << 1 | 1 }
    var next = links[old].head
    links[old].head = 0
    while next != 0 {
      let place = Int(next) - 1
      next = links[place].next
      link(place, to: bucket(UInt64(links[place].hash)))
    }
  }
}

/// The bucket and the entry with one index.
struct GrowingLink: BitwiseCopyable {
  /// The table index at the head of the bucket's chain, plus 1.
  var head: UInt32 = 0
  /// The table index after the entry in its chain, plus 1, and the low bits of the entry's hash.
  var next: UInt32 = 0
  var hash: UInt32 = 0

  init() {}
}
