// Input: arriving datagrams.

extension Node {
  /// Handles one datagram. A malformed one is counted, and nothing else happens.
  ///
  /// - Parameters:
  ///   - datagram: Its bytes, as received.
  ///   - source: Its source address.
  package mutating func receive(
    _ datagram: RawSpan, from source: Endpoint, now: Instant, into effects: inout Effects
  ) {
    counters.datagramsReceived &+= 1
    counters.bytesReceived &+= UInt64(datagram.byteCount)
    guard lifecycle != .destroyed, lifecycle != .initialized, lifecycle != .disconnected else { return }
    guard datagram.byteCount > Frame.openHeader else {
      counters.droppedMalformed &+= 1
      return
    }
    // A transport that passes long datagrams on does so whatever their source.
    let isLong: Bool = datagram.byteCount > Frame.longest && !configuration.host.endpoints.isEmpty
    guard
      !isLong || configuration.host.has(source) && datagram.unsafeLoadUnaligned(as: UInt8.self) == Frame.link
    else {
      counters.droppedOversized &+= 1
      return
    }
    let isRelaying: Bool = beginRelayStep(&effects)
    defer { if isRelaying { endRelayStep(&effects, now: now) } }
    switch datagram.unsafeLoadUnaligned(fromUncheckedByteOffset: 0, as: UInt8.self) {
    case Frame.link: receiveLinkFrame(datagram, from: source, now: now, into: &effects)
    case Frame.open: receiveOpenFrame(datagram, from: source, now: now, into: &effects)
    case Frame.member: receiveMemberFrame(datagram, from: source, now: now, into: &effects)
    case Frame.direct: receiveDirectFrame(datagram, from: source, now: now, into: &effects)
    default:
      if !onStranger(datagram, from: source, now: now, into: &effects) { counters.droppedMalformed &+= 1 }
    }
  }

  /// Counts a datagram that the driver received only in part, because it was longer than any of ours.
  package mutating func receiveTruncated() {
    counters.datagramsReceived &+= 1
    counters.droppedOversized &+= 1
  }

  private mutating func receiveLinkFrame(
    _ datagram: RawSpan, from source: Endpoint, now: Instant, into effects: inout Effects
  ) {
    guard let slot = links.slot(of: source) ?? links.strayLink(datagram, from: source, now: now),
      links[slot].phase == .up
    else {
      counters.droppedUnlinked &+= 1
      if links.reach.greetAt != .never { greetReturner(at: source, now: now) }
      return
    }
    guard datagram.byteCount >= Frame.linkHeader,
      Frame.isIntact(datagram, key: links[slot].receiveKey, isOnHost: !configuration.host.endpoints.isEmpty)
    else {
      counters.droppedChecksum &+= 1
      return
    }
    membership.didHear(slot, now: now)
    var cursor = Cursor(datagram)
    var elicits = false
    do throws(DecodeError) {
      _ = try cursor.readBytes(UInt64(Frame.openHeader))
      let number = try cursor.read(UInt16.self)
      if links[slot].received.leavesHole(number) { reportHole(slot, now: now) }
      links[slot].didReceive(number: number, now: now)
      links[slot].load.add(bytes: datagram.byteCount)
      var prefix = GossipPrefix()
      while cursor.remaining > 0, links[slot].phase == .up {
        if try onMessage(slot, &prefix, from: &cursor, now: now, into: &effects) { elicits = true }
      }
    } catch {
      counters.droppedInvalid &+= 1
    }
    settleLarge(into: &effects, now: now)
    if links[slot].endpoint != source, links[slot].phase == .up,
      links.follow(slot, to: source, now: now, counters: &counters, into: &effects)
    {
      membership.didMove(slot, &links, now: now, counters: &counters, into: &effects)
    }
    if elicits {
      let isLong: Bool = datagram.byteCount > ReceivedFrames.longFrame
      links[slot].received.acknowledge(after: acknowledgeDelay(now: now), isLong: isLong, now: now)
      if links.window.isSurveyDue(now: now) { surveyLinks(now: now, into: &effects) }
    }
    // A digest that is due anyway travels with an acknowledgement that is.
    if links[slot].received.acknowledgeAt <= now, broadcasts.digests.dueAt(slot) != .never {
      broadcasts.digests.hasten(slot, to: now)
    }
    applyViewChanges(now: now, into: &effects)
  }

