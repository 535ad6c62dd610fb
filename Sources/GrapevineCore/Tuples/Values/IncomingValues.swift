// Reassembles values that are longer than a datagram.
//
// A write broadcasts its value in pieces. In anti-entropy, a neighbour sends the pieces right after the record. Whatever is
// still missing after a timeout is requested from that neighbour in parts.

/// The long values that this node is receiving.
struct IncomingValues: ~Copyable {
  /// A value that is being reassembled; all zero when unused.
  struct Assembly: BitwiseCopyable {
    var hash: UInt64 = 0
    var clock: UInt64 = 0
    var writer: UInt64 = 0
    var expiresAt: UInt64 = 0
    var traits: UInt8 = 0
    var keyLength: UInt8 = 0
    var slot: UInt8 = 0
    var attempts: Retry = Retry()
    /// Whether the next request is pending.
    var owesQuestion: Bool = false
    /// Whether the record came from a neighbour's map, and not from a broadcast.
    var isRepair: Bool = false
    /// Whether the neighbour sends the value without requests for parts.
    var isSent: Bool = false
    /// The last contiguous range of bytes received in pieces.
    var run: (start: UInt32, end: UInt32) = (0, 0)
    var length: UInt32 = 0
    /// The number of parts not yet received.
    var missing: UInt32 = 0
    var deadline: Instant = Instant()
  }

  /// The size of every part but the last, in bytes. Chosen here: one fits into the smallest datagram, four into the usual one.
  static var unit: Int { 256 }
  private static var partsPerQuestion: Int { 256 }
  private static var keyRoom: Int { 256 }
  /// The maximum number of retries in a row. Chosen here.
  private static var partAttempts: UInt8 { 12 }

  /// The number of reassembly buffers.
  private let capacity: Int
  /// The buffers in use.
  private(set) var places: SlotSet = []
  // Variables for ThreadSanitizer; see `SketchDecoder`.
  private var assemblies: FixedTable<Assembly>
  private let bytes: FixedTable<UInt8>
  private var masks: FixedTable<UInt64>
  /// Whether a value was dropped, so that a comparison must find it.
  private(set) var hasLost: Bool = false
  /// Until when each neighbour counts as sending long values of its map: a short time after its last piece.
  private let sendsUntil: FixedTable<Instant>
  private let stride: Int
  private let words: Int

  init(valueLimit: Int, links: Int) {
    stride = Self.keyRoom + valueLimit
    words = Self.words(valueLimit)
    capacity = Self.capacity(valueLimit)
    assemblies = FixedTable(rarelyWritten: capacity)
    bytes = FixedTable(rarelyWritten: capacity * stride)
    masks = FixedTable(rarelyWritten: capacity * words)
    sendsUntil = FixedTable(count: links)
  }

  private static func words(_ length: Int) -> Int { (length / unit + 64) / 64 }

  /// Returns the number of reassembly buffers. Chosen here: as many as fit in 4 MiB, which become resident as they are used.
  private static func capacity(_ valueLimit: Int) -> Int {
    min(max(4, (4 << 20) / (keyRoom + valueLimit)), SlotSet.limit)
  }

  static func bytes(valueLimit: Int, links: Int) -> Int {
    capacity(valueLimit) * (MemoryLayout<Assembly>.stride + keyRoom + valueLimit + words(valueLimit) * 8)
      + links * MemoryLayout<Instant>.stride
  }

  /// Forgets all about a link.
  mutating func reset(_ slot: Int) {
    sendsUntil[slot] = Instant()
    for index in places where Int(assemblies[index].slot) == slot { abandon(index) }
  }

  /// Whether values of any neighbour's map are being received. Broadcasts do not count, since they may never pause.
  func isRepairing(now: Instant) -> Bool {
    (0..<sendsUntil.count).contains { isRepairing(from: $0, now: now) }
  }

