// The history for newcomers: the last 4 MiB of the log and the archive, however much these hold.
//
// A member cannot tell a newcomer from a member that returns. So its digests offer all that it keeps, and say where the history begins.
// The other end knows its own start numbers, and skips what lies below both.

/// The numbers of a stream up to which a newcomer fetches nothing.
struct HistoryCut: Equatable {
  /// For a newcomer without `Configuration.keptBytes`: the later messages would fit into the log.
  var ofLog: UInt64 = 0
  /// For a newcomer with that budget: the later messages have `bytes` at most, the large ones included.
  var ofBudget: UInt64 = 0

  /// Chosen here: the default log, which was all the history before there were budgets.
  static var bytes: Int { 4 << 20 }
  /// The bytes that a message counts with besides its payload. Chosen here: about its header in a datagram.
  static var overhead: Int { 16 }

  var highest: UInt64 { max(ofLog, ofBudget) }
}

extension Broadcasts {
  /// Finds where the history of each stream begins.
  ///
  /// - Parameters:
  ///   - limit: The bytes of the history.
  ///   - contents: The large messages that are here.
  func cuts(limit: Int, contents: [KeptContent]) -> [HistoryCut] {
    guard !kept.archive.isEmpty || !contents.isEmpty || log.usedBytes > limit else { return [] }
    let lengths: [MessageID: Int] = Dictionary(
      contents.map { ($0.id, $0.content.count) }, uniquingKeysWith: max)
    var cuts: [HistoryCut] = (0..<streams.placesUsed).map { place in
      HistoryCut(ofLog: kept.archive.isEmpty ? 0 : streams[place].floor, ofBudget: streams[place].floor)
    }
    var (bytes, logBytes, logCount): (Int, Int, Int) = (limit, log.byteCount, log.messageCount)
    func add(_ sequence: UInt64, of place: Int, _ payload: UnsafeRawBufferPointer) -> Bool {
      guard streams[place].level == .reliable, sequence <= streams[place].floor else { return true }
      let id: MessageID = MessageID(origin: MemberID(streams[place].origin), sequence: sequence)
      bytes -= HistoryCut.overhead + payload.count + (payload.first == 0 ? lengths[id] ?? 0 : 0)
      (logBytes, logCount) = (logBytes - payload.count, logCount - 1)
      if bytes >= 0, cuts[place].ofBudget > 0 { cuts[place].ofBudget -= 1 }
      if min(logBytes, logCount) >= 0, cuts[place].ofLog > 0 { cuts[place].ofLog -= 1 }
      return bytes >= 0 || min(logBytes, logCount) >= 0
    }
    for index in (log.tail..<log.head).reversed() {
      _ = add(log[index].sequence, of: Int(log[index].stream), log.payload(of: log[index]))
    }
    _ = kept.archive.forEach(newestFirst: true) { record, payload in
      guard let place = streams.place(of: record.origin, .reliable) else { return true }
      return add(record.sequence, of: place, payload)
    }
    return cuts
  }

  /// Skips a stream's history up to a number, as far as that lies below its start.
  ///
  /// - Returns: The messages that were skipped.
  mutating func skipHistory(through last: UInt64, of place: Int, _ links: borrowing Links, now: Instant)
    -> GivenUpMessages?
  {
    guard min(last, streams[place].settled.start) > streams[place].floor else { return nil }
    var gaps: [Event] = []
    let skipped: GivenUpMessages = skip(through: last, of: place, links, now: now, into: &gaps)
    if streams[place].isIncomplete { scheduleRequest(place, at: now) }
    return skipped
  }

  /// Returns how many older messages a neighbour has that adjoin those kept here.
  func olderMessages(at slot: Int) -> UInt64 {
    (2..<streams.placesUsed).reduce(0) { sum, place in
      let (theirs, dropped): (LinkProgress, UInt64) = (streams[place, on: slot], streams[place].droppedHigh)
      guard streams[place].level == .reliable, theirs.floor >= dropped, theirs.low <= dropped else {
        return sum
      }
      return sum &+ min(dropped &+ 1 &- theirs.low, UInt64(UInt32.max))
    }
  }
}
