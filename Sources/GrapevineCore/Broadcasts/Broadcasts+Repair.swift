// Anti-entropy: finding missing messages, and requesting them.

extension Broadcasts {
  /// Requests in a row without success after which hope for a mere chance ends.
  private static var fruitlessLimit: UInt8 { 4 }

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
      streams.polls.end(place)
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
  struct Supply {
    /// Those that hold it, and those of them that have said so only in a poll.
    var holders: SlotSet = []
    var offering: SlotSet = []
    /// Neighbours that are only known to hold later ones. They may lack it too, or their digests are old.
    var hopefuls: SlotSet = []
    /// Those that have passed it and do not offer it, and those of them that keep nothing before their offer.
    var forgetful: SlotSet = []
    var gapless: SlotSet = []
    /// Those that may have later messages which are missing here.
    var others: SlotSet = []
    /// Whether one shows messages so far ahead that they cannot be accepted.
    var isFarAhead: Bool = false
    /// Whether the origin itself is a neighbour, and has not sent the message yet.
    var isUnsent: Bool = false

    /// Whether a neighbour is beyond the message.
    var isPassed: Bool { !forgetful.isEmpty || isFarAhead }
  }

  func supply(of place: Int, _ links: borrowing Links) -> Supply {
    let wanted: UInt64 = streams[place].floor &+ 1
    var supply = Supply()
    for slot in links.up {
      let theirs: LinkProgress = streams[place, on: slot]
      if theirs.high >= streams[place].floor &+ streams.windows.width { supply.isFarAhead = true }
      if theirs.floor >= wanted, theirs.low <= wanted {
        supply.holders.insert(slot)
        continue
      }
      let isGapless: Bool = theirs.floor >= wanted && !theirs.isSkipped
      let answer: PollAnswer? = isGapless ? nil : streams.polls.received(for: place, on: slot)?.answer
      if answer?.offers(wanted) == true {
        supply.holders.insert(slot)
        supply.offering.insert(slot)
      } else if theirs.high < wanted {
        if links[slot].peer == streams[place].origin { supply.isUnsent = true }
      } else if theirs.floor < wanted {
        supply.hopefuls.insert(slot)
        if answer.map({ $0.lacked < wanted }) ?? true { supply.others.insert(slot) }
      } else {
        supply.forgetful.insert(slot)
        if isGapless { supply.gapless.insert(slot) }
        if lacksAny(of: place, after: theirs.low &- 1, through: theirs.floor) { supply.others.insert(slot) }
      }
      if let answer, lacksAny(of: place, after: answer.lacked, through: answer.lacked &+ answer.count) {
        supply.others.insert(slot)
      }
    }
    return supply
  }

  private func lacksAny(of place: Int, after position: UInt64, through last: UInt64) -> Bool {
    streams.windows.nextRange(held: false, after: position, through: last, in: streams[place], at: place)
      != nil
  }

