// Receiving messages. `Node.receiveGossip` calls these steps for each message, and decides which part of the node
// gets it.

/// The age and the urgency of a frame's next run of messages.
struct GossipPrefix {
  /// In units of `CoarseTime`; 0 for new messages.
  private(set) var age: UInt32 = 0
  private(set) var isUrgent = false

  /// The same without urgency.
  var unhurried: GossipPrefix { GossipPrefix(age: age) }

  /// Reads a message if it is AGE or URGENT, and returns whether it was.
  @inline(__always)
  mutating func read(_ kind: UInt8, from cursor: inout Cursor) throws(DecodeError) -> Bool {
    switch kind {
    case MessageKind.age:
      age = UInt32(truncatingIfNeeded: try cursor.readVariable(in: 1...UInt64(UInt32.max)))
    case MessageKind.urgent: isUrgent = true
    default: return false
    }
    return true
  }
}

/// Consecutive messages of one origin that a neighbour sends, while they are read.
struct GossipRun: ~Copyable {
  private let inPlace = InPlace()
  let header: GossipHeader
  /// The link that they are received on.
  let slot: Int
  /// The index of their stream, and its state before the first of them.
  let place: Int
  let parent: UInt8
  let floorBefore: UInt64
  /// The hops that they have travelled, this link included.
  let hops: UInt8
  /// The message that is being read, and the last one.
  var sequence: UInt64
  let last: UInt64
  /// Whether one of them was new.
  var hasNew = false
  /// The messages in it, where a long one counts once for each of its datagrams.
  var volume: UInt64
  /// Whether it is a message that passes by others.
  let isUrgent: Bool
  /// The messages of the stream that their origin pushes to every member.
  let oneHop: OneHopMark
  /// When the messages were sent, and the marks of the one that is being read.
  private(set) var arrival: Arrival
  /// The numbers up to which messages are history, and may be repetitions.
  var historyEnd: UInt64
  var repeatedEnd: UInt64 = 0

  @inline(__always)
  init(
    _ header: GossipHeader, from slot: Int, place: Int, isUrgent: Bool, _ arrival: Arrival,
    parent: UInt8, oneHop: OneHopMark = OneHopMark(), stream: borrowing Stream
  ) {
    (self.isUrgent, self.arrival, self.oneHop) = (isUrgent, arrival, oneHop)
    (self.header, self.slot, self.place) = (header, slot, place)
    (self.parent, floorBefore) = (parent, stream.floor)
    hops = min(header.hops &+ 1, GossipHeader.hopsLimit)
    sequence = header.first
    last = header.last
    volume = header.count
    historyEnd = stream.settled.start
  }

  /// The first of the messages that takes the tree.
  @inline(__always)
  var firstInTree: UInt64? {
    let first: UInt64 = oneHop.contains(header.first) ? oneHop.last &+ 1 : header.first
    return isUrgent || first > last ? nil : first
  }

  /// Sets the marks of the message that is being read.
  @inline(__always)
  mutating func mark() {
    let history: UInt8 = sequence <= historyEnd ? DeliveryTraits.history.rawValue : 0
    let repeated: UInt8 = sequence <= repeatedEnd ? DeliveryTraits.repeated.rawValue : 0
    arrival.traits = DeliveryTraits(rawValue: history | repeated)
  }
}

extension Broadcasts {
  /// Begins to receive a run of messages.
  ///
  /// - Returns: Nil when none of them is to be accepted: `skip` passes over them.
  @inline(__always)
  mutating func begin(
    _ header: GossipHeader, _ prefix: GossipPrefix, from slot: Int, _ links: borrowing Links, now: Instant,
    counters: inout Counters
  ) -> GossipRun? {
    guard header.origin != identity,
      let place = place(header.origin, header.level, links, now: now, counters: &counters)
    else { return nil }
    streams.markActive(place, now: now)
    // An urgent message proves nothing about those that it has overtaken: they are not missing.
    if !prefix.isUrgent { show(header, at: place, from: slot) }
    return GossipRun(
      header, from: slot, place: place, isUrgent: prefix.isUrgent,
      Arrival(sentAt: CoarseTime(now, age: prefix.age)),
      parent: tree.parent(of: place), oneHop: tree.mark(of: header, links), stream: streams[place])
  }

  /// Records that a neighbour has these messages of a stream.
  @inline(__always)
  private mutating func show(_ header: GossipHeader, at place: Int, from slot: Int) {
    streams.didSee(header.first, through: header.last, of: place, on: slot)
    streams.raiseKnownHigh(of: place, to: header.last)
  }

  /// Whether the next message of a run is new here, and there is room for it in the log.
  @inline(always)
  mutating func isNew(
    _ payload: UnsafeRawBufferPointer, _ run: borrowing GossipRun, _ links: borrowing Links, now: Instant,
    counters: inout Counters
  ) -> Bool {
    counters.copiesReceived &+= 1
    switch streams.windows.judge(run.sequence, in: streams[run.place], at: run.place) {
    case .new:
      if !recovery[run.place].isNextDeferred || recovery.takeTurn(run, streams),
        payload.count <= links.configuration.payloadLimit || acceptsLong(payload, run, links),
        makeRoom(for: payload.count, run.sequence, of: run.place, links, now: now)
      {
        return true
      }
      counters.deferred &+= 1
    case .duplicate:
      counters.duplicates &+= 1
      if run.sequence <= recovery[run.place].lastRequest.through { noteLate(run, links, now: now) }
      if strategy == .rumour { didHear(run, isNew: false, links, now: now) }
      if run.header.level == .reliable, let index = store.log.find(stream: run.place, sequence: run.sequence)
      {
        store.removeTargets(SlotSet(run.slot), at: index)
      }
    case .tooFarAhead:
      counters.deferred &+= 1
    }
    return false
  }

