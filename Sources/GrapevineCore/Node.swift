// A member of the cluster, without anything that belongs to an operating system.
//
// Datagrams, commands and the time are the input; datagrams, deliveries and events are written to the caller's `Effects`. A
// driver is a loop of four steps: `receive` each datagram, `advance` to the present, `flush` and send until nothing
// is left, sleep until `nextDeadline`. The node connects these parts:
//
// - Neighbours (HyParView): a few links to members chosen by chance; where one breaks, another member replaces it.
// - Broadcasts (Plumtree): messages travel along a tree of these links. Neighbours announce what they hold, and request what
//   they miss.
// - The system lane: the same again, for the broadcasts of the nodes themselves.
// - Order: a message waits until those before it are delivered.
// - Members (SWIM, Lifeguard): each member probes others in turn, and a silent one has time to object before it counts
//   as failed.
// - Tuples: writes are broadcast and the latest wins. Neighbours compare their maps by sketches that are as long as their
//   differences.
// - Long messages are entries of the same log, which links cut into slices.
// - Large messages, which exceed the log: fragments travel along the same tree as they arrive.
// - Messages to one member: sent to its address until it confirms them.
// - Distances and regions (Vivaldi): near members become neighbours, and a message crosses to other regions once.
//
// Of each other, the parts see links, streams and the list of members. All else passes between them here, and in the
// `Node+….swift` of their folders.

/// A node of the gossip cluster as a state machine.
///
/// It reads no clock, owns no socket and draws no entropy: the same seed and the same inputs produce the same
/// outputs, to the byte. Times must not decrease.
package struct Node: ~Copyable {
  private let inPlace = InPlace()
  /// The identity of this run.
  package let identity: MemberID
  /// The configuration it was created with.
  package let configuration: Configuration
  /// Its state, from joining to leaving.
  package internal(set) var lifecycle = Lifecycle.initialized
  /// The counters since the start.
  package internal(set) var counters = Counters()

  var links: Links
  var overlay: TimedOverlay
  var broadcasts: Broadcasts
  var lane: SystemLane
  var order: OrderKeeper
  var membership: Membership
  var tuples: TupleMap
  var direct: DirectMessages
  var transfers: Transfers
  var regions: Regions
  var coordinates: Coordinates
  var compression: LinkCompression
  var strangers = KnownStrangers()
  var slowness: Slowness = Slowness()
  var roll: ContactRoll = ContactRoll()
  var history: HistoryExchange = HistoryExchange()
  var meetings: Meetings = Meetings()
  var limits: SendingLimits
  var phaseDeadline = Instant.never
  var handover = HandoverTimer()
  var heirs: Heirs = Heirs()
  /// Messages that the driver had accepted and could not pass on before leaving.
  package var unsentMessages: Int = 0
  var nextSlot = 0
  /// Slots with news of members in their last frame and no room for a waiting message. The next frame has no news.
  var newsYields: SlotSet = []

  /// Creates a node that has not joined.
  ///
  /// - Parameters:
  ///   - configuration: Its limits and times.
  ///   - identity: The identity of this run, drawn by the driver and new for every run.
  ///   - seed: Decides every random choice; from the system's entropy outside of simulations.
  ///   - receiveWindow: Datagrams of full size that the driver's receive buffer holds.
  ///   - advertised: The address for others, if the driver knows it; else the first neighbour reports the address it
  ///     sees.
  /// - Throws: `ConfigurationError` when a value is out of its limits.
  package init(
    configuration: Configuration, identity: MemberID, seed: UInt64, receiveWindow: Int,
    advertised: Endpoint? = nil
  ) throws(ConfigurationError) {
    try configuration.validate()
    self.configuration = configuration
    self.identity = identity
    var generator = Generator(seed: seed)
    links = Links(
      identity: identity, configuration: configuration, seed: generator.next(), receiveWindow: receiveWindow)
    overlay = TimedOverlay(configuration.overlayAlgorithm)
    broadcasts = Broadcasts(identity: identity, configuration: configuration, seed: generator.next())
    lane = SystemLane(identity: identity, configuration: configuration, seed: seed ^ 0x6c61_6e65)
    order = OrderKeeper(identity: identity, configuration: configuration, seed: seed ^ 0x746f_7069_6373)
    membership = Membership(
      identity: identity, configuration: configuration, advertised: advertised, seed: generator.next())
    tuples = TupleMap(identity: identity, configuration: configuration, seed: generator.next())
    direct = DirectMessages(
      identity: identity, configuration: configuration, seed: generator.next(), receiveWindow: receiveWindow)
    transfers = Transfers(identity: identity, configuration: configuration)
    limits = SendingLimits(configuration)
    regions = Regions(configuration, seed: seed ^ 0x7265_6769_6f6e)
    coordinates = Coordinates(configuration: configuration, seed: seed ^ 0x6469_7374_616e)
    compression = LinkCompression(configuration)
  }

  /// Returns the bytes that the tables of all parts use when they are full.
  static func bytes(_ configuration: Configuration) -> Int {
    let parts = [
      Links.bytes, Broadcasts.bytes, OrderKeeper.bytes, Membership.bytes, TupleMap.bytes,
      DirectMessages.bytes, SystemLane.bytes,
      Transfers.bytes, Regions.bytes, Coordinates.bytes, LinkCompression.bytes, RelayQueue.bytes,
    ]
    return parts.reduce(0) { $0 + $1(configuration) }
  }
}

