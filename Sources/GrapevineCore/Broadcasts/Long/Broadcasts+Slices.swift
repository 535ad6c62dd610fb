// Long messages: those of the log that exceed a datagram.
//
// A long message has one number and one entry in the log, like any other. Only a link knows the difference: the sender cuts
// the entry into slices, and the receiver assembles them, requests the missing bytes, and then receives the message.

extension Configuration {
  /// Returns the longest message that travels in one datagram, in bytes.
  @inline(__always)
  package func shortLimit(topicLength: Int, order: MessageOrder) -> Int {
    topicLength == 0 && order == .unordered ? payloadLimit : orderedPayloadLimit(topicLength: topicLength)
  }

  /// The longest message that the log keeps, in bytes. Longer ones are transfers.
  ///
  /// Chosen here: a sixteenth of the log, so that a sender has five unconfirmed. Beyond 256 KiB, transfers are faster over
  /// several hops, since members forward their fragments before they have all. Rumours are single datagrams.
  package var loggedLimit: Int {
    guard let transfers, rumourRules == nil else { return payloadLimit }
    return max(payloadLimit, min(256 << 10, logBytes / 16, transfers.limit))
  }

  /// The longest payload that is accepted in slices, with its topic and dependencies; 0 when none is.
  var slicedLimit: UInt32 { loggedLimit > payloadLimit ? UInt32(loggedLimit + payloadLimit) : 0 }

  /// The bytes of long messages that are being assembled at most. Chosen here: a neighbour sends no more than a log holds.
  var partialBytes: Int { slicedLimit > 0 ? logBytes : 0 }
}

// Receiving.
extension Broadcasts {
  /// Whether a payload that exceeds a datagram of this node can be logged and forwarded.
  @inline(never)
  func acceptsLong(_ payload: UnsafeRawBufferPointer, _ run: borrowing GossipRun, _ links: borrowing Links)
    -> Bool
  {
    run.header.level == .reliable && payload.count <= links.slicedLimit
      && LongPayload(
        payload, sequence: run.sequence, isTagged: run.header.isTagged,
        payloadLimit: links.configuration.payloadLimit) != nil
  }

  /// Stores a slice.
  ///
  /// - Returns: The index of its message among `partials`, if the slice had new bytes.
  @inline(__always)
  mutating func assemble(
    _ slice: Slice, from slot: Int, _ links: borrowing Links, now: Instant, counters: inout Counters
  ) -> Int? {
    let name = (origin: slice.header.origin, sequence: slice.header.first)
    if slice.length > links.configuration.payloadLimit { counters.fragmentsReceived &+= 1 }
    guard let place = place(name.origin, .reliable, links, now: now, counters: &counters) else { return nil }
    streams.markActive(place, now: now)
    streams.didSee(name.sequence, through: name.sequence, of: place, on: slot)
    let verdict = streams.windows.judge(name.sequence, in: streams[place], at: place)
    guard verdict != .duplicate else {
      didBringAgain(slice, of: place, from: slot, links, now: now, counters: &counters)
      return nil
    }
    guard verdict == .new, let index = partial(name, length: slice.length, links, now: now) else {
      if slice.isLast { counters.deferred &+= 1 }
      recovery.expect(after: slice, isNew: false, of: place, from: slot, &streams, digests, links, now: now)
      return nil
    }
    let isNew = partials.store(slice.bytes, at: slice.offset, in: index, now: now)
    if isNew { tree.didBringSlice(now: now) }
    if !isNew, slice.length > links.configuration.payloadLimit { counters.fragmentsDuplicate &+= 1 }
    if partials.encoded(index) == nil {
      recovery.expect(after: slice, isNew: isNew, of: place, from: slot, &streams, digests, links, now: now)
    }
    return isNew ? index : nil
  }

  /// Removes the slices of short messages that were cut, and have now arrived whole.
  @inline(never)
  mutating func removePartials(of header: GossipHeader) {
    var next: UInt64 = header.first
    while let partial = partials.first(of: header.origin, from: next),
      partial.sequence &- header.first < header.count
    {
      next = partial.sequence &+ 1
      if streams.hasTaken((header.origin, partial.sequence)) { partials.remove(partial.index) }
    }
  }

  /// Finds or adds the entry of a message that is being assembled.
  @inline(__always)
  private mutating func partial(_ name: MessageName, length: Int, _ links: borrowing Links, now: Instant)
    -> Int?
  {
    if let index = partials.find(name) {
      guard partials.length(index) != length else { return index }
      partials.remove(index)
    }
    return partials.add(name, length: length, now: now)
      ?? displace(for: name, length: length, links, now: now)
  }

  @inline(never)
  private mutating func displace(for name: MessageName, length: Int, _ links: borrowing Links, now: Instant)
    -> Int?
  {
    let idle = min(now.nanoseconds, links.configuration.gapPatience.asNanoseconds)
    let (idleBefore, new) = (Instant(nanoseconds: now.nanoseconds - idle), Self.need(of: name, streams))
    while partials.evict(for: new, idleBefore: idleBefore, need: { Self.need(of: $0, streams) }) {
      if let index = partials.add(name, length: length, now: now) { return index }
    }
    return nil
  }

