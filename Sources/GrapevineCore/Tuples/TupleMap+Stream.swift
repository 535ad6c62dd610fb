// Sending tuples to a neighbour: those it asked for, those it was found to lack, or all of them, as fast as the link
// allows. The comparison that follows finds losses.

extension TupleMap {
  /// Whole maps that a neighbour may ask for. Chosen here.
  private static var streamInterval: Nanoseconds { 5_000_000_000 }
  private static var streamBurst: UInt64 { 3 }

  /// Asks the neighbour of the present comparison for its whole map.
  mutating func askStream(now: Instant) {
    session.phase = .receiving
    session.deadline = now + 4 * links[session.slot].answerTime
    links[session.slot].wantsStream = true
    source.begin(on: session.slot, until: now + links[session.slot].answerTime)
  }

  /// Begins to send the whole map.
  func beginStream(to slot: Int, counters: inout Counters) {
    guard links[slot].streamNext == 0 else { return }
    links[slot].streamNext = 1
    counters.tupleStreams &+= 1
  }

  /// Sends the whole map to a neighbour that reports that it lacks most of it, unless it reports that all the time.
  func offerStream(to slot: Int, now: Instant, counters: inout Counters) {
    guard links[slot].streamNext == 0 else { return }
    guard now >= links[slot].streamAfter else { return askSummary(slot, at: links[slot].streamAfter) }
    // Ever less often: a neighbour that refuses the tuples will still lack them.
    let pause = Self.streamInterval / 5
    links[slot].streamAfter = now + links[slot].repeats.next(timeout: pause, limit: 1_024 * pause)
    beginStream(to: slot, counters: &counters)
  }

  mutating func onStreamWanted(from slot: Int, now: Instant, counters: inout Counters) {
    guard links[slot].streamsPaid.pay(interval: Self.streamInterval, burst: Self.streamBurst, now: now),
      !isDoubted(now)
    else {
      counters.droppedExcess &+= 1
      return
    }
    beginStream(to: slot, counters: &counters)
  }

  /// A neighbour has sent its whole map. The last of it may still be on its way, and some of it lost.
  mutating func onStreamEnd(from slot: Int, now: Instant) {
    source.end(on: slot)
    guard session.phase == .receiving, session.slot == slot else { return }
    session.deadline = now
  }

  /// Whether tuples are to be sent on a link.
  func hasTuples(_ slot: Int) -> Bool {
    guard isEnabled else { return false }
    let link = links[slot]
    return !wanted.isEmpty(slot) || link.streamNext != 0 || link.sending != 0 || link.owesStreamEnd
      || hasExchange(slot)
      || link.symbolsNext < min(link.symbolsEnd, UInt32(truncatingIfNeeded: sketch.size))
      || hasParts(slot) || link.provesRemovals && removals.exchange.hasAnswers(slot)
  }

  /// Writes tuples that are to be sent on a link, as many as fit.
  ///
  /// - Returns: Whether any were written.
  mutating func writeTuples(_ slot: Int, to writer: inout Writer, now: Instant, counters: inout Counters)
    -> Bool
  {
    touch()
    let start = writer.count
    _ = writeSymbols(slot, to: &writer)
    writeParts(slot, to: &writer)
    if links[slot].provesRemovals { removals.exchange.writeAnswers(slot, of: removals.keys, to: &writer) }
    while writeValue(slot, to: &writer), writeRecords(slot, to: &writer, counters: &counters) {}
    return end(slot, start, to: &writer, now: now)
  }

  /// Writes records, up to one whose value follows.
  ///
  /// - Returns: Whether any were written.
  private mutating func writeRecords(
    _ slot: Int, to writer: inout Writer, counters: inout Counters
  ) -> Bool {
    guard !wanted.isEmpty(slot) || links[slot].streamNext != 0 || hasExchange(slot),
      writer.remaining > 2
    else { return false }
    let head = writer.count
    writer.write(MessageKind.tupleRecords)
    writer.write(UInt8(0))
    var count: UInt8 = 0
    while count < 255, links[slot].sending == 0, let place = nextPlace(slot) {
      let record = table.record(place)
      let isApart = isApart(record)
      guard writer.remaining >= record.length(isApart: isApart) else { break }
      record.write(to: &writer, origin: 0, apart: isApart ? table[place].hash : nil)
      didSend(slot)
      if isApart { follow(table[place].hash, on: slot) }
      count += 1
    }
    if count == 0 { writer.truncate(to: head) } else { writer.overwrite(at: head + 1, with: count) }
    counters.tuplesRepaired &+= UInt64(count)
    return count > 0
  }

  /// Writes the end of the stream, if that is pending.
  private func end(_ slot: Int, _ start: Int, to writer: inout Writer, now: Instant) -> Bool {
    if links[slot].owesStreamEnd, links[slot].sending == 0, writer.remaining > 0 {
      writer.write(MessageKind.streamEnd)
      links[slot].owesStreamEnd = false
      // A comparison finds its losses.
      askSummary(slot, at: now + links[slot].answerTime / 5)
    }
    return writer.count > start
  }

  /// The next tuple to send on a link; nil when there is none.
  private mutating func nextPlace(_ slot: Int) -> Int? {
    while !wanted.isEmpty(slot) {
      if let place = table.find(hash: wanted[first: slot]) { return place }
      wanted.removeFirst(on: slot)
    }
    while hasExchange(slot) {
      if let place = exchangePlace { return place }
      session.pushNext += 1
    }
    while links[slot].streamNext != 0 {
      let place = Int(links[slot].streamNext) - 1
      guard place < table.placesUsed else {
        links[slot].streamNext = 0
        links[slot].owesStreamEnd = true
        break
      }
      if !table[place].isFree { return place }
      links[slot].streamNext += 1
    }
    return nil
  }

  /// Records that the tuple that `nextPlace` returned was written.
  private mutating func didSend(_ slot: Int) {
    if !wanted.isEmpty(slot) {
      wanted.removeFirst(on: slot)
    } else if hasExchange(slot) {
      session.pushNext += 1
    } else {
      links[slot].streamNext += 1
    }
  }
}