// Links.
extension Node {
  /// Notifies all engines of links that were established or closed.
  @inline(__always)
  mutating func applyViewChanges(now: Instant, into effects: inout Effects) {
    guard
      links.hasChanges || now >= links.parting.checkAt || lifecycle == .joining
        || broadcasts.strategy == .rumour
    else { return }
    applyChanges(now: now, into: &effects)
  }

  private mutating func applyChanges(now: Instant, into effects: inout Effects) {
    while true {
      // The overlay's reaction to one change can cause another.
      if links.parting.beginCheck(now: now) { closeDrainedLinks(now: now, into: &effects) }
      let changes = links.takeChanges()
      guard !(changes.down | changes.up).isEmpty else { break }
      surveyReach(now: now)
      var known = (links.up - changes.up) | changes.down
      if regions.isOn { survey(known: known, now: now) }
      for slot in changes.down {
        known.remove(slot)
        if known.isEmpty, links.fellSilent.contains(slot) {
          broadcasts.window.awaitLink(for: configuration.stallLimit.asNanoseconds, now: now)
        }
        broadcasts.linkDown(slot, others: known, links, now: now)
        heirs.linkDown(slot)
        history.linkDown(slot, now: now)
        lane.linkDown(slot, others: known, links, now: now)
        membership.linkDown(slot, isSilent: links.fellSilent.contains(slot), now: now, up: links.up)
        tuples.linkDown(slot, now: now, up: links.up)
        if tuples.isEnabled, isCutOff { tuples.readiness.completeness = .behind }
        direct.receipts.linkDown(slot, now: now)
        transfers.linkDown(slot, now: now)
        coordinates.linkDown(slot)
        compression.linkDown(slot)
      }
      if !changes.down.isEmpty { overlay.algorithm.linkLost(&links, now: now) }
      for slot in changes.up {
        broadcasts.linkUp(slot, links, now: now)
        beginFloors(on: slot, now: now)
        lane.linkUp(slot, links, now: now)
        if lifecycle == .leaving {
          broadcasts.handOver(to: slot, now: now)
          lane.broadcasts.handOver(to: slot, now: now)
        }
        announceMeeting(on: slot, now: now)
        overlay.algorithm.linkUp(slot, &links, now: now, counters: &counters, into: &effects)
        membership.linkUp(
          slot, peer: links[slot].peer, endpoint: links[slot].endpoint, now: now)
        tuples.linkUp(slot, peer: links[slot].peer, now: now)
        tuples.follow(links[slot].path, on: slot)
        tuples.compareClocks(slot, now: now)
        transfers.linkUp(slot, routes)
        coordinates.linkUp(slot, hearsCoordinates: links[slot].extensions.contains(.coordinates))
        compression.linkUp(slot, decompresses: links[slot].extensions.contains(.compression))
      }
    }
    if meetings.isActive { advanceMeetings(now: now) }
    broadcasts.scheduleCycle(links, now: now)
    if lifecycle == .joining && !links.up.isEmpty && membership.isReady {
      becomeConnected(now: now, into: &effects)
    }
  }
}

