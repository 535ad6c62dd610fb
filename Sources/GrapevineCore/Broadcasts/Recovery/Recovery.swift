// Loss recovery: decides when and from whom missing messages are requested, and supplies the evidence for `LossRule`.
//
// A stream is *incomplete* while somebody is known to have a message above its floor. Its first missing message decides all waits.
//
// Invariants:
// - Each incomplete stream is listed once, and has one timer. `deadline` is no later than any of these timers.
// - A message that a neighbour offers is requested again and again, with a backoff.
// - This type moves no floor. It names the numbers to skip, and `StreamFloor` reports them as a gap.

/// The searches for missing messages.
struct Recovery: ~Copyable {
  /// The search of one stream.
  struct Search: BitwiseCopyable {
    var isIncomplete: Bool = false
    /// Whether a request waits for a frame.
    var isRequestDue: Bool = false
    /// The gaps by which the floor rose since its next message last arrived.
    var skips: UInt8 = 0
    /// Whether the application had no room for the first missing message. The next room is then kept for that one: later ones
    /// would use it up each time, and neighbours would stop waiting for a member whose floor stands still.
    var isNextDeferred: Bool = false
    /// The number of the last message that was refused while it was the first missing message.
    var refused: UInt64 = 0
    /// The slot to which the last request was sent, and the number of consecutive failed requests.
    var requestSlot: UInt8 = 0
    var requests = Retry()
    var lastRequest = LastRequest()
    /// Since when the first missing message is missing.
    var missingSince = Instant()
    /// When the next request is due.
    var requestAt = Instant()
    /// Since when nobody offers the first missing message; zero when somebody does.
    var unsuppliedSince = Instant()
    var waits = EndedWaits()
    /// See `LossEvidence.polledSince`.
    var polledSince = Instant()
    var sender = SenderOutlook()
    var wasEvicted: Bool = false
  }

  private let inPlace = InPlace()
  private(set) var deadline: Instant = .never
  private(set) var incompleteCount: Int = 0
  private(set) var polls = GapPolls()
  private let searches: FixedTable<Search>
  /// The indices of the incomplete streams.
  private let incomplete: FixedTable<UInt32>
  private let rule: LossRule

  init(_ configuration: Configuration) {
    searches = FixedTable(count: configuration.streamCapacity)
    incomplete = FixedTable(count: configuration.streamCapacity)
    rule = LossRule(configuration)
  }

  static func bytes(_ configuration: Configuration) -> Int {
    configuration.streamCapacity * (MemoryLayout<Search>.stride + MemoryLayout<UInt32>.stride)
  }

  subscript(place: Int) -> Search { @inline(__always) _read { yield searches[place] } }

  /// The incomplete streams, until the next change.
  var places: StreamPlaces { StreamPlaces(start: incomplete.pointer(at: 0), count: incompleteCount) }

  /// Returns the incomplete stream at a position below `incompleteCount`.
  func place(at position: Int) -> Int { Int(incomplete[position]) }

  /// Sends the requests of a closed link to other neighbours.
  mutating func linkDown(_ slot: Int, now: Instant) {
    polls.linkDown(slot)
    for position in 0..<incompleteCount where Int(searches[place(at: position)].requestSlot) == slot {
      scheduleRequest(place(at: position), at: now)
    }
  }

  /// Forgets a complete stream.
  mutating func forget(_ place: Int) {
    polls.end(place)
    searches[place] = Search()
  }
}

// Messages that arrive, and messages that turn out to be missing.
extension Recovery {
  /// Puts the stream on the list of those with something missing.
  mutating func didMiss(_ place: Int, seenBy slot: Int, _ links: borrowing Links, now: Instant) {
    guard !searches[place].isIncomplete, incompleteCount < incomplete.count else { return }
    searches[place].isIncomplete = true
    searches[place].skips = 0
    searches[place].lastRequest.dropRest()
    searches[place].requests.reset()
    searches[place].unsuppliedSince = Instant()
    searches[place].missingSince = now
    expectFirst(of: place, within: 0, links, now: now)
    incomplete[incompleteCount] = UInt32(truncatingIfNeeded: place)
    incompleteCount += 1
    scheduleRequest(place, at: now + requestGrace(slot, links))
  }

