// Handles received messages with a topic or an order.

/// The identity of a received message, and how it arrived.
struct MessageSource {
  var name: MessageName
  var level: DeliveryLevel
  var hops: UInt8
  var arrival: Arrival
  /// Whether this node's last request for the sender's messages reached as far as this message.
  var isRequested: Bool = false
}

extension OrderKeeper {
  /// Decodes a received message with a topic or an order; returns nil when it is invalid.
  @inline(always)
  func read(_ payload: UnsafeRawBufferPointer, _ source: MessageSource) -> OrderedMessage? {
    guard let message = try? OrderedMessage(payload, sequence: source.name.sequence) else { return nil }
    return source.level == .reliable || message.order == .unordered && !message.isLarge ? message : nil
  }

  /// Handles a received message with a topic or an order: delivers it, holds it back, or drops it when its
  /// topic has no subscription. A large one is not delivered before its content is received.
  ///
  /// - Returns: Whether there was room for it; if not, it must be received again.
  @inline(always)
  mutating func take(
    _ message: OrderedMessage, _ payload: UnsafeRawBufferPointer, _ source: MessageSource,
    _ streams: borrowing StreamTable, now: Instant, counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    let isWanted = isWanted(message, source)
    // The content of a large message arrives later, and the application waits for it.
    let awaitsContent = message.isLarge && isWanted
    if !isWanted, !ownRuns.isKnown(source.name) { missed?.note(message.topic, source.arrival) }
    var scan = OrderScan(message)
    while message.order != .unordered, !isIgnored,
      let awaited = obstacle(of: source.name, payload, &scan, streams)
        ?? (awaitsContent ? Self.content(of: source.name) : nil)
    {
      // A long body is held apart, as the content of a large message is: a few would fill the buffer.
      let isLong = isWanted && payload.count > payloadLimit
      let bytes =
        isWanted && !isLong ? payload : UnsafeRawBufferPointer(rebasing: payload[..<message.headLength])
      // A large message that waits only for its own content may use all room.
      if limits.defersForRepairs, awaited != Self.content(of: source.name),
        leavesNoRoom(
          source, awaiting: awaited, length: bytes.count, longBytes: isLong ? message.body.count : nil,
          streams)
      {
        return false
      }
      if held.hasRoom(for: bytes.count), !isLong || holdBody(of: message, source.name) {
        var new = HeldMessage(source)
        (new.scan, new.isGhost, new.isLarge) = (scan, !isWanted, awaitsContent || isLong)
        held.hold(new, bytes, awaiting: awaited, now: now)
        // A message that waits only for its own content is not out of order.
        if awaited.sequence != Self.content(of: source.name).sequence { counters.heldBack &+= 1 }
        return true
      }
      guard
        makeRoom(
          for: bytes.count, of: source.name.origin, streams, now: now, counters: &counters, into: &effects)
      else { return false }
    }
    if scan.namesMissing {
      guard hasRoom(for: message, isWanted, in: effects) else { return false }
      reportGaps(
        of: message, source, isForced: false, streams, counters: &counters, into: &effects)
    }
    guard !message.isLarge else {
      // An unwanted large message does not block later ones.
      guard isPassedOver(message, source) else { return true }
      counters.messagesUnwanted &+= 1
      passed.add(source.name, after: counters.deliveries)
      return true
    }
    return deliver(message, source, isWanted, streams, counters: &counters, into: &effects)
  }

  /// Whether a message would take room from earlier ones that are on their way.
  ///
  /// Messages behind a missing message of their sender may fill half of the buffer, and the others all but a sixteenth. Requested
  /// messages, and the first 64 small messages behind the hole, may fill nearly as much. Otherwise each lost datagram would cost the
  /// rest of an answer, and a sender that all others wait for would advance by one loss per round trip.
  @inline(never)
  private mutating func leavesNoRoom(
    _ source: MessageSource, awaiting awaited: MessageName, length: Int, longBytes: Int?,
    _ streams: borrowing StreamTable
  ) -> Bool {
    let name: MessageName = source.name
    let content = HoldSize(messages: held.count + 1, bytes: held.bytesHeld + length)
    let next: MessageName = (name.origin, streams.floor(of: name.origin) &+ 1)
    let isNear: Bool = source.isRequested || longBytes == nil && name.sequence <= next.sequence &+ 64
    let sixteenths: Int = name.sequence <= next.sequence ? 15 : isNear ? Self.requestedShare : 8
    guard
      !limits.fits(
        content, longBytes: longBytes.map { $0 + contents.longBytes }, sixteenths: sixteenths, held.size),
      let oldest = held.oldest
    else { return false }
    // The messages that wait for all history may fill the room that the rest of it needs.
    if name == next, history.isCatchingUp { history.isCutShort = true }
    // Held messages may wait for this one, whose own wait can end only in the buffer.
    guard name != next || Self.isKnown(awaited, streams) else { return false }
    return held.ready != nil || isComing(held[oldest].awaited, streams)
      || (name == next ? isComing(awaited, streams) : streams.isShown(next))
  }

