// Finds an entry of a table by its hash.

/// An open-addressed index over the entries of a table, which do not move.
///
/// The table computes the hash, with a seed of its own where peers choose the keys. Linear probing; a removal
/// closes its gap (Knuth, TAOCP vol. 3, §6.4, algorithm R), so removed entries leave no tombstones.
package struct PlaceIndex: ~Copyable {
  /// The mask of the slots in use, and the slots. The first is 0 while all are in use, so an index that is
  /// never filled needs no memory.
  @usableFromInline let slots: FixedTable<UInt32>

  /// Creates an empty index for a table of `capacity` entries.
  package init(capacity: Int) {
    slots = FixedTable(count: 1 + Self.size(capacity: capacity))
  }

  /// Creates an empty index that begins with a page of slots, since most tables stay nearly empty. Insert
  /// into it only with `enter(_:count:hashOf:)`.
  package init(growingTo capacity: Int) {
    self.init(capacity: capacity)
    mask = min(mask, Self.firstSize - 1)
  }

  /// Slots that fit into a page of most systems, with the mask.
  private static var firstSize: Int { 512 }

  @usableFromInline private(set) var mask: Int {
    @inlinable @inline(__always) get { Int(slots[0]) ^ (slots.count - 2) }
    nonmutating set { slots[0] = UInt32(truncatingIfNeeded: newValue ^ (slots.count - 2)) }
  }

  @usableFromInline
  subscript(slot: Int) -> UInt32 {
    @inlinable @inline(__always) get { slots[slot + 1] }
    nonmutating set { slots[slot + 1] = newValue }
  }

  /// Returns the size in bytes of an index for a table of `capacity` entries.
  package static func bytes(capacity: Int) -> Int {
    (1 + size(capacity: capacity)) * MemoryLayout<UInt32>.stride
  }

  /// Returns the number of slots: a power of two, at least twice the capacity.
  static func size(capacity: Int) -> Int {
    1 << (Int.bitWidth - (max(1, capacity) * 2 - 1).leadingZeroBitCount)
  }

  /// Returns the table index with this hash that satisfies `isIt`; nil when there is none.
  @inlinable @inline(__always)
  package func find(_ hash: UInt64, _ isIt: (Int) -> Bool) -> Int? {
    let mask = mask
    var slot = Int(truncatingIfNeeded: hash) & mask
    while self[slot] != 0 {
      let place = Int(self[slot]) - 1
      if isIt(place) { return place }
      slot = (slot + 1) & mask
    }
    return nil
  }

  /// Inserts a table index that is not there yet.
  package func enter(_ place: Int, _ hash: UInt64) {
    var slot = Int(truncatingIfNeeded: hash) & mask
    while self[slot] != 0 { slot = (slot + 1) & mask }
    self[slot] = UInt32(truncatingIfNeeded: place + 1)
  }

  /// Inserts a table index, and grows if needed. `count` others are there, and `hashOf` returns the hash of
  /// each.
  package func enter(_ place: Int, count: Int, hashOf: (Int) -> UInt64) {
    if count * 2 > mask, mask + 2 < slots.count { grow(hashOf: hashOf) }
    enter(place, hashOf(place))
  }

  /// Doubles the slots in use, in place. The pass starts at an empty slot, so each entry probes only past
  /// entries that have moved already, and all stay reachable.
  private func grow(hashOf: (Int) -> UInt64) {
    let former = mask
    guard let start = (0...former).first(where: { self[$0] == 0 }) else { return }
    mask = 2 * former + 1
    for step in 1...former {
      let slot = (start + step) & former
      guard self[slot] != 0 else { continue }
      let place = Int(self[slot]) - 1
      self[slot] = 0
      enter(place, hashOf(place))
    }
  }

  /// Removes a table index; `hashOf` returns the hash of every entry that is in the index.
  package func leave(_ place: Int, hashOf: (Int) -> UInt64) {
    var slot = Int(truncatingIfNeeded: hashOf(place)) & mask
    while Int(self[slot]) - 1 != place {
      guard self[slot] != 0 else { return }
      slot = (slot + 1) & mask
    }
    self[slot] = 0
    var next = (slot + 1) & mask
    while self[next] != 0 {
      let home = Int(truncatingIfNeeded: hashOf(Int(self[next]) - 1)) & mask
      if (next &- home) & mask >= (next &- slot) & mask {
        self[slot] = self[next]
        self[next] = 0
        slot = next
      }
      next = (next + 1) & mask
    }
  }

  /// Removes all entries.
  package func removeAll() { slots.clear(1..<slots.count) }
}