  /// Ends a wait for the tree, which a lazy neighbour's digest may have begun: the parent's digest shows that the push is lost.
  mutating func didLosePush(
    of place: Int, on slot: Int, _ streams: borrowing StreamTable, _ links: borrowing Links, now: Instant
  ) {
    guard searches[place].requests.count == 0, searches[place].lastRequest.through <= streams[place].floor
    else { return }
    scheduleRequest(place, at: min(searches[place].requestAt, now + requestGrace(slot, links)))
  }

  /// Handles a run before or after which messages of its stream are missing.
  mutating func didReceive(
    _ run: borrowing GossipRun, _ streams: borrowing StreamTable, _ digests: borrowing DigestSchedule,
    _ links: borrowing Links, now: Instant
  ) {
    let (place, slot): (Int, Int) = (run.place, run.slot)
    guard searches[place].isIncomplete else { return didMiss(place, seenBy: slot, links, now: now) }
    let (through, isFirst) = (searches[place].lastRequest.through, streams[place].floor > run.floorBefore)
    guard isFirst || run.hasNew && run.header.first <= through else { return }
    let isAnswered = max(streams[place].floor, run.header.first <= through ? run.last : 0) >= through
    didProgress(
      place, passing: isFirst ? nil : run.header.first, isAnswered: isAnswered, from: slot, digests, links,
      now: now)
  }

  /// Schedules requests after a slice that left its message incomplete.
  ///
  /// The message counts as missing only after its last slice. New bytes of the first missing message or of a requested one are
  /// progress, as a new message is: on a slow link they take longer than any timeout.
  @inline(__always)
  mutating func expect(
    after slice: Slice, isNew: Bool, of place: Int, from slot: Int, _ streams: inout StreamTable,
    _ digests: borrowing DigestSchedule, _ links: borrowing Links, now: Instant
  ) {
    let sequence = slice.header.first
    streams.raiseKnownHigh(of: place, to: slice.isLast ? sequence : sequence &- 1)
    guard streams[place].floor < streams[place].knownHigh else { return }
    guard searches[place].isIncomplete else { return didMiss(place, seenBy: slot, links, now: now) }
    let (through, isFirst): (UInt64, Bool) = (
      searches[place].lastRequest.through, sequence == streams[place].floor &+ 1
    )
    guard isNew, isFirst || sequence <= through else { return }
    // The rest of this message is on its way, so only earlier messages have holes.
    didProgress(
      place, passing: isFirst ? nil : sequence &- 1, isAnswered: slice.isLast && sequence >= through,
      from: slot, digests, links, now: now)
  }

  /// Postpones the next request, because requested messages arrive. They are sent in order, so after the last of them, the
  /// rest is requested at once. So are the holes that a long answer leaves.
  ///
  /// - Parameter passing: The number of the first that arrived; nil when the first missing message is among them.
  private mutating func didProgress(
    _ place: Int, passing: UInt64?, isAnswered: Bool, from slot: Int, _ digests: borrowing DigestSchedule,
    _ links: borrowing Links, now: Instant
  ) {
    let timeout: Nanoseconds = digests.pace.answerTime(slot, links, now: now)
    if passing == nil {
      searches[place].requests.reset()
      searches[place].skips = 0
      (searches[place].unsuppliedSince, searches[place].missingSince) = (Instant(), now)
      expectFirst(of: place, within: timeout, links, now: now)
    }
    let hasHoles: Bool = searches[place].lastRequest.didArrive(passing: isAnswered ? nil : passing, now: now)
    guard !searches[place].lastRequest.isCut else { return }
    scheduleRequest(place, at: now + (hasHoles ? 0 : isAnswered ? requestGrace(slot, links) : timeout))
  }

