// Member frames: from any member to any other.

extension Membership {
  /// Begins a member frame in the driver's next datagram. The caller checks that the buffer has room.
  func beginFrame(_ effects: inout Effects) -> Writer {
    var writer = Writer(effects.datagrams.nextDatagram())
    Frame.begin(Frame.member, in: &writer)
    writer.write(own.id)
    writer.write(run)
    return writer
  }

  /// Piggybacks as many updates as fit, if `withNews`, and sends the member frame.
  mutating func finishFrame(
    _ writer: inout Writer, to endpoint: Endpoint, run: UInt64, withNews: Bool, counters: inout Counters,
    into effects: inout Effects
  ) {
    if withNews { tellNews(in: &writer, counters: &counters) }
    Frame.finish(&writer, key: Frame.memberKey(openKey, run: run))
    effects.datagrams.commit(length: writer.count, to: endpoint)
    counters.datagramsSent &+= 1
    counters.bytesSent &+= UInt64(writer.count)
  }

  /// Sends a PING to a member, preceded by its own record if it is not alive or `tellsRecord` is set.
  mutating func ping(
    _ place: Int, number: UInt32, tellsRecord: Bool = false, counters: inout Counters,
    into effects: inout Effects
  ) {
    guard effects.datagrams.hasRoom else {
      counters.droppedAnswers &+= 1
      return
    }
    var writer = beginFrame(&effects)
    // Lifeguard's buddy system: a suspect learns of the suspicion at once, and can refute it in its answer.
    if tellsRecord || !table[place].isAlive && !ablations.contains(.buddy) {
      _ = writeNews(place, to: &writer, counters: &counters)
    }
    writer.write(MessageKind.ping)
    writer.write(number)
    finishFrame(
      &writer, to: table.endpoint(of: place), run: table[place].run, withNews: true, counters: &counters,
      into: &effects)
  }

  /// Sends a message whose only field is a number.
  mutating func send(
    _ kind: UInt8, number: UInt32, to endpoint: Endpoint, run: UInt64, withNews: Bool = false,
    isAccused: Bool = false, counters: inout Counters, into effects: inout Effects
  ) {
    guard effects.datagrams.hasRoom else {
      counters.droppedAnswers &+= 1
      return
    }
    var writer = beginFrame(&effects)
    if isAccused { _ = writeNews(MemberTable.own, to: &writer, counters: &counters) }
    writer.write(kind)
    writer.write(number)
    finishFrame(
      &writer, to: endpoint, run: run, withNews: withNews, counters: &counters, into: &effects)
  }

  /// Sends PING-REQ, which asks a member to probe another one.
  mutating func request(
    number: UInt32, id: UInt64, to helper: Endpoint, run: UInt64, withNews: Bool = true,
    counters: inout Counters, into effects: inout Effects
  ) {
    guard effects.datagrams.hasRoom else {
      counters.droppedAnswers &+= 1
      return
    }
    var writer = beginFrame(&effects)
    writer.write(MessageKind.pingRequest)
    writer.write(number)
    writer.write(id)
    finishFrame(
      &writer, to: helper, run: run, withNews: withNews, counters: &counters, into: &effects)
  }

  /// Sends a member this node's state and pending updates, without a probe.
  mutating func tell(_ place: Int, counters: inout Counters, into effects: inout Effects) {
    guard effects.datagrams.hasRoom else {
      counters.droppedAnswers &+= 1
      return
    }
    var writer = beginFrame(&effects)
    _ = writeNews(MemberTable.own, to: &writer, counters: &counters)
    finishFrame(
      &writer, to: table.endpoint(of: place), run: table[place].run, withNews: true, counters: &counters,
      into: &effects)
  }
}

// Receiving.
extension Membership {
  /// Whether a datagram, which has the first byte of a member frame, was meant for this node's run.
  func isIntact(_ datagram: RawSpan, _ links: borrowing Links) -> Bool {
    datagram.byteCount >= Frame.memberHeader
      && links.isOfCluster(datagram) { Frame.memberKey($0, run: run) }
  }

