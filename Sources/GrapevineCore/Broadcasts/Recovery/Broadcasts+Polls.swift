// Sends polls about missing messages, and answers those of neighbours; see `GapPolls`.

// Asking.
extension Broadcasts {
  /// Writes the questions and answers that wait for a link, as many as fit.
  @inline(never)
  mutating func writePolls(_ slot: Int, to writer: inout Writer) {
    while writer.remaining >= Self.requestRoom, let message = recovery.takePoll(for: slot) {
      switch message {
      case .answer(let answer): answer.write(to: &writer)
      case .question(let origin):
        if let place = streams.find(origin, .reliable) { writeQuestion(about: place, to: &writer) }
      }
    }
  }

  /// Writes the first missing ranges of a stream. Unlike a request, a question reaches beyond the window.
  private func writeQuestion(about place: Int, to writer: inout Writer) {
    let stream: Stream = streams[place]
    writer.write(MessageKind.lowestWanted)
    writer.write(stream.origin)
    writer.writeVariable(stream.floor)
    let countAt: Int = writer.count
    writer.write(UInt8(0))
    var (position, ranges): (UInt64, UInt8) = (stream.floor, 0)
    while ranges < UInt8(DigestEntry.rangesLimit), writer.remaining >= 2 * DigestEntry.rangeLimit,
      var range = streams.windows.nextRange(
        held: false, after: position, through: stream.knownHigh, in: stream, at: place)
    {
      if range.last == stream.floor &+ streams.windows.width {
        range.last = min(stream.knownHigh, stream.floor &+ UInt64(UInt32.max))
      }
      range.write(after: &position, to: &writer)
      ranges += 1
    }
    writer.overwrite(at: countAt, with: ranges)
  }
}

// Answering.
extension Broadcasts {
  /// Handles LOWEST?.
  ///
  /// - Parameter isCopying: Whether this node is fetching a copy of the history.
  mutating func onQuestion(
    from slot: Int, _ cursor: inout Cursor, isCopying: Bool, _ links: borrowing Links, now: Instant
  ) throws(DecodeError) {
    let head: RequestHead = try RequestHead(from: &cursor)
    var position: UInt64 = head.floor
    var found: PollAnswer?
    let place: Int? = streams.find(head.origin, .reliable)
    for _ in 0..<head.ranges {
      let range: SequenceRange = try SequenceRange(after: &position, from: &cursor)
      guard found == nil, let place else { continue }
      let expected: UInt64? = firstExpected(of: place, in: range, isCopying: isCopying, links, now: now)
      if let kept = store.firstKept(of: place, in: range, streams), kept.first <= expected ?? .max {
        found = PollAnswer(origin: head.origin, lacked: kept.first - 1, count: kept.last - kept.first + 1)
      } else if let expected {
        found = PollAnswer(origin: head.origin, lacked: expected - 1)
      }
    }
    recovery.reply(found ?? PollAnswer(origin: head.origin, lacked: position), on: slot)
    digests.hasten(slot, to: now)
  }

  /// Returns the first message in a range that a neighbour offers, and that this node is fetching.
  private func firstExpected(
    of place: Int, in range: SequenceRange, isCopying: Bool, _ links: borrowing Links, now: Instant
  ) -> UInt64? {
    let stream: Stream = streams[place]
    // A member that has stalled holds nobody up. Chosen here: time for a gap of its own, and as long for the messages behind that.
    let patience: Nanoseconds = 2 * links.configuration.gapPatience.asNanoseconds
    // A slow link may take longer than that for the requested messages behind a hole.
    let progressAt: Instant = max(recovery[place].missingSince, recovery[place].lastRequest.answeredAt)
    var first: UInt64?
    for slot in links.up {
      // The time without this link, as in a partition, is no stall.
      let since: Instant = max(progressAt, links[slot].upSince)
      let isFetching: Bool = recovery[place].isIncomplete && now.since(since) < patience
      if let next = recovery.firstFetched(of: place, in: range, from: slot, streams) {
        first = min(first ?? .max, next)
      }
      let theirs: LinkProgress = streams[place, on: slot]
      let offered: UInt64 = max(range.first, theirs.low)
      let isCopied: Bool = isCopying && offered <= store[place].departed.unkeptHigh
      guard isCopied || isFetching else { continue }
      let next: UInt64 = isCopied ? offered : max(offered, stream.floor &+ 1, store[place].droppedHigh &+ 1)
      // A neighbour with an earlier hole may have the message behind that hole. Only our requests and polls will show that.
      // If it merely expects the message, it may be expecting it from this node.
      let isDenied: Bool = recovery.polls.received(for: place, on: slot)?.answer.lacks(next) ?? false
      let isHopeful: Bool =
        !isCopied && !isDenied && theirs.floor &+ 1 < next
        && recovery[place].requests.count < Recovery.fruitlessLimit
      if next <= min(range.last, isHopeful ? theirs.high : theirs.floor) { first = min(first ?? .max, next) }
    }
    return first
  }
}