  /// Sets when a stream's first missing message is requested again, although the answer still arrives.
  ///
  /// Neighbours stop waiting for a member whose floor stands still for `stallLimit`. Chosen here: a fifth of that leaves
  /// room for several attempts, and short answers end before it.
  private mutating func expectFirst(
    of place: Int, within timeout: Nanoseconds, _ links: borrowing Links, now: Instant
  ) {
    searches[place].lastRequest.expectFirst(
      by: now + max(timeout, links.configuration.stallLimit.asNanoseconds / 5))
  }

  /// Returns the time to wait for a message that seems missing on a link, before it is requested.
  private func requestGrace(_ slot: Int, _ links: borrowing Links) -> Nanoseconds {
    max(
      links.configuration.reorderGrace.asNanoseconds, links.configuration.rumourSettling,
      links[slot].path.roundTrip.reordering)
  }

  /// Records that the application, or else the hold-back buffer, had no room for the next message of a run.
  func didDefer(_ run: borrowing GossipRun, byApplication: Bool, _ streams: borrowing StreamTable) {
    guard run.header.level == .reliable, run.sequence == streams[run.place].floor &+ 1 else { return }
    guard byApplication else {
      searches[run.place].refused = run.sequence
      return
    }
    (searches[run.place].isNextDeferred, searches[run.place].skips) = (
      true, min(1, searches[run.place].skips)
    )
  }

  /// Returns whether a message may use the room that is kept for its stream's first missing one. That message ends the deferral.
  @inline(never)
  mutating func takeTurn(_ run: borrowing GossipRun, _ streams: borrowing StreamTable) -> Bool {
    if run.sequence == streams[run.place].floor &+ 1 { searches[run.place].isNextDeferred = false }
    return run.isUrgent || !searches[run.place].isNextDeferred
  }
}

// Timers.
extension Recovery {
  mutating func scheduleRequest(_ place: Int, at instant: Instant) {
    searches[place].isRequestDue = false
    searches[place].requestAt = instant
    deadline = min(deadline, instant)
  }

  /// Asks at once for all that is missing: the application has room again.
  mutating func resumeRequests(now: Instant) {
    for position in 0..<incompleteCount {
      scheduleRequest(place(at: position), at: now)
    }
  }

  /// Begins a pass over the incomplete streams, which finds the next `deadline`.
  mutating func beginChecks() { deadline = .never }

  /// Returns the stream at a position. A complete stream is removed instead, and the last stream takes its position.
  mutating func check(at position: Int, _ streams: borrowing StreamTable) -> Int? {
    let place: Int = place(at: position)
    guard streams[place].floor >= streams[place].knownHigh else { return place }
    searches[place].isIncomplete = false
    polls.end(place)
    incompleteCount -= 1
    incomplete[position] = incomplete[incompleteCount]
    return nil
  }

  mutating func didCheck(_ place: Int, _ streams: borrowing StreamTable, now: Instant) {
    deadline = min(
      deadline, streams[place].floor < streams[place].knownHigh ? searches[place].requestAt : now)
  }
}

// Requests and their repetitions.
extension Recovery {
  /// Requests in a row without success after which hope for a mere chance ends.
  static var fruitlessLimit: UInt8 { 4 }