  /// Acknowledges the frame behind a hole at once, as QUIC does (RFC 9000 §13.2.1). The other end answers with a digest.
  @inline(never)
  private mutating func reportHole(_ slot: Int, now: Instant) {
    let isDueOnLane: Bool = lane.broadcasts.digests.takeHole(on: slot, now: now)
    if broadcasts.digests.takeHole(on: slot, now: now) || isDueOnLane {
      links[slot].received.acknowledgeProbe(now: now)
    }
  }

  @inline(__always)
  mutating func onAcknowledge(
    _ slot: Int, from cursor: inout Cursor, now: Instant, into effects: inout Effects
  ) throws(DecodeError) {
    let highest = try cursor.read(UInt16.self)
    let count = try cursor.read(UInt16.self)
    let sharers = links.sharers(with: slot, now: now)
    let findings = links[slot].onAcknowledge(highest: highest, count: count, sharers: sharers, now: now)
    tuples.follow(links[slot].path, on: slot)
    if findings.isMeasured { didMeasure(slot, now: now) }
    if findings.hasSample, links.reach.allowsOneHop {
      broadcasts.oneHop.queue.didMeasure(links[slot].path, on: slot, now: now)
      lane.broadcasts.oneHop.queue.didMeasure(links[slot].path, on: slot, now: now)
    }
    if findings.hasHole {
      broadcasts.didLoseFrame(on: slot, now: now)
      if lane.isAwake { lane.broadcasts.didLoseFrame(on: slot, now: now) }
    }
    // After long frames of one host, the link returns to datagrams by itself.
    if let length = findings.tooLong, length <= configuration.datagramLimit {
      var notice = Notice(.datagramsTooLong, endpoint: links[slot].endpoint)
      notice.count = length + configuration.datagramOverhead
      effects.add(notice)
    }
  }

  /// Passes the last round trip to a neighbour on to the list of members and the coordinates.
  private mutating func didMeasure(_ slot: Int, now: Instant) {
    let sample = links[slot].path.roundTrip.latest
    membership.didMeasure(sample, toRun: links[slot].peer)
    measured(sample, toRun: links[slot].peer, now: now)
  }

  /// How long a neighbour's frame waits for others that are acknowledged with it. Fragments of large messages are paced by
  /// acknowledgements, so these do not wait for long.
  @inline(__always)
  private func acknowledgeDelay(now: Instant) -> Nanoseconds {
    transfers.occupied.isEmpty && history.download == nil
      ? max(
        broadcasts.digests.pace.acknowledgeDelay(now: now),
        lane.isAwake ? lane.broadcasts.digests.pace.acknowledgeDelay(now: now) : 0) : links.acknowledgeDelay
  }

  /// Reads and handles one message of a link frame.
  ///
  /// - Returns: Whether it calls for an acknowledgement.
  @inline(__always)
  mutating func onMessage(
    _ slot: Int, _ prefix: inout GossipPrefix, from cursor: inout Cursor, now: Instant,
    into effects: inout Effects
  ) throws(DecodeError) -> Bool {
    let kind = try cursor.read(UInt8.self)
    guard kind & MessageKind.gossip != 0 else {
      if try prefix.read(kind, from: &cursor) { return false }
      guard kind == MessageKind.slice else {
        return try onControl(kind, slot, from: &cursor, now: now, into: &effects)
      }
      try receiveSlice(prefix.unhurried, from: slot, &cursor, now: now, into: &effects)
      prefix = GossipPrefix()
      return true
    }
    let header = try GossipHeader(kind: kind, sender: links[slot].peer, from: &cursor)
    try receiveGossip(header, prefix, from: slot, payloads: &cursor, now: now, into: &effects)
    if !broadcasts.partials.isEmpty { broadcasts.removePartials(of: header) }
    prefix = GossipPrefix()
    return true
  }

