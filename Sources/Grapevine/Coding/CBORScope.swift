// An opened container: which pairs a map has, how many elements an array has.
//
// The pairs are kept in the order of their keys. Documents of our own writer already are; others are sorted
// here. So a lookup is a guess (the pair after the last one found) and else a binary search, two equal keys
// are neighbours and cannot go unnoticed, and no order of keys that a sender chooses makes lookups slow.

/// A container of the document, while a type reads from it.
final class CBORScope {
  /// The content of one key; the value follows it.
  struct Pair {
    let key: UInt32
    let keyCount: UInt32

    /// The offset of the pair's value.
    var value: UInt32 { key + keyCount }
  }

  let input: CBORInput
  /// The container around this one, and which of its pairs or elements this is.
  private let outer: CBORScope?
  private let ordinal: UInt32
  /// Pairs or elements.
  let count: Int
  /// The pairs of a map, in the order of their keys: the first ones without an allocation, and the others.
  @exclusivity(unchecked) private var firstKeys: SIMD8<UInt32> = SIMD8()
  @exclusivity(unchecked) private var firstKeyCounts: SIMD8<UInt32> = SIMD8()
  @exclusivity(unchecked) private var laterPairs: [Pair] = []
  private let isMap: Bool
  @exclusivity(unchecked) private var guess = 0

  /// Opens an array or a map; `index(_:of:)` makes a map readable.
  init(_ head: CBORHead, of decoder: CBORDecoder) {
    input = decoder.input
    outer = decoder.scope
    ordinal = decoder.ordinal
    count = head.count
    isMap = head.major == .map
  }

  private subscript(index: Int) -> Pair {
    @inline(__always) get {
      index < 8 ? Pair(key: firstKeys[index], keyCount: firstKeyCounts[index]) : laterPairs[index &- 8]
    }
    @inline(__always) set {
      guard index < 8 else {
        laterPairs[index &- 8] = newValue
        return
      }
      (firstKeys[index], firstKeyCounts[index]) = (newValue.key, newValue.keyCount)
    }
  }

  /// Finds the pairs of a map; throws when a key is not text or occurs twice.
  func index(_ head: CBORHead, of decoder: CBORDecoder) throws {
    let view = input.view
    if count > 8 { laterPairs = Array(repeating: Pair(key: 0, keyCount: 0), count: count - 8) }
    var isSorted = true
    var last = UnsafeRawBufferPointer(start: nil, count: 0)
    var offset = head.next
    for index in 0..<count {
      guard let key = view.content(at: offset), key.major == .text else {
        let found = view.content(at: offset)?.kind ?? "nothing"
        throw DecodingError.dataCorrupted(decoder.context(.keyNotText(found: found), offset: offset))
      }
      let text = view.slice(at: key.next, count: key.count)
      isSorted = isSorted && (index == 0 || CBORView.order(last, text) < 0)
      last = text
      self[index] = Pair(key: UInt32(key.next), keyCount: UInt32(key.count))
      if index + 1 < count { offset = view.end(of: key.next + key.count) }
    }
    if !isSorted { try sort(of: decoder) }
  }

  @inline(never)
  private func sort(of decoder: CBORDecoder) throws {
    let view = input.view
    func text(_ pair: Pair) -> UnsafeRawBufferPointer {
      view.slice(at: Int(pair.key), count: Int(pair.keyCount))
    }
    let sorted: [Pair] = (0..<count).map { self[$0] }.sorted { CBORView.order(text($0), text($1)) < 0 }
    for (pair, next) in zip(sorted, sorted.dropFirst()) where CBORView.order(text(pair), text(next)) == 0 {
      let key = view.text(at: Int(next.key), count: Int(next.keyCount))
      throw DecodingError.dataCorrupted(
        decoder.context(.duplicateKey(key), offset: Int(max(pair.key, next.key))))
    }
    for (index, pair) in sorted.enumerated() { self[index] = pair }
  }

  /// Returns the index of a key's pair and the offset of its value; nil when the map lacks it.
  func find(_ key: consuming String) -> (ordinal: UInt32, offset: UInt32)? {
    key.withUTF8 { text in
      let text = UnsafeRawBufferPointer(text)
      let view = input.view
      var (low, high, middle) = (0, count, guess)
      while low < high {
        if middle < low || middle >= high { middle = low &+ (high &- low) >> 1 }
        let pair = self[middle]
        let order = CBORView.order(text, view.slice(at: Int(pair.key), count: Int(pair.keyCount)))
        if order == 0 {
          guess = middle &+ 1
          return (UInt32(truncatingIfNeeded: middle), pair.value)
        }
        if order < 0 { high = middle } else { low = middle &+ 1 }
      }
      return nil
    }
  }

  /// The text of the key of the pair at `index`.
  func name(at index: Int) -> String {
    guard isMap, (0..<count).contains(index) else { return "" }
    return input.view.text(at: Int(self[index].key), count: Int(self[index].keyCount))
  }

  /// The key or index of the pair or element at `index`, for a coding path.
  func key(at index: Int) -> PathKey {
    isMap ? PathKey(stringValue: name(at: index)) : PathKey(intValue: index)
  }

  /// The path to this container.
  var codingPath: [any CodingKey] {
    guard let outer else { return [] }
    return outer.codingPath + [outer.key(at: Int(ordinal))]
  }
}
