// Long messages of which some slices have arrived.
//
// Their bytes lie side by side in the order in which they began. Without loss, a message is complete before the next one
// of its link begins, so the same few pages are used for all. A bit for each byte records the slices behind a hole; it is
// written only when there is one.

/// A bounded store that assembles long messages from their slices.
struct PartialMessages: ~Copyable {
  /// Not private: Swift 6.3.1 then aborts in debug builds.
  struct Entry: BitwiseCopyable {
    var origin: UInt64
    var sequence: UInt64
    /// When it last received new bytes.
    var activeAt: Instant
    /// Where its memory begins: the bits, the length of the payload as GOSSIP has it, and the payload.
    var start: Int
    var length: Int
    /// All bytes below this offset are here.
    var filled: Int = 0
    /// Whether the bits are in use, for the bytes from `filled` on.
    var hasBits = false

    var words: Int { length / 64 + 1 }
    var payloadStart: Int { start + 8 * words + PartialMessages.prefixRoom }
    var size: Int { 8 * words + PartialMessages.prefixRoom + 64 * words }
  }

  /// The use of an entry to its stream.
  enum Need {
    /// The message was received in another way, or skipped.
    case none
    /// Others of its stream are missing before it.
    case later
    /// It is the first missing one of its stream.
    case next
  }

  private let entries: FixedTable<Entry>
  private let memory: FixedTable<UInt8>
  private var count = 0
  private var bytesUsed = 0

  /// Room for the length before a payload.
  private static var prefixRoom: Int { 8 }
  /// Messages at a time. Chosen here: half of what a sender of 1,500 bytes has unconfirmed by default.
  private static var capacity: Int { 512 }

  /// Creates a store for a number of bytes. It reserves twice as many, so that it moves each message once on average.
  init(bytes: Int) {
    entries = FixedTable(count: bytes > 0 ? Self.capacity : 0)
    memory = FixedTable(count: 2 * bytes)
  }

  /// Returns the memory that a full store uses.
  static func memory(bytes: Int) -> Int { bytes > 0 ? 2 * bytes + capacity * MemoryLayout<Entry>.stride : 0 }

  var isEmpty: Bool { count == 0 }

  /// Returns the index of a message; valid until one is added or removed.
  @inline(__always)
  func find(_ name: MessageName) -> Int? {
    var index = count &- 1
    while index >= 0, entries[index].sequence != name.sequence || entries[index].origin != name.origin {
      index &-= 1
    }
    return index >= 0 ? index : nil
  }

  /// Returns the first message of an origin from a number on.
  func first(of origin: UInt64, from sequence: UInt64) -> (index: Int, sequence: UInt64)? {
    var best: (index: Int, sequence: UInt64)?
    for index in 0..<count where entries[index].origin == origin {
      let number = entries[index].sequence
      if number >= sequence, number < best?.sequence ?? .max { best = (index, number) }
    }
    return best
  }

  /// Returns the length of a message's payload.
  func length(_ index: Int) -> Int { entries[index].length }

  /// Adds a message without any of its bytes; returns its index, or nil when there is no room.
  mutating func add(_ name: MessageName, length: Int, now: Instant) -> Int? {
    var entry = Entry(origin: name.origin, sequence: name.sequence, activeAt: now, start: 0, length: length)
    guard count < entries.count, bytesUsed + entry.size <= memory.count / 2 else { return nil }
    if end + entry.size > memory.count { compact() }
    entry.start = end
    entries[count] = entry
    count += 1
    bytesUsed += entry.size
    return count - 1
  }

  /// Removes a message.
  mutating func remove(_ index: Int) {
    bytesUsed -= entries[index].size
    count -= 1
    entries.pointer(at: index).update(from: entries.pointer(at: index + 1), count: count - index)
  }

  /// Removes one message to make room for another: one that is of no use or has been idle, or else a later one for the next
  /// of a stream. Others keep their room, or none would ever become complete.
  ///
  /// - Returns: Whether there was one.
  mutating func evict(for new: Need, idleBefore: Instant, need: (MessageName) -> Need) -> Bool {
    var victim: Int?
    for index in 0..<count {
      let need = need((entries[index].origin, entries[index].sequence))
      if need == .later, new == .next { victim = index }
      guard need == .none || entries[index].activeAt < idleBefore else { continue }
      victim = index
      break
    }
    if let victim { remove(victim) }
    return victim != nil
  }

