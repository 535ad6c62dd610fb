// Sends and receives the frames of the system lane.

// Sending.
extension Node {
  /// Broadcasts a message between nodes, which begins with the empty tag.
  mutating func broadcast(system payload: UnsafeRawBufferPointer, now: Instant) throws(BroadcastError) {
    guard payload.count <= configuration.payloadLimit else {
      throw .tooLarge(limit: configuration.payloadLimit)
    }
    guard !offerToLane(payload, now: now) else { return }
    lane.turn.didRefuseOther()
    throw .wouldBlock
  }

  /// Broadcasts a message that fits into a datagram, and returns whether the lane had room for it.
  mutating func offerToLane(_ payload: UnsafeRawBufferPointer, now: Instant) -> Bool {
    lane.wake()
    let sequence: UInt64? = try? lane.broadcasts.broadcast(
      payload, level: .reliable, isTagged: true, links, now: now, counters: &counters)
    return sequence != nil
  }

  /// Writes a frame of the lane, if it has the turn.
  ///
  /// - Returns: Whether a frame was written.
  @inline(never)
  mutating func writeLaneFrame(_ slot: Int, _ all: Agenda, now: Instant, into effects: inout Effects) -> Bool
  {
    let agenda = lane.takeTurn(on: slot, all)
    guard !agenda.isEmpty else { return false }
    var writer = beginFrame(slot, in: effects)
    writer.write(MessageKind.lane)
    let start = writer.count
    var isRequest = false
    if agenda.has(.systemControl) { lane.broadcasts.tree.write(slot, to: &writer, counters: &counters) }
    if lane.broadcasts.digests.dueAt(slot) <= now {
      isRequest = lane.broadcasts.writeRequests(slot, to: &writer, links, now: now, counters: &counters)
      lane.broadcasts.writeDigest(slot, to: &writer, links, now: now)
    }
    let messagesStart: Int = writer.count
    let hasMessages = agenda.has(.systemMessages) && writeLaneMessages(slot, to: &writer, now: now)
    // Only long values are compressed. The lengths of short messages would reveal too much of their content.
    let isBulky: Bool =
      compression.links.contains(slot)
      && (try? hasLongValue(in: writer.written(from: messagesStart))) == true
    if lane.broadcasts.digests.isHalfDue(slot, now: now) {
      lane.broadcasts.writeDigest(slot, to: &writer, links, now: now)
    }
    if writer.count == start { writer.truncate(to: start - 1) }
    guard writer.count > Frame.linkHeader else {
      // The requested messages have left the log.
      if agenda.has(.systemMessages) { lane.broadcasts.pushes.dropRepairs(on: slot) }
      return false
    }
    let elicits = isRequest || hasMessages
    let hasProbe = elicits && addProbe(slot, isRequest: isRequest, to: &writer, now: now)
    if isBulky { compression.compress(slot, &writer, counters: &counters) }
    finishFrame(slot, &writer, eliciting: elicits, hasProbe: hasProbe, now: now, into: &effects)
    return true
  }

  /// Writes requested messages and pushes, and returns whether there were any.
  private mutating func writeLaneMessages(_ slot: Int, to writer: inout Writer, now: Instant) -> Bool {
    let repaired = lane.broadcasts.writeRepairs(slot, to: &writer, links, now: now, counters: &counters).count
    let limit = configuration.messagesPerDatagram - repaired
    let pushed = lane.broadcasts.writePushes(
      slot, limit: limit, to: &writer, links, now: now, counters: &counters)
    if pushed.count > 0 { lane.broadcasts.digests.didPush(on: slot, now: now) }
    return repaired + pushed.count > 0
  }
}