  private mutating func receiveMemberFrame(
    _ datagram: RawSpan, from source: Endpoint, now: Instant, into effects: inout Effects
  ) {
    guard source.isUsable, membership.isIntact(datagram, links) else {
      counters.droppedChecksum &+= 1
      return
    }
    var cursor = Cursor(datagram)
    do throws(DecodeError) {
      try membership.onFrame(&cursor, from: source, now: now, counters: &counters, into: &effects)
    } catch {
      counters.droppedInvalid &+= 1
    }
    if let answer = membership.prober.takeAnswer() { measured(answer.roundTrip, toRun: answer.run, now: now) }
  }

  private mutating func receiveOpenFrame(
    _ datagram: RawSpan, from source: Endpoint, now: Instant, into effects: inout Effects
  ) {
    guard source.isUsable, links.isOfCluster(datagram) else {
      if !onStranger(datagram, from: source, now: now, into: &effects) { counters.droppedChecksum &+= 1 }
      return
    }
    var cursor = Cursor(datagram)
    do throws(DecodeError) {
      _ = try cursor.readBytes(UInt64(Frame.openHeader))
      try onHandshake(try cursor.read(UInt8.self), from: source, &cursor, now: now, into: &effects)
    } catch {
      counters.droppedInvalid &+= 1
    }
    applyViewChanges(now: now, into: &effects)
  }

  private mutating func onHandshake(
    _ kind: UInt8, from source: Endpoint, _ cursor: inout Cursor, now: Instant, into effects: inout Effects
  ) throws(DecodeError) {
    switch kind {
    case MessageKind.hello:
      let hello = try Hello(from: &cursor)
      if hello.sender == identity.value {
        counters.droppedOwn &+= 1
        if let contact = links.onOwnHello(hello), isOwn(contact, seenAs: source) {
          links.contacts.remove(contact)
        }
      } else {
        let affiliation: Affiliation? = membership.affiliation(
          for: hello, from: source, links.contacts, ownRuns: order.ownRuns)
        links.onHello(
          hello, from: source, affiliation: affiliation, now: now, counters: &counters, into: &effects)
      }
    case MessageKind.challenge:
      let challenge = try Challenge(from: &cursor)
      guard !didFindSeed(challenge, at: source, now: now),
        isExpected(challenge, at: source, now: now, into: &effects),
        let slot = links.onChallenge(challenge, from: source, now: now, counters: &counters, into: &effects)
      else { return }
      broadcasts.streams.keepStarts(for: slot)
    case MessageKind.connect:
      let connect = try Connect(from: &cursor)
      guard connect.sender != identity.value else {
        counters.droppedOwn &+= 1
        return
      }
      if links.onConnect(connect, from: source, now: now, counters: &counters, into: &effects) {
        if regions.isOn {
          links.surroundings.isAskerNear = regions.isNear(run: connect.sender, membership.table)
        }
        overlay.algorithm.onConnect(
          connect, from: source, &links, now: now, counters: &counters, into: &effects)
      }
    case MessageKind.accept, MessageKind.refuse:
      let answer = try Answer(from: &cursor)
      if kind == MessageKind.accept {
        let slot = try links.onAccept(
          answer, from: source, now: now, sample: &cursor, counters: &counters, into: &effects)
        if let slot, links[slot].path.roundTrip.isMeasured { didMeasure(slot, now: now) }
      } else {
        let isOurs = try links.onRefuse(
          answer, from: source, now: now, sample: &cursor, counters: &counters, into: &effects)
        if isOurs { overlay.algorithm.linkLost(&links, now: now) }
      }
    case MessageKind.shuffleReply:
      try overlay.algorithm.onShuffleReply(&cursor, &links, now: now, counters: &counters)
    default:
      throw .unknownKind
    }
  }
}
