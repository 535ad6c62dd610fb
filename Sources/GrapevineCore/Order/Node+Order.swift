// The node's API for topics and order.

extension Node {
  /// Subscribes to a topic.
  ///
  /// Every member forwards the messages of all topics. It delivers those of its subscribed topics, and those
  /// without a topic.
  ///
  /// - Parameter topic: 1 to 255 bytes; copied.
  /// - Throws: `TopicError`; nothing changed.
  package mutating func subscribe(_ topic: UnsafeRawBufferPointer) throws(TopicError) {
    try order.topics.insert(topic)
  }

  /// Removes the subscription to a topic, if there is one.
  package mutating func unsubscribe(_ topic: UnsafeRawBufferPointer) {
    order.topics.remove(topic)
  }

  /// Adds a subscription to a topic, or to all topics with a prefix. It is independent of others, and of `subscribe`.
  package mutating func retainTopic(_ topic: UnsafeRawBufferPointer, isPrefix: Bool) throws(TopicError) {
    try order.topics.retain(topic, isPrefix: isPrefix)
  }

  /// Ends a subscription of `retainTopic`.
  package mutating func releaseTopic(_ topic: UnsafeRawBufferPointer, isPrefix: Bool) {
    order.topics.release(topic, isPrefix: isPrefix)
  }

  /// Returns whether a new subscription may lack messages that this node has fetched after its absence.
  package mutating func takeMissed(_ topic: [UInt8], isPrefix: Bool) -> Bool {
    order.missed?.take(topic, isPrefix: isPrefix) ?? false
  }

  /// The number of topics that this node is subscribed to.
  package var topicCount: Int { order.topics.count }

  /// The number of messages that are held back until their dependencies are delivered.
  package var heldBackCount: Int { order.held.count }

  /// Broadcasts a message to the members that are subscribed to a topic, or to all, in the order asked for.
  ///
  /// - Parameters:
  ///   - payload: Up to `configuration.orderedPayloadLimit(topicLength:)` bytes; copied.
  ///   - topic: Up to 255 bytes; none for a message to all members.
  ///   - order: Its order among other messages; other than `.unordered` for the reliable level only.
  ///   - level: Its delivery guarantee.
  ///   - isTagged: Marks payloads that begin with a tag, for the receivers; the core does not read the tag.
  /// - Returns: Its sequence number among this node's messages of the level. Some numbers belong to messages that
  ///   applications never see.
  /// - Throws: `BroadcastError`; nothing of it was sent.
  @discardableResult
  package mutating func broadcast(
    _ payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer, order: MessageOrder,
    level: DeliveryLevel = .reliable, isTagged: Bool = false, now: Instant
  ) throws(BroadcastError) -> UInt64 {
    guard !topic.isEmpty || order != .unordered else {
      return try broadcast(payload, level: level, isTagged: isTagged, now: now)
    }
    guard lifecycle == .connected else { throw .notConnected }
    guard topic.count <= OrderedMessage.topicLimit else { throw .topicTooLong }
    return try send(
      payload, topic: topic, order, level, isTagged: isTagged && payload.first != 0, now: now)
  }

  /// Sends a message with a topic or an order. Dependencies that do not fit are sent ahead in barriers.
  ///
  /// - Parameter isLong: Whether the body may exceed a datagram, up to `Configuration.loggedLimit`.
  mutating func send(
    _ body: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer, _ wanted: MessageOrder,
    _ level: DeliveryLevel = .reliable, isTagged: Bool, isUrgent: Bool = false, isLong: Bool = false,
    now: Instant
  ) throws(BroadcastError) -> UInt64 {
    let limit = isLong ? configuration.loggedLimit : order.bodyLimit(topic)
    guard body.count <= limit else { throw .tooLarge(limit: limit) }
    guard level == .reliable || wanted == .unordered else { throw .unordered }
    try sendBarriers(before: body.count, topic: topic, wanted, now: now)
    let message = order.write(
      body, topic: topic, wanted, isTagged: isTagged, as: broadcasts.nextSequence)
    return try send(message, level, isUrgent: isUrgent, now: now)
  }

  /// Sends the dependencies that a message cannot name itself.
  @inline(__always)
  mutating func sendBarriers(
    before length: Int, topic: UnsafeRawBufferPointer, _ wanted: MessageOrder, now: Instant
  ) throws(BroadcastError) {
    if wanted != .unordered, order.ownRuns.isOpen { try followEarlierRuns(now: now) }
    guard wanted == .causal else { return }
    order.forgetGone(broadcasts.streams)
    while let barrier = order.writeBarrier(before: length, topic: topic, as: broadcasts.nextSequence) {
      _ = try send(barrier, .reliable, now: now)
    }
  }

