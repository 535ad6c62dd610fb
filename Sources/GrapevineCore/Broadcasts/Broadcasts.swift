// How messages travel: pushed eagerly, repaired by asking.
//
// A message that is new here is logged, delivered to the application, and sent eagerly to some neighbours: those
// of the tree (`Plumtree`), or as many as rumour mongering chooses. Neighbours announce the messages they hold in
// digests, and a member asks one of them for a message it lacks: anti-entropy (same paper, §1.3). A message stays in
// the log until every neighbour has it, so that a slow or lossy link slows its senders and loses nothing.

/// Why a message cannot be broadcast now.
@nonexhaustive
public enum BroadcastError: Error, Equatable, Sendable {
  /// The outbox is full: neighbours have not received the earlier messages. Try again later.
  case wouldBlock
  /// The payload is longer than `limit` bytes.
  case tooLarge(limit: Int)
  /// A large message has a byte at least.
  case empty
  /// The node is not a member: join first.
  case notConnected
  /// Messages of the best-effort level have no order.
  case unordered
  /// The topic has more than 255 bytes.
  case topicTooLong
}

/// Composes the parts of the dissemination, and reads and writes their frames. Docs/architecture.md draws the parts.
struct Broadcasts: ~Copyable {
  private let inPlace = InPlace()
  let strategy: Strategy

  var streams: StreamTable
  var refused = RefusedSenders()
  var store: MessageStore
  var digests: DigestSchedule
  var pushes: PushQueues
  var window: SendWindow
  var tree: Plumtree
  var oneHop = OneHop()
  var recovery: Recovery
  var rumours: RumourMongering
  var partials: PartialMessages
  var generator: Generator
  /// Recognises old messages.
  var past = MemberPast()

  init(identity: MemberID, configuration: Configuration, seed: UInt64) {
    strategy = Strategy(configuration.broadcast)
    generator = Generator(seed: seed)
    // A seed beside the generator, which draws the same with and without rumours.
    rumours = RumourMongering(configuration, seed: seed ^ 0x7275_6d6f_7572)
    let capacity = configuration.streamCapacity
    streams = StreamTable(
      capacity: capacity, window: configuration.sequenceWindow, slots: configuration.linkSlots,
      seed: generator.next())
    store = MessageStore(configuration)
    window = SendWindow(configuration)
    partials = PartialMessages(bytes: configuration.partialBytes)
    tree = Plumtree(configuration)
    recovery = Recovery(configuration)
    pushes = PushQueues(configuration)
    digests = DigestSchedule(configuration)
    _ = streams.add(identity.value, .reliable, now: Instant())
    _ = streams.add(identity.value, .bestEffort, now: Instant())
  }

  /// Returns the bytes that the tables use when all are full.
  static func bytes(_ configuration: Configuration) -> Int {
    StreamTable.bytes(configuration) + Plumtree.bytes(configuration) + Recovery.bytes(configuration)
      + MessageStore.bytes(configuration) + DigestSchedule.bytes(configuration)
      + PartialMessages.memory(bytes: configuration.partialBytes) + configuration.rumourBytes
      + PushQueues.bytes(configuration) + SendWindow.bytes(configuration)
  }

  /// This run, which is the origin of the first stream.
  var identity: UInt64 { streams[0].origin }

  /// Returns the index of our own stream of a level: the first two are ours for good.
  static func ownPlace(_ level: DeliveryLevel) -> Int { level == .reliable ? 0 : 1 }
}

// Due work.
extension Broadcasts {
  /// When `Node.advanceBroadcasts` has work.
  var nextDeadline: Instant {
    guard refused.unreported == 0 else { return Instant() }
    return min(
      min(min(recovery.deadline, rumours.cycleAt), digests.resendAt), min(window.deadline, store.expiresAt))
  }

  /// Returns the kinds of messages to send on a link at once. The digest waits for its schedule.
  @inline(__always)
  mutating func pending(on slot: Int, _ links: borrowing Links) -> Agenda {
    let hasControl = tree.owes(slot) || window.waits.hasWaitingDue(slot) || owesRumourControl(slot)
    var agenda = hasControl ? Agenda.control : .none
    if pushes.hasRepairs(slot) || hasPush(slot, links) || hasRumours(slot) { agenda |= .applicationMessages }
    return agenda
  }
}

