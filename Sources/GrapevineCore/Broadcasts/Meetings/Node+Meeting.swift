// Two clusters that an operator makes one. Each is a newcomer to the other: what the other has sent before is history.
//
// Both ends of the first link broadcast their side. A member that finds its own run in one side takes the numbers of the other as
// starts. Every other member, and every message above those numbers, is treated as usual: the message is delivered or reported.
//
// The numbers should arrive before the messages. So a neighbour hears of no unknown stream until it has confirmed a part, and a member
// that has a part adds no reliable stream until it has all. Both waits end after a time, and the messages then arrive without marks.

extension Node {
  /// The longest wait. Chosen here: as long as for a missing message, for each of the two sides.
  private var meetingTimeout: Nanoseconds { 2 * configuration.gapPatience.asNanoseconds }

  private var canMeet: Bool { membership.isEnabled && lifecycle == .connected }

  /// Begins a meeting if a new link leads to a stranger that this node was told to join. A member that is listed, also as failed, is
  /// no stranger.
  ///
  /// A second link may lead to the same cluster, whose messages since the first one are no history. So a node has one meeting at a time.
  mutating func announceMeeting(on slot: Int, now: Instant) {
    guard meetings.take(links[slot].endpoint), canMeet,
      membership.table.place(ofAnyRun: links[slot].peer) == nil,
      !membership.hasMember(at: links[slot].endpoint),
      !meetings.isAwaited(now: now)
    else { return }
    broadcastSide(on: slot, isInvited: false, now: now)
  }

  /// Broadcasts this cluster as it was when a link was established.
  ///
  /// - Parameter isInvited: Whether the other end has begun the meeting, so that the link is older.
  private mutating func broadcastSide(on slot: Int, isInvited: Bool, now: Instant) {
    // With the ids: two members that have both restarted know only each other's earlier runs. They are inverted so that only those of
    // the two ends can match, since other members of both clusters may have had one address.
    let mask: UInt64 = isInvited ? .max : 0
    var runs: Set<UInt64> = [identity.value, membership.own.id ^ mask]
    for place in 1..<membership.table.placesUsed {
      let member: MemberEntry = membership.table[place]
      if !member.isFree, member.run != 0, member.listedAt < links[slot].upSince {
        runs.formUnion([member.run, member.id ^ ~mask])
      }
    }
    var numbers: [UInt64: UInt64] = [:]
    for origin in broadcasts.streams.dropped.announced {
      numbers[origin] = broadcasts.streams.rememberedFloor(origin, .reliable)
    }
    for place in 0..<broadcasts.streams.placesUsed where broadcasts.streams[place].level == .reliable {
      let origin: UInt64 = broadcasts.streams[place].origin
      guard origin != 0, broadcasts.streams.highestKnown(of: origin) > 0 else { continue }
      numbers[origin] =
        isInvited
        ? broadcasts.streams.starts.number(of: place, on: slot) : broadcasts.streams.highestKnown(of: origin)
    }
    broadcast(
      MeetingSide(end: identity.value, partner: links[slot].peer, runs: runs, numbers: numbers), now: now)
  }

  private mutating func broadcast(_ side: MeetingSide, now: Instant) {
    let name: MessageName = (identity.value, lane.broadcasts.nextSequence + UInt64(meetings.unsent.count))
    meetings.add(side, named: name, until: now + meetingTimeout, now: now)
    meetings.unsent += side.parts(limit: configuration.payloadLimit)
  }

  /// Handles MEETING, and answers it at the other end of the link.
  mutating func onMeeting(
    _ payload: UnsafeRawBufferPointer, _ run: borrowing GossipRun, age: Nanoseconds, now: Instant
  ) {
    var cursor: Cursor = Cursor(RawSpan(_unsafeBytes: UnsafeRawBufferPointer(rebasing: payload[2...])))
    guard let part = try? MeetingSide(end: run.header.origin, from: &cursor) else {
      counters.droppedInvalid &+= 1
      return
    }
    let isFirst: Bool = !meetings.hasSide(of: part.end, partner: part.partner)
    let until: Instant = now + (meetingTimeout - min(age, meetingTimeout))
    meetings.add(part, named: (part.end, run.sequence), until: until, now: now)
    if isFirst, part.partner == identity.value, now < until,
      !meetings.hasSide(of: identity.value, partner: part.end)
    {
      if canMeet, let slot = links.up.first(where: { links[$0].peer == part.end }) {
        broadcastSide(on: slot, isInvited: true, now: now)
      } else {
        // A side with the partner's own run is no stranger, and ends all waits.
        broadcast(
          MeetingSide(end: identity.value, partner: part.end, runs: [part.end], numbers: [:]), now: now)
      }
    }
    settleMeetings(now: now)
  }

  /// Sends the parts that wait, and ends the waits that are over.
  @inline(never)
  mutating func advanceMeetings(now: Instant) {
    while let part = meetings.unsent.first,
      part.withUnsafeBytes({ (try? broadcast(system: $0, now: now)) != nil })
    {
      meetings.unsent.removeFirst()
    }
    meetings.expire(now: now)
    settleMeetings(now: now)
  }

  /// Takes the numbers of complete meetings, and decides who hears of which streams.
  private mutating func settleMeetings(now: Instant) {
    while let (first, second) = meetings.takeComplete() {
      guard first.isStranger(to: second) else { continue }
      if first.runs.contains(identity.value) { takeStarts(of: second, now: now) }
      if second.runs.contains(identity.value) { takeStarts(of: first, now: now) }
    }
    broadcasts.past.awaitsMeeting = meetings.isAwaited(now: now)
    var unaware: SlotSet = []
    if let name = meetings.herald?.name, let place = lane.broadcasts.streams.place(of: name.origin, .reliable)
    {
      for slot in links.up {
        if lane.broadcasts.streams[place, on: slot].floor < name.sequence { unaware.insert(slot) }
      }
    }
    for slot in (broadcasts.past.unaware - unaware) & links.up { broadcasts.resendUnsettled(slot, now: now) }
    broadcasts.past.unaware = unaware
  }

  private mutating func takeStarts(of side: MeetingSide, now: Instant) {
    broadcasts.past.hasMet = true
    if beginsAtStarts { history.didMeet(now: now) }
    for (origin, number) in side.numbers.sorted(by: { $0.key < $1.key }) where number > 0 {
      guard origin != identity.value else { continue }
      let place: Int? =
        broadcasts.streams.find(origin, .reliable) ?? broadcasts.resumeStream(origin, .reliable, now: now)
      broadcasts.streams.raiseStart(ofEvicted: origin, to: number)
      // Neighbours answer with the messages that they have.
      if let place { broadcasts.announce(place, links, now: now) }
    }
  }
}