// Messages from neighbours.
extension Node {
  /// Handles a message of a link frame that is no broadcast.
  ///
  /// - Returns: Whether it calls for an acknowledgement.
  mutating func onControl(
    _ kind: UInt8, _ slot: Int, from cursor: inout Cursor, now: Instant, into effects: inout Effects
  ) throws(DecodeError) -> Bool {
    switch kind {
    case MessageKind.acknowledge:
      try onAcknowledge(slot, from: &cursor, now: now, into: &effects)
    case MessageKind.window, MessageKind.padding:
      try onFlowControl(kind, slot, from: &cursor)
    case MessageKind.digest, MessageKind.digestAsking:
      if broadcasts.window.waits.isDue(now: now) { checkSlowNeighbours(now: now, into: &effects) }
      try onDigest(
        asking: kind == MessageKind.digestAsking, from: slot, entries: &cursor, now: now, into: &effects)
    case MessageKind.request, MessageKind.requestEarlier, MessageKind.lowestWanted, MessageKind.lowest,
      MessageKind.prune, MessageKind.graft, MessageKind.oneHop:
      if broadcasts.window.waits.isDue(now: now) { checkSlowNeighbours(now: now, into: &effects) }
      return try broadcasts.onControl(
        kind, from: slot, &cursor, isCopying: history.isFetching, links, now: now, counters: &counters)
    case MessageKind.lane:
      return try onLane(slot, from: &cursor, now: now, into: &effects)
    case MessageKind.dropped:
      try onDropped(from: slot, &cursor, now: now, into: &effects)
    case MessageKind.droppedSeen:
      broadcasts.streams.dropped.onSeen(try cursor.read(UInt64.self), from: slot)
    case MessageKind.leaving:
      heirs.onLeaving(slot, stays: lifecycle == .connected && !history.depends(on: slot))
    case MessageKind.staying:
      heirs.onStaying(slot)
      transfers.askHeir(slot, now: now)
    case MessageKind.historyWanted, MessageKind.historyPiece:
      try onHistory(kind, from: slot, &cursor, now: now)
      return true
    case MessageKind.waiting:
      broadcasts.window.onWaiting(slot, now: now)
    case MessageKind.slicesWanted:
      try broadcasts.onSlicesWanted(from: slot, cursor: &cursor, links, now: now, counters: &counters)
      return true
    case MessageKind.probe:
      links[slot].received.acknowledgeProbe(now: now)
    case MessageKind.coordinates:
      try onCoordinates(slot, from: &cursor)
    case MessageKind.rumourFeedback, MessageKind.rumourPull:
      try broadcasts.onRumourWord(kind, from: slot, &cursor)
    case MessageKind.overlay:
      try overlay.algorithm.onMessage(
        kind, from: slot, &cursor, &links, now: now, counters: &counters, into: &effects)
    case MessageKind.membership:
      try membership.onLinkMessage(
        kind, from: slot, &cursor, &links, now: now, counters: &counters, into: &effects)
    case MessageKind.tuples:
      if kind == MessageKind.tupleRecords || kind == MessageKind.part {
        tuples.writers.fill(membership.table)
      }
      return try tuples.onLinkMessage(
        kind, from: slot, &cursor, now: now, counters: &counters, into: &effects.changes)
    case MessageKind.count, MessageKind.counted:
      direct.receipts.onReport(kind, try CountReport(kind, from: &cursor), from: slot, now: now)
    case MessageKind.transfers:
      return try onTransferMessage(kind, slot, from: &cursor, now: now, into: &effects)
    case MessageKind.compressed:
      return try onCompressed(slot, from: &cursor, now: now, into: &effects)
    case MessageKind.disconnect:
      try links.readSample(from: &cursor, now: now)
      links.drop(slot, because: .closedByPeer, now: now, counters: &counters, into: &effects)
    default:
      throw .unknownKind
    }
    return false
  }

