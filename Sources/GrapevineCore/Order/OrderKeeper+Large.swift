// Orders large messages among the others.
//
// A large message is announced in the body of an ordinary message with the same topic and order. The
// announcement sets its position: later messages wait until the content is received and delivered. The engine
// for large messages fetches the content, and `Node` notifies this engine when it is complete or lost.

extension OrderKeeper {
  /// Returns the name that stands for a large message's content; no message has its number. A held
  /// announcement waits for this name last.
  static func content(of name: MessageName) -> MessageName { (name.origin, name.sequence | 1 << 63) }

  /// Returns a message's sequence number, from that number or from the number of its content.
  static func messageNumber(_ sequence: UInt64) -> UInt64 { sequence & ~(1 << 63) }

  /// Handles the content of a large message with a topic or an order, once it is complete or lost.
  ///
  /// May be called again for the same message; the last call counts.
  ///
  /// - Returns: False when the application has no room for it: the caller must retry.
  mutating func settle(
    _ announcement: Announcement, _ content: LargeContent?, _ streams: borrowing StreamTable,
    counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    let name = (announcement.origin, announcement.sequence)
    guard !announcement.isPassedOver else { return true }
    if holds(name) {
      contents.insert(SettledContent(content: content, isTagged: announcement.isTagged), for: name)
      held.wake(Self.content(of: name))
      releaseReady(streams, counters: &counters, into: &effects)
      return true
    }
    guard let content else { return true }
    // The message has no order, or its announcement was already released.
    return announcement.topic.withUnsafeBytes { topic in
      guard isWanted(announcement.arrival), topic.isEmpty || topics.contains(topic) else {
        counters.messagesUnwanted &+= 1
        return true
      }
      guard effects.deliveries.hasRoom(forLarge: content) else { return false }
      effects.deliveries.append(
        content, origin: name.0, sequence: name.1, isTagged: announcement.isTagged,
        hops: announcement.hops, announcement.arrival, topic: topic)
      counters.deliveries &+= 1
      if announcement.order == .causal, let place = place(of: name.0, in: streams) {
        past.note(name.1, at: place)
      }
      return true
    }
  }

  /// The index of the long message that has been held longest.
  var oldestLong: Int? { contents.oldestLong.flatMap { held.place(of: $0) } }

  /// Keeps the body of a long message that is held back; returns whether there was room.
  mutating func holdBody(of message: OrderedMessage, _ name: MessageName) -> Bool {
    let count = message.body.count
    guard limits.allows(longBytes: contents.longBytes + count, beside: held.size) else { return false }
    contents.insert(
      SettledContent(content: LargeContent(message.body), isTagged: message.isTagged, longBytes: count),
      for: name)
    return true
  }

  /// Returns a held message as it was received; nil for a message of another topic, of which only the head is held.
  func receivedBytes(at place: Int) -> [UInt8]? {
    guard !held[place].isGhost else { return nil }
    var bytes: [UInt8] = Array(held.payload(place))
    if let long = contents[held[place].name], long.longBytes > 0, let body = long.content {
      bytes += body.bytes
    }
    return bytes
  }

  /// Returns the content that a held message waits for after its dependencies; nil unless it is a large
  /// message with pending content.
  func missingContent(_ waiting: HeldMessage) -> MessageName? {
    waiting.isLarge && contents[waiting.name] == nil ? Self.content(of: waiting.name) : nil
  }

  /// Whether the application has room for a large message, or there is nothing to deliver.
  func hasRoom(forLarge name: MessageName, in effects: borrowing Effects) -> Bool {
    guard let content = contents[name]?.content else { return true }
    return effects.deliveries.hasRoom(forLarge: content)
  }

  /// Delivers a held large message, or reports a gap if its content is lost or still pending. Call only when
  /// there is room for it.
  mutating func deliverLarge(
    _ message: OrderedMessage, _ waiting: HeldMessage, _ streams: borrowing StreamTable,
    counters: inout Counters, into effects: inout Effects
  ) {
    let name = waiting.name
    let settled: SettledContent? = contents.remove(name)
    // Pending content may arrive after the program has subscribed again, and is then out of order.
    guard isWanted(message) || settled == nil else {
      counters.messagesUnwanted &+= 1
      return
    }
    guard let settled, let content = settled.content else {
      // The content is lost, or the message was released without it. In that case it is delivered late.
      guard settled == nil || !waiting.arrival.traits.contains(.history) else { return }
      counters.orderGaps &+= 1
      if settled == nil {
        tellReaders(of: name, topic: message.topic, waiting.source, into: &effects)
      }
      return report(name, before: name, into: &effects)
    }
    effects.deliveries.append(
      content, origin: name.origin, sequence: name.sequence, isTagged: settled.isTagged,
      hops: waiting.hops, waiting.arrival, topic: message.topic)
    counters.deliveries &+= 1
    if message.order == .causal { didDeliver(message, name, streams) }
  }
}
