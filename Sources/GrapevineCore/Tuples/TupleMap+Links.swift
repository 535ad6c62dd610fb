// Handles neighbours' messages about tuples, and schedules the messages to them.

extension TupleMap {
  /// The delay from receiving one neighbour's tuples to notifying the others. Chosen here: tuples arrive in
  /// bursts.
  private static var gatherTime: Nanoseconds { 20_000_000 }

  mutating func linkUp(_ slot: Int, peer: UInt64, now: Instant) {
    touch()
    guard isEnabled else { return }
    reset(slot, isUp: true)
    links[slot].isSenior = identity < peer
    links[slot].peer = peer
    // A node with an empty map has nothing to announce. The other end sends a request, if it has tuples.
    if hasContent || readiness.completeness != .complete { askSummary(slot, at: now) }
    findReadiness(slot, now: now)
    guard syncAt == .never else { return }
    syncAt = now + jittered(rules.syncInterval.asNanoseconds)
    dates.didFindFirstNeighbour(now: now)
  }

  /// Adopts the present timeouts of a link's path.
  @inline(__always)
  func follow(_ path: Path, on slot: Int) { if isEnabled { links[slot].pathTime = path.answerTime } }

  mutating func linkDown(_ slot: Int, now: Instant, up: SlotSet) {
    touch()
    guard isEnabled else { return }
    reset(slot, isUp: false)
    if up.isEmpty { syncAt = .never }
  }

  /// Forgets all about a link.
  private mutating func reset(_ slot: Int, isUp: Bool) {
    links[slot] = TupleLink()
    neighbourClocks.reset(slot, isUp: isUp)
    incoming.reset(slot)
    outgoing.reset(slot)
    removals.reset(slot)
    streams.reset(slot)
    sketch.reset(slot)
    if comparison.isWith(slot) { comparison.end(&sketch) }
  }

  /// Whether there is anything that a neighbour may lack.
  var hasContent: Bool { table.count > 0 || removals.keys.sum != 0 }

  mutating func jittered(_ interval: Nanoseconds) -> Nanoseconds {
    interval / 4 * 3 + UInt64(generator.below(Int(truncatingIfNeeded: interval / 2 + 1)))
  }

  /// Schedules a request for a neighbour's summary.
  func askSummary(_ slot: Int, at time: Instant) {
    links[slot].summaryAt = min(links[slot].summaryAt, time)
    links[slot].asks = true
  }

  /// Schedules a summary to all neighbours but one, because there may be something new here.
  mutating func askOthers(except slot: Int?, up: SlotSet, now: Instant) {
    touch()
    for other in up where other != slot { askSummary(other, at: now + Self.gatherTime) }
  }

  /// Handles a message about tuples that was received on a link.
  ///
  /// - Returns: Whether it requires an acknowledgement.
  mutating func onLinkMessage(
    _ kind: UInt8, from slot: Int, _ cursor: inout Cursor, now: Instant, counters: inout Counters,
    into changes: inout ChangeBuffer
  ) throws(DecodeError) -> Bool {
    touch()
    guard isEnabled else { throw .unknownKind }
    switch kind {
    case MessageKind.summary:
      onSummary(try TupleSummary(from: &cursor), from: slot, now: now, counters: &counters, into: &changes)
    case MessageKind.symbolsWanted:
      try sketch.onQuestion(
        &cursor, from: slot, timeout: 2 * links[slot].answerTime, now: now, counters: &counters)
    case MessageKind.symbols:
      try onSymbols(&cursor, from: slot, now: now, counters: &counters)
      return true
    case MessageKind.tuplesWanted:
      try onTuplesWanted(&cursor, from: slot, now: now)
    case MessageKind.tupleRecords:
      try onRecords(&cursor, from: slot, now: now, counters: &counters, into: &changes)
      return true
    case MessageKind.streamWanted:
      streams.onQuestion(from: slot, mayAnswer: !isDoubted(now), now: now, counters: &counters)
    case MessageKind.streamEnd:
      streams.didReceiveEnd(from: slot)
      comparison.onStreamEnd(from: slot, now: now)
      return true
    case MessageKind.partsWanted:
      try outgoing.onQuestion(&cursor, from: slot)
    case MessageKind.part, MessageKind.value:
      onValue(
        try ValuePiece(kind: kind, from: &cursor), from: slot, now: now, counters: &counters, into: &changes)
      return true
    case MessageKind.removalSummary...MessageKind.removed:
      return try onRemovals(kind, &cursor, from: slot, now: now)
    default:
      throw .unknownKind
    }
    return false
  }