  /// Whether values of one neighbour's map are being received.
  func isRepairing(from slot: Int, now: Instant) -> Bool {
    now < sendsUntil[slot] || places.contains { assemblies[$0].isRepair && Int(assemblies[$0].slot) == slot }
  }

  /// Whether a broadcast value may take a buffer. A quarter of them is reserved for anti-entropy.
  var hasRoomForBroadcast: Bool { places.count < capacity - capacity / 4 }

  /// Records that a comparison will find the values that were dropped.
  mutating func didReportLoss() { hasLost = false }
}

// Buffers.
extension IncomingValues {
  func find(_ hash: UInt64) -> Int? { places.first { assemblies[$0].hash == hash } }

  /// Returns the hash that was announced for a buffer's version.
  func hash(_ index: Int) -> UInt64 { assemblies[index].hash }

  /// Whether the whole value is there.
  func isComplete(_ index: Int) -> Bool { assemblies[index].missing == 0 }

  func isRepair(_ index: Int) -> Bool { assemblies[index].isRepair }

  /// Whether a part was received.
  func has(_ part: Int, _ index: Int) -> Bool {
    part >> 6 < words && masks[index * words + part >> 6] & 1 << UInt64(part & 63) != 0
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

  /// Frees a buffer.
  mutating func end(_ index: Int) {
    assemblies[index] = Assembly()
    places.remove(index)
  }

  private mutating func abandon(_ index: Int) {
    end(index)
    hasLost = true
  }

  private var freePlace: Int? { places.firstMissing.flatMap { $0 < capacity ? $0 : nil } }
}

// Requesting.
extension IncomingValues {
  /// Where the bytes of a value come from.
  enum Supply {
    /// Broadcasts carry them.
    case broadcast
    /// The neighbour sends them right after the record.
    case following
    /// They have to be requested.
    case request
  }

  /// Begins to receive a value, unless that has begun already.
  ///
  /// - Returns: False when all buffers are in use.
  mutating func want(
    _ record: TupleRecord, hash: UInt64, length: Int, from slot: Int, by supply: Supply, isRepair: Bool,
    deadline: Instant
  ) -> Bool {
    if let known = find(hash) {
      if supply == .broadcast { assemblies[known].deadline = deadline }
      return true
    }
    if supply == .following { askForLost(from: slot) }
    guard let place = freePlace else {
      hasLost = true
      return false
    }
    var assembly = Assembly()
    assembly.hash = hash
    assembly.clock = record.clock.bits
    assembly.writer = record.writer
    assembly.expiresAt = record.expiresAt
    assembly.traits = record.traits.rawValue
    assembly.keyLength = UInt8(truncatingIfNeeded: record.key.count)
    assembly.slot = UInt8(truncatingIfNeeded: slot)
    assembly.length = UInt32(truncatingIfNeeded: length)
    assembly.missing = UInt32(truncatingIfNeeded: (length + Self.unit - 1) / Self.unit)
    (assembly.isSent, assembly.owesQuestion) = (supply == .following, supply == .request)
    assembly.isRepair = isRepair
    assembly.deadline = deadline
    places.insert(place)
    assemblies[place] = assembly
    masks.clear(place * words..<(place + 1) * words)
    UnsafeMutableRawBufferPointer(start: bytes.pointer(at: place * stride), count: Self.keyRoom)
      .copyMemory(from: record.key)
    return true
  }

  /// Requests the missing parts of earlier values: a neighbour sends one value after the other.
  private func askForLost(from slot: Int) {
    for index in places where assemblies[index].isSent && Int(assemblies[index].slot) == slot {
      if assemblies[index].missing > 0 {
        (assemblies[index].isSent, assemblies[index].owesQuestion) = (false, true)
      }
    }
  }

  /// Whether a request for parts is pending on a link.
  func hasQuestion(_ slot: Int) -> Bool {
    places.contains { assemblies[$0].owesQuestion && Int(assemblies[$0].slot) == slot }
  }