  @inline(never)
  private mutating func followEarlierRuns(now: Instant) throws(BroadcastError) {
    order.ownRuns.add(membership.leads.formerRun)
    let ends: [MessageName] = order.ownRuns.ends(broadcasts.streams, on: links.up) {
      broadcasts.lastKept(of: $0)
    }
    if !ends.isEmpty, !configuration.ablations.contains(.earlierRuns) {
      let barrier: UInt64 = try broadcasts.broadcast(
        order.writeBarrier(following: ends), level: .reliable, isTagged: true, links, now: now,
        counters: &counters)
      order.tails.begin(after: barrier)
      order.passed.add((identity.value, barrier), after: counters.deliveries)
    }
    order.ownRuns.close()
  }

  private mutating func send(
    _ message: WrittenMessage, _ level: DeliveryLevel, isUrgent: Bool = false, now: Instant
  ) throws(BroadcastError) -> UInt64 {
    let sequence = try broadcasts.broadcast(
      message.payload, level: level, isTagged: true, isUrgent: isUrgent, long: message.longBody, links,
      now: now,
      counters: &counters)
    order.didSend(message, as: sequence)
    if message.order == .causal { order.passed.add((identity.value, sequence), after: counters.deliveries) }
    counters.orderBytesSent &+= UInt64(message.overhead)
    return sequence
  }
}

extension Node {
  /// Releases the held messages that are due.
  mutating func advanceOrder(now: Instant, into effects: inout Effects) {
    order.advance(
      broadcasts.streams, incomplete: broadcasts.recovery.places, now: now, counters: &counters,
      into: &effects, isAlone: links.up.isEmpty
    ) { sender in
      let place: Int? = broadcasts.streams.place(of: sender, .reliable)
      return max(
        place.map { broadcasts.streams[$0].lastActive } ?? Instant(),
        links.slot(ofMember: sender).map { links[$0].lastHeard } ?? Instant())
    } isDenied: { name in
      let sender: RunStatus.Kind = membership.status(ofRun: name.origin).kind
      guard sender != .present else { return false }
      guard name != OrderKeeper.content(of: name) else { return transfers.isDenied(name, on: links.up) }
      // After a restart, neighbours may still be fetching the message, and recovery asks them.
      let isSought: Bool =
        (sender == .left || sender == .replaced) && OrderKeeper.isKnown(name, broadcasts.streams)
      return !isSought && broadcasts.isDenied(name.origin, links)
    }
  }

  /// Handles a received message with a topic or an order, which may announce a large one.
  mutating func onOrdered(
    _ payload: UnsafeRawBufferPointer, _ run: borrowing GossipRun, now: Instant, into effects: inout Effects
  ) -> Bool {
    let source = MessageSource(
      name: (run.header.origin, run.sequence), level: run.header.level, hops: run.hops,
      arrival: run.arrival, isRequested: run.sequence <= broadcasts.recovery[run.place].lastRequest.through)
    guard let message = order.read(payload, source) else {
      counters.droppedInvalid &+= 1
      return true
    }
    guard !message.isLarge else {
      return onOrdered(large: message, payload, source, run, now: now, into: &effects)
    }
    return order.take(
      message, payload, source, broadcasts.streams, now: now, counters: &counters, into: &effects)
  }

  @inline(never)
  private mutating func onOrdered(
    large message: OrderedMessage, _ payload: UnsafeRawBufferPointer, _ source: MessageSource,
    _ run: borrowing GossipRun,
    now: Instant, into effects: inout Effects
  ) -> Bool {
    guard var announcement = Announcement(message.body, run), !announcement.isWithdrawal else {
      counters.droppedInvalid &+= 1
      return true
    }
    guard canAcceptAnnouncement(run) else { return false }
    (announcement.topic, announcement.order) = (Array(message.topic), message.order)
    announcement.isPassedOver = order.isPassedOver(message, source)
    guard
      order.take(
        message, payload, source, broadcasts.streams, now: now, counters: &counters, into: &effects)
    else { return false }
    // A message of this member that returns only to carry the order needs no content.
    if !announcement.isPassedOver || !order.ownRuns.isKnown(source.name) {
      takeAnnouncement(announcement, now: now, into: &effects)
    }
    return true
  }
}
