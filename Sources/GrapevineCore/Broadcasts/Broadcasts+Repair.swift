// Anti-entropy: finding missing messages, requesting them, and reporting them lost.

extension Broadcasts {
  /// Requests in a row without success after which hope for a mere chance ends.
  private static var fruitlessLimit: UInt8 { 4 }

  /// Gaps in a row after which a member continues at the latest message: the oldest ones leave the logs before its requests
  /// arrive. Chosen here: the digests of more than a second in a steady flow.
  private static var skipLimit: UInt8 { 32 }

  /// Checks a stream with something missing: when it is due, chooses a neighbour to ask, or skips lost messages.
  ///
  /// - Parameters:
  ///   - position: Its index among these streams; updated to that of the next one.
  ///   - isHasty: Whether messages that neighbours have forgotten are skipped without waiting for others.
  ///   - events: Receives the gap.
  /// - Returns: The messages that were skipped.
  mutating func repair(
    _ position: inout Int, isHasty: Bool = false, _ links: borrowing Links, now: Instant,
    into events: inout [Event]
  ) -> GivenUpMessages? {
    let place = Int(streams.incomplete[position])
    guard streams[place].floor < streams[place].knownHigh else {
      streams[place].isIncomplete = false
      streams.incompleteCount -= 1
      streams.incomplete[position] = streams.incomplete[streams.incompleteCount]
      return nil
    }
    let isDue = now >= streams[place].requestAt
    let lost = isDue ? seek(place, isHasty: isHasty, links, now: now, into: &events) : nil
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
    /// Those that held it and have forgotten it, those of them that have later ones which are missing here,
    /// and the lowest number that any of them still has.
    var forgetful: SlotSet = []
    var others: SlotSet = []
    var lowest = UInt64.max
    /// Whether one shows messages so far ahead that they cannot be accepted.
    var isFarAhead: Bool = false
    /// Whether the origin itself is a neighbour, and has not sent the message yet.
    var isUnsent = false
  }

  private func supply(of place: Int, _ links: borrowing Links) -> Supply {
    let wanted = streams[place].floor &+ 1
    var supply = Supply()
    for slot in links.up {
      let theirs = streams[place, on: slot]
      if theirs.high >= streams[place].floor &+ streams.windows.width { supply.isFarAhead = true }
      if theirs.high < wanted {
        if links[slot].peer == streams[place].origin { supply.isUnsent = true }
      } else if theirs.floor < wanted {
        supply.hopefuls.insert(slot)
      } else if theirs.low <= wanted {
        supply.holders.insert(slot)
      } else {
        supply.forgetful.insert(slot)
        supply.lowest = min(supply.lowest, theirs.low)
        let isUseful =
          streams.windows.nextRange(
            held: false, after: theirs.low &- 1, through: theirs.floor, in: streams[place], at: place) != nil
        if isUseful { supply.others.insert(slot) }
      }
    }
    return supply
  }

  private mutating func seek(
    _ place: Int, isHasty: Bool, _ links: borrowing Links, now: Instant, into events: inout [Event]
  ) -> GivenUpMessages? {
    var supply: Supply = supply(of: place, links)
    // A neighbour with gaps of its own names one of them in each digest. When only gaps have followed for a whole timeout, it has sent
    // all that it has.
    let (high, since): (UInt64, Instant) = streams[place].holes.overdue
    if streams[place].floor < high,
      now.since(max(since, streams[place].missingSince)) >= links.configuration.gapPatience.asNanoseconds
    {
      for slot in supply.holders where streams[place, on: slot].isSkipped {
        supply.holders.remove(slot)
        supply.forgetful.insert(slot)
        supply.lowest = min(supply.lowest, streams[place, on: slot].floor &+ 1)
      }
    }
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
    if supply.holders.isEmpty, !supply.forgetful.isEmpty {
      askForRanges(of: place, supply.hopefuls, links, now: now)
    }
    let hasHope = !supply.hopefuls.isEmpty && streams[place].requests.count < Self.fruitlessLimit
    if !supply.holders.isEmpty || hasHope {
      streams[place].unsuppliedSince = Instant()
      let suppliers: SlotSet = suppliers(of: place, supply, links, now: now)
      let end = treeEnd(place, suppliers, hopefuls: supply.hopefuls, links, now: now)
      if now < end {
        // It looks again before that: a near neighbour may have it by then.
        streams[place].requestAt = min(end, now + links.configuration.graftTimeout.asNanoseconds)
      } else {
        ask(suppliers, place, isTreeAlive: !(supply.hopefuls & tree.eager).isEmpty, links, now: now)
      }
      return nil
    }
    if supply.isUnsent || supply.forgetful.isEmpty && supply.hopefuls.isEmpty, streams[place].ahead == 0 {
      // The origin contradicts the neighbour that showed more, or that one has disconnected. The floor stays, and whoever has
      // passed it announces that again.
      streams[place].knownHigh = max(streams[place].floor, streams[place].recalledHigh)
      if streams[place].knownHigh == streams[place].floor { return nil }
    }
    streams[place].requestAt = now + 4 * links.configuration.repairTimeout.asNanoseconds
    let isLost: Bool = isLost(place, supply, isHasty: isHasty, links, now: now)
    let lost: GivenUpMessages? = isLost ? skipMissing(place, supply, links, now: now, into: &events) : nil
    let others = preferShown(supply.hopefuls | supply.others, of: place)
    if lost == nil, !others.isEmpty { ask(others, place, isTreeAlive: false, links, now: now) }
    return lost
  }

