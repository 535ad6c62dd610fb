// Anti-entropy: announcing the messages held, finding missing ones, requesting them, and reporting them lost.

// Digests.
extension Broadcasts {
  /// Writes the entries of a digest that are due on a link, as many as fit.
  mutating func writeDigest(_ slot: Int, to writer: inout Writer, _ links: borrowing Links, now: Instant) {
    let start = writer.count
    guard writer.remaining >= 2 + DigestEntry.headLimit + DigestEntry.rangeLimit else { return }
    writer.write(states[slot].asks ? MessageKind.digestAsking : MessageKind.digest)
    writer.write(UInt8(0))
    var count: UInt8 = 0
    var next = digests.first(.dirty, on: slot, below: streams.placesUsed)
    while let place = next, count < .max, writer.remaining >= DigestEntry.headLimit + DigestEntry.rangeLimit {
      digests.remove(place, .dirty, on: slot)
      writeEntry(
        place, below: firstUnannounced(of: place, on: slot, links, now: now), to: &writer,
        isSpared: uplink.spares(slot, now: now) && !tree.isEager(slot))
      count += 1
      let isConfirmed = streams[place, on: slot].floor >= streams[place].floor || isPast(place, now: now)
      if !isConfirmed { digests.insert(place, .unsettled, on: slot) }
      next = digests.first(.dirty, on: slot, from: place + 1, below: streams.placesUsed)
    }
    if count == 0 { writer.truncate(to: start) } else { writer.overwrite(at: start + 1, with: count) }
    didWriteDigest(slot, isComplete: next == nil, links[slot].path, now: now)
  }

  private mutating func didWriteDigest(_ slot: Int, isComplete: Bool, _ path: Path, now: Instant) {
    marked = -1
    guard isComplete else {
      hasten(slot, to: now)
      return
    }
    states[slot].asks = false
    (states[slot].digestAt, states[slot].digestBy) = (.never, .never)
    if states[slot].resendAt == .never, hasUnsettled(slot) {
      let delay = states[slot].confirmationDelay
      let timeout = delay + max(delay, path.roundTrip.timeout)
      states[slot].resendAt = now + states[slot].resends.wait(timeout: timeout, limit: 2 * DigestPace.longest)
      resendAt = min(resendAt, states[slot].resendAt)
    }
  }

  private func hasUnsettled(_ slot: Int) -> Bool {
    digests.first(.unsettled, on: slot, below: streams.placesUsed) != nil
  }

  /// Returns the first message of a stream that a digest leaves out: one that is withheld, or still to be pushed. The
  /// other end would request messages that are on their way.
  private mutating func firstUnannounced(of place: Int, on slot: Int, _ links: borrowing Links, now: Instant)
    -> UInt64?
  {
    let withheld = place == 0 ? firstUnsent(links) : firstWithheld(of: place, links, now: now)
    if withheld != nil, place != 0 { releaseAt = pace.floodUntil }
    return firstPending(of: place, on: slot, links).map { min($0, withheld ?? .max) } ?? withheld
  }

  /// Returns the first message of a stream that waits to be pushed on a link.
  ///
  /// Messages behind one that the other end has no room for do not count: they may wait long, so they can be requested.
  private mutating func firstPending(of place: Int, on slot: Int, _ links: borrowing Links) -> UInt64? {
    let isMoving = hasPush(slot, links)
    guard states[slot].cursor < log.head else { return nil }
    let next = log[states[slot].cursor]
    return Int(next.stream) == place ? next.sequence : isMoving ? searchPending(of: place, on: slot) : nil
  }

  /// Finds the first pending message of a stream by bisection.
  private func searchPending(of place: Int, on slot: Int) -> UInt64? {
    var (sent, pending) = (streams[place, on: slot].floor, streams[place].floor)
    guard sent < pending, isPending(pending, of: place, on: slot) else { return nil }
    while pending - sent > 1 {
      let middle = sent + (pending - sent) / 2
      if isPending(middle, of: place, on: slot) { pending = middle } else { sent = middle }
    }
    return pending
  }

  func isPending(_ sequence: UInt64, of place: Int, on slot: Int) -> Bool {
    log.find(stream: place, sequence: sequence).map { isPending($0, on: slot) } ?? false
  }

