// Output: writing datagrams.

extension Node {
  /// Writes the due frames of every link.
  ///
  /// - Returns: Whether more waits because the buffer is full: send its datagrams and call again.
  package mutating func flush(now: Instant, into effects: inout Effects) -> Bool {
    guard lifecycle != .destroyed else { return false }
    let first = takeTurn()
    if !broadcasts.pushes.urgent.isEmpty, flushUrgent(now: now, into: &effects) { return true }
    guard !limits.isOn else { return flushByKind(from: first, now: now, into: &effects) }
    guard !flushLinks(from: first, now: now, into: &effects) else { return true }
    let probed: SlotSet =
      broadcasts.takeProbes(links) | (lane.isAwake ? lane.broadcasts.takeProbes(links) : [])
    if !probed.isEmpty {
      for slot in probed { links[slot].watch.needsProbe = true }
      guard !flushLinks(from: first, now: now, into: &effects) else { return true }
    }
    membership.didFlush(links.up, now: now)
    guard direct.hasFrames(now: now) else { return false }
    return direct.flush(ownID: membership.own.id, now: now, counters: &counters, into: &effects)
  }

  /// Each link has its turn to be first: those from `first` on, then those below it.
  mutating func flushLinks(from first: Int, now: Instant, into effects: inout Effects) -> Bool {
    let below = SlotSet.below(first)
    let (turn, rest) = (links.up - below, links.up & below)
    guard turn.isEmpty || !flush(turn, now: now, into: &effects) else { return true }
    return !rest.isEmpty && flush(rest, now: now, into: &effects)
  }

  private mutating func flush(_ slots: SlotSet, now: Instant, into effects: inout Effects) -> Bool {
    for slot in slots {
      var inVain = 0
      while links[slot].phase == .up {
        var agenda = agenda(slot, now: now)
        if limits.isOn { agenda = restrict(agenda, slot, now: now) }
        guard !agenda.isEmpty else { break }
        guard effects.datagrams.hasRoom else { return true }
        let hasWritten = writeFrame(slot, agenda, now: now, into: &effects)
        if limits.isOn { payFrame(slot, agenda, now: now) }
        // An empty frame may result from requests for messages that have left the log. The next requested ones may still be
        // there.
        guard hasWritten || agenda.has(.records) && broadcasts.pushes.hasRepairs(slot) else { break }
        inVain = hasWritten ? 0 : inVain + 1
        if inVain == Self.lookupsInVain { broadcasts.pushes.dropRepairs(on: slot) }
      }
    }
    return false
  }

  /// Frames in a row that may stay empty for one link; its remaining requests are dropped then, and have to be sent
  /// again. Chosen here.
  private static var lookupsInVain: Int { 4 }

  /// Bytes of a datagram that news about members use while messages wait, but for one piece that is longer: the
  /// rest, and all where there is no news, is for messages. A message that does not fit into the rest has the next
  /// datagram to itself. Chosen here: a quarter.
  var newsShare: Int { configuration.datagramLimit / 4 }

  /// Begins a frame in the next datagram of the buffer, with an acknowledgement if one is pending.
  ///
  /// - Parameter length: The room that it may have, if that exceeds a datagram.
  @inline(__always)
  func beginFrame(_ slot: Int, length: Int = 0, in effects: borrowing Effects) -> Writer {
    var writer = Writer(effects.datagrams.nextDatagram(upTo: length))
    Frame.begin(Frame.link, in: &writer)
    writer.write(links[slot].sent.nextNumber)
    if links[slot].received.needsAcknowledgement { writeAcknowledgement(slot, to: &writer) }
    return writer
  }

  /// Completes a frame and queues it for the driver.
  @inline(__always)
  mutating func finishFrame(
    _ slot: Int, _ writer: inout Writer, eliciting: Bool, hasProbe: Bool, now: Instant,
    into effects: inout Effects
  ) {
    Frame.finish(&writer, key: links[slot].sendKey, isOnHost: links[slot].sent.grant.longest > 0)
    effects.datagrams.commit(length: writer.count, to: links[slot].endpoint)
    if eliciting {
      links[slot].didSend(length: writer.count, hasProbe: hasProbe, now: now)
      links[slot].watch.expectsLateReports =
        broadcasts.digests.pace.isSteady(now: now) || lane.broadcasts.digests.pace.isSteady(now: now)
      links.awaiting.insert(slot)
    } else {
      links[slot].didSendSilent(length: writer.count)
    }
    counters.datagramsSent &+= 1
    counters.bytesSent &+= UInt64(writer.count)
  }

  /// Writes requested messages, rumours and pushes, as many as fit.
  ///
  /// - Returns: The number of messages and slices written.
  @inline(__always)
  mutating func writeMessages(_ slot: Int, isLong: Bool = false, to writer: inout Writer, now: Instant) -> Int
  {
    let repaired = broadcasts.writeRepairs(slot, to: &writer, links, now: now, counters: &counters)
    var count = repaired.count
    if let name = repaired.unsliced, writeAnnouncement(of: name, on: slot, to: &writer, now: now) {
      broadcasts.pushes.didRepair(on: slot)
      count += 1
    }
    count += broadcasts.writeRumours(
      slot, limit: configuration.messagesPerDatagram - count, to: &writer, links, now: now,
      counters: &counters)
    let fills: Bool = configuration.host.sendsTrains && !isLong && !limits.isOn
    let pushed = broadcasts.writePushes(
      slot, limit: configuration.messagesPerDatagram - count, fills: fills, to: &writer, links, now: now,
      counters: &counters)
    if let name = pushed.unsliced, writeAnnouncement(of: name, on: slot, to: &writer, now: now) {
      broadcasts.didPush(on: slot)
      count += 1
    }
    if pushed.count > 0 { broadcasts.digests.didPush(on: slot, now: now) }
    return count + pushed.count
  }

  /// Adds a probe to a frame that elicits a report, if the path needs one and it fits.
  ///
  /// - Returns: Whether it did.
  @inline(__always)
  func addProbe(_ slot: Int, isRequest: Bool = false, to writer: inout Writer, now: Instant) -> Bool {
    guard writer.remaining > 0,
      links[slot].wantsProbe(now: now) || isRequest && links[slot].isUnmeasured(now: now)
    else { return false }
    writer.write(MessageKind.probe)
    return true
  }

  func writeAcknowledgement(_ slot: Int, to writer: inout Writer) {
    writer.write(MessageKind.acknowledge)
    writer.write(links[slot].received.highest)
    writer.write(links[slot].received.count)
    links[slot].received.didAcknowledge()
    if links[slot].load.grant.datagrams > 0 {
      links[slot].load.grant.write(port: configuration.host.port, to: &writer)
    }
  }

  /// Returns the slot to flush first: each has its turn.
  mutating func takeTurn() -> Int {
    nextSlot = nextSlot + 1 < links.viewSlots ? nextSlot + 1 : 0
    return nextSlot
  }
}
