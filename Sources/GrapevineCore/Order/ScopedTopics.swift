// The topics and prefixes of subscriptions that end with their readers.

/// Counts the subscriptions to each topic or prefix. It keeps only their keyed hashes, which others cannot predict: among a
/// million, a further topic matches one with a chance of 5 in 10^14.
struct ScopedTopics {
  private var topics: [UInt64: Int] = [:]
  private var prefixes: [UInt64: Int] = [:]
  /// The number of subscriptions with a prefix of each length.
  private var lengths: [Int: Int] = [:]
  private(set) var count: Int = 0

  /// The most subscriptions. Chosen here: ten times the rooms of a large chat server.
  static var limit: Int { 1 << 20 }

  /// Adds a subscription, or removes one with a `change` of -1.
  ///
  /// - Parameter prefixLength: Nil for a whole topic.
  mutating func count(_ hash: UInt64, prefixLength: Int?, change: Int) {
    func add<Key>(_ key: Key, to counts: inout [Key: Int]) {
      let sum: Int = counts[key, default: 0] + change
      counts[key] = sum > 0 ? sum : nil
    }
    count += change
    guard let prefixLength else { return add(hash, to: &topics) }
    add(hash, to: &prefixes)
    add(prefixLength, to: &lengths)
  }

  func contains(_ topic: UnsafeRawBufferPointer, hash: (UnsafeRawBufferPointer) -> UInt64) -> Bool {
    if !topics.isEmpty, topics[hash(topic)] != nil { return true }
    return lengths.keys.contains { length in
      length <= topic.count && prefixes[hash(UnsafeRawBufferPointer(rebasing: topic[..<length]))] != nil
    }
  }
}