  /// Writes the entry of a stream, without the messages from `pending` on.
  private func writeEntry(_ place: Int, below pending: UInt64?, to writer: inout Writer, isSpared: Bool) {
    let stream = streams[place]
    let floor = pending.map { min(stream.floor, $0 - 1) } ?? stream.floor
    let low = min(stream.evictedHigh, floor)
    // Others are asked first for the messages of a sender with a thin uplink.
    let hops = place == 0 && isSpared ? GossipHeader.hopsLimit : hops(of: floor, place)
    DigestEntry(
      origin: stream.origin, floor: floor, available: floor - low, hops: hops, ranges: 0
    ).write(to: &writer)
    let rangesAt = writer.count - 1
    guard stream.ahead > 0, pending == nil else { return }
    var position = stream.floor
    var ranges: UInt8 = 0
    while ranges < UInt8(DigestEntry.rangesLimit), writer.remaining >= DigestEntry.rangeLimit {
      // The other end asks for no message beyond the last range, so that is always the highest.
      let isLast: Bool =
        ranges + 1 == DigestEntry.rangesLimit || writer.remaining < 2 * DigestEntry.rangeLimit
      let after: UInt64 =
        isLast ? max(position, streams.windows.highest(in: stream, at: place) &- 1) : position
      guard
        let range = streams.windows.nextRange(
          held: true, after: after, through: stream.knownHigh, in: stream, at: place)
      else { break }
      range.write(after: &position, to: &writer)
      ranges += 1
    }
    writer.overwrite(at: rangesAt, with: ranges)
  }

  /// The hops with which a message would be pushed from here; the most when it is not in the log.
  private func hops(of sequence: UInt64, _ place: Int) -> UInt8 {
    log.find(stream: place, sequence: sequence).map { log[$0].hops } ?? GossipHeader.hopsLimit
  }

  /// Whether a stream has been idle for long, and its messages have left the log: they are announced once on a link,
  /// and not until the other end has them.
  private func isPast(_ place: Int, now: Instant) -> Bool {
    streams[place].logged == 0 && now >= streams[place].lastActive + StreamTable.retention
  }

  /// Announces again the messages that the other end has not confirmed in time, and asks it to confirm.
  mutating func resend(_ slot: Int, now: Instant) {
    states[slot].resendAt = .never
    guard hasUnsettled(slot) else { return }
    digests.retryUnsettled(on: slot, below: streams.placesUsed)
    states[slot].asks = true
    hasten(slot, to: now)
    states[slot].resends.fail()
  }

  /// Handles a neighbour's digest.
  mutating func onDigest(
    asking: Bool, from slot: Int, entries cursor: inout Cursor, _ links: borrowing Links, now: Instant,
    counters: inout Counters
  ) throws(DecodeError) {
    let count = try cursor.read(UInt8.self)
    for _ in 0..<count {
      let entry = try DigestEntry(from: &cursor)
      var high = entry.floor
      for _ in 0..<entry.ranges { high = try SequenceRange(after: &high, from: &cursor).last }
      onEntry(entry, high: high, asking: asking, from: slot, links, now: now, counters: &counters)
    }
    spareUplink(links, now: now)
  }

  private mutating func onEntry(
    _ entry: DigestEntry, high: UInt64, asking: Bool, from slot: Int, _ links: borrowing Links, now: Instant,
    counters: inout Counters
  ) {
    guard streams.find(entry.origin, .reliable) != nil || high > 0,
      let place = place(entry.origin, .reliable, links, now: now, counters: &counters)
    else { return }
    if place == 0, entry.floor > streams[0].floor { isOvertaken = true }
    let hasRisen = entry.floor > streams[place, on: slot].floor
    if hasRisen {
      raiseFloor(of: place, on: slot, to: entry.floor, links, now: now)
      states[slot].blockingSince = Instant()
      if place == 0 { states[slot].confirmedAt = max(states[slot].confirmedAt, now) }
    }
    reconsiderWaiting(for: slot, in: place, hasRisen: hasRisen, links, now: now)
    streams[place, on: slot].high = max(streams[place, on: slot].high, high)
    streams[place, on: slot].low = entry.floor - entry.available + 1
    states[slot].hops = entry.hops
    considerShorterWay(slot, place, floor: entry.floor, hops: entry.hops, links, now: now)
    let isOwn = place < 2
    if !isOwn { streams[place].show(high) }
    if streams[place, on: slot].floor >= streams[place].floor {
      digests.remove(place, .unsettled, on: slot)
    } else {
      markDirty(place, on: slot)
      // Where the rhythm of messages ends too early, the other end may have lost its way in the tree.
      hasten(slot, to: now + pace.usual)
    }
    if asking { tell(place, slot, links, now: now) }
    if !isOwn, streams[place].floor < streams[place].knownHigh {
      becomeIncomplete(place, seenBy: slot, links, now: now)
    }
  }
}

