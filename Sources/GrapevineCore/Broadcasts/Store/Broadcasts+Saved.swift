// Puts the messages of a `SavedLog` into the archive: those of an earlier run, or of a neighbour.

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
    let hadArchive: Bool = store.hasArchive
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
      let isUnhandled: Bool = handled[record.name.origin]?.contains(record.name.sequence) == false
      switch record.kind {
      case .end:
        if !links.up.isEmpty { addPresent(to: &restored) }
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
        if isUnhandled, record.name.sequence < .max / 2,
          let entry = entry(record, UnsafeRawBufferPointer(bytes), sentAt, links)
        {
          store.addUnhandled(entry, of: record.name.origin, UnsafeRawBufferPointer(bytes))
        }
        guard isTaken else { continue }
        restored[record.name.origin]?.didRead(record.name.sequence)
        guard !hadArchive || !store.hasArchived(record.name) else { continue }
        if add(record, UnsafeRawBufferPointer(bytes), sentAt, links) { didAdd(record.name) }
      case .content:
        guard let content = content(record, memory, sentAt, links) else { continue }
        if isUnhandled {
          store.addUnhandled(content, streams)
        } else if isTaken {
          store.keep(content, streams)
        }
      }
      withExtendedLifetime(memory) {}
    }
    store.dropArchive(streams, now: now)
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
    let (low, dropped): (UInt64, UInt64) = (record.name.sequence, store[place].droppedHigh)
    let end: UInt64 = min(store[place].departed.unkeptHigh, high.loadUnaligned(as: UInt64.self).bigEndian)
    // After a reboot, only this age shows others that the dropped messages are history.
    if low == dropped { store.didLearnAge(of: low, in: place, sentAt: sentAt) }
    guard low < end else { return nil }
    if low < dropped { store.reopen(after: low, of: place, sentAt: sentAt) }
    digests.announce(place, streams, links, now: now)
    return RestoredNumbers(wanted: low + 1..<end + 1, reopened: low + 1..<max(low, dropped) + 1)
  }

  /// Counts the reopened messages that a neighbour's copy lacks, and that are still here.
  ///
  /// The log is not in the order of numbers. The eviction of one message ends the offer of all earlier ones, although some stay.
  private func addPresent(to restored: inout [UInt64: RestoredNumbers]) {
    guard restored.values.contains(where: { !RangeSet($0.reopened).isSubset(of: $0.found) }) else { return }
    func add(_ sequence: UInt64, of origin: UInt64) -> Bool {
      if restored[origin]?.reopened.contains(sequence) == true { restored[origin]?.didRead(sequence) }
      return true
    }
    _ = store.forEachArchived { record, _ in add(record.sequence, of: record.origin) }
    for index in store.log.tail..<store.log.head {
      let stream: Stream = streams[Int(store.log[index].stream)]
      if stream.level == .reliable { _ = add(store.log[index].sequence, of: stream.origin) }
    }
  }

  /// Records the gaps of a restored stream: the numbers without a message that this node will not request.
  private mutating func updateGaps(after restored: RestoredNumbers, of origin: UInt64) {
    guard let place = streams.find(origin, .reliable) else { return }
    let found: RangeSet<UInt64> = restored.found
    store.didRestore(
      found, lacking: RangeSet(restored.reopened).subtracting(found).intersection(taken(of: place)), of: place
    )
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
    guard let place = streams.find(record.name.origin, .reliable), sequence > store[place].droppedHigh,
      store.log.find(stream: place, sequence: sequence) == nil
    else { return false }
    if let entry = entry(record, payload, sentAt, links),
      store.restore(MessageArchive.Record(entry, origin: record.name.origin), payload, streams)
    {
      return true
    }
    store.didPass(through: sequence, of: place, sentAt: sentAt)
    return false
  }

  /// Returns a saved large message; nil when only another configuration could send it.
  private func content(
    _ record: SavedRecord, _ content: LargeContent, _ sentAt: CoarseTime, _ links: borrowing Links
  ) -> KeptContent? {
    guard content.count <= links.configuration.transfers?.limit ?? 0, TransferHead.units ~= record.detail
    else { return nil }
    let head: TransferHead = TransferHead(
      origin: record.name.origin, number: UInt32(truncatingIfNeeded: record.name.sequence),
      length: UInt32(content.count), unit: record.detail)
    return KeptContent(
      head: head, sequence: record.name.sequence, isTagged: record.isTagged, sentAt: sentAt, content: content)
  }
}
