// Reassembles values that are longer than a datagram. A neighbour sends them right after their records, or in parts on
// request.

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
    /// Whether the record was requested by its hash and not yet received.
    var isAwaited: Bool = false
    /// Whether the neighbour sends the value without requests for parts.
    var isSent: Bool = false
    /// The last contiguous range of bytes received in pieces.
    var run: (start: UInt32, end: UInt32) = (0, 0)
    var length: UInt32 = 0
    /// The number of parts not yet received.
    var missing: UInt32 = 0
    var deadline: Instant = Instant()
  }

  /// A version that is queued for a reassembly buffer.
  struct Head: BitwiseCopyable {
    var hash: UInt64
    var slot: UInt8
  }

  /// The size of every part but the last, in bytes. Chosen here: one fits into the smallest datagram, four into the usual one.
  static var unit: Int { 256 }
  /// The maximum number of queued versions. Chosen here: a burst of writes; a comparison finds further ones.
  static var headCount: Int { 1_024 }
  private static var partsPerQuestion: Int { 256 }
  private static var keyRoom: Int { 256 }
  /// The maximum number of retries for a requested record. The neighbour may have a newer one by now.
  private static var recordAttempts: UInt8 { 3 }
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
  private let heads: FixedTable<Head>
  private(set) var headsWaiting: Int = 0
  /// Whether the queue overflowed: the next comparison finds the dropped version.
  private(set) var hasLost: Bool = false
  /// Until when each neighbour counts as sending long values: a short time after its last piece.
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
    heads = FixedTable(rarelyWritten: Self.headCount)
    sendsUntil = FixedTable(count: links)
  }

  private static func words(_ length: Int) -> Int { (length / unit + 64) / 64 }

  /// Returns the number of reassembly buffers. Chosen here: as many as fit in 4 MiB, which become resident as they are used.
  private static func capacity(_ valueLimit: Int) -> Int {
    min(max(4, (4 << 20) / (keyRoom + valueLimit)), SlotSet.limit)
  }

  static func bytes(valueLimit: Int, links: Int) -> Int {
    capacity(valueLimit) * (MemoryLayout<Assembly>.stride + keyRoom + valueLimit + words(valueLimit) * 8)
      + headCount * MemoryLayout<Head>.stride + links * MemoryLayout<Instant>.stride
  }

  /// Forgets all about a link.
  mutating func reset(_ slot: Int) {
    sendsUntil[slot] = Instant()
    for index in places where Int(assemblies[index].slot) == slot { end(index) }
    var kept = 0
    for index in 0..<headsWaiting where Int(heads[index].slot) != slot {
      heads[kept] = heads[index]
      kept += 1
    }
    headsWaiting = kept
  }

  /// Whether any value is being received or queued.
  func isBusy(now: Instant) -> Bool {
    !places.isEmpty || headsWaiting > 0 || (0..<sendsUntil.count).contains { now < sendsUntil[$0] }
  }

  /// Whether values of a neighbour are being received or queued.
  func isBusy(with slot: Int, now: Instant) -> Bool {
    now < sendsUntil[slot] || places.contains { Int(assemblies[$0].slot) == slot }
      || (0..<headsWaiting).contains { Int(heads[$0].slot) == slot }
  }

  /// Records that a comparison will find the versions that were dropped from the queue.
  mutating func didReportLoss() { hasLost = false }
}

// Buffers.
extension IncomingValues {
  func find(_ hash: UInt64) -> Int? { places.first { assemblies[$0].hash == hash } }

  /// Returns the hash that was announced for a buffer's version.
  func hash(_ index: Int) -> UInt64 { assemblies[index].hash }

  /// Whether the whole value is there.
  func isComplete(_ index: Int) -> Bool { !assemblies[index].isAwaited && assemblies[index].missing == 0 }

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

  private var freePlace: Int? { places.firstMissing.flatMap { $0 < capacity ? $0 : nil } }
}

