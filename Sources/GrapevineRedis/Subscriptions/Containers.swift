// Tables that return their memory, since clients choose how large they become.

/// Bytes as the key of a dictionary. The standard library's hash has a secret seed, so clients cannot choose collisions.
struct ByteKey: Hashable {
  var bytes: [UInt8] = []

  /// Replaces the bytes, without an allocation.
  mutating func set(_ new: UnsafeRawBufferPointer) {
    bytes.removeAll(keepingCapacity: true)
    bytes.append(contentsOf: new)
  }

  /// The same key, without spare memory.
  var copy: ByteKey { ByteKey(bytes: bytes.withUnsafeBytes { Array($0) }) }

  func hash(into hasher: inout Hasher) { bytes.withUnsafeBytes { hasher.combine(bytes: $0) } }
}

extension Array {
  /// Replaces an element with the last one, and returns that; nil when it was the last itself.
  mutating func removeUnordered(at index: Int) -> Element? {
    let last: Element = removeLast()
    if index < count { self[index] = last }
    if capacity > 4 * count + 4 { self = map { $0 } }
    return index < count ? last : nil
  }
}

extension Dictionary {
  /// Releases memory when most entries are gone.
  mutating func shrink() {
    if capacity > 4 * count + 6 { self = Dictionary(uniqueKeysWithValues: map { ($0.key, $0.value) }) }
  }
}
