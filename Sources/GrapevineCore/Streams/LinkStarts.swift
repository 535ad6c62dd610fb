// The start numbers that a newcomer gets from its first neighbour.
//
// A member accepts a link before the other end can be connected through it. So the messages that it knows of at that moment were
// sent before the other end joined, however late a digest names them.

/// For each link that this node has just accepted, the highest number that it knew of each stream at that moment.
struct LinkStarts {
  /// By slot, and by the index of the stream.
  private var numbers: [Int: [UInt64]] = [:]
  private var slots: SlotSet = []

  /// Keeps the numbers for a new link.
  mutating func keep(_ highest: [UInt64], for slot: Int) {
    numbers[slot] = highest
    slots.insert(slot)
  }

  /// Returns the number of a stream for a link; 0 without one.
  func number(of place: Int, on slot: Int) -> UInt64 {
    guard slots.contains(slot), let highest = numbers[slot], place < highest.count else { return 0 }
    return highest[place]
  }

  /// Releases the numbers of a link that has confirmed all streams, or is closed.
  mutating func release(_ slot: Int) {
    guard slots.contains(slot) else { return }
    slots.remove(slot)
    numbers[slot] = nil
  }

  /// Removes the numbers of a stream that is evicted: another one gets its index.
  mutating func forget(_ place: Int) {
    for slot in slots where place < numbers[slot]?.count ?? 0 { numbers[slot]?[place] = 0 }
  }
}
