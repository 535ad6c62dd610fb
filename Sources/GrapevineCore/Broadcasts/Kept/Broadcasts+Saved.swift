// Writes kept messages as a `SavedLog`, and puts those of an earlier run or of a neighbour into the archive.

// Writing.
extension Broadcasts {
  /// Writes all messages, the oldest first, and returns whether the output took them.
  func save(_ contents: [KeptContent], run: UInt64, now: Instant, to output: SavedLogWriter.Output) -> Bool {
    guard var writer = SavedLogWriter(run: run, to: output) else { return false }
    for place in 0..<streams.placesUsed where streams[place].level == .reliable && streams[place].origin != 0
    {
      // The record of messages says which of the later numbers are here.
      guard writeStream(place, (streams[place].droppedHigh, .max), with: &writer, now: now, to: output) else {
        return false
      }
    }
    func copy(_ record: MessageArchive.Record, _ payload: UnsafeRawBufferPointer) -> Bool {
      let saved: SavedRecord = SavedRecord(
        kind: .message, name: (record.origin, record.sequence), age: record.sentAt.leastUnits(until: now),
        detail: record.hops, isTagged: record.isTagged)
      return writer.write(saved, payload, to: output)
    }
    guard kept.archive.forEach(newestFirst: false, copy) else { return false }
    for index in log.tail..<log.head where streams[Int(log[index].stream)].level == .reliable {
      guard write(self[logged: index], with: &writer, now: now, to: output) else { return false }
    }
    guard kept.unhandled.forEach(newestFirst: false, copy) else { return false }
    return finish(contents, with: &writer, now: now, to: output)
  }

  /// Writes the messages after some cuts, stream by stream, and returns whether the output took them.
  ///
  /// - Parameter run: The run whose successor reads them; nil for a neighbour.
  func saveHistory(
    after cuts: [HistoryCut], _ contents: [KeptContent], run: UInt64? = nil, now: Instant,
    to output: SavedLogWriter.Output
  ) -> Bool {
    guard var writer = SavedLogWriter(run: run ?? 0, to: output) else { return false }
    var lows: [UInt64: UInt64] = [:]
    for place in 0..<streams.placesUsed where streams[place].level == .reliable {
      let low: UInt64 = max(streams[place].droppedHigh, place < cuts.count ? cuts[place].ofBudget : 0)
      guard low < streams[place].floor else { continue }
      lows[streams[place].origin] = low
      let high: UInt64 = run == nil ? streams[place].floor : .max
      guard writeStream(place, (low, high), with: &writer, now: now, to: output) else {
        return false
      }
      var rest: SequenceRange = SequenceRange(first: low + 1, last: streams[place].floor)
      while let run = firstKept(of: place, in: rest) {
        guard forEachMessage(in: run, of: place, { write($0, with: &writer, now: now, to: output) }) else {
          return false
        }
        rest.first = run.last + 1
      }
    }
    let recent: [KeptContent] = contents.filter { content in
      lows[content.head.origin].map { $0 < content.sequence } ?? false
        && content.sequence <= streams.floor(of: content.head.origin)
    }
    return finish(recent, with: &writer, now: now, to: output)
  }

  private func writeStream(
    _ place: Int, _ numbers: (low: UInt64, high: UInt64), with writer: inout SavedLogWriter, now: Instant,
    to output: SavedLogWriter.Output
  ) -> Bool {
    // A message is no younger than its successor.
    let successor: UInt32 = message(numbers.low &+ 1, of: place)?.entry.sentAt.leastUnits(until: now) ?? 0
    let record: SavedRecord = SavedRecord(
      kind: .stream, name: (streams[place].origin, numbers.low),
      age: max(successor, streams[place].departed.age(of: numbers.low, now: now)))
    return withUnsafeBytes(of: numbers.high.bigEndian) { writer.write(record, $0, to: output) }
  }

  private func write(
    _ message: LoggedMessage, with writer: inout SavedLogWriter, now: Instant,
    to output: SavedLogWriter.Output
  ) -> Bool {
    let entry: MessageLog.Entry = message.entry
    let record: SavedRecord = SavedRecord(
      kind: .message, name: (streams[Int(entry.stream)].origin, entry.sequence),
      age: entry.sentAt.leastUnits(until: now), detail: entry.hops, isTagged: entry.isTagged)
    return writer.write(record, message.payload, to: output)
  }

