// Handles received messages with a topic or an order.

/// The identity of a received message, and how it arrived.
struct MessageSource {
  var name: MessageName
  var level: DeliveryLevel
  var hops: UInt8
  var arrival: Arrival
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
          source.name, awaiting: awaited, length: bytes.count, longBytes: isLong ? message.body.count : nil,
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
  /// Chosen here: messages behind a missing one of their sender get half of the buffer, and the others all but a sixteenth. The
  /// first 64 short ones behind the hole get nearly as much: a sender that all others wait for would else advance by one loss a round trip.
  @inline(never)
  private mutating func leavesNoRoom(
    _ name: MessageName, awaiting awaited: MessageName, length: Int, longBytes: Int?,
    _ streams: borrowing StreamTable
  ) -> Bool {
    let content = HoldSize(messages: held.count + 1, bytes: held.bytesHeld + length)
    let next: MessageName = (name.origin, streams.floor(of: name.origin) &+ 1)
    let isNear: Bool = longBytes == nil && name.sequence <= next.sequence &+ 64
    let sixteenths: Int = name.sequence <= next.sequence ? 15 : isNear ? 14 : 8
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
