// Large messages, and how they connect to the node's other parts.

extension Node {
  /// Broadcasts a message that is longer than a datagram: as fragments, which are forwarded as they arrive.
  ///
  /// Its number is one among this node's reliable messages. `Effects.transfers` reports its progress.
  ///
  /// - Parameters:
  ///   - content: Its bytes, up to `TransferRules.limit`; held, not copied.
  ///   - topic: Up to 255 bytes; none for a message to all members.
  ///   - order: Its order among other messages. It has the position of its announcement: later messages wait until all
  ///     of it is there.
  ///   - isTagged: Marks payloads that begin with a tag, for the receivers' sake; the core does not look.
  /// - Returns: The name of the message.
  /// - Throws: `BroadcastError`; nothing changed. `wouldBlock` also when there is no memory for it yet.
  package mutating func broadcast(
    large content: LargeContent, topic: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0),
    order: MessageOrder = .unordered, isTagged: Bool = false, now: Instant, into effects: inout Effects
  ) throws(BroadcastError) -> TransferID {
    guard lifecycle == .connected else { throw .notConnected }
    guard topic.count <= OrderedMessage.topicLimit else { throw .topicTooLong }
    guard transfers.isEnabled else { throw .tooLarge(limit: configuration.payloadLimit) }
    guard content.count <= transfers.limit else { throw .tooLarge(limit: transfers.limit) }
    // The head has the announcement's number.
    try sendBarriers(before: Announcement.byteCount, topic: topic, order, now: now)
    let head = nextHead(length: content.count)
    guard transfers.hasRoom(for: head) else { throw .wouldBlock }
    // Fragments follow the tree, and so does their announcement.
    broadcasts.oneHop.didMeetLoad(now: now)
    var announcement = Announcement(
      head: head, isTagged: isTagged && content.bytes.first != 0, checksum: content.checksum)
    announcement.sequence = try announcement.withPayload { payload throws(BroadcastError) in
      guard topic.isEmpty, order == .unordered else {
        return try send(payload, topic: topic, order, isTagged: true, now: now)
      }
      return try broadcasts.broadcast(
        payload, level: .reliable, isTagged: true, links, now: now, counters: &counters)
    }
    let hasStarted = transfers.start(
      content, announcement, routes, now: now, counters: &counters, into: &effects)
    assert(hasStarted, "there was room for the transfer")
    return TransferID(origin: identity, sequence: announcement.sequence)
  }

  /// Returns the head of this node's next transfer.
  private func nextHead(length: Int) -> TransferHead {
    TransferHead(
      origin: identity.value, number: UInt32(truncatingIfNeeded: broadcasts.nextSequence),
      length: UInt32(truncatingIfNeeded: length), unit: transfers.unit)
  }

  /// Broadcasts a copy of a payload as a transfer; returns its number.
  @inline(never)
  mutating func transfer(
    _ payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer, order: MessageOrder, isTagged: Bool,
    now: Instant, into effects: inout Effects
  ) throws(BroadcastError) -> UInt64 {
    let limit = transfers.isEnabled ? transfers.limit : configuration.payloadLimit
    guard payload.count <= limit else { throw .tooLarge(limit: limit) }
    let head = nextHead(length: payload.count)
    // Before the copy, since the caller retries.
    guard
      lifecycle != .connected
        || transfers.hasRoom(for: head)
          && broadcasts.askForRoom(for: Announcement.byteCount, links, now: now),
      let content = LargeContent(copying: payload)
    else { throw .wouldBlock }
    return try broadcast(
      large: content, topic: topic, order: order, isTagged: isTagged, now: now, into: &effects
    ).sequence
  }

  /// Cancels a large message. One of this node is withdrawn everywhere where it is not complete yet; of one of another
  /// member no more is received here, and neighbours get it from each other.
  ///
  /// - Returns: False when it is complete (for one of this node: when all neighbours have it) or not known.
  package mutating func cancelTransfer(_ id: TransferID, now: Instant, into effects: inout Effects) -> Bool {
    let isRelaying: Bool = beginRelayStep(&effects)
    defer { if isRelaying { endRelayStep(&effects, now: now) } }
    guard transfers.cancel(id, routes, now: now, counters: &counters, into: &effects) else {
      return cancelLong(id, now: now, into: &effects)
    }
    settleLarge(into: &effects, now: now)
    // When there is no room for it, the others time out in the end.
    if id.origin == identity { _ = withdraw(id.sequence, isUrgent: false, now: now) }
    return true
  }

  /// Broadcasts the withdrawal of a message of this node, and returns whether there was room for it.
  mutating func withdraw(_ sequence: UInt64, isUrgent: Bool, now: Instant) -> Bool {
    var withdrawal = Announcement(
      head: TransferHead(origin: identity.value, number: 0, length: 0, unit: 0), isTagged: false, checksum: 0)
    withdrawal.isWithdrawal = true
    withdrawal.sequence = sequence
    return withdrawal.withPayload { payload in
      let number: UInt64? = try? broadcasts.broadcast(
        payload, level: .reliable, isTagged: true, isUrgent: isUrgent, links, now: now, counters: &counters)
      return number != nil
    }
  }

  /// Does the due work for large messages, and links again to a member that still keeps one.
  mutating func advanceTransfers(now: Instant, into effects: inout Effects) {
    let reported: Int = effects.events.count
    transfers.advance(routes, now: now, counters: &counters, into: &effects) {
      broadcasts.outlook(for: membership.status(ofRun: $0))
    } didLose: {
      broadcasts.didLose(from: $0, toEviction: $1)
    }
    explainGaps(from: reported, in: &effects)
    supplyUnhandledContents(now: now, into: &effects)
    guard lifecycle == .connected, let source = transfers.takeLostSource(routes),
      links.slot(of: source) == nil
    else { return }
    overlay.algorithm.meet(source, &links, now: now)
  }

  /// Bytes of large messages that are held now.
  package var transferBytes: Int { transfers.used }

  /// Whether this node has received part of a large message and waits for the rest.
  package var isReceivingLargeMessage: Bool { transfers.places.contains { $0?.phase == .receiving } }

  /// The links and the tree, for large messages. Without Plumtree all links belong to the tree.
  var routes: Routes {
    @inline(__always) get {
      Routes(
        links, eager: broadcasts.strategy == .plumtree ? broadcasts.tree.eager : .all,
        leftBehind: broadcasts.window.waits.leftBehind)
    }
  }

  /// Handles a message about a transfer.
  ///
  /// - Returns: Whether it calls for an acknowledgement.
  mutating func onTransferMessage(
    _ kind: UInt8, _ slot: Int, from cursor: inout Cursor, now: Instant, into effects: inout Effects
  ) throws(DecodeError) -> Bool {
    let head = try TransferHead(from: &cursor)
    var status = TransferReply.Status.unknown
    if transfers.hasRetired { keepRetired() }
    if transfers.place(of: head.origin, head.number) == nil, !transfers.isWaiting(head.origin, head.number),
      broadcasts.streams.hasTaken((head.origin, broadcasts.streams.sequence(head.number, of: head.origin)))
    {
      let (entry, isWanted): (LoggedMessage?, Bool) = (longEntry(for: head), kind == MessageKind.want)
      if let entry, isWanted { _ = offer(entry, to: slot, now: now) }
      // A neighbour's HAVE may precede its request, and a leaving node must still be there for that request.
      let isNeeded: Bool = isWanted || kind == MessageKind.have && lifecycle == .leaving
      status = entry != nil || offerKept(head, to: slot, isWanted: isNeeded, now: now) ? .logged : .gone
      // A copy of the history may still bring it.
      if status == .gone, kind == MessageKind.have || isWanted, history.isFetching { status = .unknown }
    }
    return try transfers.onLinkMessage(
      kind, head, from: slot, &cursor, status: status, routes, now: now, counters: &counters, into: &effects)
  }

  /// Delivers large messages with a topic or an order at their position among the others, and reports the outcomes of long
  /// ones.
  @inline(__always)
  mutating func settleLarge(into effects: inout Effects, now: Instant) {
    if transfers.hasRetired { keepRetired() }
    if transfers.followed.first != nil { reportFollowed(now: now, into: &effects) }
    guard !transfers.settled.isEmpty || !transfers.heldBack.isEmpty else { return }
    settleLargeContents(into: &effects, now: now)
  }

  private mutating func settleLargeContents(into effects: inout Effects, now: Instant) {
    let settled = transfers.settled
    transfers.settled.removeAll(keepingCapacity: true)
    for (announcement, content) in settled {
      let isTaken = order.settle(
        announcement, content, broadcasts.streams, counters: &counters, into: &effects)
      if isTaken, content != nil { transfers.didPassToOrder(announcement) }
    }
    for place in transfers.heldBack where !(transfers.heldMessage(place).map { order.holds($0) } ?? false) {
      transfers.didRelease(place, now: now)
    }
  }
}