  private func finish(
    _ contents: [KeptContent], with writer: inout SavedLogWriter, now: Instant,
    to output: SavedLogWriter.Output
  ) -> Bool {
    for kept in contents {
      let record: SavedRecord = SavedRecord(
        kind: .content, name: (kept.head.origin, kept.sequence), age: kept.sentAt.leastUnits(until: now),
        detail: kept.head.unit, isTagged: kept.isTagged)
      guard writer.write(record, kept.content.bytes, to: output) else { return false }
    }
    return writer.write(SavedRecord(kind: .end), UnsafeRawBufferPointer(start: nil, count: 0), to: output)
  }
}

/// The numbers of a stream that are taken from a saved log, and those of them that it has.
private struct RestoredNumbers {
  let wanted: Range<UInt64>
  /// The numbers that had been dropped, and are offered again.
  let reopened: Range<UInt64>
  /// In the order of the log, which is mostly ascending.
  private var read: [Range<UInt64>] = []

  init(wanted: Range<UInt64>, reopened: Range<UInt64>) { (self.wanted, self.reopened) = (wanted, reopened) }

  var found: RangeSet<UInt64> { RangeSet(read.sorted { $0.lowerBound < $1.lowerBound }) }

  mutating func didRead(_ sequence: UInt64) {
    let first: UInt64 = read.last?.upperBound == sequence ? read.removeLast().lowerBound : sequence
    read.append(first..<sequence + 1)
  }
}

// Reading.
extension Broadcasts {
  /// The longest entry and the longest large message that any configuration allows.
  private static var longest: (entry: Int, content: Int) { (512 << 10, 1 << 30) }

  /// Adds the messages of a saved log that this node has passed and does not keep. After a damage, the archive is empty.
  ///
  /// - Parameters:
  ///   - age: How long ago the log was written.
  ///   - didAdd: Told each message that was not here.
  /// - Returns: Whether the log was intact.
  mutating func restore(
    _ reader: inout SavedLogReader, age: LogAge, from input: SavedLogReader.Input, _ links: borrowing Links,
    now: Instant, didAdd: (MessageName) -> Void = { _ in }
  ) -> Bool {
    var restored: [UInt64: RestoredNumbers] = [:]
    // By origin, the numbers that an earlier run has handled. A neighbour's copy has none.
    var handled: [UInt64: RangeSet<UInt64>] = [:]
    // Searching the archive for each message of a whole log would take long.
    let hadArchive: Bool = !kept.archive.isEmpty
    let scratch: LargeContent? = LargeContent(count: Self.longest.entry)
    while var record = reader.next(from: input),
      record.length <= (record.kind == .content ? Self.longest.content : Self.longest.entry),
      let memory = record.kind == .content ? LargeContent(count: record.length) : scratch
    {
      let bytes: UnsafeMutableRawBufferPointer = .init(start: memory.base, count: record.length)
      guard reader.read(record, into: bytes, from: input) else { break }
      // Older ages could not be told from times in the future.
      let units: UInt64 = min(UInt64(record.age) + age.least >> CoarseTime.shift, 1 << 30)
      let sentAt: CoarseTime = CoarseTime(now, age: UInt32(units))
      if record.kind == .message, !age.isExact { record.detail = Repetitions.undatedHops }
      let isTaken: Bool = restored[record.name.origin]?.wanted.contains(record.name.sequence) ?? false
      switch record.kind {
      case .end:
        for (origin, numbers) in restored.sorted(by: { $0.key < $1.key }) {
          updateGaps(after: numbers, of: origin)
        }
        return true
      case .stream:
        guard restored[record.name.origin] == nil else { continue }
        if links.up.isEmpty {
          handled[record.name.origin] = streams.find(record.name.origin, .reliable).map { taken(of: $0) }
        }
        restored[record.name.origin] = extend(record, UnsafeRawBufferPointer(bytes), sentAt, links, now: now)
      case .message:
        if handled[record.name.origin]?.contains(record.name.sequence) == false,
          record.name.sequence < .max / 2,
          let entry = entry(record, UnsafeRawBufferPointer(bytes), sentAt, links)
        {
          kept.addUnhandled(entry, of: record.name.origin, UnsafeRawBufferPointer(bytes))
        }
        guard isTaken else { continue }
        restored[record.name.origin]?.didRead(record.name.sequence)
        guard !hadArchive || kept.archive.find(record.name) == nil else { continue }
        if add(record, UnsafeRawBufferPointer(bytes), sentAt, links) { didAdd(record.name) }
      case .content: if isTaken { add(record, memory, sentAt, links) }
      }
      withExtendedLifetime(memory) {}
    }
    (kept.archive, kept.unhandled, kept.contents) = (MessageArchive(), MessageArchive(), KeptContents())
    for place in 0..<streams.placesUsed {
      streams[place].departed.didDrop(through: streams[place].evictedHigh, sentAt: CoarseTime(now))
    }
    return false
  }

