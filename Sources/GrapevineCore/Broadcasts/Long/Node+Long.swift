// Messages of every length: in one datagram, in slices, or as a transfer.

extension Node {
  /// Broadcasts a message in the way that suits its length. One that exceeds a datagram is always reliable.
  ///
  /// - Parameter payload: Up to `TransferRules.limit` bytes; copied.
  /// - Returns: Its sequence number.
  /// - Throws: `BroadcastError`; nothing of it was sent.
  @inline(__always)
  package mutating func broadcast(
    anyLength payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer, order: MessageOrder,
    level: DeliveryLevel, isTagged: Bool, now: Instant, into effects: inout Effects
  ) throws(BroadcastError) -> UInt64 {
    guard payload.count > configuration.shortLimit(topicLength: topic.count, order: order) else {
      return try broadcast(payload, topic: topic, order: order, level: level, isTagged: isTagged, now: now)
    }
    guard level == .reliable || order == .unordered else { throw .unordered }
    guard lifecycle == .connected else { throw .notConnected }
    guard topic.count <= OrderedMessage.topicLimit else { throw .topicTooLong }
    let isTagged = isTagged && payload.first != 0
    guard links.slicedLimit > 0, payload.count <= configuration.loggedLimit else {
      return try transfer(payload, topic: topic, order: order, isTagged: isTagged, now: now, into: &effects)
    }
    let sequence: UInt64 =
      topic.isEmpty && order == .unordered
      ? try broadcasts.broadcast(
        UnsafeRawBufferPointer(start: nil, count: 0), level: .reliable, isTagged: isTagged, long: payload,
        links, now: now, counters: &counters)
      : try send(payload, topic: topic, order, isTagged: isTagged, isLong: true, now: now)
    if effects.reportsLongMessages { follow(sequence, length: payload.count, now: now, into: &effects) }
    return sequence
  }

  /// Receives a slice, and the message that it completes.
  @inline(never)
  mutating func receiveSlice(
    _ prefix: GossipPrefix, from slot: Int, _ cursor: inout Cursor, now: Instant, into effects: inout Effects
  ) throws(DecodeError) {
    let slice = try Slice(sender: links[slot].peer, limit: links.slicedLimit, from: &cursor)
    guard slice.header.origin != identity.value else {
      counters.fragmentsUnwanted &+= 1
      return
    }
    guard let index = broadcasts.assemble(slice, from: slot, links, now: now, counters: &counters) else {
      return
    }
    // A short message that was cut to fill a frame is no transfer.
    let isReported: Bool = effects.reportsLongMessages && slice.length > configuration.payloadLimit
    guard let encoded = broadcasts.partials.encoded(index) else {
      if isReported { reportProgress(after: slice, in: index, into: &effects) }
      return
    }
    let name = (slice.header.origin, slice.header.first)
    let payload: UnsafeRawBufferPointer = UnsafeRawBufferPointer(rebasing: encoded.suffix(slice.length))
    let isCancelled: Bool = transfers.isLost(TransferID(origin: MemberID(name.0), sequence: name.1))
    if isCancelled {
      receiveCancelled(slice.header, prefix, payload, from: slot, now: now, into: &effects)
    } else {
      var message = Cursor(RawSpan(_unsafeBytes: encoded))
      try receiveGossip(slice.header, prefix, from: slot, payloads: &message, now: now, into: &effects)
    }
    guard broadcasts.streams.hasTaken(name) else { return broadcasts.partials.reopen(index) }
    if isReported, !isCancelled { reportCompletion(slice.header, payload, into: &effects) }
    broadcasts.partials.remove(index)
    if !transfers.occupied.isEmpty { transfers.dropUnannounced(name) }
  }

  private func reportCompletion(
    _ header: GossipHeader, _ payload: UnsafeRawBufferPointer, into effects: inout Effects
  ) {
    let long = LongPayload(
      payload, sequence: header.first, isTagged: header.isTagged, payloadLimit: configuration.payloadLimit)
    let id = TransferID(origin: MemberID(header.origin), sequence: header.first)
    if let long { effects.transfers.append(.completed(id, bytes: long.body.count)) }
  }
}