  private mutating func seek(
    _ place: Int, isHasty: Bool, _ links: borrowing Links, now: Instant, into events: inout [Event]
  ) -> GivenUpMessages? {
    let supply: Supply = supply(of: place, links)
    if supply.holders.isEmpty { streams[place].isNextDeferred = false }
    if supply.holders.isEmpty, !supply.forgetful.isEmpty {
      window.releaseConfirmed(&store, streams, pushes, links)
    }
    let asked = Int(streams[place].requestSlot)
    // Also without a holder: the first holes may stay for ever, and the neighbour may have the messages behind them.
    if streams[place].lastRequest.isCut, links.up.contains(asked) {
      let timeout: Nanoseconds = digests.pace.answerTime(asked, links, now: now)
      let wait: Nanoseconds = streams[place].requests.last(timeout: timeout, limit: Self.longestWait(timeout))
      request(place, from: asked, timeout: wait, links, now: now)
      return nil
    }
    streams[place].lastRequest.dropRest()
    // The neighbour may have dropped the messages that it offered.
    if streams[place].requests.count > 0 { poll(supply.offering, about: place, now: now) }
    let hasHope: Bool =
      !supply.hopefuls.isEmpty && streams[place].requests.count < Self.fruitlessLimit
      && (supply.forgetful.isEmpty || !streams[place].waits.isOverdue(after: streams[place].floor))
    if !supply.holders.isEmpty || hasHope {
      streams[place].unsuppliedSince = Instant()
      if supply.holders.isEmpty, !supply.forgetful.isEmpty, !isHasty {
        poll(unanswered(about: place, since: Instant(), supply, links), about: place, now: now)
      }
      if !supply.holders.isEmpty { endSilentQueue(place, links, now: now) }
      let suppliers: SlotSet = suppliers(of: place, supply, links, now: now)
      let end = tree.deadline(
        suppliers, hopefuls: supply.hopefuls, missingSince: streams[place].missingSince,
        queueEnd: queueEnd(place, links), digests, links, now: now)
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
    return awaitGap(place, supply, isHasty: isHasty, links, now: now, into: &events)
  }

  /// Fetches later messages and polls the neighbours while none offers a stream's first missing message, or skips it.
  private mutating func awaitGap(
    _ place: Int, _ supply: Supply, isHasty: Bool, _ links: borrowing Links, now: Instant,
    into events: inout [Event]
  ) -> GivenUpMessages? {
    let isDoomed: Bool = supply.isPassed && !supply.isUnsent
    if !isDoomed || streams[place].unsuppliedSince == Instant() {
      streams[place].unsuppliedSince = isDoomed ? now : Instant()
    }
    streams[place].requestAt = now + 4 * links.configuration.repairTimeout.asNanoseconds
    // A hasty member only waits while digests may be on their way.
    let waited: Nanoseconds = now.since(streams[place].unsuppliedSince)
    let isOver: Bool =
      isHasty
      ? isDoomed
        && (links.up - supply.forgetful).allSatisfy { waited >= digests.pace.answerTime($0, links, now: now) }
      : isLost(place, supply, links, now: now)
    if isOver, let lost = skipMissing(place, supply, links, now: now, into: &events) { return lost }
    let end: Instant = gapTime(place, supply, links, now: now)
    let silent: SlotSet =
      isHasty ? [] : unanswered(about: place, since: now < end ? Instant() : end, supply, links)
    if isDoomed || now >= end { poll(silent, about: place, now: now) }
    guard now < end || silent.isEmpty else {
      // Chosen here: a neighbour that expects the message is asked less and less often.
      let timeout: Nanoseconds = silent.reduce(0) { max($0, digests.pace.answerTime($1, links, now: now)) }
      streams[place].requestAt = now + max(timeout, now.since(end) / 4)
      return nil
    }
    let others: SlotSet = isDoomed ? supply.others : supply.others | supply.hopefuls
    if !others.isEmpty { ask(others, place, isTreeAlive: false, links, now: now) }
    if now < end { streams[place].requestAt = min(streams[place].requestAt, end) }
    return nil
  }

  /// Returns the neighbours to ask. While messages wait in the tree, only its neighbours know which of them are still to come.
  private func suppliers(of place: Int, _ supply: Supply, _ links: borrowing Links, now: Instant) -> SlotSet {
    if supply.holders.isEmpty, !supply.forgetful.isEmpty { return supply.hopefuls }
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
    let isUnqueued: Bool = streams[place].waits.isUnqueued(after: streams[place].floor)
    return streams[place].missingSince + (isUnqueued ? 0 : links.configuration.stallLimit.asNanoseconds)
  }

  /// Ends a stream's wait for the tree's queue when its parents have sent nothing on several requests.
  ///
  /// The messages of an absence are old without any queue. Members that return together would otherwise wait for each other.
  private mutating func endSilentQueue(_ place: Int, _ links: borrowing Links, now: Instant) {
    let asked: Int = Int(streams[place].requestSlot)
    // Chosen here: about the wait after the last of those requests.
    guard streams[place].requests.count >= Self.fruitlessLimit, links.up.contains(asked),
      now.since(tree.queue.activeAt) >= 8 * digests.pace.answerTime(asked, links, now: now)
    else { return }
    let high: UInt64 = streams[place].knownHigh
    streams[place].waits.didEndQueue(knownHigh: high)
  }

  /// Schedules a request to one of `suppliers`; another than the last time when that was fruitless.
  ///
  /// - Parameter isTreeAlive: Whether later messages have arrived by the tree.
  private mutating func ask(
    _ suppliers: SlotSet, _ place: Int, isTreeAlive: Bool, _ links: borrowing Links, now: Instant
  ) {
    // Far links are the last choice: their answer crosses an ocean, and others here may be asking too.
    var choices = (suppliers - tree.far(links)).isEmpty ? suppliers : suppliers - tree.far(links)
    let last = Int(streams[place].requestSlot)
    if streams[place].requests.count > 0, isQueued(place, links, now: now),
      (choices & tree.eager).contains(last)
    {
      // The message may wait behind others on that link. A second neighbour would send it too.
      choices = SlotSet(last)
    } else if streams[place].requests.count > 0 {
      // A neighbour that did not answer is not asked twice in a row, and its announcements count for less.
      if !(choices - SlotSet(last)).isEmpty { choices.remove(last) }
      tree.didTimeOut(on: last)
    } else if strategy == .plumtree, !(choices & tree.eager).isEmpty {
      choices &= tree.eager
    }
    let isFirst = strategy == .plumtree && streams[place].requests.count == 0
    guard let slot = isFirst ? tree.nearest(of: choices, &generator) : generator.slot(of: choices) else {
      return
    }
    tree.willRepair(place, from: slot, isTreeAlive: isTreeAlive, streams, links, now: now)
    tree.didMiss(on: slot, &digests, links, now: now)
    let timeout = digests.pace.answerTime(slot, links, now: now)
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
    digests.hasten(slot, to: now)
    tree.didRequest(on: slot, now: now)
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
