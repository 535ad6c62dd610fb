// Reassembles values that are longer than a datagram. A neighbour sends them right after their records, or in
// parts on request.

/// A value that is being reassembled; all zero when unused.
struct TupleAssembly: BitwiseCopyable {
  var hash: UInt64 = 0
  var clock: UInt64 = 0
  var writer: UInt64 = 0
  var expiresAt: UInt64 = 0
  var traits: UInt8 = 0
  var keyLength: UInt8 = 0
  var slot: UInt8 = 0
  var attempts = Retry()
  /// Whether the next request is pending.
  var owesQuestion = false
  /// Whether the record was requested by its hash and not yet received.
  var isAwaited = false
  /// Whether the neighbour sends the value without requests for parts.
  var isSent = false
  /// The last contiguous range of bytes received in pieces.
  var run: (start: UInt32, end: UInt32) = (0, 0)
  var length: UInt32 = 0
  /// The number of parts not yet received.
  var missing: UInt32 = 0
  var deadline = Instant()

  init() {}

  /// Whether the whole value is there.
  var isComplete: Bool { !isAwaited && missing == 0 }
}

/// The parts of a version that a neighbour requested.
struct TuplePartsWanted: BitwiseCopyable {
  var hash: UInt64 = 0
  var first: UInt32 = 0
  var mask: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)

  init() {}

  var isEmpty: Bool { mask.0 | mask.1 | mask.2 | mask.3 == 0 }
}

/// A version that is queued for a reassembly buffer.
struct TupleHead: BitwiseCopyable {
  var hash: UInt64 = 0
  var slot: UInt8 = 0

  init() {}
}

/// Long values that this node is receiving, and neighbours' requests for long values.
struct TupleParts: ~Copyable {
  /// The size of every part but the last, in bytes. Chosen here: one fits into the smallest datagram, four
  /// into the usual one.
  static let unit = 256
  /// The maximum number of parts in one request.
  static let partsPerQuestion = 256
  /// The maximum number of queued versions. Chosen here: a burst of writes; a comparison finds further ones.
  static let headCount = 1_024
  /// The maximum number of versions with requested parts on one link. Chosen here: what a few lost datagrams
  /// damage.
  static let wantedPerLink = 16
  private static let keyRoom = 256

  /// The number of reassembly buffers.
  private let capacity: Int
  /// The buffers in use.
  private(set) var places: SlotSet = []
  // Variables for ThreadSanitizer; see `SketchDecoder`.
  var assemblies: FixedTable<TupleAssembly>
  private let bytes: FixedTable<UInt8>
  private var masks: FixedTable<UInt64>
  private let heads: FixedTable<TupleHead>
  private(set) var headsWaiting = 0
  /// Whether the queue overflowed: the next comparison finds the dropped version.
  var hasLost = false
  let wanted: FixedTable<TuplePartsWanted>
  /// Links that may have requested parts.
  var askers: SlotSet = []
  private let stride: Int
  private let words: Int

  init(valueLimit: Int, links: Int) {
    stride = Self.keyRoom + valueLimit
    words = Self.words(valueLimit)
    capacity = Self.capacity(valueLimit)
    assemblies = FixedTable(rarelyWritten: capacity)
    bytes = FixedTable(rarelyWritten: capacity * stride)
    masks = FixedTable(rarelyWritten: capacity * words)
    heads = FixedTable(rarelyWritten: Self.headCount)
    wanted = FixedTable(rarelyWritten: links * Self.wantedPerLink)
  }

  private static func words(_ length: Int) -> Int { (length / unit + 64) / 64 }

  /// Returns the number of reassembly buffers. Chosen here: as many as fit in 4 MiB, which become resident as
  /// they are used.
  private static func capacity(_ valueLimit: Int) -> Int {
    min(max(4, (4 << 20) / (keyRoom + valueLimit)), SlotSet.limit)
  }

