// Messages, questions and answers that a node sends to itself.
//
// They wait in the same queue as messages to other members, so the same limits, back pressure and timeout apply.
// They never become datagrams, because a node may be unable to reach its own advertised address.

extension DirectMessages {
  /// Whether an outgoing message is for this node.
  func isOwn(_ slot: Int) -> Bool { conversations[Int(outgoing[slot].conversation)].run == run }

  /// Delivers a due message of this node to itself, or schedules a retry if its reader has no room.
  mutating func deliverOwn(_ slot: Int, now: Instant, counters: inout Counters, into effects: inout Effects) {
    let message: Outgoing = outgoing[slot]
    let arrival = DirectArrival(
      header(of: message, oldest: message.number, now: now), id: conversations[Int(message.conversation)].id,
      run: run, now: now)
    let bytes = UnsafeRawBufferPointer(rebasing: payload(slot)[..<Int(message.length)])
    let isSettled: Bool =
      message.isLong
      ? deliverOwn(offer: bytes, arrival, now: now, counters: &counters, into: &effects)
      : deliver(arrival, bytes, now: now, counters: &counters, into: &effects)
    guard isSettled else {
      counters.deferred &+= 1
      outgoing[slot].nextAt = min(now + LongMessages.retryInterval, message.deadline)
      dueAt = min(dueAt, outgoing[slot].nextAt)
      return
    }
    counters.directSent &+= 1
    if message.isReported { effects.outcomes.append(.received(message.token)) }
    release(slot)
  }

  /// Delivers the bytes of an upload without copying them. Returns false when there is no room.
  private mutating func deliverOwn(
    offer bytes: UnsafeRawBufferPointer, _ arrival: DirectArrival, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) -> Bool {
    var cursor = Cursor(RawSpan(_unsafeBytes: bytes))
    // The upload is missing if its sender has cancelled it.
    guard let offer = try? Offer(from: &cursor), let index = long.upload(offer.upload) else { return true }
    let (body, place): ([UInt8], Int?) = (long.uploads[index].bytes, long.uploads[index].conversation)
    let head = UnsafeRawBufferPointer(start: nil, count: 0)
    guard long.hasRoom(toDownload: offer.length, from: arrival.record.run, unread: effects.direct.bodyBytes),
      deliver(arrival, head, body: body, now: now, counters: &counters, into: &effects)
    else { return false }
    // The upload of a question has no conversation, and stays for the other members that were asked.
    if let place { onFetched(offer.upload, in: place, into: &effects) }
    return true
  }
}
