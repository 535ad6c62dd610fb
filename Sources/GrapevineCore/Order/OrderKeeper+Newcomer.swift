// Order for a node that joins: it receives earlier messages in any order, and some of them never.

extension OrderKeeper {
  /// The name that stands for all messages that neighbours had advertised, so that others can wait for these.
  /// No message has this name.
  var historyName: MessageName { (identity, .max) }

  /// Whether a message was discarded everywhere before this node joined.
  mutating func isHistory(_ name: MessageName, _ streams: borrowing StreamTable) -> Bool {
    guard !history.isEmpty, let place = place(of: name.origin, in: streams) else { return false }
    return history.contains(name.sequence, at: place)
  }

  /// Whether a message was sent before this member first joined.
  func isBeforeStart(_ name: MessageName, _ streams: borrowing StreamTable) -> Bool {
    streams.place(of: name.origin, .reliable).map { name.sequence <= streams[$0].settled.start } ?? false
  }

  /// Returns an origin's last abandoned message, for a message that depends on all that the origin sent.
  /// Returns nil when there is none, or when a message released since covers it.
  mutating func lastHistory(of origin: UInt64, _ streams: borrowing StreamTable) -> MessageName? {
    guard !history.isEmpty, let place = place(of: origin, in: streams), history.isOpen(at: place) else {
      return nil
    }
    return (origin, history.streams[place].last)
  }

  /// Returns an origin's last abandoned message and marks it as reported; nil when it was reported before, or needs no report.
  mutating func newHistory(of origin: UInt64, _ streams: borrowing StreamTable) -> MessageName? {
    guard history.isCutShort, let place = place(of: origin, in: streams), history.name(place) else {
      return nil
    }
    return (origin, history.streams[place].last)
  }

  /// Records the release of a causal message, whose missing dependencies were all reported.
  mutating func didGoOn(_ name: MessageName, _ streams: borrowing StreamTable) {
    guard !history.isEmpty || hasLost, let place = place(of: name.origin, in: streams) else { return }
    history.note(name.sequence, at: place)
    if hasLost, name.sequence > givenUp[place] { losses[place].isPassed = true }
  }

  /// Records messages of a stream as history. Messages that depend on them wait for all that neighbours have
  /// advertised so far.
  mutating func didForget(
    _ range: ClosedRange<UInt64>, at place: Int, _ streams: borrowing StreamTable, incomplete: StreamPlaces
  ) {
    history.add(range, at: place)
    for other in incomplete.lazy.map(Int.init) {
      claim(other, for: streams[other].origin)
      history.shown[other] = streams[other].knownHigh
    }
  }

  /// Whether a message that neighbours had advertised is still missing. Nobody depends on those behind a hole that all have.
  private mutating func isBehind(_ streams: borrowing StreamTable, incomplete: StreamPlaces) -> Bool {
    for place in incomplete.lazy.map(Int.init) {
      claim(place, for: streams[place].origin)
      let next: MessageName = (streams[place].origin, streams[place].floor &+ 1)
      if next.sequence <= history.shown[place], streams.isShown(next) { return true }
    }
    return false
  }

  /// Releases messages that depend on history, once all that neighbours had advertised is received, or when
  /// the newcomer period ends. That end also releases messages that wait for ones that no neighbour has.
  mutating func advanceHistory(
    _ streams: borrowing StreamTable, incomplete: StreamPlaces, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    let isEnding = history.isNewcomer && now >= history.newcomerUntil
    if history.isCatchingUp, isEnding || history.isCutShort || !isBehind(streams, incomplete: incomplete) {
      if isEnding { history.isCutShort = isBehind(streams, incomplete: incomplete) }
      endCatchUp(streams, counters: &counters, into: &effects)
    }
    guard isEnding, retryAt == .never else { return }
    if goOnWithoutUnknown(streams, counters: &counters, into: &effects) { history.endNewcomer() }
  }

  /// Releases the messages that depend on history.
  private mutating func endCatchUp(
    _ streams: borrowing StreamTable, counters: inout Counters, into effects: inout Effects
  ) {
    history.isCatchingUp = false
    guard held.count > 0 else { return }
    held.wake(historyName)
    releaseReady(streams, counters: &counters, into: &effects)
  }

  /// Releases history that waits for messages that no neighbour is known to have, and messages that wait for such history.
  ///
  /// Other members wait longer for these, since the other side of a partition may have them. Their wait began
  /// before this node joined. A node that follows recovery waits with them for a known message.
  ///
  /// - Returns: Whether all were released; otherwise the next step releases the rest.
  private mutating func goOnWithoutUnknown(
    _ streams: borrowing StreamTable, counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    var next = held.oldest
    while let place = next {
      let waiting = held[place]
      next = held.newer(than: place)
      let awaited = (waiting.awaitedOrigin, waiting.awaitedSequence)
      guard awaited.0 != 0, involvesHistory(waiting, streams), !isComing(awaited, streams) else { continue }
      if patience.followsRecovery, Self.isKnown(awaited, streams) { continue }
      guard !dependsOnNewMessage(place, streams) else { continue }
      history.hasPassedHole = true
      guard goOn(place, streams, counters: &counters, into: &effects), held.ready == nil,
        looks &- looksBefore < Self.stepLimit
      else { return false }
      // Others may have been released, or may wait for another dependency.
      next = held.oldest
    }
    return true
  }

  /// Whether a held message is no history, and also lacks a dependency that is no history. A release would pass all dependencies.
  private mutating func dependsOnNewMessage(_ place: Int, _ streams: borrowing StreamTable) -> Bool {
    let waiting: HeldMessage = held[place]
    guard !waiting.arrival.traits.contains(.history),
      let message = try? OrderedMessage(held.payload(place), sequence: waiting.sequence)
    else { return false }
    var missing: MessageName? = predecessor(message.predecessor, of: waiting.name, streams)
    message.forEachDependency { origin, sequence in
      if missing.map({ isBeforeStart($0, streams) }) ?? true {
        missing = pending((origin, sequence), streams)
      }
      return true
    }
    return missing.map { !isBeforeStart($0, streams) } ?? false
  }

  /// Whether a held message, or the one that it waits for, was sent before this node joined. Any other message is delivered or
  /// reported, and may only be missing from the last digests.
  private func involvesHistory(_ waiting: HeldMessage, _ streams: borrowing StreamTable) -> Bool {
    let start: UInt64? = streams.place(of: waiting.awaitedOrigin, .reliable).map { streams[$0].settled.start }
    return waiting.arrival.traits.contains(.history) || waiting.awaitedSequence <= start ?? 0
  }

  /// Whether an undelivered message is held here, or is known to be at a neighbour.
  mutating func isComing(_ name: MessageName, _ streams: borrowing StreamTable) -> Bool {
    looks &+= 1
    // While an announcement is held, its content is in flight, and the transfer has its own timeout.
    return held.contains(name.origin, Self.messageNumber(name.sequence)) || streams.isShown(name)
  }
}