  /// Records that messages are late, when a requested one is received from the tree, too.
  private mutating func noteLate(_ run: borrowing GossipRun, _ links: borrowing Links, now: Instant) {
    guard tree.isEager(run.slot) || run.oneHop.contains(run.sequence),
      Int(recovery[run.place].requestSlot) != run.slot,
      !links[run.slot].sent.losesFrames
    else { return }
    digests.didComeLate(now: now)
  }

  /// Hands a new message to the application.
  ///
  /// - Returns: Whether there was room for it; otherwise it is requested again.
  @inline(always)
  func deliver(
    _ payload: UnsafeRawBufferPointer, _ run: borrowing GossipRun, _ links: borrowing Links,
    counters: inout Counters,
    into effects: inout Effects
  ) -> Bool {
    guard isWanted(run.arrival, links) else {
      counters.messagesUnwanted &+= 1
      return true
    }
    guard effects.deliveries.accepts(payload.count) else { return false }
    effects.deliveries.append(
      origin: run.header.origin, sequence: run.sequence, level: run.header.level,
      isTagged: run.header.isTagged, hops: run.hops, run.arrival, payload: payload)
    counters.deliveries &+= 1
    return true
  }

  /// Appends a delivered message to the log, from where it is sent to neighbours.
  @inline(always)
  mutating func accept(
    _ payload: UnsafeRawBufferPointer, _ run: inout GossipRun, _ links: borrowing Links, now: Instant,
    counters: inout Counters
  ) {
    let (header, place) = (run.header, run.place)
    store.append(
      stream: place, sequence: run.sequence,
      targets: run.oneHop.contains(run.sequence)
        ? [] : pushTargets(except: SlotSet(run.slot), hops: run.hops, level: header.level, links),
      hops: run.hops,
      isTagged: header.isTagged,
      isFindable: header.level == .reliable, sentAt: run.arrival.sentAt, payload: payload)
    streams.didDeliver(run.sequence, at: place)
    if streams[place].hasRecalled { streams.absorbRecalled(place) }
    run.hasNew = true
    if payload.count > links.configuration.payloadLimit { run.volume = Self.datagrams(payload.count, links) }
    if run.isUrgent {
      streams.raiseKnownHigh(of: place, to: streams[place].floor)
      pushes.passOnUrgent(from: run.slot, &store, links, now: now, counters: &counters)
    }
    if strategy == .rumour { didHear(run, isNew: true, links, now: now) }
  }

  /// A run was read to its end: the tree learns which neighbour brings messages first.
  @inline(always)
  mutating func finish(_ run: borrowing GossipRun, _ links: borrowing Links, now: Instant) {
    // An urgent one is sent on all links.
    guard !run.isUrgent else { return }
    if run.firstInTree == nil {
      if run.hasNew { tree.didBringInOneHop(run.slot, sentAt: run.arrival.sentAt, now: now) }
    } else if run.hasNew {
      tree.didBringFirst(run.slot, run.place, sentAt: run.arrival.sentAt, streams, links, now: now)
    } else {
      didBringDuplicate(run.slot, run.header, parent: run.parent, links, now: now)
    }
  }

  /// Whether the application accepts messages as old as this one.
  @inline(__always)
  func isWanted(_ arrival: Arrival, _ links: borrowing Links) -> Bool {
    links.configuration.deliversHistory || !arrival.traits.contains(.history)
  }

  /// Ends a run, also one that was cut short: schedules digests, and requests for missing messages.
  @inline(always)
  mutating func settle(_ run: borrowing GossipRun, _ links: borrowing Links, now: Instant) {
    let place = run.place
    guard streams[place].level == .reliable else { return }
    if run.hasNew {
      didLog(run.volume, firstInTree: run.firstInTree, of: place, links, now: now)
    }
    digests.announce(place, streams, links, now: now)
    digests.didGrow(store, links, now: now)
    // A search also learns of the message that completes it. The next missing message would otherwise inherit its timeout.
    if streams[place].floor < streams[place].knownHigh || recovery[place].isIncomplete {
      recovery.didReceive(run, streams, digests, links, now: now)
    }
  }

  /// Skips messages that are not accepted, and counts those that are there.
  mutating func skip(
    _ header: GossipHeader, from slot: Int, payloads cursor: inout Cursor, _ links: borrowing Links,
    now: Instant,
    counters: inout Counters
  ) throws(DecodeError) {
    if header.origin == identity {
      didBringDuplicate(slot, header, parent: MessageLog.ownSource, links, now: now)
    }
    for step in 0..<header.count {
      _ = try cursor.readBytes(try cursor.readVariable())
      counters.duplicates &+= 1
      counters.copiesReceived &+= 1
      if strategy == .rumour, header.origin == identity {
        didHearOwn(header, header.first &+ step, from: slot)
      }
    }
  }
}
