// The bytes of keys and values, in consecutive blocks.

/// A compacting arena for blocks of any size.
///
/// A block begins with its tuple's table index, its size in units and the tuple's traits; compaction finds
/// the live blocks by these. A tuple that expires continues with its expiry and its position in the heap of
/// timers. The key and the value follow.
struct TupleArena: ~Copyable {
  private var memory: FixedTable<UInt8>
  /// The first unit that was never used since the last compaction. Unit 0 is reserved.
  private var top = 1
  private var highestTop: Int = 1
  private(set) var liveUnits = 0

  /// Bytes of a unit.
  static var unit: Int { 8 }
  private static var header: Int { 8 }
  private static var timing: Int { 16 }
  /// Dead units that never trigger a compaction, however few are live. Chosen here: 1 MiB.
  private static var leastGarbage: Int { (1 << 20) / unit }

  /// Creates an arena for `bytes` of live blocks.
  init(bytes: Int) {
    memory = FixedTable(count: Self.bytes(bytes))
  }

  /// Returns the size of a full arena: the live blocks, as many dead ones, and the next block, of which two
  /// fit into `bytes`. An arena for no bytes needs almost no memory.
  static func bytes(_ bytes: Int) -> Int {
    bytes == 0 ? 2 * unit : 2 * bytes + bytes / 2 + 2 * leastGarbage * unit
  }

  /// Returns the size of a block in units.
  static func units(key: Int, value: Int, isTimed: Bool) -> Int {
    (header + (isTimed ? timing : 0) + key + value + unit - 1) / unit
  }

  /// The number of units that have ever been used.
  var touchedUnits: Int { max(top, highestTop) }

  /// Returns whether enough units are dead to justify a compaction: as many as live ones, or a quarter of the spare bytes.
  func isWorthCompacting(spare: Int) -> Bool {
    top - 1 - liveUnits > max(min(liveUnits, spare / 4 / Self.unit), Self.leastGarbage)
  }

  /// Allocates a block for the tuple at `place`. The caller keeps the live blocks within the limit, and
  /// compacts when that is worth it.
  mutating func allocate(_ units: Int, for place: Int, traits: TupleTraits) -> UInt32 {
    let block = UInt32(truncatingIfNeeded: top)
    precondition(top + units <= memory.count / Self.unit, "the arena is full")
    top += units
    liveUnits += units
    let start = pointer(block)
    start.storeBytes(of: UInt32(truncatingIfNeeded: place), as: UInt32.self)
    start.storeBytes(
      of: UInt32(truncatingIfNeeded: units) << 8 | UInt32(traits.rawValue), toByteOffset: 4, as: UInt32.self)
    return block
  }

  /// Frees a block.
  mutating func release(_ block: UInt32) { liveUnits -= units(of: block) }

  /// Moves the live blocks together. `isLiving` returns whether a block belongs to a table index; `moved`
  /// receives its new position.
  mutating func compact(isLiving: (UInt32, Int) -> Bool, moved: (Int, UInt32) -> Void) {
    var from = 1
    var to = 1
    while from < top {
      let block = UInt32(truncatingIfNeeded: from)
      let (place, units) = (place(of: block), units(of: block))
      if isLiving(block, place) {
        let target = UInt32(truncatingIfNeeded: to)
        if to != from { pointer(target).copyMemory(from: pointer(block), byteCount: units * Self.unit) }
        moved(place, target)
        to += units
      }
      from += units
    }
    (highestTop, top) = (touchedUnits, to)
  }

  /// Moves the blocks to untouched memory if they take a quarter of the touched at most, so that the system gets that back.
  mutating func shrink() {
    guard 4 * top <= highestTop else { return }
    let fresh: FixedTable<UInt8> = FixedTable(count: memory.count)
    fresh.pointer(at: 0).update(from: memory.pointer(at: 0), count: top * Self.unit)
    memory = fresh
    highestTop = top
  }

  /// Removes all blocks.
  mutating func removeAll() {
    top = 1
    liveUnits = 0
  }

  @inline(__always)
  private func pointer(_ block: UInt32) -> UnsafeMutableRawPointer {
    UnsafeMutableRawPointer(memory.pointer(at: Int(block) * Self.unit))
  }

  private func place(of block: UInt32) -> Int { Int(pointer(block).load(as: UInt32.self)) }

  /// Returns the size of a block in units.
  func units(of block: UInt32) -> Int {
    max(1, Int(pointer(block).load(fromByteOffset: 4, as: UInt32.self) >> 8))
  }

  func traits(of block: UInt32) -> TupleTraits {
    TupleTraits(rawValue: UInt8(truncatingIfNeeded: pointer(block).load(fromByteOffset: 4, as: UInt32.self)))
  }

  func setTraits(_ traits: TupleTraits, of block: UInt32) {
    let units = pointer(block).load(fromByteOffset: 4, as: UInt32.self) & ~0xff
    pointer(block).storeBytes(of: units | UInt32(traits.rawValue), toByteOffset: 4, as: UInt32.self)
  }

  /// Returns when the tuple of a timed block expires, in milliseconds since 1970.
  func expiresAt(_ block: UInt32) -> UInt64 {
    pointer(block).load(fromByteOffset: Self.header, as: UInt64.self)
  }

  func setExpiresAt(_ milliseconds: UInt64, of block: UInt32) {
    pointer(block).storeBytes(of: milliseconds, toByteOffset: Self.header, as: UInt64.self)
  }

  /// Returns the position of a timed block's tuple in the heap of timers.
  func position(_ block: UInt32) -> Int {
    Int(pointer(block).load(fromByteOffset: Self.header + 8, as: UInt32.self))
  }

  func setPosition(_ position: Int, of block: UInt32) {
    pointer(block).storeBytes(
      of: UInt32(truncatingIfNeeded: position), toByteOffset: Self.header + 8, as: UInt32.self)
  }

  /// Returns the bytes of a block after its header.
  func bytes(_ block: UInt32, count: Int, isTimed: Bool) -> UnsafeMutableRawBufferPointer {
    UnsafeMutableRawBufferPointer(
      start: pointer(block) + Self.header + (isTimed ? Self.timing : 0), count: count)
  }
}
