// A set of small numbers, a bit for each.

/// A set of the numbers below a fixed limit.
struct BitTable: ~Copyable {
  private let words: FixedTable<UInt64>
  /// No number is in a word before this one.
  private var firstWord: Int = 0
  private(set) var count: Int = 0

  init(limit: Int) { words = FixedTable(count: (limit + 63) / 64) }

  /// Returns the bytes of a table.
  static func bytes(limit: Int) -> Int { (limit + 63) / 64 * MemoryLayout<UInt64>.stride }

  var isEmpty: Bool { count == 0 }

  func contains(_ number: Int) -> Bool { words[number >> 6] & 1 << UInt64(number & 63) != 0 }

  mutating func insert(_ number: Int) {
    guard !contains(number) else { return }
    words[number >> 6] |= 1 << UInt64(number & 63)
    firstWord = count == 0 ? number >> 6 : min(firstWord, number >> 6)
    count += 1
  }

  /// Removes a number, and returns whether it was there.
  @discardableResult
  mutating func remove(_ number: Int) -> Bool {
    guard contains(number) else { return false }
    words[number >> 6] &= ~(1 << UInt64(number & 63))
    count -= 1
    return true
  }

  /// Returns the least number from `start` on.
  func first(from start: Int) -> Int? {
    var mask: UInt64 = .max << UInt64(start & 63)
    for index in min(start >> 6, words.count)..<words.count {
      if words[index] & mask != 0 { return index << 6 + (words[index] & mask).trailingZeroBitCount }
      mask = .max
    }
    return nil
  }

  /// Removes and returns the least number.
  mutating func takeFirst() -> Int? {
    guard count > 0 else { return nil }
    while words[firstWord] == 0 { firstWord += 1 }
    let number = firstWord << 6 + words[firstWord].trailingZeroBitCount
    remove(number)
    return number
  }

  mutating func removeAll() { while takeFirst() != nil {} }
}