  static func bytes(valueLimit: Int, links: Int) -> Int {
    capacity(valueLimit) * (MemoryLayout<TupleAssembly>.stride + keyRoom + valueLimit + words(valueLimit) * 8)
      + headCount * MemoryLayout<TupleHead>.stride
      + links * wantedPerLink * MemoryLayout<TuplePartsWanted>.stride
  }

  mutating func linkUp(_ slot: Int) { forgetWanted(slot) }

  mutating func linkDown(_ slot: Int) {
    forgetWanted(slot)
    for index in places where Int(assemblies[index].slot) == slot { end(index) }
    var kept = 0
    for index in 0..<headsWaiting where Int(heads[index].slot) != slot {
      heads[kept] = heads[index]
      kept += 1
    }
    headsWaiting = kept
  }

  private mutating func forgetWanted(_ slot: Int) {
    guard askers.contains(slot) else { return }
    askers.remove(slot)
    for index in 0..<Self.wantedPerLink { wanted[slot * Self.wantedPerLink + index] = TuplePartsWanted() }
  }

  // MARK: Receiving

  /// Begins to fetch a value, or queues it when all buffers are in use.
  ///
  /// - Parameter isSent: Whether the neighbour sends it right after the record.
  mutating func want(
    _ record: TupleRecord, hash: UInt64, length: Int, from slot: Int, isSent: Bool, deadline: Instant
  ) {
    let known = find(hash)
    if let known, !assemblies[known].isAwaited { return }
    if isSent { askForLost(from: slot) }
    guard let place = known ?? freePlace else { return wait(hash, slot) }
    var assembly = TupleAssembly()
    assembly.hash = hash
    assembly.clock = record.clock.bits
    assembly.writer = record.writer
    assembly.expiresAt = record.expiresAt
    assembly.traits = record.traits.rawValue
    assembly.keyLength = UInt8(truncatingIfNeeded: record.key.count)
    assembly.slot = UInt8(truncatingIfNeeded: slot)
    assembly.length = UInt32(truncatingIfNeeded: length)
    assembly.missing = UInt32(truncatingIfNeeded: (length + Self.unit - 1) / Self.unit)
    (assembly.isSent, assembly.owesQuestion) = (isSent, !isSent)
    assembly.deadline = deadline
    places.insert(place)
    assemblies[place] = assembly
    masks.clear(place * words..<(place + 1) * words)
    UnsafeMutableRawBufferPointer(start: bytes.pointer(at: place * stride), count: Self.keyRoom)
      .copyMemory(from: record.key)
  }

  private var freePlace: Int? { places.firstMissing.flatMap { $0 < capacity ? $0 : nil } }

  /// Requests the missing parts of earlier values: a neighbour sends one value after the other.
  private func askForLost(from slot: Int) {
    for index in places where assemblies[index].isSent && Int(assemblies[index].slot) == slot {
      if assemblies[index].missing > 0 {
        (assemblies[index].isSent, assemblies[index].owesQuestion) = (false, true)
      }
    }
  }

  private mutating func wait(_ hash: UInt64, _ slot: Int) {
    for index in 0..<headsWaiting where heads[index].hash == hash { return }
    guard headsWaiting < Self.headCount else {
      hasLost = true
      return
    }
    var head = TupleHead()
    (head.hash, head.slot) = (hash, UInt8(truncatingIfNeeded: slot))
    heads[headsWaiting] = head
    headsWaiting += 1
  }

  /// Assigns a buffer to the first queued version, if it is this link's. Schedules the request for its
  /// record.
  mutating func takeHead(_ slot: Int, deadline: Instant) {
    guard hasHead(slot), let place = freePlace else { return }
    var assembly = TupleAssembly()
    (assembly.hash, assembly.slot) = (heads[0].hash, heads[0].slot)
    (assembly.isAwaited, assembly.owesQuestion) = (true, true)
    assembly.deadline = deadline
    places.insert(place)
    assemblies[place] = assembly
    headsWaiting -= 1
    for index in 0..<headsWaiting { heads[index] = heads[index + 1] }
  }

