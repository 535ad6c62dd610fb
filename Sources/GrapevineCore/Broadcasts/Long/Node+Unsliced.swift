// Long messages for a neighbour whose log is too small to accept them in slices.
//
// Such a neighbour gets the message as a transfer. The announcement has the message's number, so a member
// that receives both forms delivers one. The push waits for room among the transfers, and so the sender does.

extension Node {
  /// Writes the announcement for a long entry, and begins its transfer to the neighbour.
  ///
  /// - Returns: Whether there was room for both.
  mutating func writeAnnouncement(
    of name: (sequence: UInt64, place: Int), on slot: Int, to writer: inout Writer, now: Instant
  ) -> Bool {
    guard var message = broadcasts.message(name.sequence, of: name.place), let long = longPayload(message),
      writer.remaining >= Broadcasts.singleOverhead + long.head.count + Announcement.byteCount,
      let announcement = offer(message, to: slot, now: now)
    else { return false }
    var payload = Array(long.head)
    if !payload.isEmpty { payload[1] |= OrderedMessage.tagBit }
    announcement.withPayload { payload += $0 }
    counters.copiesSent &+= 1
    return payload.withUnsafeBytes { payload in
      (message.payload, message.entry.isTagged) = (payload, true)
      return broadcasts.writeSingle(message, on: slot, to: &writer, links, now: now)
    }
  }

  /// Returns the long entry that a transfer stands for: a neighbour may have its announcement from a third member.
  func longEntry(for head: TransferHead) -> LoggedMessage? {
    guard let place = broadcasts.streams.place(of: head.origin, .reliable),
      let message = broadcasts.message(broadcasts.streams.sequence(head.number, of: head.origin), of: place),
      longPayload(message)?.body.count == Int(head.length), head.unit == transfers.unit,
      message.entry.length > configuration.payloadLimit
    else { return nil }
    return message
  }

  /// Begins the transfer of a long entry to a neighbour.
  ///
  /// - Returns: Its announcement; nil when there is no room.
  mutating func offer(_ message: LoggedMessage, to slot: Int, now: Instant) -> Announcement? {
    guard let long = longPayload(message) else { return nil }
    let name: MessageName = (broadcasts.streams[Int(message.entry.stream)].origin, message.entry.sequence)
    return transfers.offer(long.body, name, isTagged: long.isTagged, to: slot, routes, now: now)
  }

  private func longPayload(_ message: LoggedMessage) -> LongPayload? {
    LongPayload(
      message.payload, sequence: message.entry.sequence, isTagged: message.entry.isTagged,
      payloadLimit: configuration.payloadLimit)
  }
}
