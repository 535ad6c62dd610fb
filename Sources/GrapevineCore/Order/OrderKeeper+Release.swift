// Releases held-back messages.

extension OrderKeeper {
  /// Releases the waiters for a received message, unless that is held back itself.
  mutating func didTake(
    _ name: MessageName, _ streams: borrowing StreamTable, counters: inout Counters,
    into effects: inout Effects
  ) {
    guard !holds(name) else { return }
    held.wake(name)
    releaseReady(streams, counters: &counters, into: &effects)
  }

  /// Releases the waiters for a stream's missing messages, which were abandoned.
  mutating func didGiveUp(
    _ lost: GivenUpMessages, _ streams: borrowing StreamTable, incomplete: StreamPlaces,
    counters: inout Counters,
    into effects: inout Effects
  ) {
    let origin = streams[lost.place].origin
    claim(lost.place, for: origin)
    givenUp[lost.place] = max(givenUp[lost.place], lost.range.upperBound)
    if lost.isHistory {
      didForget(lost.range, at: lost.place, streams, incomplete: incomplete)
    } else {
      let first = losses[lost.place].first
      (hasLost, losses[lost.place]) = (true, StreamLosses(first: first > 0 ? first : lost.range.lowerBound))
    }
    guard held.count > 0 else { return }
    held.wake(origin: origin, from: lost.range.lowerBound, through: streams[lost.place].floor)
    releaseReady(streams, counters: &counters, into: &effects)
  }

  /// Delivers ready messages, until the application has no more room or the step reaches its limit.
  mutating func releaseReady(
    _ streams: borrowing StreamTable, counters: inout Counters, into effects: inout Effects
  ) {
    while let place = held.ready {
      guard looks &- looksBefore < Self.stepLimit else { break }
      guard releaseOne(place, streams, counters: &counters, into: &effects) else { return }
    }
    retryAt = .never
  }

  /// Delivers a message from the ready queue, or registers it as a waiter for its next missing dependency.
  ///
  /// - Returns: Whether there was room for it.
  private mutating func releaseOne(
    _ place: Int, _ streams: borrowing StreamTable, counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    let waiting = held[place]
    var scan = waiting.scan
    if !waiting.isForced,
      let awaited = obstacle(of: waiting.name, held.payload(place), &scan, streams) ?? missingContent(waiting)
    {
      held.note(scan, place)
      held.unready()
      held.wait(for: awaited, place)
      return true
    }
    held.note(scan, place)
    // It was validated when it was received.
    guard let message = try? OrderedMessage(held.payload(place), sequence: waiting.sequence) else {
      held.unready()
      held.remove(place)
      return true
    }
    looks &+= 1 &+ message.dependencyCount
    let isWanted = !waiting.isGhost && isWanted(message)
    let room =
      waiting.isLarge
      ? hasRoom(forLarge: waiting.name, in: effects) : hasRoom(for: message, isWanted, in: effects)
    guard !isWanted || room else {
      if retryAt == .never { retryAt = Instant() }
      return false
    }
    let isEarly: Bool = waiting.isForced || scan.hasSkipped
    if isEarly || scan.namesMissing {
      reportGaps(
        of: message, waiting.source, isForced: isEarly, streams, counters: &counters, into: &effects)
    }
    if waiting.isLarge {
      deliverLarge(message, waiting, streams, counters: &counters, into: &effects)
    } else {
      _ = deliver(message, waiting.source, isWanted, streams, counters: &counters, into: &effects)
    }
    held.unready()
    held.remove(place)
    held.wake(waiting.name)
    return true
  }

  /// Makes room for a message that has `length` bytes in the buffer: enlarges the buffer, or else releases a held message.
  ///
  /// - Returns: Whether it made progress; otherwise the message is deferred.
  @inline(never)
  mutating func makeRoom(
    for length: Int, of origin: UInt64, _ streams: borrowing StreamTable, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    // Ready messages are delivered first, so a slow reader does not enlarge the buffer.
    guard retryAt == .never, held.ready == nil else { return false }
    let content: HoldSize = HoldSize(messages: held.count + 1, bytes: held.bytesHeld + length)
    let isLong: Bool = held.hasRoom(for: length)
    if !isLong,
      let size: HoldSize = limits.grow(held.size, toFit: content, longBytes: contents.longBytes, now: now)
    {
      held.resize(to: size)
      return true
    }
    guard let victim: Int = isLong ? oldestLong : held.victim(for: origin, length: length),
      !limits.defers(content, isLong: isLong, heldAt: held[victim].heldAt, now: now)
    else { return false }
    held.force(victim)
    releaseReady(streams, counters: &counters, into: &effects)
    return retryAt == .never
  }
}