  /// Handles a member frame with a valid checksum.
  mutating func onFrame(
    _ cursor: inout Cursor, from source: Endpoint, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) throws(DecodeError) {
    guard isOpen else { return }
    _ = try cursor.readBytes(UInt64(Frame.openHeader))
    let id = try cursor.read(UInt64.self)
    var sender = Sender(id: id, run: try cursor.read(UInt64.self), endpoint: source)
    guard sender.run != run else {
      counters.droppedOwn &+= 1
      return
    }
    doubt.didHear(now: now)
    var returning: Int?
    if let place = table.find(id), table[place].run == sender.run, table.isAt(place, source) {
      sender.isKnown = true
      if !table[place].hasAnswered { table.note(place) { $0.hasAnswered = true } }
      if table[place].hasFailed {
        returning = place
        hint(place, now: now)
      }
    }
    defer {
      // The member had failed, and has just announced that it is alive.
      if let place = returning, table[place].isAlive {
        leads.introductions.add(PeerRecord(id: table[place].run, endpoint: table[place].endpoint))
      }
    }
    while cursor.remaining > 0 {
      let kind = try cursor.read(UInt8.self)
      switch kind {
      case MessageKind.ping:
        let number = try cursor.read(UInt32.self)
        guard sender.asks() else { continue }
        send(
          MessageKind.pingAnswer, number: number, to: source, run: sender.run, withNews: sender.isKnown,
          isAccused: sender.accusesUs && (sender.isKnown || isBrief), counters: &counters, into: &effects)
        if sender.accusesUs, sender.isKnown { signing.promise(sender) }
      case MessageKind.pingRequest:
        let number = try cursor.read(UInt32.self)
        let id = try cursor.read(UInt64.self)
        guard sender.asks() else { continue }
        relay(number, id, for: sender, now: now, counters: &counters, into: &effects)
      case MessageKind.pingAnswer:
        let number = try cursor.read(UInt32.self)
        onAnswer(number, from: sender, now: now, counters: &counters, into: &effects)
      case MessageKind.nack:
        let number = try cursor.read(UInt32.self)
        if prober.probe.isActive, prober.probe.number == number {
          prober.probe.nacks = min(prober.probe.nacks + 1, prober.probe.nacksExpected)
        }
      default:
        // A failed member may be receiving nothing, and consider all others failed.
        let isLost = returning.map { table[$0].hasFailed } ?? false
        let accuses = try onNews(
          kind, from: nil, isContents: isLost, sender: sender, &cursor, now: now, counters: &counters,
          into: &effects)
        if accuses { sender.accusesUs = true }
      }
    }
  }

  /// Whether a reply with this node's ALIVE is at most three times as long as the shortest frame that accuses
  /// and probes it, of 36 bytes. This limits amplification for unknown senders. Without name and tags the
  /// reply has 62 bytes. A signature exceeds the limit.
  private var isBrief: Bool { !rules.signs && rules.name.utf8.count + own.tags.count <= 46 }

  /// Whether a frame's sender is the peer of a link. It may not be a member yet.
  func isLinked(_ sender: Sender) -> Bool { table.ways.way(to: sender.run)?.endpoint == sender.endpoint }

  /// The sender of a member frame.
  struct Sender {
    var id: UInt64
    var run: UInt64
    var endpoint: Endpoint
    /// Whether its id, run and address match a known member.
    var isKnown = false
    /// Whether the frame accuses this node, or has an outdated incarnation of it.
    var accusesUs = false
    /// Whether the frame contained a request.
    var hasAsked = false

    /// Records a request, and returns whether it is the first in its frame. One frame gets one reply.
    mutating func asks() -> Bool {
      defer { hasAsked = true }
      return !hasAsked
    }
  }
}
