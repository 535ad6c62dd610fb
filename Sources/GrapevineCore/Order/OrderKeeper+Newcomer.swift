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
    if isEnding { endNewcomerPeriod(streams, counters: &counters, into: &effects) }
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

  /// Lets the held messages skip history that no neighbour is known to have. A message that is history itself may skip any such
  /// dependency. Other messages still wait for dependencies that were sent after this node joined.
  ///
  /// Other members wait longer for missing history, since the other side of a partition may have it. Their wait began before
  /// this node joined.
  private mutating func endNewcomerPeriod(
    _ streams: borrowing StreamTable, counters: inout Counters, into effects: inout Effects
  ) {
    history.endNewcomer()
    var next: Int? = held.oldest
    while let place = next {
      let waiting: HeldMessage = held[place]
      next = held.newer(than: place)
      var scan: OrderScan = waiting.scan
      scan.optional = waiting.arrival.traits.contains(.history) ? .all : .beforeJoin
      held.note(scan, place)
      if waiting.awaitedOrigin != 0, skips(waiting.awaited, &scan, streams) { held.wake(waiting.awaited) }
    }
    releaseReady(streams, counters: &counters, into: &effects)
  }

  /// Returns whether a scan skips a missing dependency, and records that in the scan. A node that follows recovery waits with the
  /// other members for a known message.
  mutating func skips(_ name: MessageName, _ scan: inout OrderScan, _ streams: borrowing StreamTable) -> Bool
  {
    guard scan.optional == .all || scan.optional == .beforeJoin && isBeforeStart(name, streams),
      !isComing(name, streams), !(patience.followsRecovery && Self.isKnown(name, streams))
    else { return false }
    (scan.hasSkipped, history.hasPassedHole) = (true, true)
    return true
  }

  /// Returns what a scan waits for, if it needs a sender's messages from a missing message up to a number. Behind skipped history,
  /// that is the first missing message that was sent after this node joined.
  mutating func required(
    _ first: MessageName, through last: UInt64, _ scan: inout OrderScan, _ streams: borrowing StreamTable
  ) -> MessageName? {
    guard skips(first, &scan, streams) else { return first }
    guard scan.optional == .beforeJoin, let place = streams.place(of: first.origin, .reliable) else {
      return nil
    }
    let missing: SequenceRange? = streams.windows.nextRange(
      held: false, after: streams[place].settled.start, through: last, in: streams[place], at: place)
    return missing.map { (first.origin, $0.first) }
  }

  /// Whether an undelivered message is held here, or is known to be at a neighbour.
  mutating func isComing(_ name: MessageName, _ streams: borrowing StreamTable) -> Bool {
    looks &+= 1
    // While an announcement is held, its content is in flight, and the transfer has its own timeout.
    return held.contains(name.origin, Self.messageNumber(name.sequence)) || streams.isShown(name)
  }
}