  /// Whether a control message is due on a link.
  @inline(__always)
  func owesControl(_ slot: Int, now: Instant) -> Bool {
    guard isEnabled else { return false }
    return links[slot].summaryAt <= now || streams.hasQuestion(slot)
      || comparison.hasQuestion(slot, sketch.symbols)
      || comparison.hasFetch(slot) || incoming.hasQuestion(slot) || removals.hasQuestion(slot)
  }

  /// Writes the control messages that are due on a link, as many as fit.
  ///
  /// - Returns: Whether any requests symbols, records or parts.
  @discardableResult
  mutating func writeControl(_ slot: Int, to writer: inout Writer, now: Instant) -> Bool {
    touch()
    writeSummary(slot, to: &writer, now: now)
    let (start, around) = (writer.count, circumstances)
    comparison.writeQuestion(slot, sketch.symbols, to: &writer)
    streams.writeQuestion(slot, to: &writer)
    incoming.writeQuestions(slot, to: &writer)
    comparison.writeFetch(slot, table, incoming, around, to: &writer, until: now + links[slot].answerTime)
    removals.writeQuestion(slot, to: &writer, timeout: links[slot].answerTime, now: now)
    return writer.count > start
  }

  /// Handles a broadcast about tuples. Malformed ones are counted.
  ///
  /// - Returns: Whether there was room for it; if not, it must be received again.
  mutating func onBroadcast(
    _ payload: UnsafeRawBufferPointer, origin: UInt64, age: Nanoseconds, from slot: Int, now: Instant,
    counters: inout Counters, into changes: inout ChangeBuffer
  ) -> Bool {
    guard isEnabled, payload.count > SystemMessage.header else { return true }
    guard changes.hasRoom(for: payload.count) else { return false }
    touch()
    let kind = payload[1]
    let body = UnsafeRawBufferPointer(rebasing: payload[SystemMessage.header...])
    var cursor = Cursor(RawSpan(_unsafeBytes: body))
    do throws(DecodeError) {
      switch kind {
      case SystemMessage.tuple:
        let (record, apart) = try TupleRecord.read(from: &cursor, origin: origin)
        // A renewal keeps the date of its write.
        let mayBeRenewal = !record.traits.isDisjoint(with: [.timed, .ephemeral]) && !isReplica
        guard
          isRecent(record.clock, now)
            || mayBeRenewal && age / 1_000_000 < clock.skew &+ Self.settleMilliseconds
        else {
          counters.tuplesStale &+= 1
          break
        }
        // Its writer's clock was wrong then. If that is corrected by now, the writer has backdated the tuple.
        guard age < ClockNotices.delay || clock.accepts(record.clock, now, age: age) else {
          counters.tuplesRefusedClock &+= 1
          break
        }
        guard let hash = apart?.hash, cursor.remaining > 0 else {
          receive(record, apart, from: slot, now: now, counters: &counters, into: &changes)
          break
        }
        let offset: Int = Int(truncatingIfNeeded: try cursor.readVariable(in: 0...0xff_ffff))
        let piece: UnsafeRawBufferPointer = try cursor.readBytes(UInt64(cursor.remaining))
        guard hasBuffer(for: hash) else { return false }
        if receive(record, apart, from: slot, hasPiece: true, now: now, counters: &counters, into: &changes) {
          onBroadcastPiece(piece, at: offset, of: hash, now: now, counters: &counters, into: &changes)
        }
      default: break
      }
    } catch {
      counters.tuplesRefusedSize &+= 1
    }
    return true
  }