  /// Offers a stream from the first number of a saved log on.
  ///
  /// - Returns: The numbers to add; nil when this node needs none.
  private mutating func extend(
    _ record: SavedRecord, _ high: UnsafeRawBufferPointer, _ sentAt: CoarseTime, _ links: borrowing Links,
    now: Instant
  ) -> RestoredNumbers? {
    guard high.count == 8, record.name.origin != 0, let place = streams.find(record.name.origin, .reliable)
    else { return nil }
    let (low, dropped): (UInt64, UInt64) = (record.name.sequence, streams[place].droppedHigh)
    let end: UInt64 = min(streams[place].departed.unkeptHigh, high.loadUnaligned(as: UInt64.self).bigEndian)
    guard low < end else { return nil }
    if low < dropped {
      kept.gaps.remove(through: dropped, of: place)
      streams[place].departed.didRestore(after: low, sentAt: sentAt)
    }
    announce(place, links, now: now)
    return RestoredNumbers(wanted: low + 1..<end + 1, reopened: low + 1..<max(low, dropped) + 1)
  }

  /// Records the gaps of a restored stream: the numbers without a message that this node will not request.
  private mutating func updateGaps(after restored: RestoredNumbers, of origin: UInt64) {
    guard let place = streams.find(origin, .reliable) else { return }
    let found: RangeSet<UInt64> = restored.found
    kept.gaps.fill(found, of: place)
    addGaps(RangeSet(restored.reopened).subtracting(found).intersection(taken(of: place)), of: place)
  }

  /// Returns the numbers of a stream that this node will not request.
  private func taken(of place: Int) -> RangeSet<UInt64> {
    RangeSet([0..<streams[place].floor + 1] + ranges(of: streams[place], at: place).map { Range($0) })
  }

  /// Returns the entry for a saved message; nil when only another configuration could send it.
  private func entry(
    _ record: SavedRecord, _ payload: UnsafeRawBufferPointer, _ sentAt: CoarseTime, _ links: borrowing Links
  )
    -> MessageLog.Entry?
  {
    let (sequence, limit): (UInt64, Int) = (record.name.sequence, links.configuration.payloadLimit)
    guard
      payload.count <= limit
        || payload.count <= links.slicedLimit
          && LongPayload(payload, sequence: sequence, isTagged: record.isTagged, payloadLimit: limit) != nil
    else { return nil }
    // Without hops, a message would count as one of this run: see `GossipHeader`.
    return MessageLog.Entry(
      position: 0, sequence: sequence, older: 0, stream: 0, sentAt: sentAt, length: UInt32(payload.count),
      targets: [], hops: min(max(1, record.detail), GossipHeader.hopsLimit), isTagged: record.isTagged)
  }

  /// Adds a message to the archive, and returns whether it was new.
  private mutating func add(
    _ record: SavedRecord, _ payload: UnsafeRawBufferPointer, _ sentAt: CoarseTime, _ links: borrowing Links
  ) -> Bool {
    let sequence: UInt64 = record.name.sequence
    guard let place = streams.find(record.name.origin, .reliable), sequence > streams[place].droppedHigh,
      log.find(stream: place, sequence: sequence) == nil
    else { return false }
    guard let entry = entry(record, payload, sentAt, links),
      kept.archive.append(MessageArchive.Record(entry, origin: record.name.origin), payload)
    else {
      streams[place].departed.didDrop(through: sequence, sentAt: sentAt)
      return false
    }
    kept.didAdd()
    trimKept()
    return true
  }

  private mutating func add(
    _ record: SavedRecord, _ content: LargeContent, _ sentAt: CoarseTime, _ links: borrowing Links
  ) {
    guard content.count <= links.configuration.transfers?.limit ?? 0, TransferHead.units ~= record.detail
    else {
      return
    }
    let head: TransferHead = TransferHead(
      origin: record.name.origin, number: UInt32(truncatingIfNeeded: record.name.sequence),
      length: UInt32(content.count), unit: record.detail)
    keep(
      KeptContent(
        head: head, sequence: record.name.sequence, isTagged: record.isTagged, sentAt: sentAt,
        content: content))
  }
}