// Requesting.
extension IncomingValues {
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
    (assembly.isSent, assembly.owesQuestion) = (isSent, !isSent)
    assembly.deadline = deadline
    places.insert(place)
    assemblies[place] = assembly
    masks.clear(place * words..<(place + 1) * words)
    UnsafeMutableRawBufferPointer(start: bytes.pointer(at: place * stride), count: Self.keyRoom)
      .copyMemory(from: record.key)
  }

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
    heads[headsWaiting] = Head(hash: hash, slot: UInt8(truncatingIfNeeded: slot))
    headsWaiting += 1
  }

  /// Assigns a buffer to the first queued version, and schedules the request for its record.
  private mutating func takeHead(deadline: Instant) {
    guard let place = freePlace else { return }
    var assembly = Assembly()
    (assembly.hash, assembly.slot) = (heads[0].hash, heads[0].slot)
    (assembly.isAwaited, assembly.owesQuestion) = (true, true)
    assembly.deadline = deadline
    places.insert(place)
    assemblies[place] = assembly
    headsWaiting -= 1
    for index in 0..<headsWaiting { heads[index] = heads[index + 1] }
  }

  /// Whether a queued version is to be requested on a link. Half of the buffers are reserved for unsolicited values.
  private func hasHead(_ slot: Int) -> Bool {
    headsWaiting > 0 && Int(heads[0].slot) == slot && places.count < capacity / 2
  }

  /// Whether a request for parts, or for a queued version, is pending on a link.
  func hasQuestion(_ slot: Int) -> Bool {
    hasHead(slot) || places.contains { assemblies[$0].owesQuestion && Int(assemblies[$0].slot) == slot }
  }

  /// Writes the requests for parts, and for the records of queued versions.
  mutating func writeQuestions(_ slot: Int, to writer: inout Writer, timeout: Nanoseconds, now: Instant) {
    while hasHead(slot) { takeHead(deadline: now + timeout) }
    for index in places {
      let assembly = assemblies[index]
      guard assembly.owesQuestion, Int(assembly.slot) == slot, writer.remaining >= 1 + 8 + 4 + 32 else {
        continue
      }
      assemblies[index].owesQuestion = false
      if assembly.isAwaited {
        writer.write(MessageKind.tuplesWanted)
        writer.write(UInt8(1))
        writer.write(assembly.hash)
      } else {
        writePartsQuestion(index, to: &writer)
      }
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

  /// Makes a complete value due in the next step.
  func putOff(_ index: Int, now: Instant) { assemblies[index].deadline = now }

  /// Requests a value again that has timed out, or abandons it.
  ///
  /// - Parameter isLatest: Whether it is still the latest of its key.
  mutating func retry(_ index: Int, isLatest: Bool, _ links: borrowing FixedTable<TupleLink>, now: Instant) {
    let assembly = assemblies[index]
    let slot = Int(assembly.slot)
    let isUntouched = assembly.isAwaited || Int(assembly.missing) * Self.unit >= assembly.length
    if isUntouched, now < sendsUntil[slot] {
      // It waits behind values that do arrive.
      assemblies[index].deadline = sendsUntil[slot]
    } else if assembly.isAwaited
      ? assembly.attempts.count < Self.recordAttempts
      : assembly.attempts.count < Self.partAttempts && isLatest
    {
      assemblies[index].attempts.fail()
      ask(index, timeout: links[slot].partTime, now: now)
    } else {
      end(index)
    }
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
  mutating func receive(
    _ kind: UInt8, _ cursor: inout Cursor, from slot: Int, _ link: TupleLink, now: Instant
  )
    throws(DecodeError) -> Int?
  {
    let isPart = kind == MessageKind.part
    let hash = try cursor.read(UInt64.self)
    let position = Int(
      truncatingIfNeeded: try cursor.readVariable(in: 0...(isPart ? 0xff_ffff : 0xffff_ffff)))
    let bytes = try cursor.readBytes(try cursor.readVariable())
    guard hash != 0, let index = find(hash), Int(assemblies[index].slot) == slot,
      isPart ? put(position, bytes, index) : put(bytes, at: position, index)
    else { return nil }
    sendsUntil[slot] = now + link.pieceTime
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
  private mutating func put(_ piece: UnsafeRawBufferPointer, at offset: Int, _ index: Int) -> Bool {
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
}
