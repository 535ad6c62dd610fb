// Sends values that are longer than a datagram: right after their records in pieces that fill the datagrams, or in parts on
// request.

/// The long values that this node is sending.
struct OutgoingValues: ~Copyable {
  /// The parts of a version that a neighbour requested.
  struct Question: BitwiseCopyable {
    var hash: UInt64 = 0
    var first: UInt32 = 0
    var mask: SIMD4<UInt64> = SIMD4()

    var isEmpty: Bool { mask[0] | mask[1] | mask[2] | mask[3] == 0 }
  }

  /// The version whose value follows its record, 0 for none, and how much of it was sent.
  struct Progress: BitwiseCopyable {
    var hash: UInt64 = 0
    var sent: UInt32 = 0
  }

  /// The maximum number of versions with requested parts on one link: one for each reassembly buffer of the neighbour.
  private static var questionsPerLink: Int { SlotSet.limit }
  /// The shortest piece that is worth a header.
  private static var leastPiece: Int { 64 }

  private let questions: FixedTable<Question>
  /// Links that may have requested parts.
  private var askers: SlotSet = []
  private let progress: FixedTable<Progress>

  init(links: Int) {
    questions = FixedTable(rarelyWritten: links * Self.questionsPerLink)
    progress = FixedTable(count: links)
  }

  static func bytes(links: Int) -> Int {
    links * (questionsPerLink * MemoryLayout<Question>.stride + MemoryLayout<Progress>.stride)
  }

  /// Forgets all about a link.
  mutating func reset(_ slot: Int) {
    progress[slot] = Progress()
    guard askers.contains(slot) else { return }
    askers.remove(slot)
    for index in Self.indices(of: slot) { questions[index] = Question() }
  }

  private static func indices(of slot: Int) -> Range<Int> {
    slot * questionsPerLink..<(slot + 1) * questionsPerLink
  }
}

// Pieces.
extension OutgoingValues {
  /// Queues the value of a record that was just written, unless the neighbour has requested parts of it. It then requests the rest too.
  func follow(_ hash: UInt64, on slot: Int) {
    let isFetched: Bool =
      askers.contains(slot) && Self.indices(of: slot).contains { questions[$0].hash == hash }
    if !isFetched { progress[slot] = Progress(hash: hash) }
  }

  /// Whether a value is still to follow its record.
  func isSending(_ slot: Int) -> Bool { progress[slot].hash != 0 }

  /// Writes the next piece of the value that is being sent.
  ///
  /// - Returns: Whether there is nothing more to write of it.
  func writePiece(_ slot: Int, of table: borrowing TupleTable, to writer: inout Writer) -> Bool {
    // Its version may have been replaced.
    guard isSending(slot), let place = table.find(hash: progress[slot].hash) else {
      progress[slot].hash = 0
      return true
    }
    let rest = table.value(place)[Int(progress[slot].sent)...]
    let room = writer.remaining - ValuePiece.headerLimit
    guard room >= min(rest.count, Self.leastPiece) else { return false }
    let piece = rest.prefix(room)
    ValuePiece(
      hash: progress[slot].hash, position: piece.startIndex, bytes: UnsafeRawBufferPointer(rebasing: piece)
    )
    .write(to: &writer)
    progress[slot].sent = UInt32(truncatingIfNeeded: piece.endIndex)
    if piece.count == rest.count { progress[slot].hash = 0 }
    return piece.count == rest.count
  }
}

// Parts.
extension OutgoingValues {
  /// A value, and the buffer of `IncomingValues` while only some of its parts are here.
  private typealias Source = (bytes: UnsafeRawBufferPointer, assembly: Int?)

  /// Handles a neighbour's request for parts.
  mutating func onQuestion(_ cursor: inout Cursor, from slot: Int) throws(DecodeError) {
    var question = Question()
    question.hash = try cursor.read(UInt64.self)
    question.first = UInt32(truncatingIfNeeded: try cursor.readVariable(in: 0...0xff_ffff))
    for word in 0..<4 { question.mask[word] = try cursor.read(UInt64.self) }
    guard question.hash != 0 else { throw .outOfRange }
    askers.insert(slot)
    let indices = Self.indices(of: slot)
    let same = indices.first { questions[$0].hash == question.hash }
    questions[same ?? indices.last { questions[$0].isEmpty } ?? indices.lowerBound] = question
  }

  /// Whether parts that a neighbour requested are ready to send.
  func hasParts(_ slot: Int, of table: borrowing TupleTable, _ incoming: borrowing IncomingValues) -> Bool {
    guard askers.contains(slot) else { return false }
    for index in Self.indices(of: slot) where !questions[index].isEmpty {
      guard let source = source(of: questions[index].hash, table, incoming) else {
        questions[index] = Question()
        continue
      }
      if nextPart(index, source, incoming) != nil { return true }
    }
    return false
  }

  /// Writes parts that a neighbour requested, as many as fit.
  func writeParts(
    _ slot: Int, of table: borrowing TupleTable, _ incoming: borrowing IncomingValues, to writer: inout Writer
  ) {
    guard askers.contains(slot) else { return }
    for index in Self.indices(of: slot) where !questions[index].isEmpty {
      let hash = questions[index].hash
      guard let source = source(of: hash, table, incoming) else { continue }
      while let part = nextPart(index, source, incoming) {
        let start = part * IncomingValues.unit
        let end = min(start + IncomingValues.unit, source.bytes.count)
        guard writer.remaining >= 1 + 8 + 4 + 2 + end - start else { return }
        let bytes = UnsafeRawBufferPointer(rebasing: source.bytes[start..<end])
        ValuePiece(isPart: true, hash: hash, position: part, bytes: bytes).write(to: &writer)
        let bit = part - Int(questions[index].first)
        questions[index].mask[bit >> 6] &= ~(1 << UInt64(bit & 63))
      }
    }
  }

  private func source(of hash: UInt64, _ table: borrowing TupleTable, _ incoming: borrowing IncomingValues)
    -> Source?
  {
    if let place = table.find(hash: hash) { return (table.value(place), nil) }
    if let index = incoming.find(hash) { return (incoming.value(index), index) }
    return nil
  }

  private func nextPart(_ index: Int, _ source: Source, _ incoming: borrowing IncomingValues) -> Int? {
    let question = questions[index]
    for word in 0..<4 {
      for bit in SlotSet(bits: question.mask[word]) {
        let part = Int(question.first) + word * 64 + bit
        guard part * IncomingValues.unit < source.bytes.count else { return nil }
        guard let assembly = source.assembly else { return part }
        if incoming.has(part, assembly) { return part }
      }
    }
    return nil
  }
}