  private var end: Int { count == 0 ? 0 : entries[count - 1].start + entries[count - 1].size }

  private func address(_ offset: Int) -> UnsafeMutableRawPointer {
    UnsafeMutableRawPointer(memory.pointer(at: offset))
  }

  private mutating func compact() {
    var end = 0
    for index in 0..<count {
      address(end).copyMemory(from: address(entries[index].start), byteCount: entries[index].size)
      entries[index].start = end
      end += entries[index].size
    }
  }
}

// The bytes of one message.
extension PartialMessages {
  /// Stores a slice that lies within the message.
  ///
  /// - Returns: Whether it had new bytes.
  @inline(__always)
  func store(_ bytes: UnsafeRawBufferPointer, at offset: Int, in index: Int, now: Instant) -> Bool {
    let (entry, end) = (entries[index], offset &+ bytes.count)
    guard let source = bytes.baseAddress, end > entry.filled, end <= entry.length else { return false }
    if offset <= entry.filled, !entry.hasBits {
      entries[index].filled = end
    } else if !mark(max(offset, entry.filled)..<end, in: index) {
      return false
    }
    address(entry.payloadStart &+ offset).copyMemory(from: source, byteCount: bytes.count)
    entries[index].activeAt = now
    return true
  }

  /// Returns a complete message as GOSSIP has it, its length first; nil while bytes are missing.
  @inline(__always)
  func encoded(_ index: Int) -> UnsafeRawBufferPointer? {
    let entry = entries[index]
    guard entry.filled == entry.length else { return nil }
    let prefix = variableLength(UInt64(entry.length))
    let all = UnsafeMutableRawBufferPointer(
      start: address(entry.payloadStart - prefix), count: prefix + entry.length)
    var writer = Writer(all)
    writer.writeVariable(UInt64(entry.length))
    return UnsafeRawBufferPointer(all)
  }

  /// Marks the last byte of a complete message as missing. The message is then requested like any other that there was no
  /// room for, and only that byte travels again.
  func reopen(_ index: Int) {
    entries[index].filled = entries[index].length - 1
    entries[index].hasBits = false
  }

  /// Returns the first range of missing bytes from an offset on.
  func hole(in index: Int, from offset: Int) -> Range<Int>? {
    let entry = entries[index]
    let start = max(offset, entry.filled)
    let first = entry.hasBits ? next(isSet: false, from: start, in: entry) : start
    guard first < entry.length else { return nil }
    return first..<(entry.hasBits ? next(isSet: true, from: first, in: entry) : entry.length)
  }

  private func bits(of entry: Entry) -> UnsafeMutablePointer<UInt64> {
    address(entry.start).assumingMemoryBound(to: UInt64.self)
  }

  /// Sets the bits of a range, and returns whether one of them was clear.
  private func mark(_ range: Range<Int>, in index: Int) -> Bool {
    let bits = bits(of: entries[index])
    if !entries[index].hasBits { bits.update(repeating: 0, count: entries[index].words) }
    entries[index].hasBits = true
    var (position, isNew) = (range.lowerBound, false)
    while position < range.upperBound {
      let count = min(64 - position % 64, range.upperBound - position)
      let mask = (UInt64.max >> (64 - count)) << (position % 64)
      if bits[position / 64] & mask != mask { isNew = true }
      bits[position / 64] |= mask
      position += count
    }
    entries[index].filled = next(isSet: false, from: entries[index].filled, in: entries[index])
    return isNew
  }

  /// Returns the offset of the next set or clear bit; the length when there is none.
  private func next(isSet: Bool, from offset: Int, in entry: Entry) -> Int {
    var position = offset
    while position < entry.length {
      let word = bits(of: entry)[position / 64]
      let rest = (isSet ? word : ~word) >> (position % 64)
      if rest != 0 { return min(entry.length, position + rest.trailingZeroBitCount) }
      position = (position | 63) + 1
    }
    return entry.length
  }
}