  private static func need(of name: MessageName, _ streams: borrowing StreamTable) -> PartialMessages.Need {
    streams.hasTaken(name) ? .none : name.sequence == streams.floor(of: name.origin) &+ 1 ? .next : .later
  }

  /// Handles a slice of a message that is here. The first one prunes its link: the two ends may stop sending the message to
  /// each other before its end.
  private mutating func didBringAgain(
    _ slice: Slice, of place: Int, from slot: Int, _ links: borrowing Links, now: Instant,
    counters: inout Counters
  ) {
    if slice.length > links.configuration.payloadLimit { counters.fragmentsDuplicate &+= 1 }
    if slice.offset == 0 {
      counters.copiesReceived &+= 1
      counters.duplicates &+= 1
    }
    if let index = store.log.find(stream: place, sequence: slice.header.first) {
      store.removeTargets(SlotSet(slot), at: index)
    }
    didBringDuplicate(slot, slice.header, parent: tree.parent(of: place), links, now: now)
  }
}

// Requests for missing bytes.
extension Broadcasts {
  /// Writes requests for the holes in a stream's partial messages, the earliest first.
  ///
  /// - Returns: The number of the last message that they cover; 0 for none.
  func writeSlicesWanted(_ place: Int, through end: UInt64, to writer: inout Writer) -> UInt64 {
    let origin = streams[place].origin
    var (last, next, left) = (UInt64(0), streams[place].floor &+ 1, SlicesWanted.rangesLimit)
    while left > 0, writer.remaining >= SlicesWanted.headLimit + SlicesWanted.rangeLimit,
      let partial = partials.first(of: origin, from: next), partial.sequence <= end
    {
      next = partial.sequence &+ 1
      guard !streams.hasTaken((origin, partial.sequence)) else { continue }
      writer.write(MessageKind.slicesWanted)
      writer.write(origin)
      writer.writeVariable(partial.sequence)
      left -= writeHoles(of: partial.index, limit: left, to: &writer)
      last = partial.sequence
    }
    return last
  }

  private func writeHoles(of index: Int, limit: Int, to writer: inout Writer) -> Int {
    let countAt = writer.count
    writer.write(UInt8(0))
    var (count, position) = (0, 0)
    while count < limit, writer.remaining >= SlicesWanted.rangeLimit,
      let hole = partials.hole(in: index, from: position)
    {
      writer.writeVariable(UInt64(hole.lowerBound - position))
      writer.writeVariable(UInt64(hole.count))
      (count, position) = (count + 1, hole.upperBound)
    }
    writer.overwrite(at: countAt, with: UInt8(truncatingIfNeeded: count))
    return count
  }

  /// Handles a request for the missing bytes of a message.
  mutating func onSlicesWanted(
    from slot: Int, cursor: inout Cursor, _ links: borrowing Links, now: Instant, counters: inout Counters
  ) throws(DecodeError) {
    let origin = try cursor.read(UInt64.self)
    let sequence = try cursor.readVariable(in: 1...UInt64.max / 2)
    let ranges = try cursor.read(UInt8.self)
    guard origin != 0, ranges <= SlicesWanted.rangesLimit else { throw .outOfRange }
    let place = requestedStream(origin, from: slot, links, now: now, counters: &counters)
    var end: UInt64 = 0
    for _ in 0..<ranges {
      let offset = end + (try cursor.readVariable(in: 0...UInt64(UInt32.max)))
      end = offset + (try cursor.readVariable(in: 1...UInt64(UInt32.max)))
      guard end < UInt32.max else { throw .outOfRange }
      guard let place else { continue }
      let repair = Repair(
        stream: UInt32(place), next: sequence, last: sequence, offset: UInt32(offset), end: UInt32(end))
      supply(repair, to: slot, links, now: now)
    }
  }
}

// Sending.
extension Broadcasts {
  /// Writes the bytes of an entry from an offset on, as many as fit.
  ///
  /// - Returns: The offset after them; nil when none fits.
  @inline(__always)
  mutating func writeSlice(
    of message: LoggedMessage, from offset: Int, to end: Int, on slot: Int, to writer: inout Writer,
    _ links: borrowing Links, now: Instant, counters: inout Counters
  ) -> Int? {
    let entry = message.entry
    let (header, age) = (header(of: entry, count: 1), age(of: entry, now: now))
    let mark: OneHopMark = mark(
      from: entry.sequence, through: entry.sequence, of: Int(entry.stream), on: slot)
    // A byte stays free for the probe that measures the round trip.
    let room =
      writer.remaining - mark.length - Self.length(ofAge: age) - (links[slot].wantsProbe(now: now) ? 1 : 0)
      - Slice.overhead(header, length: Int(entry.length), offset: offset)
    guard room > 0 else { return nil }
    let range = offset..<min(end, offset + room)
    mark.write(to: &writer)
    Self.write(age: age, to: &writer)
    Slice.write(range, of: message.payload, header, to: &writer)
    if entry.length > links.configuration.payloadLimit { counters.fragmentsSent &+= 1 }
    if entry.stream == 0 { pushes.didSendOwnSlice() }
    if range.upperBound == entry.length { counters.copiesSent &+= 1 }
    return range.upperBound
  }
}
