// Finds the patterns that match a channel, without trying all.

/// Patterns by their literal beginning, middle and end. A channel is tried only against those whose three parts it has.
struct PatternIndex {
  /// The lengths of the three parts.
  private struct Shape: Hashable {
    let prefix: Int
    let inner: Int
    let suffix: Int
  }

  private var groups: [ByteKey: [Subscribers]] = [:]
  /// The number of patterns of each shape.
  private var shapes: [Shape: Int] = [:]
  private var key: ByteKey = ByteKey()
  /// The number of the present search. A channel may have a middle part several times.
  private var search: Int = 0

  var isEmpty: Bool { groups.isEmpty }

  mutating func insert(_ pattern: Subscribers) {
    shapes[setKey(of: pattern), default: 0] += 1
    pattern.groupIndex = groups[key]?.count ?? 0
    groups[key.copy, default: []].append(pattern)
  }

  mutating func remove(_ pattern: Subscribers) {
    let shape: Shape = setKey(of: pattern)
    shapes[shape] = shapes[shape].flatMap { $0 > 1 ? $0 - 1 : nil }
    groups[key]?.removeUnordered(at: pattern.groupIndex)?.groupIndex = pattern.groupIndex
    if groups[key]?.isEmpty == true { groups[key] = nil }
    groups.shrink()
    shapes.shrink()
  }

  /// Appends the patterns that match a channel, and returns the work that it took, in commands. It gives up beyond `limit`.
  mutating func find(
    _ channel: UnsafeRawBufferPointer, into found: inout [Subscribers], within limit: Int = .max
  ) -> Int {
    var work: Int = shapes.count
    guard work <= limit else { return work }
    search += 1
    for shape in shapes.keys where shape.prefix + shape.inner + shape.suffix <= channel.count {
      let (end, last): (Int, Int) = (channel.count - shape.suffix, channel.count - shape.suffix - shape.inner)
      work += shape.inner == 0 ? 0 : (last - shape.prefix) / 8
      guard work <= limit else { return work }
      for start in shape.prefix...(shape.inner == 0 ? shape.prefix : last) {
        setKey(channel, 0..<shape.prefix, start..<start + shape.inner, end..<channel.count)
        for pattern in groups[key] ?? [] where exchange(&pattern.search, with: search) != search {
          work += 1 + pattern.name.count * channel.count / 256
          guard work <= limit else { return work }
          if pattern.name.withUnsafeBytes({ GlobPattern(bytes: $0).matches(channel) }) {
            found.append(pattern)
          }
        }
      }
    }
    return work
  }

  private mutating func setKey(of pattern: Subscribers) -> Shape {
    pattern.name.withUnsafeBytes { name in
      let (prefix, inner, suffix): (Range<Int>, Range<Int>, Range<Int>) = GlobPattern(bytes: name).literals
      setKey(name, prefix, inner, suffix)
      return Shape(prefix: prefix.count, inner: inner.count, suffix: suffix.count)
    }
  }

  private mutating func setKey(
    _ name: UnsafeRawBufferPointer, _ prefix: Range<Int>, _ inner: Range<Int>, _ suffix: Range<Int>
  ) {
    key.set(UnsafeRawBufferPointer(rebasing: name[prefix]))
    key.bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: name[inner]))
    key.bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: name[suffix]))
    key.bytes.append(UInt8(truncatingIfNeeded: prefix.count))
    key.bytes.append(UInt8(truncatingIfNeeded: suffix.count))
  }
}