// Links.
extension Broadcasts {
  /// Handles a new link: schedules a digest of all streams.
  mutating func linkUp(_ slot: Int, _ links: borrowing Links, now: Instant) {
    tree.linkUp(slot, streams, links)
    didChangeTree(links, now: now)
    if strategy == .rumour { rumours.forget(partner: slot) }
    past.didGainNeighbour()
    window.linkUp(slot, &store, streams, links, now: now)
    pushes.linkUp(slot, store)
    digests.linkUp(slot, streams, now: now)
  }

  /// Handles a closed link: its requests are sent to other neighbours.
  ///
  /// - Parameter others: The remaining links, of which one may replace it in the tree.
  mutating func linkDown(_ slot: Int, others: SlotSet, _ links: borrowing Links, now: Instant) {
    if tree.isEager(slot) { didChangeTree(links, now: now) }
    tree.linkDown(slot, others: others, streams, &generator, links)
    if strategy == .rumour { rumours.forget(partner: slot) }
    window.linkDown(slot, links, now: now)
    past.linkDown(slot)
    digests.linkDown(slot, others: others)
    pushes.linkDown(slot)
    streams.forget(slot)
    recovery.linkDown(slot, now: now)
  }

  /// Records new reliable messages of a stream, for the pace of digests, the window and the tree.
  ///
  /// - Parameters:
  ///   - count: Their number; a long message counts once for each of its datagrams.
  ///   - first: The first of them that takes the tree. Others prune nothing, so their origin must not keep further origins from pruning.
  @inline(__always)
  mutating func didLog(
    _ count: UInt64, firstInTree first: UInt64?, of place: Int, _ links: borrowing Links, now: Instant
  ) {
    digests.didLog(isOneHop: first == nil && links.reach.allowsOneHop, now: now)
    window.didLog(count, of: place, now: now)
    if let first {
      oneHop.didUseTree()
      tree.didLog((streams[place].origin, first), links, now: now)
    }
  }
}

// Messages of our own.
extension Broadcasts {
  /// The number of our next reliable message.
  var nextSequence: UInt64 { streams[0].floor &+ 1 }

  /// Logs a message of our own.
  ///
  /// - Parameter long: The body of a long message, which follows `payload`; up to `Configuration.loggedLimit` bytes.
  /// - Returns: Its number.
  /// - Throws: `wouldBlock` or `tooLarge`; nothing changed.
  mutating func broadcast(
    _ payload: UnsafeRawBufferPointer, level: DeliveryLevel, isTagged: Bool, isUrgent: Bool = false,
    long: UnsafeRawBufferPointer? = nil, _ links: borrowing Links, now: Instant, counters: inout Counters
  ) throws(BroadcastError) -> UInt64 {
    let (limit, length) = (links.configuration.payloadLimit, payload.count &+ (long?.count ?? 0))
    guard payload.count <= limit else { throw .tooLarge(limit: limit) }
    let place = Self.ownPlace(level)
    let sequence = streams[place].floor &+ 1
    guard
      level == .bestEffort || window.isOpen(for: length, store, streams, pushes, digests, links, now: now)
        || isUrgent && isAllPushed(links),
      makeRoom(for: length, sequence, of: place, isUrgent: isUrgent, links, now: now)
    else {
      window.didRefuse()
      throw .wouldBlock
    }
    let isOneHop: Bool = level == .reliable && takesOneHop(length: length, links, now: now)
    let targets: SlotSet = isOneHop ? links.up : ownTargets(level: level, links, now: now)
    store.append(
      stream: place, sequence: sequence, targets: targets, hops: 0,
      isTagged: isTagged, isFindable: level == .reliable, sentAt: CoarseTime(now),
      payload: payload, rest: long)
    pushes.didBroadcast(store)
    streams.didSend(sequence, at: place)
    counters.broadcasts &+= 1
    if level == .reliable {
      // Two members need no tree.
      let isDirect: Bool = isOneHop || tree.isUsed && links.reach.obstacle == nil && !links.reach.allowsOneHop
      if isDirect { counters.broadcastsInOneHop &+= 1 } else { counters.broadcastsByTree &+= 1 }
      let count = long == nil ? 1 : Self.datagrams(length, links)
      didLog(count, firstInTree: isUrgent || isOneHop ? nil : sequence, of: place, links, now: now)
    }
    digests.announce(place, streams, links, now: now)
    digests.didGrow(store, links, now: now)
    if strategy == .rumour, level == .reliable { startRumour(sequence, links, now: now) }
    if isUrgent { pushes.hurry(except: [], &store, links, counters: &counters) }
    return sequence
  }