  /// Handles a stream's timeout: waits for the tree, requests the missing messages for the first time or again, or gives them up.
  ///
  /// - Returns: The last number to skip.
  mutating func seek(
    _ place: Int, _ supply: Supply, isHasty: Bool, _ streams: inout StreamTable, _ tree: inout Plumtree,
    _ digests: inout DigestSchedule, _ generator: inout Generator, _ links: borrowing Links, now: Instant
  ) -> UInt64? {
    var supply: Supply = supply
    supply.omitSilent(links)
    if supply.holders.isEmpty { searches[place].isNextDeferred = false }
    let asked = Int(searches[place].requestSlot)
    // Also without a holder: the first holes may stay for ever, and the neighbour may have the messages behind them.
    if searches[place].lastRequest.isCut, links.up.contains(asked) {
      let timeout: Nanoseconds = digests.pace.answerTime(asked, links, now: now)
      let wait: Nanoseconds = searches[place].requests.last(
        timeout: timeout, limit: Self.longestWait(timeout))
      request(place, from: asked, timeout: wait, tree, digests, links, now: now)
      return nil
    }
    searches[place].lastRequest.dropRest()
    // The neighbour may have dropped the messages that it offered.
    if searches[place].requests.count > 0 { poll(supply.offering, about: place, streams, digests, now: now) }
    // Members that return together have the same hole. Once they have told each other so, the wait for the gap begins.
    let hasHope: Bool =
      supply.hopefuls.contains { !supply.isForgotten || denial(of: place, on: $0, streams) == Instant() }
      && searches[place].requests.count < Self.fruitlessLimit
      && (supply.forgetful.isEmpty || !searches[place].waits.isOverdue(after: streams[place].floor))
    if !supply.holders.isEmpty || hasHope {
      searches[place].unsuppliedSince = Instant()
      if supply.isForgotten, !isHasty {
        let silent: SlotSet = unanswered(about: place, since: Instant(), supply, streams, links)
        poll(silent, about: place, streams, digests, now: now)
      }
      if !supply.holders.isEmpty { endSilentQueue(place, streams, tree, digests, links, now: now) }
      let suppliers: SlotSet = suppliers(of: place, supply, isHasty: isHasty, streams, tree, links, now: now)
      let pushers: SlotSet = tree.pushers(of: place, streams, links)
      let end = tree.deadline(
        suppliers, hopefuls: supply.hopefuls, pushers: pushers, missingSince: searches[place].missingSince,
        queueEnd: queueEnd(place, streams, links), digests, links, now: now)
      if now < end {
        // It looks again before that: a near neighbour may have it by then.
        searches[place].requestAt = min(end, now + Plumtree.leastGraftTimeout)
      } else {
        ask(
          suppliers, place, isTreeAlive: !(supply.hopefuls & pushers).isEmpty, streams, &tree, &digests,
          &generator, links, now: now)
      }
      return nil
    }
    if supply.isUnsent || supply.forgetful.isEmpty && supply.hopefuls.isEmpty, streams[place].ahead == 0 {
      // The origin contradicts the neighbour that showed more, or that one has disconnected. The floor stays, and whoever has
      // passed it announces that again.
      streams.resetKnownHigh(of: place)
      if streams[place].knownHigh == streams[place].floor { return nil }
    }
    return awaitGap(place, supply, isHasty: isHasty, streams, &tree, &digests, &generator, links, now: now)
  }

  /// Returns the neighbours to ask. While messages wait in the tree, only its neighbours know which of them are still to come.
  private func suppliers(
    of place: Int, _ supply: Supply, isHasty: Bool, _ streams: borrowing StreamTable,
    _ tree: borrowing Plumtree, _ links: borrowing Links, now: Instant
  ) -> SlotSet {
    if supply.isForgotten {
      // Polls find what the hopefuls have. The later messages that are on offer leave the logs meanwhile.
      let offers: SlotSet = supply.others & supply.forgetful
      return offers.isEmpty || isHasty ? supply.hopefuls : offers
    }
    if let origin = tree.originToSpare(of: place, streams, links),
      case let others = supply.holders - SlotSet(origin) - tree.far(links),
      !others.isEmpty, searches[place].requests.count < Self.fruitlessLimit
    {
      return others
    }
    let parents: SlotSet = (supply.holders | supply.hopefuls) & tree.pushers(of: place, streams, links)
    guard parents.isEmpty || !isQueued(place, streams, tree, links, now: now) else { return parents }
    return supply.holders.isEmpty ? supply.hopefuls : supply.holders
  }