// Receiving.
extension Node {
  /// Handles the rest of a frame, behind LANE.
  ///
  /// - Returns: Whether it calls for an acknowledgement.
  mutating func onLane(_ slot: Int, from cursor: inout Cursor, now: Instant, into effects: inout Effects)
    throws(DecodeError) -> Bool
  {
    lane.wake()
    var (elicits, prefix) = (false, GossipPrefix())
    while cursor.remaining > 0 {
      let kind = try cursor.read(UInt8.self)
      if kind & MessageKind.gossip != 0 {
        let header = try GossipHeader(kind: kind, sender: links[slot].peer, from: &cursor)
        try receiveOnLane(header, prefix, from: slot, payloads: &cursor, now: now, into: &effects)
        (elicits, prefix) = (true, GossipPrefix())
      } else if kind == MessageKind.age {
        _ = try prefix.read(kind, from: &cursor)
      } else if kind == MessageKind.digest || kind == MessageKind.digestAsking {
        try lane.broadcasts.onDigest(
          asking: kind == MessageKind.digestAsking, from: slot, entries: &cursor, links, now: now,
          counters: &counters)
      } else if kind == MessageKind.probe {
        links[slot].received.acknowledgeProbe(now: now)
      } else if try lane.broadcasts.onControl(kind, from: slot, &cursor, links, now: now, counters: &counters)
      {
        elicits = true
      }
    }
    return elicits
  }

  private mutating func receiveOnLane(
    _ header: GossipHeader, _ prefix: GossipPrefix, from slot: Int, payloads cursor: inout Cursor,
    now: Instant,
    into effects: inout Effects
  ) throws(DecodeError) {
    guard header.level == .reliable, header.isTagged else { throw .outOfRange }
    guard var run = lane.broadcasts.begin(header, prefix, from: slot, links, now: now, counters: &counters)
    else {
      return try lane.broadcasts.skip(
        header, from: slot, payloads: &cursor, links, now: now, counters: &counters)
    }
    defer { lane.broadcasts.settle(run, links, now: now) }
    while run.sequence <= run.last {
      let payload = try cursor.readBytes(try cursor.readVariable(in: 2...UInt64(configuration.payloadLimit)))
      guard payload[0] == 0 else { throw .outOfRange }
      if lane.broadcasts.isNew(payload, run, links, now: now, counters: &counters) {
        if handOnNodeMessage(payload, run, now: now, into: &effects) {
          lane.broadcasts.accept(payload, &run, links, now: now, counters: &counters)
        } else {
          counters.deferred &+= 1
        }
      }
      run.sequence &+= 1
    }
    lane.broadcasts.finish(run, links, now: now)
  }
}

// Time.
extension Node {
  /// Resends digests, and requests missing messages. Tuples that nobody can resend are found by comparing the maps.
  @inline(never)
  mutating func advanceLane(now: Instant, into effects: inout Effects) {
    lane.broadcasts.streams.reserve(members: membership.table.livingCount)
    if now >= lane.broadcasts.nextDeadline {
      _ = lane.broadcasts.resendDigests(on: links.up, now: now, into: &effects)
      lane.broadcasts.releaseWithheld(links, now: now)
      if now >= lane.broadcasts.recovery.deadline { repairLane(now: now) }
    }
    lane.rest(links)
  }

  private mutating func repairLane(now: Instant) {
    lane.broadcasts.recovery.beginChecks()
    // The loss of these messages is no gap, and a node that has just joined does not wait for them.
    var (position, gaps): (Int, [Event]) = (0, [])
    while position < lane.broadcasts.recovery.incompleteCount {
      let lost = lane.broadcasts.repair(
        &position, isHasty: isJustConnected(now: now), links, now: now, into: &gaps)
      if lost != nil, tuples.isEnabled { tuples.askOthers(except: nil, up: links.up, now: now) }
    }
  }

  /// Whether the neighbours have this node's messages of the lane, and members that stay have those of all.
  ///
  /// - Parameter heirs: The links to members that stay; nil when there is nobody.
  func isLaneHandedOver(heirs: SlotSet?) -> Bool {
    tuples.outbox.isEmpty && lane.broadcasts.isHandedOver(to: links.up)
      && heirs.map { lane.broadcasts.isInherited(by: $0, needsMessages: false) } ?? true
  }
}