extension Node {
  /// The announcement or withdrawal of a large message without a topic or an order.
  mutating func onAnnouncement(
    _ payload: UnsafeRawBufferPointer, _ run: borrowing GossipRun, now: Instant, into effects: inout Effects
  ) -> Bool {
    guard canAcceptAnnouncement(run) else { return false }
    if let announcement = Announcement(payload, run) {
      takeAnnouncement(announcement, now: now, into: &effects)
    }
    return true
  }

  /// Whether there is room for the announcement that a run is at.
  func canAcceptAnnouncement(_ run: borrowing GossipRun) -> Bool {
    transfers.canWait(run.header.origin, isNext: run.sequence == broadcasts.streams[run.place].floor &+ 1)
  }

  mutating func takeAnnouncement(
    _ announcement: Announcement, now: Instant, into effects: inout Effects
  ) {
    if announcement.isWithdrawal { noteEarly(withdrawal: announcement, into: &effects) }
    transfers.hear(announcement, routes, now: now, counters: &counters, into: &effects)
    supplyUnhandledContents(now: now, into: &effects)
  }
}

extension Announcement {
  /// Reads the announcement of a large message from a message of a run; nil when it is malformed.
  init?(_ payload: UnsafeRawBufferPointer, _ run: borrowing GossipRun) {
    self.init(payload, origin: run.header.origin, sequence: run.sequence, hops: run.hops)
    arrival = run.arrival
  }
}
