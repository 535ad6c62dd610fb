// Requests for missing messages: writing them, and queueing those of neighbours.

extension Broadcasts {
  /// The room that a request needs to be worth writing.
  static var requestRoom: Int { 1 + DigestEntry.headLimit + 4 * DigestEntry.rangeLimit }

  /// Writes the requests due on a link, as many as fit, and returns whether there were any.
  ///
  /// - Parameter holdRoom: Returns how many messages the hold-back buffer can accept, from a stream's first missing message on.
  ///   Its second argument says whether that message has already arrived once and was refused.
  mutating func writeRequests(
    _ slot: Int, to writer: inout Writer, _ links: borrowing Links, now: Instant, counters: inout Counters,
    holdRoom: (MessageName, Bool) -> UInt64 = { _, _ in .max }
  ) -> Bool {
    let start = writer.count
    if recovery.polls.pending.contains(slot) { writePolls(slot, to: &writer) }
    for position in 0..<recovery.incompleteCount {
      let place = recovery.place(at: position)
      guard recovery[place].isRequestDue, Int(recovery[place].requestSlot) == slot else { continue }
      guard writer.remaining >= Self.requestRoom else { break }
      let (after, repeated): (UInt64, UInt64?) = recovery.takeRequest(place, streams)
      let room =
        recovery.hasHolder(place, store, streams, links) ? roomForMissing(of: place, links, now: now) : .max
      let next: MessageName = (streams[place].origin, streams[place].floor &+ 1)
      let limit = min(
        room, holdRoom(next, recovery[place].refused == next.sequence),
        tree.requestLimit(place, from: slot, store, streams, links))
      let asksBytes = !partials.isEmpty && links[slot].slicedLimit > 0
      let end: UInt64 = repeated ?? streams[place].knownHigh
      // A message beyond the room would be deferred again, and the next request would wait for the timeout of this one.
      let reach: UInt64 = streams[place].floor &+ UInt64(streams[place].ahead) &+ min(room, end)
      let fitting: UInt64 = store.hasRoomBehindHole(in: place) ? end : min(end, reach)
      let holesThrough = asksBytes && after == 0 ? writeSlicesWanted(place, through: fitting, to: &writer) : 0
      let start: UInt64 = streams[place].settled.start
      let isHistory: Bool = store.budget != nil && streams[place].floor < start
      if isHistory, start < end, after == 0 {
        _ = writeRequest(
          place, after: start, through: end, limit: limit, omitsPartials: asksBytes, to: &writer)
      }
      let (through, isCut) = writeRequest(
        place, isHistory: isHistory, after: after, through: isHistory ? min(start, end) : end, limit: limit,
        omitsPartials: asksBytes, to: &writer)
      counters.requestsSent &+= 1
      guard repeated == nil else { continue }
      recovery.didWriteRequest(place, through: max(holesThrough, through), isCut: isCut, links, now: now)
    }
    return writer.count > start
  }

  /// Writes a request for up to `limit` whole messages.
  ///
  /// - Returns: The last number in it, and whether it has as many ranges as a request may have.
  private func writeRequest(
    _ place: Int, isHistory: Bool = false, after: UInt64, through end: UInt64, limit: UInt64,
    omitsPartials: Bool,
    to writer: inout Writer
  )
    -> (through: UInt64, isCut: Bool)
  {
    let floor = max(after, streams[place].floor)
    guard writer.remaining >= Self.requestRoom else { return (floor, false) }
    writer.write(isHistory ? MessageKind.requestEarlier : MessageKind.request)
    writer.write(streams[place].origin)
    writer.writeVariable(floor)
    let countAt = writer.count
    writer.write(UInt8(0))
    var (position, ranges, left) = (floor, UInt8(0), limit)
    while left > 0, ranges < UInt8(DigestEntry.rangesLimit), writer.remaining >= DigestEntry.rangeLimit,
      var range = missingRange(of: place, after: position, through: end, omitsPartials: omitsPartials)
    {
      let count = min(range.last &- range.first &+ 1, left)
      range.last = range.first &+ count &- 1
      left &-= count
      range.write(after: &position, to: &writer)
      ranges += 1
    }
    writer.overwrite(at: countAt, with: ranges)
    return (position, left > 0 && ranges == UInt8(DigestEntry.rangesLimit))
  }