// Asking.
extension Broadcasts {
  /// Requests in a row without success after which hope for a mere chance ends.
  private static var fruitlessLimit: UInt8 { 4 }
  /// How many times longer a message is waited for that most neighbours lack too. Chosen here: the two sides of a healed
  /// partition exchange their messages in that time.
  private static var partitionFactor: Nanoseconds { 4 }

  /// Gaps in a row after which a member continues at the latest message: the oldest ones leave the logs before its requests
  /// arrive. Chosen here: the digests of more than a second in a steady flow.
  private static var skipLimit: UInt8 { 32 }

  /// Checks a stream with something missing: when it is due, chooses a neighbour to ask, or skips lost messages.
  ///
  /// - Parameters:
  ///   - position: Its index among these streams; updated to that of the next one.
  ///   - isNewcomer: Whether messages that are forgotten everywhere were sent before this node joined, and are no
  ///     loss.
  /// - Returns: The messages that were skipped.
  mutating func repair(
    _ position: inout Int, isNewcomer: Bool, _ links: borrowing Links, now: Instant
  ) -> GivenUpMessages? {
    let place = Int(streams.incomplete[position])
    guard streams[place].floor < streams[place].knownHigh else {
      streams[place].isIncomplete = false
      streams.incompleteCount -= 1
      streams.incomplete[position] = streams.incomplete[streams.incompleteCount]
      return nil
    }
    let isDue = now >= streams[place].requestAt
    let lost = isDue ? seek(place, isNewcomer: isNewcomer, links, now: now) : nil
    // After a gap, the stream's next hole is checked at once.
    if let lost, lost.range.upperBound <= streams[place].floor { return lost }
    position += 1
    repairAt = min(repairAt, streams[place].floor < streams[place].knownHigh ? streams[place].requestAt : now)
    return lost
  }

  /// The neighbours that can supply a stream's first missing message.
  private struct Supply {
    /// Those that hold it.
    var holders: SlotSet = []
    /// Neighbours that are only known to hold later ones. They may lack it too, or their digests are old.
    var hopefuls: SlotSet = []
    /// How many held it and have forgotten it, those of them that have later ones which are missing here,
    /// and the lowest number that any of them still has.
    var forgetful = 0
    var others: SlotSet = []
    var lowest = UInt64.max
    /// Whether the origin itself is a neighbour, and has forgotten the message or not sent it yet.
    var isForgottenByOrigin = false
    /// How many show messages so far ahead that they cannot be accepted, and whether the origin does.
    var ahead = 0
    var isOriginAhead = false
    var isUnsent = false
  }

  private func supply(of place: Int, _ links: borrowing Links) -> Supply {
    let wanted = streams[place].floor &+ 1
    var supply = Supply()
    for slot in links.up {
      let theirs = streams[place, on: slot]
      let isOrigin = links[slot].peer == streams[place].origin
      if theirs.high >= streams[place].floor &+ streams.windows.width {
        supply.ahead += 1
        if isOrigin { supply.isOriginAhead = true }
      }
      if theirs.high < wanted {
        if isOrigin { supply.isUnsent = true }
      } else if theirs.floor < wanted {
        supply.hopefuls.insert(slot)
      } else if theirs.low <= wanted {
        supply.holders.insert(slot)
      } else {
        supply.forgetful += 1
        supply.lowest = min(supply.lowest, theirs.low)
        if isOrigin { supply.isForgottenByOrigin = true }
        let isUseful =
          streams.windows.nextRange(
            held: false, after: theirs.low &- 1, through: theirs.floor, in: streams[place], at: place) != nil
        if isUseful { supply.others.insert(slot) }
      }
    }
    return supply
  }