  /// Returns the neighbours to ask. While messages wait in the tree, only its neighbours know which of them are still to come.
  private func suppliers(of place: Int, _ supply: Supply, _ links: borrowing Links, now: Instant) -> SlotSet {
    if supply.holders.isEmpty, !supply.forgetful.isEmpty { return preferShown(supply.hopefuls, of: place) }
    let parents: SlotSet = (supply.holders | supply.hopefuls) & tree.eager
    guard parents.isEmpty || !isQueued(place, links, now: now) else { return parents }
    return supply.holders.isEmpty ? supply.hopefuls : supply.holders
  }

  /// Whether a stream's missing messages may wait in the tree.
  private func isQueued(_ place: Int, _ links: borrowing Links, now: Instant) -> Bool {
    tree.queue.lasts(now: now) && now < queueEnd(place, links)
  }

  /// Returns until when a stream waits for the tree's queue: no longer than neighbours wait for a member.
  func queueEnd(_ place: Int, _ links: borrowing Links) -> Instant {
    streams[place].missingSince + links.configuration.stallLimit.asNanoseconds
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
    if streams[place].requests.count > 0, isQueued(place, links, now: now),
      (choices & tree.eager).contains(last)
    {
      // The message may wait behind others on that link. A second neighbour would send it too.
      choices = SlotSet(last)
    } else if streams[place].requests.count > 0 {
      // A neighbour that did not answer is not asked twice in a row, and its announcements count for less.
      if !(choices - SlotSet(last)).isEmpty { choices.remove(last) }
      states[last].hops = GossipHeader.hopsLimit
    } else if strategy == .plumtree, !(choices & tree.eager).isEmpty {
      choices &= tree.eager
    }
    let isFirst = strategy == .plumtree && streams[place].requests.count == 0
    guard let slot = isFirst ? nearest(of: choices) : generator.slot(of: choices) else { return }
    // No neighbour that pushes to us has it: the tree is broken here. An eager neighbour that has it and did not push
    // it may never have got our GRAFT, so it is sent again. A thin uplink and a slow port have no room for a second copy.
    let onlyRepairs: Bool = isSparing(slot, place, links) || tree.queue.isAtOwnPort(now: now)
    if strategy == .plumtree, !isTreeAlive || !onlyRepairs,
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

  /// Returns whether the wait is over for a stream's first missing message, which no neighbour offers.
  ///
  /// Any neighbour that has passed its number is believed, unless the origin contradicts it.
  private mutating func isLost(
    _ place: Int, _ supply: Supply, isHasty: Bool, _ links: borrowing Links, now: Instant
  )
    -> Bool
  {
    guard !supply.isUnsent, !supply.forgetful.isEmpty || supply.isFarAhead else {
      streams[place].unsuppliedSince = Instant()
      // All neighbours lack it too. It may still arrive from the other side of a partition, or its sender has crashed.
      let linkedSince: Instant = links.up.reduce(.never) { min($0, links[$1].upSince) }
      return !supply.isUnsent
        && now.since(max(linkedSince, streams[place].missingSince)) >= StreamTable.retention
    }
    if streams[place].unsuppliedSince == Instant() { streams[place].unsuppliedSince = now }
    guard isHasty || !awaitsEarlierHoles(in: place, supply.hopefuls, links, now: now) else { return false }
    // History is skipped soon, and so are further messages at a member that skipped too little because the logs move on. It only
    // waits while the digests of other neighbours may be on their way.
    let isBrief: Bool =
      isHasty || streams[place].skips > 0
      || streams[place].floor < max(streams[place].settled.start, streams[place].holes.overdue.high)
    let brief: Nanoseconds = (links.up - supply.forgetful).reduce(0) {
      max($0, answerTime($1, links, now: now))
    }
    let timeout: Nanoseconds = links.configuration.gapPatience.asNanoseconds
    var end: Instant = streams[place].unsuppliedSince + (isBrief ? brief : timeout)
    guard !isHasty, streams[place].floor >= streams[place].settled.start else { return now >= end }
    // A new neighbour has not named its messages yet. Chosen here: its digest may be lost once.
    for slot in links.up where streams[place, on: slot].high == 0 {
      end = max(end, links[slot].upSince + 3 * answerTime(slot, links, now: now))
    }
    return now >= min(end, streams[place].unsuppliedSince + 2 * timeout)
  }

  /// Skips a stream's first missing messages, up to one that is here or on offer.
  private mutating func skipMissing(
    _ place: Int, _ supply: Supply, _ links: borrowing Links, now: Instant, into events: inout [Event]
  ) -> GivenUpMessages? {
    let stream: Stream = streams[place]
    let held = streams.windows.nextRange(
      held: true, after: stream.floor, through: stream.knownHigh, in: stream, at: place)
    let offered = stream.skips < Self.skipLimit ? supply.lowest : stream.knownHigh &+ 1
    let supplied: UInt64 = stream.holes.end(above: stream.floor)
    let resume = min(held?.first ?? .max, offered, supplied, recalled.first(of: stream.origin) ?? .max)
    // A neighbour that is far ahead says in its next digest where its log begins.
    guard resume != .max || !supply.isFarAhead else { return nil }
    // The next hole is as old as this one: when nobody can fill it either, it need not wait again.
    streams[place].requestAt = now
    streams[place].skips = held == nil ? min(stream.skips + 1, Self.skipLimit) : 1
    return skip(through: min(resume &- 1, stream.knownHigh), of: place, links, now: now, into: &events)
  }

  /// Skips the missing messages of a stream up to a number above its floor, and reports those that are no history.
  ///
  /// - Parameter dropsEarlier: Whether the messages before them are no longer offered.
  mutating func skip(
    through last: UInt64, of place: Int, dropsEarlier: Bool = false, _ links: borrowing Links, now: Instant,
    into events: inout [Event]
  ) -> GivenUpMessages {
    let origin: UInt64 = streams[place].origin
    let lost: GivenUpMessages = streams[place].settled.skip(
      through: last, of: origin, streams.windows, at: place, reportingTo: &events)
    let sentAt: Instant = lost.isHistory && !past.hasMet ? min(now, past.joinedAt) : now
    streams[place].departed.didSkip(lost.range, dropsEarlier: dropsEarlier, sentAt: CoarseTime(sentAt))
    if streams[place].hasRecalled { absorbRecalled(place) }
    let (floor, high): (UInt64, UInt64) = (streams[place].floor, streams[place].knownHigh)
    if streams[place].holes.didSkip(lost, floor: floor, knownHigh: high, now: now) {
      streams[place].requests.reset()
    }
    announce(place, links, now: now)
    return lost
  }

  /// Asks at once for all that is missing: the application has room again.
  mutating func resumeRequests(now: Instant) {
    for position in 0..<streams.incompleteCount {
      scheduleRequest(Int(streams.incomplete[position]), at: now)
    }
  }

  /// Whether neighbours have forgotten a stream's first missing message, and this node waits before it reports that.
  ///
  /// After a gap it skips at once, and must be waited for. In a flood, it would otherwise never reach the oldest message.
  func awaitsGap(in place: Int, _ links: borrowing Links, now: Instant) -> Bool {
    guard streams[place].isIncomplete else { return false }
    let supply: Supply = supply(of: place, links)
    return supply.holders.isEmpty && !supply.forgetful.isEmpty
      && (streams[place].skips == 0 || awaitsEarlierHoles(in: place, supply.hopefuls, links, now: now))
  }

  /// Whether a neighbour is known to hold a stream's first missing message.
  func hasHolder(_ place: Int, _ links: borrowing Links) -> Bool { !supply(of: place, links).holders.isEmpty }
}