  /// Whether a stream's missing messages may wait in the tree.
  private func isQueued(
    _ place: Int, _ streams: borrowing StreamTable, _ tree: borrowing Plumtree, _ links: borrowing Links,
    now: Instant
  ) -> Bool {
    tree.queue.lasts(now: now) && now < queueEnd(place, streams, links)
  }

  /// Returns until when a stream waits for the tree's queue: no longer than neighbours wait for a member.
  private func queueEnd(_ place: Int, _ streams: borrowing StreamTable, _ links: borrowing Links) -> Instant {
    let isUnqueued: Bool = searches[place].waits.isUnqueued(after: streams[place].floor)
    return searches[place].missingSince + (isUnqueued ? 0 : links.configuration.stallLimit.asNanoseconds)
  }

  /// Ends a stream's wait for the tree's queue when its parents have sent nothing on several requests.
  ///
  /// The messages of an absence are old without any queue. Members that return together would otherwise wait for each other.
  private mutating func endSilentQueue(
    _ place: Int, _ streams: borrowing StreamTable, _ tree: borrowing Plumtree,
    _ digests: borrowing DigestSchedule, _ links: borrowing Links, now: Instant
  ) {
    let asked: Int = Int(searches[place].requestSlot)
    // Chosen here: about the wait after the last of those requests.
    guard searches[place].requests.count >= Self.fruitlessLimit, links.up.contains(asked),
      now.since(tree.queue.activeAt) >= 8 * digests.pace.answerTime(asked, links, now: now)
    else { return }
    let high: UInt64 = streams[place].knownHigh
    searches[place].waits.didEndQueue(knownHigh: high)
  }

  /// Schedules a request to one of `suppliers`; another than the last time when that was fruitless.
  ///
  /// - Parameter isTreeAlive: Whether later messages have arrived by the tree.
  private mutating func ask(
    _ suppliers: SlotSet, _ place: Int, isTreeAlive: Bool, _ streams: borrowing StreamTable,
    _ tree: inout Plumtree, _ digests: inout DigestSchedule, _ generator: inout Generator,
    _ links: borrowing Links, now: Instant
  ) {
    // Far links are the last choice: their answer crosses an ocean, and others here may be asking too.
    var choices = (suppliers - tree.far(links)).isEmpty ? suppliers : suppliers - tree.far(links)
    let last = Int(searches[place].requestSlot)
    let pushers: SlotSet = tree.pushers(of: place, streams, links)
    if searches[place].requests.count > 0, isQueued(place, streams, tree, links, now: now),
      (choices & pushers).contains(last)
    {
      // The message may wait behind others on that link. A second neighbour would send it too.
      choices = SlotSet(last)
    } else if searches[place].requests.count > 0 {
      // A neighbour that did not answer is not asked twice in a row, and its announcements count for less.
      if !(choices - SlotSet(last)).isEmpty { choices.remove(last) }
      tree.didTimeOut(on: last)
    } else if tree.isUsed, !(choices & pushers).isEmpty {
      choices &= pushers
    }
    let isFirst = tree.isUsed && searches[place].requests.count == 0
    guard let slot = isFirst ? tree.nearest(of: choices, &generator) : generator.slot(of: choices) else {
      return
    }
    tree.willRepair(place, from: slot, isTreeAlive: isTreeAlive, streams, links, now: now)
    tree.didMiss(on: slot, &digests, links, now: now)
    let timeout = digests.pace.answerTime(slot, links, now: now)
    let wait = searches[place].requests.next(timeout: timeout, limit: Self.longestWait(timeout))
    request(place, from: slot, timeout: wait, tree, digests, links, now: now)
  }

  private static func longestWait(_ timeout: Nanoseconds) -> Nanoseconds {
    min(16 * timeout, Path.longestWait)
  }

