// Sets of streams, for the digests of each link.

/// A set of streams for each link, by their indices.
///
/// The bits of all links for the same 64 streams lie side by side, so that few streams touch few pages.
struct StreamSets: ~Copyable {
  private let words: FixedTable<UInt64>
  private let links: Int

  init(streams: Int, links: Int) {
    words = FixedTable(count: Self.rows(streams) * links)
    self.links = links
  }

  /// Returns the bytes that full sets use.
  static func bytes(streams: Int, links: Int) -> Int { rows(streams) * links * MemoryLayout<UInt64>.stride }

  private static func rows(_ streams: Int) -> Int { (streams + 63) / 64 }

  @inline(__always)
  private static func bit(_ stream: Int) -> UInt64 { 1 &<< UInt64(truncatingIfNeeded: stream) }

  @inline(__always)
  private func index(_ stream: Int, on slot: Int) -> Int { (stream >> 6) &* links &+ slot }

  func contains(_ stream: Int, on slot: Int) -> Bool {
    words[index(stream, on: slot)] & Self.bit(stream) != 0
  }

  @inline(__always)
  func insert(_ stream: Int, on slot: Int) { words[index(stream, on: slot)] |= Self.bit(stream) }

  func remove(_ stream: Int, on slot: Int) { words[index(stream, on: slot)] &= ~Self.bit(stream) }

  /// Removes a stream from the sets of all links.
  func remove(_ stream: Int) {
    for slot in 0..<links { remove(stream, on: slot) }
  }

  /// Returns the least stream of a link from `start` on. Here and below, no stream has an index of `end` or more.
  func first(on slot: Int, from start: Int = 0, below end: Int) -> Int? {
    var stream = start
    while stream < end {
      let bits = words[index(stream, on: slot)] &>> UInt64(truncatingIfNeeded: stream)
      if bits != 0 { return stream + bits.trailingZeroBitCount }
      stream = (stream | 63) + 1
    }
    return nil
  }

  /// Empties the set of a link.
  func removeAll(on slot: Int, below end: Int) {
    for row in 0..<Self.rows(end) { words[row * links + slot] = 0 }
  }

  /// Moves all streams of a link to its set in `other`.
  func move(to other: borrowing StreamSets, on slot: Int, below end: Int) {
    for row in 0..<Self.rows(end) { other.words[row * links + slot] |= words[row * links + slot] }
    removeAll(on: slot, below: end)
  }
}