  /// The time for which a broadcast may be in flight. Chosen here: several attempts of repair.
  static var settleMilliseconds: UInt64 { 10_000 }

  /// Whether a broadcast with this timestamp is recent enough to apply.
  ///
  /// Logs resend broadcasts for as long as they hold them, above all to newcomers. A tuple in an old one may
  /// have been removed since, and its tombstone dropped. So older ones are left to the comparison of maps,
  /// which has only valid tuples.
  func isRecent(_ clock: TupleClock, _ now: Instant) -> Bool {
    clock.milliseconds &+ self.clock.skew &+ Self.settleMilliseconds > self.clock.milliseconds(now)
  }

  /// Applies a received record, or starts to fetch its value.
  ///
  /// - Parameters:
  ///   - isRepair: Whether it is from a neighbour's map, and not from a broadcast.
  ///   - hasPiece: Whether it is from one of several broadcasts that carry its value.
  /// - Returns: Whether it is useful: it was applied, or will be once its value is received or there is room.
  @discardableResult
  mutating func receive(
    _ record: TupleRecord, _ apart: (hash: UInt64, length: Int)?, from slot: Int, isRepair: Bool = false,
    hasPiece: Bool = false,
    now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) -> Bool {
    if let tombstone = proof(against: record, now: now) {
      // A member that is not ready fetches the removed keys, and drops the tuple by itself.
      guard links[slot].isReady || isReplica || !isRepair else { return false }
      let reception: Reception = take(tombstone, isProof: true, now: now, counters: &counters, into: &changes)
      // Send it at once: a remade tombstone may be released again before the next comparison.
      if isRepair, let place = table.find(record.key) {
        streams.want(table[place].hash, on: slot)
        comparison.settle(apart?.hash ?? record.hash)
      }
      return reception == .taken
    }
    guard let apart else {
      let reception: Reception = take(record, now: now, counters: &counters, into: &changes)
      if isRepair, comparison.isExchanging, reception == .taken || reception == .stale {
        comparison.settle(record.hash)
      }
      return reception == .taken || reception == .deferred
    }
    guard apart.length <= rules.valueLimit else {
      counters.tuplesRefusedSize &+= 1
      notices.didRefuse(record.key, length: apart.length, limit: rules.valueLimit, now: now)
      readiness.completeness = .behind
      return false
    }
    guard clock.accepts(record.clock, now) else {
      refuseClock(of: record, now: now, counters: &counters)
      return false
    }
    if let place = table.find(record.key), !isNews(record, apart.hash, at: place) {
      counters.tuplesStale &+= 1
      comparison.settle(apart.hash)
      return false
    }
    let (supply, timeout): (IncomingValues.Supply, Nanoseconds) =
      hasPiece
      ? (.broadcast, links[slot].broadcastTime)
      : isRepair && links[slot].takesValues
        ? (.following, links[slot].pieceTime) : (.request, links[slot].partTime)
    return incoming.want(
      record, hash: apart.hash, length: apart.length, from: slot, by: supply, isRepair: isRepair,
      deadline: now + timeout)
  }

  /// Handles records from a neighbour: replies, tuples that we lack, or its whole map.
  private mutating func onRecords(
    _ cursor: inout Cursor, from slot: Int, now: Instant, counters: inout Counters,
    into changes: inout ChangeBuffer
  ) throws(DecodeError) {
    let count = try cursor.read(UInt8.self)
    guard count > 0 else { throw .outOfRange }
    let deadline = now + links[slot].answerTime
    streams.didReceive(from: slot, until: deadline)
    let refusedBefore = counters.tuplesRefusedClock
    var useful = 0
    for _ in 0..<count {
      let (record, apart) = try TupleRecord.read(from: &cursor, origin: 0)
      if receive(record, apart, from: slot, isRepair: true, now: now, counters: &counters, into: &changes) {
        useful += 1
      }
    }
    comparison.didReceive(
      Int(count), useful: useful, isRefused: counters.tuplesRefusedClock != refusedBefore, from: slot,
      until: deadline)
  }
}

