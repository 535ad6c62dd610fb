// The streams that the digests of each link are about.

/// Two sets of streams for each link, by their indices.
///
/// The bits of all links for the same 64 streams lie side by side, so that few streams touch one page.
struct StreamSets: ~Copyable {
  enum Kind: Int {
    /// The streams to announce.
    case dirty
    /// The streams that were announced and are not confirmed.
    case unsettled
  }

  private let words: FixedTable<UInt64>
  private let links: Int

  init(streams: Int, links: Int) {
    words = FixedTable(count: Self.rows(streams) * links * 2)
    self.links = links
  }

  /// Returns the bytes that full sets use.
  static func bytes(streams: Int, links: Int) -> Int {
    rows(streams) * links * 2 * MemoryLayout<UInt64>.stride
  }

  private static func rows(_ streams: Int) -> Int { (streams + 63) / 64 }

  @inline(__always)
  private static func bit(_ stream: Int) -> UInt64 { 1 &<< UInt64(truncatingIfNeeded: stream) }

  @inline(__always)
  private func index(_ stream: Int, _ kind: Kind, on slot: Int) -> Int {
    ((stream >> 6) &* links &+ slot) &* 2 &+ kind.rawValue
  }

  func contains(_ stream: Int, _ kind: Kind, on slot: Int) -> Bool {
    words[index(stream, kind, on: slot)] & Self.bit(stream) != 0
  }

  @inline(__always)
  func insert(_ stream: Int, _ kind: Kind, on slot: Int) {
    words[index(stream, kind, on: slot)] |= Self.bit(stream)
  }

  func remove(_ stream: Int, _ kind: Kind, on slot: Int) {
    words[index(stream, kind, on: slot)] &= ~Self.bit(stream)
  }

  /// Removes a stream from the sets of all links.
  func remove(_ stream: Int) {
    for slot in 0..<links {
      remove(stream, .dirty, on: slot)
      remove(stream, .unsettled, on: slot)
    }
  }

  /// Returns the least stream of a set from `start` on. Here and below, no stream has an index of `end` or more.
  func first(_ kind: Kind, on slot: Int, from start: Int = 0, below end: Int) -> Int? {
    var stream = start
    while stream < end {
      let bits = words[index(stream, kind, on: slot)] &>> UInt64(truncatingIfNeeded: stream)
      if bits != 0 { return stream + bits.trailingZeroBitCount }
      stream = (stream | 63) + 1
    }
    return nil
  }

  /// Empties both sets of a link.
  func removeAll(on slot: Int, below end: Int) {
    for stream in stride(from: 0, to: end, by: 64) {
      words[index(stream, .dirty, on: slot)] = 0
      words[index(stream, .unsettled, on: slot)] = 0
    }
  }

  /// Makes the unsettled streams of a link dirty again.
  func retryUnsettled(on slot: Int, below end: Int) {
    for stream in stride(from: 0, to: end, by: 64) {
      let unsettled = words[index(stream, .unsettled, on: slot)]
      words[index(stream, .dirty, on: slot)] |= unsettled
      words[index(stream, .unsettled, on: slot)] = 0
    }
  }
}
