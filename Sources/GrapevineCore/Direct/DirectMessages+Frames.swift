// Sends and receives direct frames.

// Sending.
extension DirectMessages {
  /// Whether `flush` has something to send.
  @inline(__always)
  func hasFrames(now: Instant) -> Bool {
    isEnabled && (now >= min(sendsAt, confirmAt) || long.areRequestsDue)
  }

  /// Writes the frames that are due.
  ///
  /// - Parameter frames: The maximum number of frames with messages; confirmations and requests are always
  ///   sent.
  /// - Returns: Whether more is pending because the buffer is full.
  mutating func flush(
    frames: Int = .max, ownID: UInt64, now: Instant, counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    guard isEnabled else { return false }
    var frames = frames
    if now >= dueAt, !writeDue(frames: &frames, ownID: ownID, now: now, counters: &counters, into: &effects) {
      return true
    }
    if now >= confirmAt, !writeConfirmations(ownID: ownID, now: now, counters: &counters, into: &effects) {
      return true
    }
    if long.areRequestsDue, !writeRequests(ownID: ownID, now: now, counters: &counters, into: &effects) {
      return true
    }
    // Pieces are written last, so that short messages have priority.
    return !writePieces(frames: &frames, ownID: ownID, counters: &counters, into: &effects)
  }

  /// Writes the confirmations that no message has carried.
  ///
  /// - Returns: Whether there was room for them.
  private mutating func writeConfirmations(
    ownID: UInt64, now: Instant, counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    while owingCount > 0 {
      guard effects.datagrams.hasRoom else { return false }
      owingCount -= 1
      let place = Int(owing[owingCount])
      conversations[place].isListed = false
      guard conversations[place].owesHeard else { continue }
      writeFrame(place, from: slotsUsed, ownID: ownID, now: now, counters: &counters, into: &effects)
    }
    confirmAt = .never
    return true
  }

  /// Writes frames with due messages, up to the limit of frames.
  ///
  /// - Returns: Whether there was room for them.
  private mutating func writeDue(
    frames left: inout Int, ownID: UInt64, now: Instant, counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    dueAt = .never
    for slot in 0..<slotsUsed where outgoing[slot].token != 0 && outgoing[slot].nextAt <= now {
      expire(slot, now: now)
      fallBackIfDue(slot, now: now)
    }
    for slot in 0..<slotsUsed where outgoing[slot].token != 0 {
      let place = Int(outgoing[slot].conversation)
      if outgoing[slot].isDue(now: now), !isOwn(slot) {
        guard conversations[place].path.maySend(now: now) else {
          conversations[place].isBlocked = true
          dueAt = min(dueAt, min(conversations[place].path.resumesAt, outgoing[slot].deadline))
          continue
        }
        guard left > 0, effects.datagrams.hasRoom else {
          dueAt = now
          return left == 0
        }
        left -= 1
        writeFrame(place, from: slot, ownID: ownID, now: now, counters: &counters, into: &effects)
      }
      dueAt = min(dueAt, outgoing[slot].nextAt)
    }
    return true
  }

  /// Counts a message as lost whose confirmation is overdue.
  private mutating func expire(_ slot: Int, now: Instant) {
    guard outgoing[slot].isInFlight else { return }
    outgoing[slot].isInFlight = false
    let place = Int(outgoing[slot].conversation)
    conversations[place].path.didResolve(
      Path.Outcome(bytes: outgoing[slot].bytes, count: 1, lost: 1), now: now)
  }

  /// Writes a frame with the due confirmation, and as many due messages from a slot on as fit.
  ///
  /// Offers share a frame only with each other.
  private mutating func writeFrame(
    _ place: Int, from first: Int, ownID: UInt64, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) {
    var writer = beginFrame(ownID: ownID, in: effects)
    let isLong = first < slotsUsed && outgoing[first].isLong
    let oldest = oldest(of: place)
    for slot in first..<max(first, slotsUsed)
    where outgoing[slot].token != 0 && Int(outgoing[slot].conversation) == place
      && outgoing[slot].isDue(now: now) && outgoing[slot].isLong == isLong
    {
      let needed = SayHeader.overhead - Frame.memberHeader + Int(outgoing[slot].length)
      guard slot == first || writer.remaining >= needed + Self.heardLength else { break }
      write(slot, oldest: oldest, to: &writer, now: now, counters: &counters)
    }
    if conversations[place].owesHeard, !isLong, writer.remaining >= Self.heardLength {
      writeHeard(place, to: &writer)
    }
    finishFrame(&writer, in: place, counters: &counters, into: &effects)
  }

  /// Begins a frame in the next datagram of the buffer, which must have room.
  func beginFrame(ownID: UInt64, in effects: borrowing Effects) -> Writer {
    var writer = Writer(effects.datagrams.nextDatagram())
    Frame.begin(Frame.direct, in: &writer)
    writer.write(ownID)
    writer.write(run)
    return writer
  }