// Gaps.
extension OrderKeeper {
  /// The maximum number of origins reported as missing for one message. Chosen here: more than most messages
  /// depend on, and few enough that a forged message cannot bury the reports of others.
  private static var namesLimit: Int { 8 }

  /// Reports a released message's missing or lost dependencies, and skipped history while other history may still arrive. The
  /// newest of an origin stands for all earlier ones.
  mutating func reportGaps(
    of message: OrderedMessage, _ source: MessageSource, isForced: Bool, _ streams: borrowing StreamTable,
    counters: inout Counters, into effects: inout Effects
  ) {
    let (name, isCausal): (MessageName, Bool) = (source.name, message.order == .causal)
    var overtaken: MessageName?
    var missing: [MessageName] = []
    var forgotten: [MessageName] = []
    var namesForgotten = false
    func add(_ one: MessageName) {
      if let index = missing.firstIndex(where: { $0.origin == one.origin }) {
        missing[index].sequence = max(missing[index].sequence, one.sequence)
      } else if missing.count < Self.namesLimit {
        missing.append(one)
      } else if missing.count == Self.namesLimit {
        // The message's own name stands for the origins beyond the limit.
        missing.append(name)
      }
    }
    if isForced, let before = predecessor(message.predecessor, of: name, streams) {
      add(before)
      let isForAll: Bool = message.predecessor == OrderedMessage.Predecessor.everything
      if !isBeforeStart(isForAll ? (name.origin, name.sequence &- 1) : before, streams) { overtaken = before }
    }
    if isCausal, let before = lostPredecessor(message.predecessor, of: name, streams) { add(before) }
    if isCausal, let before = forgottenPredecessor(message.predecessor, of: name, streams) {
      namesForgotten = true
      if let last = newHistory(of: before.origin, streams) { forgotten.append(last) }
    }
    message.forEachDependency { origin, sequence in
      let last: MessageName = (origin, sequence)
      if isForced, let one = message.followsRuns ? pending(through: last, streams) : pending(last, streams) {
        add(message.followsRuns ? last : one)
        if !isBeforeStart(last, streams) { overtaken = one }
      }
      if isLost((origin, sequence), streams) { add((origin, sequence)) }
      if isHistory((origin, sequence), streams) {
        namesForgotten = true
        if let last = newHistory(of: origin, streams) { forgotten.append(last) }
      }
      return true
    }
    if !missing.isEmpty { counters.orderGaps &+= 1 }
    if namesForgotten { counters.orderForgotten &+= 1 }
    for one in missing + forgotten { report(one, before: name, into: &effects) }
    if let overtaken, isCausal || isWanted(message) {
      tellReaders(of: overtaken, topic: isCausal ? nil : message.topic, source, into: &effects)
    }
  }

  /// Reports a message that may still arrive after a later one. History is not owed.
  ///
  /// - Parameter source: That of the later message, or of the overtaken one.
  func tellReaders(
    of overtaken: MessageName, topic: UnsafeRawBufferPointer?, _ source: MessageSource,
    into effects: inout Effects
  ) {
    guard !source.arrival.traits.contains(.history) else { return }
    effects.missingContents?.append(
      MissingContent(
        id: MessageID(origin: MemberID(overtaken.origin), sequence: overtaken.sequence),
        topic: topic.map { Array($0) }, sentAt: source.arrival.sentAt, isLost: false))
  }

  /// Reports that a message was delivered before a missing one.
  func report(_ missing: MessageName, before name: MessageName, into effects: inout Effects) {
    effects.events.append(
      .orderGap(
        origin: MemberID(name.origin), sequence: name.sequence, missing: MemberID(missing.origin),
        missingSequence: missing.sequence))
  }
}