  private mutating func request(
    _ place: Int, from slot: Int, timeout: Nanoseconds, _ tree: borrowing Plumtree,
    _ digests: borrowing DigestSchedule, _ links: borrowing Links, now: Instant
  ) {
    (searches[place].requestSlot, searches[place].requestAt) = (UInt8(slot), now + timeout)
    searches[place].isRequestDue = true
    expectFirst(of: place, within: timeout, links, now: now)
    digests.hasten(slot, to: now)
    tree.didRequest(on: slot, now: now)
  }

  /// Returns the number after which a due request begins, and its end if it only repeats holes.
  mutating func takeRequest(_ place: Int, _ streams: borrowing StreamTable) -> (
    after: UInt64, repeated: UInt64?
  ) {
    searches[place].isRequestDue = false
    return (
      searches[place].lastRequest.resumesAfter,
      searches[place].lastRequest.takeHoles(above: streams[place].floor)
    )
  }

  mutating func didWriteRequest(
    _ place: Int, through: UInt64, isCut: Bool, _ links: borrowing Links, now: Instant
  ) {
    searches[place].lastRequest.didWrite(through: through, isCut: isCut)
    if isCut { scheduleRequest(place, at: now + requestGrace(Int(searches[place].requestSlot), links)) }
  }
}

// Polls.
extension Recovery {
  /// Asks neighbours which of a stream's missing messages they have.
  private mutating func poll(
    _ slots: SlotSet, about place: Int, _ streams: borrowing StreamTable, _ digests: borrowing DigestSchedule,
    now: Instant
  ) {
    for slot in slots {
      polls.ask(slot, about: streams[place].origin, at: place)
      digests.hasten(slot, to: now)
    }
  }

  /// Handles LOWEST.
  mutating func onAnswer(
    _ answer: PollAnswer, from slot: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable,
    _ digests: borrowing DigestSchedule, _ links: borrowing Links, now: Instant
  ) {
    guard answer.origin != 0, let place = streams.place(of: answer.origin, .reliable),
      searches[place].isIncomplete
    else { return }
    let hadHolder: Bool = hasHolder(place, store, streams, links)
    guard polls.record(answer, for: place, from: slot, now: now) else { return }
    let supply: Supply = supply(of: place, store, streams, links)
    if !hadHolder, !supply.holders.isEmpty {
      searches[place].requests.reset()
    } else if !supply.holders.isEmpty
      || !hadHolder
        && !rule.isLost(evidence(about: place, supply, streams, digests, links, now: now), now: now)
    {
      return
    }
    scheduleRequest(place, at: now)
  }

  mutating func reply(_ answer: PollAnswer, on slot: Int) { polls.send(.answer(answer), on: slot) }
  mutating func takePoll(for slot: Int) -> GapPolls.Message? { polls.take(for: slot) }

  /// Returns the neighbours whose answers decide a gap. After a gap, a digest stands for the answer if its sender has no gap itself:
  /// logs move on in a flood, so the next request must not wait for a poll.
  private func polled(
    about place: Int, _ supply: Supply, _ streams: borrowing StreamTable, _ links: borrowing Links
  ) -> SlotSet {
    isOverdue(place, streams) ? links.up - supply.gapless : links.up
  }

  /// Returns when a neighbour last answered a poll that it lacks a stream's first missing message; zero if it has not.
  private func denial(of place: Int, on slot: Int, _ streams: borrowing StreamTable) -> Instant {
    polls.received(for: place, on: slot).flatMap { $0.answer.lacked > streams[place].floor ? $0.at : nil }
      ?? Instant()
  }

  /// Returns the neighbours that have not said since a time that they lack a stream's first missing message.
  func unanswered(
    about place: Int, since: Instant, _ supply: Supply, _ streams: borrowing StreamTable,
    _ links: borrowing Links
  ) -> SlotSet {
    var slots: SlotSet = polled(about: place, supply, streams, links)
    for slot in slots where denial(of: place, on: slot, streams) >= max(since, Instant(nanoseconds: 1)) {
      slots.remove(slot)
    }
    return slots
  }
}