  /// Completes a frame, and queues it for the other end of a conversation.
  func finishFrame(
    _ writer: inout Writer, in place: Int, counters: inout Counters, into effects: inout Effects
  ) {
    Frame.finish(&writer, key: Frame.directKey(openKey, run: conversations[place].run))
    effects.datagrams.commit(length: writer.count, to: conversations[place].endpoint)
    counters.datagramsSent &+= 1
    counters.bytesSent &+= UInt64(writer.count)
  }

  private static var heardLength: Int { 1 + 10 + 8 }

  /// Confirms the received messages.
  func writeHeard(_ place: Int, to writer: inout Writer) {
    conversations[place].owesHeard = false
    conversations[place].unconfirmed = 0
    writer.write(MessageKind.heard)
    writer.writeVariable(conversations[place].floor)
    writer.write(conversations[place].mask)
  }

  private mutating func write(
    _ slot: Int, oldest: UInt64, to writer: inout Writer, now: Instant, counters: inout Counters
  ) {
    writeMessage(slot, oldest: oldest, to: &writer, now: now)
    let message = outgoing[slot]
    let place = Int(message.conversation)
    if message.attempts.count == 0 {
      (outgoing[slot].sentAt, counters.directSent) = (now, counters.directSent &+ 1)
    } else {
      counters.directResent &+= 1
    }
    outgoing[slot].isInFlight = true
    conversations[place].path.didSend(bytes: message.bytes, now: now)
    let timeout = conversations[place].path.roundTrip.timeout
    let wait = outgoing[slot].attempts.next(timeout: timeout, limit: Path.longestWait)
    outgoing[slot].nextAt = min(now + max(wait, conversations[place].path.timeout), message.deadline)
  }

  func header(of message: Outgoing, oldest: UInt64, now: Instant) -> SayHeader {
    let milliseconds = message.answerBy.since(now) / 1_000_000
    var header = SayHeader(
      number: message.number, behind: message.number &- oldest, purpose: message.purpose,
      isTagged: message.isTagged, call: message.call,
      lifetime: min(max(1, milliseconds), SayHeader.lifetimeLimit))
    (header.isLong, header.isTruncated) = (message.isLong, message.isTruncated)
    header.isFailure = message.isFailure
    return header
  }

  func writeMessage(_ slot: Int, oldest: UInt64, to writer: inout Writer, now: Instant) {
    let message = outgoing[slot]
    header(of: message, oldest: oldest, now: now).write(to: &writer)
    writer.writeVariable(UInt64(message.length))
    writer.write(UnsafeRawBufferPointer(rebasing: payload(slot)[..<Int(message.length)]))
  }
}

// Receiving.
extension DirectMessages {
  /// Whether a datagram, which has the first byte of a direct frame, is intact and addressed to this node's
  /// run.
  func isIntact(_ datagram: RawSpan, _ links: borrowing Links) -> Bool {
    datagram.byteCount >= Frame.memberHeader
      && links.isOfCluster(datagram) { Frame.directKey($0, run: run) }
  }

  /// Handles an intact direct frame. It is dropped when the sender is not known as the member that it claims
  /// to be. A real member retries, and by then this node may know it.
  mutating func onFrame(
    _ cursor: inout Cursor, from source: Endpoint, _ members: borrowing MemberTable, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) {
    guard isEnabled else { return }
    _ = try cursor.readBytes(UInt64(Frame.openHeader))
    let id = try cursor.read(UInt64.self)
    let sender = try cursor.read(UInt64.self)
    guard sender != run else {
      counters.droppedOwn &+= 1
      return
    }
    guard let place = place(of: sender, id, at: source, members, now: now) else {
      counters.droppedStrangers &+= 1
      return
    }
    conversations[place].lastUsed = now
    conversations[place].isFar = false
    try take(&cursor, in: place, now: now, counters: &counters, into: &effects)
  }

  /// Handles a member's messages from a frame or a letter.
  mutating func take(
    _ cursor: inout Cursor, isExpired: Bool = false, in place: Int, now: Instant, counters: inout Counters,
    into effects: inout Effects
  ) throws(DecodeError) {
    while cursor.remaining > 0 {
      switch try cursor.read(UInt8.self) {
      case MessageKind.say:
        var header: SayHeader = try SayHeader(from: &cursor)
        let payload = try cursor.readBytes(try cursor.readVariable())
        header.isExpired = isExpired
        // Logs resend old letters, whose sender has reported a failure. A reply has the deadline of its question or call instead.
        guard !isExpired || header.purpose == .answer || header.purpose == .actor && !header.isLong else {
          counters.directExpired &+= 1
          continue
        }
        try onSay(header, payload, in: place, now: now, counters: &counters, into: &effects)
      case MessageKind.heard:
        let floor = try cursor.readVariable()
        onHeard(floor: floor, mask: try cursor.read(UInt64.self), in: place, now: now, into: &effects)
      case MessageKind.directWant:
        onRequest(try PieceRequest(from: &cursor), in: place, now: now, counters: &counters)
      case MessageKind.directPiece:
        try onPiece(&cursor, in: place, now: now, counters: &counters, into: &effects)
      case MessageKind.directGone:
        onGone(try cursor.read(UInt64.self), in: place, counters: &counters)
      default:
        throw .unknownKind
      }
    }
  }