  /// Hands a broadcast to the part of the node that it is for.
  ///
  /// - Returns: Whether there was room for it; otherwise it is requested again.
  mutating func handOnSystemMessage(
    _ payload: UnsafeRawBufferPointer, _ run: borrowing GossipRun, now: Instant, into effects: inout Effects
  ) -> Bool {
    guard payload.count > 1 else { return true }
    switch payload[1] {
    case SystemMessage.ordered:
      return onOrdered(payload, run, now: now, into: &effects)
    case SystemMessage.transfers:
      return onAnnouncement(payload, run, now: now, into: &effects)
    default:
      return handOnNodeMessage(payload, run, now: now, into: &effects)
    }
  }

  /// The same for the kinds that travel on the system lane.
  mutating func handOnNodeMessage(
    _ payload: UnsafeRawBufferPointer, _ run: borrowing GossipRun, now: Instant, into effects: inout Effects
  ) -> Bool {
    let age = run.arrival.sentAt.age(at: now)
    switch payload[1] {
    case SystemMessage.calls: onCall(payload, run, age: age, now: now, into: &effects)
    case SystemMessage.forget: onForget(payload, now: now, into: &effects)
    case SystemMessage.awaitingSeed: onAwaitingSeed(payload, age: age, now: now, into: &effects)
    case SystemMessage.conflict: onConflict(payload, into: &effects)
    case SystemMessage.meeting: onMeeting(payload, run, age: age, now: now)
    case SystemMessage.slow: onSlow(payload, age: age, now: now, into: &effects)
    default:
      tuples.writers.fill(membership.table)
      return tuples.onBroadcast(
        payload, origin: run.header.origin, age: age, from: run.slot,
        now: now, counters: &counters, into: &effects.changes)
    }
    return true
  }
}

// Frames for neighbours.
extension Node {
  /// Writes one frame with all that is due and fits.
  ///
  /// - Returns: Whether a frame was written.
  mutating func writeFrame(
    _ slot: Int, _ all: Agenda, now: Instant, into effects: inout Effects
  ) -> Bool {
    if all.has(.system), writeLaneFrame(slot, all, now: now, into: &effects) { return true }
    let agenda = all - .system
    if links[slot].longFrame > Frame.longest, writeLongFrame(slot, agenda, now: now, into: &effects) {
      return true
    }
    var writer = beginFrame(slot, in: effects)
    var hasProbe = agenda.has(.control) && writeControl(slot, to: &writer, now: now)
    var isRequest = false
    if agenda.has(.digest) {
      isRequest = broadcasts.writeRequests(slot, to: &writer, links, now: now, counters: &counters) {
        order.room(from: $0, wasRefused: $1)
      }
      broadcasts.writeDigest(slot, to: &writer, links, now: now)
    }
    var elicits = hasProbe || isRequest
    var hasFragment: Bool =
      agenda.has(.fragments) && isFragmentFirst(slot)
      && writeFragment(slot, to: &writer, now: now)
    // Whether it holds tuples, or a part of a message that exceeds a datagram.
    var isBulky = false
    let sendsNews = agenda.has(.news) && (!agenda.has(.records) || !newsYields.contains(slot))
    newsYields.remove(slot)
    if sendsNews {
      membership.writeLinkNews(
        slot, limit: agenda.has(.records) ? newsShare : .max, to: &writer, counters: &counters)
    }
    if agenda.has(.records) {
      let slicesBefore = counters.fragmentsSent
      let messages = agenda.has(.messages) ? writeMessages(slot, to: &writer, now: now) : 0
      let hasTuples =
        agenda.has(.tuples) && tuples.writeTuples(slot, to: &writer, now: now, counters: &counters)
      isBulky = hasTuples || counters.fragmentsSent != slicesBefore
      if messages > 0 || hasTuples {
        elicits = true
      } else if sendsNews {
        newsYields.insert(slot)
      }
    }
    // A digest that is half due rides along when there is room.
    if !agenda.has(.digest), broadcasts.digests.isHalfDue(slot, now: now) {
      broadcasts.writeDigest(slot, to: &writer, links, now: now)
    }
    // Last, so that small messages are sent first.
    if agenda.has(.fragments), !hasFragment { hasFragment = writeFragment(slot, to: &writer, now: now) }
    if hasFragment { (elicits, isBulky) = (true, true) }
    if coordinates.talkers.contains(slot),
      writer.count > Frame.linkHeader || coordinates.deadline(slot) <= now
    {
      coordinates.write(slot, to: &writer, now: now)
    }
    guard writer.count > Frame.linkHeader else { return false }
    if elicits { hasProbe = hasProbe || addProbe(slot, isRequest: isRequest, to: &writer, now: now) }
    if broadcasts.pushes.takePadding(on: slot) { pad(slot, &writer) }
    if isBulky { compression.compress(slot, &writer, counters: &counters) }
    finishFrame(slot, &writer, eliciting: elicits, hasProbe: hasProbe, now: now, into: &effects)
    return true
  }

