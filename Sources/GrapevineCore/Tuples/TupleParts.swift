// Values that are longer than a datagram. A neighbour sends them behind their records, or in the parts that are asked
// for.

/// A value that is being put together; all zero when unused.
struct TupleAssembly: BitwiseCopyable {
  var hash: UInt64 = 0
  var clock: UInt64 = 0
  var writer: UInt64 = 0
  var expiresAt: UInt64 = 0
  var traits: UInt8 = 0
  var keyLength: UInt8 = 0
  var slot: UInt8 = 0
  var attempts: UInt8 = 0
  /// The next question is to be sent.
  var owesQuestion = false
  /// Whether the record was asked for by its hash and has not come.
  var isAwaited = false
  /// Whether the neighbour sends the value without being asked for parts.
  var isSent = false
  /// The bytes that came last in one piece, or in pieces that follow each other.
  var run: (start: UInt32, end: UInt32) = (0, 0)
  var length: UInt32 = 0
  /// Parts that have not come.
  var missing: UInt32 = 0
  var deadline = Instant()

  init() {}

  /// Whether the whole value is there.
  var isComplete: Bool { !isAwaited && missing == 0 }
}

/// Parts of a version that a neighbour wants.
struct TuplePartsWanted: BitwiseCopyable {
  var hash: UInt64 = 0
  var first: UInt32 = 0
  var mask: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)

  init() {}

  var isEmpty: Bool { mask.0 | mask.1 | mask.2 | mask.3 == 0 }
}

/// A version that waits for memory to put its value together in.
struct TupleHead: BitwiseCopyable {
  var hash: UInt64 = 0
  var slot: UInt8 = 0

  init() {}
}

/// Long values on their way to this node, and neighbours' requests for long values.
struct TupleParts: ~Copyable {
  /// Bytes of a part but the last. Chosen here: one fits into the smallest datagram, four into the usual one.
  static let unit = 256
  /// Parts asked for at once.
  static let partsPerQuestion = 256
  /// Versions that wait for a place. Chosen here: a burst of writes; a comparison finds further ones.
  static let headCount = 1_024
  /// Versions of which a neighbour wants parts. Chosen here: what a few lost datagrams damage.
  static let wantedPerLink = 16
  private static let keyRoom = 256

  /// Values put together at once.
  private let capacity: Int
  /// The places of these values.
  private(set) var places: SlotSet = []
  // Variables for ThreadSanitizer; see `SketchDecoder`.
  var assemblies: FixedTable<TupleAssembly>
  private let bytes: FixedTable<UInt8>
  private var masks: FixedTable<UInt64>
  private let heads: FixedTable<TupleHead>
  private(set) var headsWaiting = 0
  /// Whether there was no place for one to wait: the next comparison finds it.
  var hasLost = false
  let wanted: FixedTable<TuplePartsWanted>
  /// Links on which parts may be wanted.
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

  /// Values put together at once. Chosen here: as many as find room in 4 MiB, which take memory only as they come.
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

  // MARK: Taking

  /// Begins to fetch a value; or, when all places are taken, remembers to.
  ///
  /// - Parameter isSent: Whether the neighbour sends it behind the record.
  mutating func want(
    _ record: TupleRecord, hash: UInt64, length: Int, from slot: Int, isSent: Bool, now: Instant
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
    assembly.deadline = now + (isSent ? TupleMap.pieceTime : TupleMap.partTime)
    places.insert(place)
    assemblies[place] = assembly
    masks.clear(place * words..<(place + 1) * words)
    UnsafeMutableRawBufferPointer(start: bytes.pointer(at: place * stride), count: Self.keyRoom)
      .copyMemory(from: record.key)
  }

  private var freePlace: Int? { places.firstMissing.flatMap { $0 < capacity ? $0 : nil } }

  /// Requests the missing parts of the values before: a neighbour sends one value after the other.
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

  /// Gives a version that waited a place, if it is a link's turn. Its record is to be asked for.
  mutating func takeHead(_ slot: Int, now: Instant) {
    guard hasHead(slot), let place = freePlace else { return }
    var assembly = TupleAssembly()
    (assembly.hash, assembly.slot) = (heads[0].hash, heads[0].slot)
    (assembly.isAwaited, assembly.owesQuestion) = (true, true)
    assembly.deadline = now + TupleMap.partTime
    places.insert(place)
    assemblies[place] = assembly
    headsWaiting -= 1
    for index in 0..<headsWaiting { heads[index] = heads[index + 1] }
  }

  /// Whether a version that waited is to be asked for on a link. Half of the places are for those that come unasked.
  func hasHead(_ slot: Int) -> Bool {
    headsWaiting > 0 && Int(heads[0].slot) == slot && places.count < capacity / 2
  }

  /// Whether no value is on its way.
  var isResting: Bool { places.isEmpty && headsWaiting == 0 }

  /// Whether values of a neighbour are on their way, or wait for a place.
  func isFetching(from slot: Int) -> Bool {
    places.contains { Int(assemblies[$0].slot) == slot }
      || (0..<headsWaiting).contains { Int(heads[$0].slot) == slot }
  }

  /// Gives a place free.
  mutating func end(_ index: Int) {
    assemblies[index] = TupleAssembly()
    places.remove(index)
  }

  func find(_ hash: UInt64) -> Int? { places.first { assemblies[$0].hash == hash } }

  /// Whether a part has come.
  func has(_ part: Int, _ index: Int) -> Bool {
    part >> 6 < words && masks[index * words + part >> 6] & 1 << UInt64(part & 63) != 0
  }

  /// Takes a part.
  ///
  /// - Returns: Whether it was one that was missing.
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

  /// Takes a piece of a value that is sent unasked. Its ends need not be those of parts.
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

  /// The value as far as it is there; valid until it ends.
  func value(_ index: Int) -> UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(
      start: bytes.pointer(at: index * stride + Self.keyRoom), count: Int(assemblies[index].length))
  }

  /// The version that is being put together.
  func record(_ index: Int) -> TupleRecord {
    let assembly = assemblies[index]
    return TupleRecord(
      key: UnsafeRawBufferPointer(start: bytes.pointer(at: index * stride), count: Int(assembly.keyLength)),
      value: value(index), clock: TupleClock(bits: assembly.clock), writer: assembly.writer,
      traits: TupleTraits(rawValue: assembly.traits), expiresAt: assembly.expiresAt)
  }
}