// Gaps. `LossRule` decides when a stream's first missing message is lost. The gap ends at the first message that a neighbour keeps
// or expects.
extension Recovery {
  /// Records what is known about a stream's sender, before `seek`.
  mutating func didLookUp(_ sender: SenderOutlook, of place: Int) { searches[place].sender = sender }

  /// Records whether a larger budget at the neighbours could have prevented a stream's latest loss.
  mutating func didLose(in place: Int, toEviction: Bool) { searches[place].wasEvicted = toEviction }

  /// Gaps in a row after which a member continues at the latest message: the oldest ones leave the logs before its requests
  /// arrive. Chosen here: the digests of more than a second in a steady flow.
  private static var skipLimit: UInt8 { 32 }

  /// Fetches later messages and polls the neighbours while none offers a stream's first missing message, or skips it.
  private mutating func awaitGap(
    _ place: Int, _ supply: Supply, isHasty: Bool, _ streams: borrowing StreamTable, _ tree: inout Plumtree,
    _ digests: inout DigestSchedule, _ generator: inout Generator, _ links: borrowing Links, now: Instant
  ) -> UInt64? {
    let isDoomed: Bool = supply.isPassed && !supply.isUnsent
    if supply.isUnsent || links.up.isEmpty {
      searches[place].unsuppliedSince = Instant()
    } else if searches[place].unsuppliedSince == Instant() {
      searches[place].unsuppliedSince = now
    }
    searches[place].requestAt = now + 4 * links.configuration.repairTimeout.asNanoseconds
    var evidence: LossEvidence = evidence(
      about: place, supply, isHasty: isHasty, streams, digests, links, now: now)
    let end: Instant = rule.waitEnd(evidence)
    if evidence.polledSince < end { evidence.polledSince = now < end ? Instant() : now }
    searches[place].polledSince = evidence.polledSince
    if rule.isLost(evidence, now: now), let last = giveUp(place, supply, streams, links, now: now) {
      return last
    }
    let silent: SlotSet =
      isHasty ? [] : unanswered(about: place, since: now < end ? Instant() : end, supply, streams, links)
    poll(silent, about: place, streams, digests, now: now)
    guard now < end || silent.isEmpty else {
      // Chosen here: a neighbour that expects the message is asked less and less often.
      let timeout: Nanoseconds = silent.reduce(0) { max($0, digests.pace.answerTime($1, links, now: now)) }
      searches[place].requestAt = now + max(timeout, now.since(end) / 4)
      return nil
    }
    let others: SlotSet = isDoomed ? supply.others : supply.others | supply.hopefuls
    if !others.isEmpty {
      ask(others, place, isTreeAlive: false, streams, &tree, &digests, &generator, links, now: now)
    }
    if now < end { searches[place].requestAt = min(searches[place].requestAt, end) }
    return nil
  }

  /// Returns what is known about a stream's first missing message, which no neighbour offers.
  ///
  /// - Parameter isHasty: Whether the message needs neither a wait nor a poll once a neighbour has passed it.
  private func evidence(
    about place: Int, _ supply: Supply, isHasty: Bool = false, _ streams: borrowing StreamTable,
    _ digests: borrowing DigestSchedule, _ links: borrowing Links, now: Instant
  ) -> LossEvidence {
    let since: Instant = searches[place].unsuppliedSince
    let polled: SlotSet = isHasty ? [] : polled(about: place, supply, streams, links)
    var deniedAt: Instant = polled.reduce(.never) { min($0, denial(of: place, on: $1, streams)) }
    // A neighbour that is not polled denies the message by not offering it in its next digest.
    for slot in links.up - polled - supply.forgetful
    where now < max(since, links[slot].upSince) + digests.pace.answerTime(slot, links, now: now) {
      deniedAt = Instant()
    }
    return LossEvidence(
      sender: searches[place].sender, isLinked: !links.up.isEmpty, linkedSince: links.linkedSince,
      stalledAt: since == Instant() || supply.isUnsent ? .never : searches[place].missingSince,
      offeredAt: since,
      isPassed: supply.isPassed, isEvicted: supply.isEvicted, isOverdue: isHasty || isOverdue(place, streams),
      isBlocking: !supply.hasRoomBehindHole, deniedAt: deniedAt,
      polledSince: searches[place].polledSince)
  }