  /// The sixteenths of the buffer that requested messages may fill.
  private static var requestedShare: Int { 14 }

  /// Returns how many messages of a sender are worth requesting, from its first missing message on; at least one.
  ///
  /// If an earlier message of the sender is held, or the buffer has refused this message, the following messages will probably
  /// have to wait too. Messages that do not fit would cross the link in vain, and delay what the held messages wait for.
  func room(from next: MessageName, wasRefused: Bool) -> UInt64 {
    var looks: UInt64 = 0
    guard limits.defersForRepairs, held.count > 0, wasRefused || held.last(before: next, looks: &looks) != nil
    else { return .max }
    // Assumes that further messages are as large as the held messages on average.
    func fits(_ more: Int) -> Bool {
      func grown(_ bytes: Int) -> Int { bytes + bytes / held.count * more }
      return limits.fits(
        HoldSize(messages: held.count + more, bytes: grown(held.bytesHeld)),
        longBytes: grown(contents.longBytes),
        sixteenths: Self.requestedShare, held.size)
    }
    var count: Int = 1 << 20
    while count > 1, !fits(count) { count /= 2 }
    return UInt64(count)
  }

  /// Whether a message is for the application.
  @inline(always)
  func isWanted(_ message: OrderedMessage) -> Bool {
    !message.isBarrier && (message.topic.isEmpty || topics.contains(message.topic))
  }

  func isWanted(_ arrival: Arrival) -> Bool { deliversHistory || !arrival.traits.contains(.history) }

  /// Whether a received message is for the application. Its own causal messages return only to carry the order.
  @inline(always)
  private func isWanted(_ message: OrderedMessage, _ source: MessageSource) -> Bool {
    isWanted(message) && isWanted(source.arrival)
      && (message.order != .causal || !ownRuns.isKnown(source.name))
  }

  /// Whether a received message is ordered, but unwanted here.
  func isPassedOver(_ message: OrderedMessage, _ source: MessageSource) -> Bool {
    message.order != .unordered && !isWanted(message, source)
  }

  /// Delivers a message, or drops it when it is not wanted.
  ///
  /// - Returns: Whether there was room for it.
  @inline(always)
  mutating func deliver(
    _ message: OrderedMessage, _ source: MessageSource, _ isWanted: Bool, _ streams: borrowing StreamTable,
    counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    guard isWanted else {
      if !message.isBarrier { counters.messagesUnwanted &+= 1 }
      if message.order != .unordered { passed.add(source.name, after: counters.deliveries) }
      if message.order == .causal { didGoOn(source.name, streams) }
      return true
    }
    guard hasRoom(for: message, isWanted, in: effects) else { return false }
    effects.deliveries.append(
      origin: source.name.origin, sequence: source.name.sequence, level: source.level,
      isTagged: message.isTagged, hops: source.hops, source.arrival, topic: message.topic,
      payload: message.body)
    counters.deliveries &+= 1
    if message.order == .causal { didDeliver(message, source.name, streams) }
    return true
  }

  /// Whether a message fits into the delivery buffer, or is unwanted.
  @inline(always)
  func hasRoom(for message: OrderedMessage, _ isWanted: Bool, in effects: borrowing Effects) -> Bool {
    !isWanted || effects.deliveries.accepts(message.body.count + message.topic.count)
  }

  /// Records a delivered causal message as a dependency of our next one, in place of its own dependencies.
  mutating func didDeliver(
    _ message: OrderedMessage, _ name: MessageName, _ streams: borrowing StreamTable
  ) {
    // History behind a hole is no dependency: older members still hold it back.
    if history.hasPassedHole, isBeforeStart(name, streams),
      name.sequence > streams.floor(of: name.origin) &+ 1
    {
      return didGoOn(name, streams)
    }
    message.forEachDependency { origin, sequence in
      if let place = place(of: origin, in: streams) { past.discard(sequence, at: place) }
      return true
    }
    if let place = place(of: name.origin, in: streams) { past.note(name.sequence, at: place) }
    didGoOn(name, streams)
  }
}