  private mutating func seek(
    _ place: Int, isNewcomer: Bool, _ links: borrowing Links, now: Instant
  ) -> GivenUpMessages? {
    let supply = supply(of: place, links)
    if supply.holders.isEmpty { streams[place].isNextDeferred = false }
    let asked = Int(streams[place].requestSlot)
    // Also without a holder: the first holes may stay for ever, and the neighbour may have the messages behind them.
    if streams[place].lastRequest.isCut, links.up.contains(asked) {
      let timeout: Nanoseconds = answerTime(asked, links, now: now)
      let wait: Nanoseconds = streams[place].requests.last(timeout: timeout, limit: Self.longestWait(timeout))
      request(place, from: asked, timeout: wait, links, now: now)
      return nil
    }
    streams[place].lastRequest.dropRest()
    let hasHope = !supply.hopefuls.isEmpty && streams[place].requests.count < Self.fruitlessLimit
    if !supply.holders.isEmpty || hasHope {
      streams[place].unsuppliedSince = Instant()
      let suppliers = supply.holders.isEmpty ? supply.hopefuls : supply.holders
      let end = treeEnd(place, suppliers, hopefuls: supply.hopefuls, links, now: now)
      if now < end {
        // It looks again before that: a near neighbour may have it by then.
        streams[place].requestAt = min(end, now + links.configuration.graftTimeout.asNanoseconds)
      } else {
        ask(suppliers, place, isTreeAlive: !(supply.hopefuls & tree.eager).isEmpty, links, now: now)
      }
      return nil
    }
    if supply.forgetful == 0, supply.hopefuls.isEmpty, streams[place].ahead == 0 {
      // The neighbour that showed more has disconnected, so nothing is known to be missing.
      streams[place].knownHigh = streams[place].floor
      return nil
    }
    let mayBeHistory = isNewcomer && streams[place].floor < streams[place].firstHigh
    let lost = giveUp(place, supply, isNewcomer: mayBeHistory, links, now: now)
    let others = supply.hopefuls | supply.others
    if lost == nil, !others.isEmpty { ask(others, place, isTreeAlive: false, links, now: now) }
    return lost
  }

  /// Schedules a request to one of `suppliers`; another than the last time when that was fruitless.
  ///
  /// - Parameter isTreeAlive: Whether later messages have arrived by the tree.
  private mutating func ask(
    _ suppliers: SlotSet, _ place: Int, isTreeAlive: Bool, _ links: borrowing Links, now: Instant
  ) {
    // Far links are the last choice: their answer crosses an ocean, and others here may be asking too.
    var choices = (suppliers - far(links)).isEmpty ? suppliers : suppliers - far(links)
    let last = Int(streams[place].requestSlot)
    if streams[place].requests.count > 0 {
      // A neighbour that did not answer is not asked twice in a row, and its announcements count for less.
      if !(choices - SlotSet(last)).isEmpty { choices.remove(last) }
      states[last].hops = GossipHeader.hopsLimit
    } else if strategy == .plumtree, !(choices & tree.eager).isEmpty {
      choices &= tree.eager
    }
    let isFirst = strategy == .plumtree && streams[place].requests.count == 0
    guard let slot = isFirst ? nearest(of: choices) : generator.slot(of: choices) else { return }
    // No neighbour that pushes to us has it: the tree is broken here. An eager neighbour that has it and did not push
    // it may never have got our GRAFT, so it is sent again. A sender with a thin uplink only repairs.
    if strategy == .plumtree, !isTreeAlive || !isSparing(slot, place, links),
      !links.configuration.ablations.contains(.grafts)
    {
      if !tree.isEager(slot), !isTreeAlive { states[slot].graftedAt = now }
      tree.graft(slot)
    }
    didMiss(on: slot, links, now: now)
    let timeout = answerTime(slot, links, now: now)
    let wait = streams[place].requests.next(timeout: timeout, limit: Self.longestWait(timeout))
    request(place, from: slot, timeout: wait, links, now: now)
  }

  private static func longestWait(_ timeout: Nanoseconds) -> Nanoseconds {
    min(16 * timeout, Path.longestWait)
  }