  /// Whether a stream's first missing message needs no timeout of its own: it is history, or follows a gap.
  private func isOverdue(_ place: Int, _ streams: borrowing StreamTable) -> Bool {
    searches[place].skips > 0
      || streams[place].floor < streams[place].settled.start
      || searches[place].waits.isOverdue(after: streams[place].floor)
  }

  /// Gives a stream's first missing messages up, as far as none is here or on offer, and returns the last number.
  private mutating func giveUp(
    _ place: Int, _ supply: Supply, _ streams: borrowing StreamTable, _ links: borrowing Links, now: Instant
  ) -> UInt64? {
    let stream: Stream = streams[place]
    let held: SequenceRange? = streams.windows.nextRange(
      held: true, after: stream.floor, through: stream.knownHigh, in: stream, at: place)
    let offered: UInt64 =
      searches[place].skips < Self.skipLimit
      ? firstOffered(of: place, supply, streams, links) : stream.knownHigh &+ 1
    let resume: UInt64 = min(held?.first ?? .max, offered, streams.recalled.first(of: stream.origin) ?? .max)
    // A neighbour that is far ahead says in its next digest where its log begins.
    guard resume != .max || !supply.isFarAhead else { return nil }
    didLose(in: place, toEviction: supply.isEvicted)
    // The next hole is as old as this one: when nobody can fill it either, it need not wait again.
    searches[place].requestAt = now
    searches[place].skips = held == nil ? min(searches[place].skips + 1, Self.skipLimit) : 1
    if stream.floor >= stream.settled.start {
      searches[place].waits.didReportGap(knownHigh: stream.knownHigh)
    }
    return min(resume &- 1, stream.knownHigh)
  }

  /// Returns the lowest missing number that a neighbour may still supply; `max` for none.
  private func firstOffered(
    of place: Int, _ supply: Supply, _ streams: borrowing StreamTable, _ links: borrowing Links
  ) -> UInt64 {
    let polled: SlotSet = polled(about: place, supply, streams, links)
    var first: UInt64 = .max
    for slot in links.up {
      if supply.forgetful.contains(slot) { first = min(first, streams[place, on: slot].low) }
      guard polled.contains(slot), let lacked = polls.received(for: place, on: slot)?.answer.lacked,
        lacked > streams[place].floor
      else { continue }
      first = min(first, lacked &+ 1)
    }
    return first
  }

  /// Records that messages were skipped, and what is on offer after them.
  mutating func didSkip(_ place: Int, _ supply: Supply) {
    if !supply.offering.isEmpty { searches[place].requests.reset() }
  }

  /// Whether neighbours have forgotten a stream's first missing message, and this node fetches later ones before it reports that.
  /// Their logs do not wait for it meanwhile.
  ///
  /// After a gap it skips at once, unless a neighbour expects the message, and must be waited for. In a flood, it would otherwise never
  /// reach the oldest message.
  func awaitsGap(
    in place: Int, _ store: borrowing MessageStore, _ streams: borrowing StreamTable, _ links: borrowing Links
  ) -> Bool {
    guard searches[place].isIncomplete, store.hasRoomBehindHole(in: place),
      searches[place].skips == 0
        || links.up.contains(where: {
          polls.received(for: place, on: $0)?.answer.lacked == streams[place].floor
        })
    else { return false }
    return supply(of: place, store, streams, links).isForgotten
  }
}
