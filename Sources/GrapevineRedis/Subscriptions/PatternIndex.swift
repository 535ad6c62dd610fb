// Finds the patterns that match a channel, without trying all.

/// Patterns by their literal beginning and end. A channel is tried only against those that have its own.
struct PatternIndex {
  private struct Ends: Hashable {
    let prefix: Int
    let suffix: Int
  }

  private var groups: [ByteKey: [Subscribers]] = [:]
  /// The number of patterns with each pair of lengths.
  private var lengths: [Ends: Int] = [:]
  private var key: ByteKey = ByteKey()

  var isEmpty: Bool { groups.isEmpty }

  mutating func insert(_ audience: Subscribers) {
    lengths[setKey(of: audience), default: 0] += 1
    audience.groupIndex = groups[key]?.count ?? 0
    groups[key.copy, default: []].append(audience)
  }

  mutating func remove(_ audience: Subscribers) {
    let ends: Ends = setKey(of: audience)
    lengths[ends] = lengths[ends].flatMap { $0 > 1 ? $0 - 1 : nil }
    groups[key]?.removeUnordered(at: audience.groupIndex)?.groupIndex = audience.groupIndex
    if groups[key]?.isEmpty == true { groups[key] = nil }
    groups.shrink()
  }

  /// Appends the patterns that match a channel, and returns the work that it took, in commands.
  mutating func find(_ channel: UnsafeRawBufferPointer, into found: inout [Subscribers]) -> Int {
    var work: Int = lengths.count
    for ends in lengths.keys where ends.prefix + ends.suffix <= channel.count {
      setKey(channel, ends)
      for audience in groups[key] ?? [] {
        work += 1 + audience.name.count * channel.count / 256
        if audience.name.withUnsafeBytes({ GlobPattern(bytes: $0).matches(channel) }) {
          found.append(audience)
        }
      }
    }
    return work
  }

  private mutating func setKey(of audience: Subscribers) -> Ends {
    audience.name.withUnsafeBytes { pattern in
      let (prefix, suffix): (Int, Int) = GlobPattern(bytes: pattern).literalEnds
      // No channel is longer, so the length of a prefix fits a byte.
      let ends: Ends = Ends(prefix: min(prefix, 255), suffix: min(suffix, 255))
      setKey(pattern, ends)
      return ends
    }
  }

  private mutating func setKey(_ name: UnsafeRawBufferPointer, _ ends: Ends) {
    key.set(UnsafeRawBufferPointer(rebasing: name.prefix(ends.prefix)))
    key.bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: name.suffix(ends.suffix)))
    key.bytes.append(UInt8(truncatingIfNeeded: ends.prefix))
  }
}
