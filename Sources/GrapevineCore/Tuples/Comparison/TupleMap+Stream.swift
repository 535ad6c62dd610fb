// Sending tuples to a neighbour: those it asked for, those it was found to lack, or all of them, as fast as the link
// allows. The comparison that follows finds losses.

extension TupleMap {
  /// Asks the neighbour of the present comparison for its whole map.
  mutating func askStream(now: Instant) {
    let slot = comparison.terms.slot
    comparison.awaitStream(links[slot], now: now)
    streams.ask(slot, until: now + links[slot].answerTime)
  }

  /// Sends the whole map to a neighbour that reports that it lacks most of it, unless it reports that all the time.
  mutating func offerStream(to slot: Int, now: Instant, counters: inout Counters) {
    guard !streams.isSending(slot) else { return }
    guard now >= streams.offerAt(slot) else { return askSummary(slot, at: streams.offerAt(slot)) }
    // Ever less often: a neighbour that refuses the tuples will still lack them.
    let pause = TupleStreams.interval / 5
    let wait = links[slot].repeats.next(timeout: pause, limit: 1_024 * pause)
    streams.offer(to: slot, nextAt: now + wait, counters: &counters)
  }

  /// Handles a neighbour's request for versions.
  func onTuplesWanted(_ cursor: inout Cursor, from slot: Int, now: Instant) throws(DecodeError) {
    let count = try cursor.read(UInt8.self)
    for _ in 0..<count {
      let hash = try cursor.read(UInt64.self)
      if !isDoubted(now) { streams.want(hash, on: slot) }
    }
  }

  /// Whether tuples are to be sent on a link.
  func hasTuples(_ slot: Int) -> Bool {
    guard isEnabled else { return false }
    return hasRecords(slot) || outgoing.isSending(slot) || streams.owesEnd(slot) || sketch.hasAnswer(slot)
      || outgoing.hasParts(slot, of: table, incoming)
      || !isReplica && removals.hasAnswers(slot)
  }

  private func hasRecords(_ slot: Int) -> Bool {
    streams.hasWanted(slot) || streams.isSending(slot) || comparison.hasPush(slot)
  }

  /// Writes tuples that are to be sent on a link, as many as fit.
  ///
  /// - Returns: Whether any were written.
  mutating func writeTuples(_ slot: Int, to writer: inout Writer, now: Instant, counters: inout Counters)
    -> Bool
  {
    touch()
    let start = writer.count
    sketch.writeAnswer(slot, to: &writer)
    outgoing.writeParts(slot, of: table, incoming, to: &writer)
    if !isReplica { removals.writeAnswers(slot, to: &writer) }
    while outgoing.writePiece(slot, of: table, to: &writer),
      writeRecords(slot, to: &writer, counters: &counters)
    {}
    if !outgoing.isSending(slot), streams.writeEnd(slot, to: &writer) {
      // A comparison finds its losses.
      askSummary(slot, at: now + links[slot].answerTime / 5)
    }
    return writer.count > start
  }

  /// Writes records, up to one whose value follows.
  ///
  /// - Returns: Whether any were written.
  private mutating func writeRecords(_ slot: Int, to writer: inout Writer, counters: inout Counters) -> Bool {
    streams.writeGone(slot, peer: links[slot].peer, of: table, to: &writer)
    guard hasRecords(slot), writer.remaining > 2 else { return false }
    let (head, around) = (writer.count, circumstances)
    writer.write(MessageKind.tupleRecords)
    writer.write(UInt8(0))
    var count: UInt8 = 0
    while count < 255, !outgoing.isSending(slot), let place = nextPlace(slot, around) {
      let record = table.record(place)
      let isApart = isApart(record)
      guard writer.remaining >= record.length(isApart: isApart) else { break }
      record.write(to: &writer, origin: 0, apart: isApart ? table[place].hash : nil)
      // The broadcast of a new value is probably still on its way. Otherwise the neighbour requests the value.
      let isUnderWay: Bool =
        !streams.hasWanted(slot) && comparison.hasPush(slot) && !isReplica && !handover.isActive
        && record.clock.milliseconds + Self.settleMilliseconds > comparison.terms.startedAt.milliseconds
      didSend(slot)
      if isApart, links[slot].takesValues, !isUnderWay { outgoing.follow(table[place].hash, on: slot) }
      count += 1
    }
    if count == 0 { writer.truncate(to: head) } else { writer.overwrite(at: head + 1, with: count) }
    counters.tuplesRepaired &+= UInt64(count)
    return count > 0
  }

  /// Returns the next tuple to send on a link; nil when there is none, or when it is gone.
  private mutating func nextPlace(_ slot: Int, _ around: TupleComparison.Circumstances) -> Int? {
    if let hash = streams.nextWanted(slot) { return table.find(hash: hash) }
    if let place = comparison.nextPush(slot, table, around) { return place }
    return streams.next(slot, in: table)
  }

  /// Records that the tuple that `nextPlace` returned was written.
  private mutating func didSend(_ slot: Int) {
    if streams.hasWanted(slot) {
      streams.didSendWanted(slot)
    } else if comparison.hasPush(slot) {
      comparison.didPush()
    } else {
      streams.didSendNext(slot)
    }
  }
}