  /// Whether a link's next frame carries a waiting fragment rather than messages.
  ///
  /// Messages normally go first. But a neighbour that catches up learns of a large message before it requests the messages that
  /// follow, so the fragments that it requests are the older data. They get three frames in four.
  func isFragmentFirst(_ slot: Int) -> Bool {
    links[slot].sent.isFragmentOverdue
      || broadcasts.pushes.hasRepairs(slot) && transfers.hasRequests(slot)
        && !links[slot].sent.nextNumber.isMultiple(of: 4)
  }

  /// Writes a fragment of a large message or a piece of history, and returns whether there was one that fitted.
  mutating func writeFragment(_ slot: Int, to writer: inout Writer, now: Instant) -> Bool {
    guard
      transfers.writeFragment(slot, to: &writer, routes, now: now, counters: &counters)
        || history.uploads.writePiece(slot, to: &writer, now: now)
    else { return false }
    links[slot].sent.didAddFragment()
    return true
  }

  /// Writes the short messages that are due on a link.
  ///
  /// - Returns: Whether a probe is among them.
  private mutating func writeControl(_ slot: Int, to writer: inout Writer, now: Instant) -> Bool {
    // For the probe, which follows messages that may fill the rest.
    writer.reserve(MemoryLayout<UInt8>.size)
    broadcasts.tree.write(slot, to: &writer, counters: &counters)
    broadcasts.window.writeWaiting(slot, to: &writer)
    heirs.write(slot, isLeaving: lifecycle == .leaving, to: &writer)
    broadcasts.writeRumourControl(slot, to: &writer, counters: &counters)
    if direct.receipts.owesControl(slot) { direct.receipts.write(slot, to: &writer) }
    let asksTuples = tuples.owesControl(slot, now: now) && tuples.writeControl(slot, to: &writer, now: now)
    let asksFragments =
      transfers.owesControl(slot) && transfers.writeControl(slot, to: &writer, counters: &counters)
    if history.owesRequest.contains(slot) { writeHistoryRequest(slot, to: &writer, now: now) }
    writer.release(MemoryLayout<UInt8>.size)
    if links[slot].probes.isPending || asksFragments {
      links[slot].didProbe(limit: links.linkTimeout, now: now)
    } else if !links[slot].watch.needsProbe, !asksTuples || !links[slot].isUnmeasured(now: now) {
      return false
    }
    writer.write(MessageKind.probe)
    return true
  }
}
