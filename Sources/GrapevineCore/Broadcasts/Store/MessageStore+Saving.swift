// Writes kept messages as a `SavedLog`, for the next run or for a newcomer.

extension MessageStore {
  /// Writes all messages, the oldest first, and returns whether the output took them.
  func save(
    _ contents: [KeptContent], held: [EvictedHeldMessage], run: UInt64, _ streams: borrowing StreamTable,
    now: Instant,
    to output: SavedLogWriter.Output
  ) -> Bool {
    guard var writer = SavedLogWriter(run: run, to: output) else { return false }
    for place in 0..<streams.placesUsed where streams[place].level == .reliable && streams[place].origin != 0
    {
      // The record of messages says which of the later numbers are here.
      guard writeStream(place, (self[place].droppedHigh, .max), with: &writer, streams, now: now, to: output)
      else {
        return false
      }
    }
    for message in held {
      let record: SavedRecord = SavedRecord(
        kind: .message, name: message.source.name, age: message.source.arrival.sentAt.leastUnits(until: now),
        detail: message.source.hops, isTagged: true)
      guard message.payload.withUnsafeBytes({ writer.write(record, $0, to: output) }) else { return false }
    }
    func copy(_ record: MessageArchive.Record, _ payload: UnsafeRawBufferPointer) -> Bool {
      let saved: SavedRecord = SavedRecord(
        kind: .message, name: (record.origin, record.sequence), age: record.sentAt.leastUnits(until: now),
        detail: record.hops, isTagged: record.isTagged)
      return writer.write(saved, payload, to: output)
    }
    guard forEachArchived(copy) else { return false }
    for index in log.tail..<log.head where streams[Int(log[index].stream)].level == .reliable {
      guard write(self[logged: index], with: &writer, streams, now: now, to: output) else { return false }
    }
    guard forEachUnhandled(copy) else { return false }
    return finish(contents, with: &writer, now: now, to: output)
  }

  /// Writes the messages after some cuts, stream by stream, and returns whether the output took them.
  ///
  /// - Parameter run: The run whose successor reads them; nil for a neighbour.
  func saveHistory(
    after cuts: [HistoryCut], _ contents: [KeptContent], run: UInt64? = nil, _ streams: borrowing StreamTable,
    now: Instant, to output: SavedLogWriter.Output
  ) -> Bool {
    guard var writer = SavedLogWriter(run: run ?? 0, to: output) else { return false }
    var lows: [UInt64: UInt64] = [:]
    for place in 0..<streams.placesUsed where streams[place].level == .reliable {
      let low: UInt64 = max(self[place].droppedHigh, place < cuts.count ? cuts[place].ofBudget : 0)
      // The next run also needs the age of a stream without messages.
      guard low < streams[place].floor || run != nil && low > 0 else { continue }
      lows[streams[place].origin] = low
      let high: UInt64 = run == nil ? streams[place].floor : .max
      guard writeStream(place, (low, high), with: &writer, streams, now: now, to: output) else {
        return false
      }
      var rest: SequenceRange = SequenceRange(first: low + 1, last: streams[place].floor)
      while let run = firstKept(of: place, in: rest, streams) {
        guard
          forEachMessage(
            in: run, of: place, streams, { write($0, with: &writer, streams, now: now, to: output) })
        else {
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
    _ place: Int, _ numbers: (low: UInt64, high: UInt64), with writer: inout SavedLogWriter,
    _ streams: borrowing StreamTable, now: Instant, to output: SavedLogWriter.Output
  ) -> Bool {
    // A message is no younger than its successor.
    let successor: UInt32 =
      message(numbers.low &+ 1, of: place, streams)?.entry.sentAt.leastUnits(until: now) ?? 0
    let record: SavedRecord = SavedRecord(
      kind: .stream, name: (streams[place].origin, numbers.low),
      age: max(successor, self[place].departed.age(of: numbers.low, now: now)))
    return withUnsafeBytes(of: numbers.high.bigEndian) { writer.write(record, $0, to: output) }
  }

  private func write(
    _ message: LoggedMessage, with writer: inout SavedLogWriter, _ streams: borrowing StreamTable,
    now: Instant, to output: SavedLogWriter.Output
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
