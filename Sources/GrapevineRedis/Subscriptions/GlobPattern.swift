// The patterns of PSUBSCRIBE: `*`, `?`, `[a-c]`, `[^a]` and `\`. Source: `stringmatchlen` of Redis 7.0.

/// Matches channels against a pattern, in at most as many steps as the product of their lengths.
struct GlobPattern {
  let bytes: UnsafeRawBufferPointer

  private static let (star, any, escape): (UInt8, UInt8, UInt8) = (0x2a, 0x3f, 0x5c)
  private static let (open, close, not, dash): (UInt8, UInt8, UInt8, UInt8) = (0x5b, 0x5d, 0x5e, 0x2d)

  /// Every other part matches one byte, so only the latest star is ever tried again.
  func matches(_ channel: UnsafeRawBufferPointer) -> Bool {
    // Source: `stringmatchlen` of Redis 7.0, in which a star does not match an empty name.
    guard !channel.isEmpty else { return bytes.isEmpty }
    var (index, position): (Int, Int) = (0, 0)
    var retry: (index: Int, position: Int)?
    while position < channel.count {
      if index < bytes.count, bytes[index] == Self.star {
        index += 1
        retry = (index, position)
      } else if index < bytes.count, case (let next, true) = part(at: index, matches: channel[position]) {
        (index, position) = (next, position + 1)
      } else if let last = retry {
        (index, position) = (last.index, last.position + 1)
        retry = (index, position)
      } else {
        return false
      }
    }
    return bytes[index...].allSatisfy { $0 == Self.star }
  }

  /// The bytes that stand for themselves: at its beginning, the longest run in between, and at its end. They do not overlap.
  var literals: (prefix: Range<Int>, inner: Range<Int>, suffix: Range<Int>) {
    var (runs, start, index): ([Range<Int>], Int, Int) = ([], 0, 0)
    while index < bytes.count {
      let next: Int = part(at: index, matches: 0).next
      if [Self.star, Self.any, Self.open, Self.escape].contains(bytes[index]) {
        runs.append(start..<index)
        start = next
      }
      index = next
    }
    guard let prefix = runs.first else { return (0..<bytes.count, 0..<0, 0..<0) }
    return (prefix, runs.dropFirst().max { $0.count < $1.count } ?? 0..<0, start..<bytes.count)
  }

  /// Returns the end of the part at an index, and whether it matches a byte.
  private func part(at index: Int, matches byte: UInt8) -> (next: Int, isMatch: Bool) {
    switch bytes[index] {
    case Self.any: (index + 1, true)
    case Self.open: set(at: index + 1, contains: byte)
    case Self.escape where index + 1 < bytes.count: (index + 2, bytes[index + 1] == byte)
    default: (index + 1, bytes[index] == byte)
    }
  }

  /// Reads a set of bytes. Without its closing bracket, it ends with the pattern.
  private func set(at start: Int, contains byte: UInt8) -> (next: Int, isMatch: Bool) {
    let isNegated: Bool = start < bytes.count && bytes[start] == Self.not
    var (index, isMatch): (Int, Bool) = (isNegated ? start + 1 : start, false)
    while index < bytes.count, bytes[index] != Self.close {
      if bytes[index] == Self.escape, index + 1 < bytes.count {
        (isMatch, index) = (isMatch || bytes[index + 1] == byte, index + 2)
      } else if index + 2 < bytes.count, bytes[index + 1] == Self.dash {
        let (one, other): (UInt8, UInt8) = (bytes[index], bytes[index + 2])
        (isMatch, index) = (isMatch || (min(one, other)...max(one, other)).contains(byte), index + 3)
      } else {
        (isMatch, index) = (isMatch || bytes[index] == byte, index + 1)
      }
    }
    return (min(index + 1, bytes.count), isMatch != isNegated)
  }
}