  private mutating func request(
    _ place: Int, from slot: Int, timeout: Nanoseconds, _ links: borrowing Links, now: Instant
  ) {
    (streams[place].requestSlot, streams[place].requestAt) = (UInt8(slot), now + timeout)
    streams[place].isRequestDue = true
    expectFirst(of: place, within: timeout, links, now: now)
    hasten(slot, to: now)
    states[slot].askedAt = now
  }

  /// No neighbour offers the first missing message: waits for one that does, then skips it.
  private mutating func giveUp(
    _ place: Int, _ supply: Supply, isNewcomer: Bool, _ links: borrowing Links, now: Instant
  ) -> GivenUpMessages? {
    streams[place].requestAt = now + 4 * links.configuration.repairTimeout.asNanoseconds
    // One neighbour alone cannot make us believe that messages existed and are lost, unless they are its own.
    let isForgotten = supply.isForgottenByOrigin || supply.forgetful * 2 > links.up.count
    let isBlocked = supply.isOriginAhead || supply.ahead * 2 > links.up.count
    let isCrowded = streams.isFull && now >= streams[place].lastActive + StreamTable.retention
    let isCertain = isForgotten || isBlocked || isCrowded
    // Where most neighbours merely lack it too, it may still arrive from the other side of a partition. They would wait for
    // each other for ever.
    let isLackedByMost =
      supply.forgetful > 0 && (supply.forgetful + supply.hopefuls.count) * 2 > links.up.count
    guard !supply.isUnsent, isCertain || isLackedByMost else {
      disbelieve(place, links, now: now)
      return nil
    }
    if streams[place].unsuppliedSince == Instant() { streams[place].unsuppliedSince = now }
    let usual = links.configuration.gapPatience.asNanoseconds
    // A newcomer skips at once what most neighbours have forgotten, and so does a member that skipped too little because the
    // logs move on. Otherwise their digests may still be on their way.
    let brief = supply.forgetful * 2 > links.up.count ? 0 : links.configuration.repairTimeout.asNanoseconds
    let timeout =
      !isCertain ? Self.partitionFactor * usual : isNewcomer || streams[place].skips > 0 ? brief : usual
    guard now >= streams[place].unsuppliedSince + timeout else { return nil }
    let first = streams[place].floor &+ 1
    let held = streams.windows.nextRange(
      held: true, after: streams[place].floor, through: streams[place].knownHigh, in: streams[place],
      at: place)
    let offered = streams[place].skips < Self.skipLimit ? supply.lowest : streams[place].knownHigh &+ 1
    let resume = min(held?.first ?? .max, offered, recalled.first(of: streams[place].origin) ?? .max)
    guard resume != .max else { return nil }
    let last = min(resume &- 1, isNewcomer ? streams[place].firstHigh : streams[place].knownHigh)
    let missing = streams.windows.skip(to: last, in: &streams[place], at: place)
    streams[place].evictedHigh = max(streams[place].evictedHigh, last)
    if streams[place].hasRecalled { absorbRecalled(place) }
    // The next hole is as old as this one: when nobody can fill it either, it need not wait again.
    streams[place].requestAt = now
    streams[place].skips = held == nil ? min(streams[place].skips + 1, Self.skipLimit) : 1
    announce(place, links, now: now)
    return GivenUpMessages(
      place: place, range: first...max(first, last), missing: missing, isHistory: isNewcomer)
  }

  /// Stops waiting for messages that only few neighbours have heard of, and none has. That raises no floor, so the origin's
  /// messages are accepted if they arrive after all.
  private mutating func disbelieve(_ place: Int, _ links: borrowing Links, now: Instant) {
    guard streams[place].ahead == 0 else { return }
    if streams[place].unsuppliedSince == Instant() { streams[place].unsuppliedSince = now }
    let timeout = Self.partitionFactor * links.configuration.gapPatience.asNanoseconds
    guard now >= streams[place].unsuppliedSince + timeout else { return }
    streams[place].knownHigh = streams[place].floor
    streams[place].unsuppliedSince = Instant()
  }

  /// Asks at once for all that is missing: the application has room again.
  mutating func resumeRequests(now: Instant) {
    for position in 0..<streams.incompleteCount {
      scheduleRequest(Int(streams.incomplete[position]), at: now)
    }
  }

  /// Whether a neighbour is known to hold a stream's first missing message.
  func hasHolder(_ place: Int, _ links: borrowing Links) -> Bool { !supply(of: place, links).holders.isEmpty }
}