  /// Writes the requests for parts.
  mutating func writeQuestions(_ slot: Int, to writer: inout Writer) {
    for index in places where assemblies[index].owesQuestion && Int(assemblies[index].slot) == slot {
      guard writer.remaining >= 1 + 8 + 4 + 32 else { return }
      assemblies[index].owesQuestion = false
      writePartsQuestion(index, to: &writer)
    }
  }

  /// Writes the request for the missing parts of a value.
  private func writePartsQuestion(_ index: Int, to writer: inout Writer) {
    let count = (Int(assemblies[index].length) + Self.unit - 1) / Self.unit
    guard let first = (0..<count).first(where: { !has($0, index) }) else { return }
    writer.write(MessageKind.partsWanted)
    writer.write(assemblies[index].hash)
    writer.writeVariable(UInt64(first))
    for word in 0..<Self.partsPerQuestion / 64 {
      var mask: UInt64 = 0
      for bit in 0..<64 {
        let part = first + word * 64 + bit
        if part < count, !has(part, index) { mask |= 1 << UInt64(bit) }
      }
      writer.write(mask)
    }
  }
}

// Timeouts.
extension IncomingValues {
  /// When the next buffer is due.
  var deadline: Instant { places.reduce(.never) { min($0, assemblies[$1].deadline) } }

  func isDue(_ index: Int, now: Instant) -> Bool { now >= assemblies[index].deadline }

  /// Makes a complete value due again shortly.
  func putOff(_ index: Int, now: Instant) { assemblies[index].deadline = now + 1_000_000 }

  /// Requests a value again that has timed out, or abandons it.
  mutating func retry(_ index: Int, _ links: borrowing FixedTable<TupleLink>, now: Instant) {
    guard assemblies[index].attempts.count < Self.partAttempts else { return abandon(index) }
    assemblies[index].attempts.fail()
    ask(index, timeout: links[Int(assemblies[index].slot)].partTime, now: now)
  }

  private func ask(_ index: Int, timeout: Nanoseconds, now: Instant) {
    (assemblies[index].owesQuestion, assemblies[index].isSent) = (true, false)
    assemblies[index].deadline = now + assemblies[index].attempts.wait(timeout: timeout, limit: 16 * timeout)
  }
}

// Receiving.
extension IncomingValues {
  /// Handles a requested part, or a piece of an unsolicited value.
  ///
  /// - Returns: The buffer that it was stored in; nil when it is of no use.
  mutating func receive(_ piece: ValuePiece, from slot: Int, _ link: TupleLink, now: Instant) -> Int? {
    let (isPart, position): (Bool, Int) = (piece.isPart, piece.position)
    guard let index = find(piece.hash), Int(assemblies[index].slot) == slot,
      isPart ? put(position, piece.bytes, index) : put(piece.bytes, at: position, index)
    else { return nil }
    if assemblies[index].isRepair { sendsUntil[slot] = now + link.pieceTime }
    assemblies[index].attempts.reset()
    assemblies[index].deadline = now + (isPart ? link.partTime : link.pieceTime)
    if isPart, !isComplete(index), isQuestionAnswered(index, position) {
      ask(index, timeout: link.partTime, now: now)
    }
    return index
  }

  /// Whether `part` is the last of a full request, and all parts of that request were received.
  private func isQuestionAnswered(_ index: Int, _ part: Int) -> Bool {
    guard part % Self.partsPerQuestion == Self.partsPerQuestion - 1 else { return false }
    return (part - Self.partsPerQuestion + 1...part).allSatisfy { has($0, index) }
  }

  /// Stores a part, and returns whether it was missing.
  private mutating func put(_ part: Int, _ bytes: UnsafeRawBufferPointer, _ index: Int) -> Bool {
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

  /// Stores a piece, whose ends need not align with parts, and returns whether it can belong to the value.
  mutating func put(_ piece: UnsafeRawBufferPointer, at offset: Int, _ index: Int) -> Bool {
    let length = Int(assemblies[index].length)
    guard !piece.isEmpty, offset + piece.count <= length else { return false }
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
}