  /// Returns whether the send window and the log take a reliable message. A refusal counts as one of `broadcast`.
  mutating func askForRoom(for length: Int, _ links: borrowing Links, now: Instant) -> Bool {
    if window.isOpen(for: length, store, streams, pushes, digests, links, now: now),
      makeRoom(for: length, nextSequence, of: Self.ownPlace(.reliable), isUrgent: false, links, now: now)
    {
      return true
    }
    window.didRefuse()
    return false
  }

  /// Returns the datagrams that a long message needs, roughly.
  static func datagrams(_ length: Int, _ links: borrowing Links) -> UInt64 {
    UInt64(1 + length / links.configuration.payloadLimit)
  }

  /// Finds or adds the stream of a peer's message.
  @inline(__always)
  mutating func place(
    _ origin: UInt64, _ level: DeliveryLevel, _ links: borrowing Links, now: Instant, counters: inout Counters
  ) -> Int? {
    streams.find(origin, level) ?? addStream(origin, level, links, now: now, counters: &counters)
  }

  private mutating func addStream(
    _ origin: UInt64, _ level: DeliveryLevel, _ links: borrowing Links, now: Instant, counters: inout Counters
  ) -> Int? {
    // Numbers of ours that we do not know are a forgery or of a former run with our id; both are refused.
    guard origin != identity, !past.awaitsMeeting || level == .bestEffort else { return nil }
    if streams.mayGrow {
      let oldest: Int? = streams.forgettable(
        now: now, own: identity, source: { tree.parent(of: $0) }, isInUse: { recovery[$0].isIncomplete })
      streams.grow(insteadOfEvicting: oldest, now: now)
    }
    if streams.isFull {
      guard let victim = forgettableStream(links, now: now) else {
        counters.droppedStreams &+= 1
        refused.refuse(origin, now: now)
        return nil
      }
      forget(victim, links, now: now)
      counters.streamsForgotten &+= 1
    }
    guard let place = resumeStream(origin, level, now: now) else { return nil }
    refused.admit(origin)
    // A best-effort stream that is remembered: all up to its highest number counts as delivered.
    if level == .bestEffort, streams[place].floor > 0 { streams.fillWindow(of: place) }
    return place
  }

  /// Adds a stream if the table has room. An evicted stream continues at its floor, without its messages.
  mutating func resumeStream(_ origin: UInt64, _ level: DeliveryLevel, now: Instant) -> Int? {
    guard let place = streams.add(origin, level, now: now) else { return nil }
    store.didPass(
      through: streams[place].floor, of: place, sentAt: streams.dropped.youngest ?? CoarseTime(now))
    return place
  }

  /// The stream to forget for a new one; nil while neighbours may need something of each.
  private mutating func forgettableStream(_ links: borrowing Links, now: Instant) -> Int? {
    let place = streams.forgettable(now: now, own: identity) {
      tree.parent(of: $0)
    } isInUse: { place in
      recovery[place].isIncomplete || digests.isUntold(place, streams, links, now: now)
        || links.configuration.ablations.contains(.streamRelease) && store[place].logged > 0
    }
    guard let place else { return nil }
    // A neighbour that lacks messages for that long reports them as lost.
    let isOld = now >= streams[place].lastActive + StreamTable.retention
    return window.clearLog(of: place, isForced: isOld, &store, streams, pushes, links) ? place : nil
  }

  private mutating func forget(_ place: Int, _ links: borrowing Links, now: Instant) {
    dropFloor(of: place, links, now: now)
    streams.recalled.remove(streams[place].origin)
    store.forget(place)
    recovery.forget(place)
    digests.forget(place)
    window.forget(place)
    tree.forget(place)
    streams.remove(place)
  }
}