  /// Whether a queued version is to be requested on a link. Half of the buffers are reserved for unsolicited
  /// values.
  func hasHead(_ slot: Int) -> Bool {
    headsWaiting > 0 && Int(heads[0].slot) == slot && places.count < capacity / 2
  }

  /// Whether no value is being received or queued.
  var isResting: Bool { places.isEmpty && headsWaiting == 0 }

  /// Whether values of a neighbour are being received or queued.
  func isFetching(from slot: Int) -> Bool {
    places.contains { Int(assemblies[$0].slot) == slot }
      || (0..<headsWaiting).contains { Int(heads[$0].slot) == slot }
  }

  /// Frees a buffer.
  mutating func end(_ index: Int) {
    assemblies[index] = TupleAssembly()
    places.remove(index)
  }

  func find(_ hash: UInt64) -> Int? { places.first { assemblies[$0].hash == hash } }

  /// Whether a part was received.
  func has(_ part: Int, _ index: Int) -> Bool {
    part >> 6 < words && masks[index * words + part >> 6] & 1 << UInt64(part & 63) != 0
  }

  /// Stores a received part.
  ///
  /// - Returns: Whether it was missing.
  mutating func put(_ part: Int, _ bytes: UnsafeRawBufferPointer, _ index: Int) -> Bool {
    let offset = part * Self.unit
    let length = Int(assemblies[index].length)
    guard offset < length, bytes.count == min(Self.unit, length - offset), !has(part, index) else {
      return false
    }
    masks[index * words + part >> 6] |= 1 << UInt64(part & 63)
    let target = self.bytes.pointer(at: index * stride + Self.keyRoom + offset)
    UnsafeMutableRawBufferPointer(start: target, count: bytes.count).copyMemory(from: bytes)
    assemblies[index].missing -= 1
    return true
  }

  /// Stores a piece of an unsolicited value. Its ends need not align with parts.
  ///
  /// - Returns: Whether it can belong to the value.
  mutating func put(_ piece: UnsafeRawBufferPointer, at offset: Int, _ index: Int) -> Bool {
    let length = Int(assemblies[index].length)
    guard !piece.isEmpty, offset + piece.count <= length, !assemblies[index].isAwaited else { return false }
    let target = bytes.pointer(at: index * stride + Self.keyRoom + offset)
    UnsafeMutableRawBufferPointer(start: target, count: piece.count).copyMemory(from: piece)
    var run = assemblies[index].run
    if offset != Int(run.end) { run.start = UInt32(truncatingIfNeeded: offset) }
    run.end = UInt32(truncatingIfNeeded: offset + piece.count)
    assemblies[index].run = run
    let first = max((Int(run.start) + Self.unit - 1) / Self.unit, offset / Self.unit)
    let end = (Int(run.end) + (Int(run.end) == length ? Self.unit - 1 : 0)) / Self.unit
    for part in first..<max(first, end) where !has(part, index) {
      masks[index * words + part >> 6] |= 1 << UInt64(part & 63)
      assemblies[index].missing -= 1
    }
    return true
  }

  /// Returns the value as far as it was received; valid until its buffer is freed.
  func value(_ index: Int) -> UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(
      start: bytes.pointer(at: index * stride + Self.keyRoom), count: Int(assemblies[index].length))
  }

  /// Returns the version that is being reassembled.
  func record(_ index: Int) -> TupleRecord {
    let assembly = assemblies[index]
    return TupleRecord(
      key: UnsafeRawBufferPointer(start: bytes.pointer(at: index * stride), count: Int(assembly.keyLength)),
      value: value(index), clock: TupleClock(bits: assembly.clock), writer: assembly.writer,
      traits: TupleTraits(rawValue: assembly.traits), expiresAt: assembly.expiresAt)
  }
}