  /// Returns the next range of missing messages; optionally only of those without any slice here.
  private func missingRange(of place: Int, after position: UInt64, through end: UInt64, omitsPartials: Bool)
    -> SequenceRange?
  {
    let (stream, origin) = (streams[place], streams[place].origin)
    var position = position
    while var range = streams.windows.nextRange(
      held: false, after: position, through: end, in: stream, at: place)
    {
      guard omitsPartials else { return range }
      while range.first <= range.last, partials.find((origin, range.first)) != nil { range.first += 1 }
      position = range.last
      guard range.first <= range.last else { continue }
      if let next = partials.first(of: origin, from: range.first) {
        range.last = min(range.last, next.sequence - 1)
      }
      return range
    }
    return nil
  }

  /// Handles a request, a part of a poll, a PRUNE, a GRAFT or ONE_HOP.
  ///
  /// - Parameter isCopying: Whether this node is fetching a copy of the history.
  /// - Returns: Whether it calls for an acknowledgement.
  mutating func onControl(
    _ kind: UInt8, from slot: Int, _ cursor: inout Cursor, isCopying: Bool = false, _ links: borrowing Links,
    now: Instant, counters: inout Counters
  ) throws(DecodeError) -> Bool {
    switch kind {
    case MessageKind.request, MessageKind.requestEarlier:
      let isHistory: Bool = kind == MessageKind.requestEarlier
      try onRequest(from: slot, isHistory: isHistory, cursor: &cursor, links, now: now, counters: &counters)
      return true
    case MessageKind.lowestWanted:
      try onQuestion(from: slot, &cursor, isCopying: isCopying, links, now: now)
      return true
    case MessageKind.lowest:
      recovery.onAnswer(try PollAnswer(from: &cursor), from: slot, store, streams, digests, links, now: now)
      return true
    case MessageKind.prune: cancelPushes(on: tree.onPrune(slot, isLastWayOut: isLastWayOut(slot), now: now))
    case MessageKind.graft:
      if !tree.isEager(slot) { didChangeTree(links, now: now) }
      cancelPushes(on: tree.onGraft(slot, now: now))
    case MessageKind.oneHop:
      tree.onMark(try OneHopMark(from: &cursor), from: slot)
    default: throw .unknownKind
    }
    return false
  }

  /// Handles a neighbour's request, and queues the requested messages up to the limit.
  private mutating func onRequest(
    from slot: Int, isHistory: Bool, cursor: inout Cursor, _ links: borrowing Links, now: Instant,
    counters: inout Counters
  ) throws(DecodeError) {
    let head: RequestHead = try RequestHead(from: &cursor)
    var position: UInt64 = head.floor
    let place = requestedStream(head.origin, from: slot, links, now: now, counters: &counters)
    if place == 0 { tree.willRepairOwn(on: slot, now: now) }
    for _ in 0..<head.ranges {
      let range = try SequenceRange(after: &position, from: &cursor)
      guard let place else { continue }
      let repair: Repair = Repair(
        stream: UInt32(place), next: range.first, last: range.last, isHistory: isHistory)
      supply(repair, to: slot, links, now: now)
    }
  }

  /// Records a request, and finds its stream, also one that was forgotten here. A neighbour that still asks for its messages
  /// then learns that they are lost, and does not ask for ever.
  mutating func requestedStream(
    _ origin: UInt64, from slot: Int, _ links: borrowing Links, now: Instant, counters: inout Counters
  ) -> Int? {
    tree.didMiss(on: slot, &digests, links, now: now)
    if let place = streams.find(origin, .reliable) { return place }
    guard origin != identity, streams.record(of: origin) != nil else { return nil }
    return place(origin, .reliable, links, now: now, counters: &counters)
  }

  /// Queues the requested messages that may be here. For dropped ones, the other end learns from our digest where the
  /// kept ones begin.
  func supply(_ wanted: Repair, to slot: Int, _ links: borrowing Links, now: Instant) {
    let place = Int(wanted.stream)
    let (low, gapHigh): (UInt64, UInt64) = (store[place].droppedHigh, store[place].departed.gapHigh)
    if wanted.next <= max(low, gapHigh) { digests.tell(place, slot, links, now: now) }
    var repair = wanted
    repair.next = store.skippingGap(from: max(wanted.next, low &+ 1), of: place)
    repair.last = min(wanted.last, streams[place].floor &+ streams.windows.width)
    if repair.next <= repair.last { pushes.queueRepair(repair, on: slot) }
  }
}