// Summaries.
extension TupleMap {
  /// Returns our summary for a neighbour.
  private func summary(to slot: Int, asks: Bool, now: Instant) -> TupleSummary {
    let isBusy = streams.isReceiving(except: slot, now: now)
    var summary = TupleSummary(
      flags: TupleSummary.takesValues | (asks ? TupleSummary.asks : 0) | (isBusy ? TupleSummary.isBusy : 0),
      count: UInt64(table.count),
      fingerprint: table.fingerprint, sharedAt: dates.sharedAt, sharedSince: dates.sharedSince)
    neighbourClocks.write(
      to: &summary, for: slot, clock, correction: neighbourClocks.majority.correction,
      until: now + 2 * links[slot].answerTime, now: now)
    writeReadiness(to: &summary)
    return summary
  }

  /// Writes our summary if it is due.
  mutating func writeSummary(_ slot: Int, to writer: inout Writer, now: Instant) {
    guard links[slot].summaryAt <= now,
      writer.remaining >= RemovalSummary.lengthLimit + TupleSummary.lengthLimit
    else { return }
    let asks = links[slot].asks
    if !isReplica { removalSummary.write(to: &writer) }
    summary(to: slot, asks: asks, now: now).write(to: &writer)
    links[slot].summaryAt = .never
    links[slot].asks = false
    guard asks else { return }
    links[slot].isAsking = true
    links[slot].answerBy = now + links[slot].answerTime
  }

  private mutating func onSummary(
    _ theirs: TupleSummary, from slot: Int, now: Instant, counters: inout Counters,
    into changes: inout ChangeBuffer
  ) {
    let mayYield = takeRemovalSummary(from: slot, now: now).yields || isReplica
    readClock(of: theirs, from: slot, now: now)
    links[slot].takesValues = theirs.flags & TupleSummary.takesValues != 0
    readReadiness(of: theirs, from: slot, now: now)
    let isAnswer = links[slot].isAsking && theirs.flags & TupleSummary.asks == 0
    if isAnswer {
      links[slot].isAsking = false
      links[slot].answerBy = .never
    }
    if theirs.flags & TupleSummary.asks != 0 {
      links[slot].summaryAt = min(links[slot].summaryAt, now)
      // Their request carries as much as a reply to ours would. Of two nodes that request at once, one leads.
      links[slot].asks = false
      if !links[slot].isSenior {
        links[slot].isAsking = false
        links[slot].answerBy = .never
      }
    }
    guard theirs.count != UInt64(table.count) || theirs.fingerprint != table.fingerprint else {
      links[slot].repeats.reset()
      links[slot].agreed = table.fingerprint
      readiness.completeness = .complete
      didCompare(with: slot, now: now)
      handover.didShare(through: clock.last, isInTouch: writers.isInTouch)
      // Two nodes that may both have been away for long cannot judge each other.
      if !isDoubted(now) || dates.wasAway(until: theirs.sharedAt) {
        didAgree(with: theirs, now: now)
      }
      return
    }
    if clock.accepts(theirs.sharedAt, now), dates.didHear(theirs.sharedAt) {
      // Tombstones that they have dropped by that date must not be sent to them again.
      if table.tombstoneCount > 0, release.dropNext == nil { release.dropNext = 0 }
    }
    let isBehind = mustYield(to: theirs, now: now)
    if isAnswer && !(mayYield && dates.isAhead(of: theirs)) || isBehind {
      lead(theirs, slot, isYielding: isBehind, now: now, counters: &counters)
    } else if theirs.count > 4 * UInt64(table.count) + 64, !streams.isReceiving(now: now) {
      // They are about to send all they have: others need not.
      streams.expect(from: slot, until: now + links[slot].answerTime)
    }
  }
}
