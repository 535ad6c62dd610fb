// Tuples for the links that have no slot in the replica.
//
// The replica has 64 slots. Further links read one list of keys, ordered by their last change. Each link has a position
// in it and nothing else, so a new link gets all tuples and then the changes.

/// The keys of all tuples in the order of their last change. It is empty until the first link needs it.
struct TupleFeed {
  struct Entry {
    let number: UInt64
    let key: [UInt8]
    /// The link that the value came from.
    let source: UInt32
  }

  private var entries: [Entry] = []
  /// The number of each key's present entry. Its earlier entries are skipped.
  private var numbers: [[UInt8]: UInt64] = [:]
  /// The number of the next entry.
  private(set) var end: UInt64 = 0
  /// Whether changes are recorded.
  var isKept = false

  /// Notes that a key has a new value.
  mutating func append(_ key: [UInt8], from source: UInt32) {
    entries.append(Entry(number: end, key: key, source: source))
    numbers[key] = end
    end += 1
    compactIfSparse()
  }

  /// Notes that a key has no value any more.
  mutating func remove(_ key: [UInt8]) { numbers[key] = nil }

  /// Returns the first present entry from a number on.
  func next(from number: UInt64) -> Entry? {
    guard number < end else { return nil }
    return entries[index(of: number)...].first { numbers[$0.key] == $0.number }
  }

  private func index(of number: UInt64) -> Int {
    var (low, high) = (0, entries.count)
    while low < high {
      let middle = (low + high) / 2
      if entries[middle].number < number { low = middle + 1 } else { high = middle }
    }
    return low
  }

  private mutating func compactIfSparse() {
    guard entries.count > 2 * numbers.count + 64 else { return }
    entries = entries.filter { numbers[$0.key] == $0.number }
  }
}