  /// Returns the conversation with a run of a member, if the source address is that member's.
  private mutating func place(
    of sender: UInt64, _ id: UInt64, at source: Endpoint, _ members: borrowing MemberTable, now: Instant
  ) -> Int? {
    let known = conversations.find(sender)
    if let known, conversations[known].endpoint == source, conversations[known].id == id { return known }
    guard let member = members.find(id), members[member].run == sender, members.isAt(member, source)
    else { return nil }
    if let known {
      // Its address has changed since the conversation began.
      guard conversations[known].id == id else { return nil }
      conversations[known].endpoint = source
      return known
    }
    var entry = members[member]
    entry.endpoint = source
    return begin(entry, now: now)
  }

  private mutating func onSay(
    _ header: SayHeader, _ payload: UnsafeRawBufferPointer, in place: Int, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) {
    switch conversations[place].judge(header.number, behind: header.behind) {
    case .new:
      guard try take(header, payload, in: place, now: now, counters: &counters, into: &effects) else {
        counters.deferred &+= 1
        return
      }
      conversations[place].insert(header.number)
    case .duplicate:
      counters.directDuplicates &+= 1
    case .tooFarAhead:
      counters.deferred &+= 1
      return
    }
    let expectsReply = header.purpose == .actor || header.purpose == .question
    scheduleConfirmation(place, awaitsReply: expectsReply && !header.isLong, now: now)
  }

  /// The time for which the confirmation of a question or an actor's message waits for a reply to carry it.
  /// Chosen here: small beside the shortest time before a retry.
  private static var confirmationDelay: Nanoseconds { 2_000_000 }

  /// Schedules a confirmation. It is sent at once when a quarter of the sender's window waits for it.
  private mutating func scheduleConfirmation(_ place: Int, awaitsReply: Bool, now: Instant) {
    if !conversations[place].isListed {
      guard owingCount < owing.count else { return }
      owing[owingCount] = UInt32(truncatingIfNeeded: place)
      owingCount += 1
    }
    (conversations[place].isListed, conversations[place].owesHeard) = (true, true)
    conversations[place].unconfirmed &+= 1
    let mayWait = awaitsReply && conversations[place].unconfirmed < Conversation.window / 4
    confirmAt = min(confirmAt, mayWait ? now + Self.confirmationDelay : Instant())
  }

  /// Handles a new message.
  ///
  /// - Returns: False when there is no room; the sender retries.
  private mutating func take(
    _ header: SayHeader, _ payload: UnsafeRawBufferPointer, in place: Int, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) -> Bool {
    let (id, run) = (conversations[place].id, conversations[place].run)
    switch header.purpose {
    case .count: receipts.onOrphans(header.call, from: run, count: payload, now: now)
    case .fetched: onFetched(header.call, in: place, into: &effects)
    case .message, .question, .answer, .actor:
      let arrival = DirectArrival(header, id: id, run: run, now: now)
      guard header.isLong else {
        return deliver(arrival, payload, now: now, counters: &counters, into: &effects)
      }
      return try onOffer(payload, arrival, in: place, now: now, counters: &counters, effects: effects)
    }
    return true
  }

  private mutating func onHeard(
    floor: UInt64, mask: UInt64, in place: Int, now: Instant, into effects: inout Effects
  ) {
    guard conversations[place].waiting > 0 else { return }
    var outcome = Path.Outcome(bytes: 0, count: 0)
    // When the latest of the messages was sent that were sent once, and the earliest of the others.
    var (once, repeated): (Instant?, Instant?)
    for slot in 0..<slotsUsed where outgoing[slot].token != 0 && Int(outgoing[slot].conversation) == place {
      let message = outgoing[slot]
      if message.number > floor {
        let ahead = message.number &- floor &- 1
        guard ahead < UInt64(Conversation.width), mask & 1 << ahead != 0 else { continue }
      }
      guard message.attempts.count > 0 || message.isLetter else { continue }
      if message.attempts.count == 1 {
        once = max(once ?? Instant(), message.sentAt)
      } else if message.attempts.count > 1 {
        repeated = min(repeated ?? .never, message.sentAt)
      }
      if message.isInFlight {
        (outcome.bytes, outcome.count) = (outcome.bytes + message.bytes, outcome.count + 1)
      }
      outgoing[slot].isInFlight = false
      if message.isReported, message.purpose != .actor { effects.outcomes.append(.received(message.token)) }
      if message.purpose == .count { receipts.settle(message.token, isHeard: true) }
      release(slot)
    }
    if let once {
      conversations[place].path.measure(now.since(once), now: now)
      conversations[place].inbound.assume(now.since(once))
    } else if let repeated {
      conversations[place].path.didAnswerLate(after: now.since(repeated))
    }
    conversations[place].path.didResolve(outcome, now: now)
  }
}
