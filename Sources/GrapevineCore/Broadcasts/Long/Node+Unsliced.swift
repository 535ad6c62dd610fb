// Long messages for neighbours that accept no slices of their length: members of 0.3.0 and before, and those with a small
// log.
//
// Such a neighbour gets the message as it always did, as a transfer. The announcement has the message's number, so a member
// that receives both forms delivers one. The push waits for room among the transfers, and so the sender does.

extension Node {
  /// Writes the announcement for a long entry, and begins its transfer to the neighbour.
  ///
  /// - Returns: Whether there was room for both.
  mutating func writeAnnouncement(of index: UInt64, on slot: Int, to writer: inout Writer, now: Instant)
    -> Bool
  {
    guard let long = longPayload(index),
      writer.remaining >= Broadcasts.singleOverhead + long.head.count + Announcement.byteCount,
      let announcement = offer(long, of: index, to: slot, now: now)
    else { return false }
    var payload = Array(long.head)
    if !payload.isEmpty { payload[1] |= OrderedMessage.tagBit }
    announcement.withPayload { payload += $0 }
    counters.copiesSent &+= 1
    return payload.withUnsafeBytes {
      broadcasts.writeSingle(
        index, as: $0, isTagged: true, hops: broadcasts.log[index].hops, on: slot, to: &writer, links,
        now: now)
    }
  }

  /// Returns the index of the long entry that a transfer stands for: a neighbour may have its announcement from a third
  /// member.
  func longEntry(for head: TransferHead) -> UInt64? {
    guard let place = broadcasts.streams.place(of: head.origin, .reliable),
      let index = broadcasts.log.find(
        stream: place, sequence: broadcasts.streams.sequence(head.number, of: head.origin)),
      longPayload(index)?.body.count == Int(head.length), head.unit == transfers.unit,
      broadcasts.log[index].length > configuration.payloadLimit
    else { return nil }
    return index
  }

  /// Begins the transfer of a long entry to a neighbour that asked for it, if there is room.
  mutating func offer(_ index: UInt64, to slot: Int, now: Instant) {
    if let long = longPayload(index) { _ = offer(long, of: index, to: slot, now: now) }
  }

  private mutating func offer(_ long: LongPayload, of index: UInt64, to slot: Int, now: Instant)
    -> Announcement?
  {
    let entry = broadcasts.log[index]
    return transfers.offer(
      long.body, (broadcasts.streams[Int(entry.stream)].origin, entry.sequence), isTagged: long.isTagged,
      to: slot, routes, now: now)
  }

  private func longPayload(_ index: UInt64) -> LongPayload? {
    let entry = broadcasts.log[index]
    return LongPayload(
      broadcasts.log.payload(of: entry), sequence: entry.sequence, isTagged: entry.isTagged,
      payloadLimit: configuration.payloadLimit)
  }
}
