// The node's API for direct messages, questions, answers and receipts.

/// The recipients of a request.
public enum Audience: Sendable, Equatable {
  /// Every other member.
  case all
  /// Every other member whose tag `key` has this value.
  case tagged(key: String, value: String)
  /// The members with these ids, which may include this member.
  case members([StableID])

  /// Returns an audience that consists of one member.
  public static func member(_ id: StableID) -> Audience { .members([id]) }
}

/// A question that was asked.
public struct AskedQuestion: Sendable, Equatable {
  /// Its number: answers carry it as `DirectBuffer.Record.call`.
  public let call: UInt64
  /// The members that could answer it, as far as this node knows.
  public let expected: Int
}

// Commands.
extension Node {
  /// Sends bytes straight to one member's address. They are resent until it confirms them, and delivered
  /// there once.
  ///
  /// - Parameters:
  ///   - payload: Up to `TransferRules.limit` bytes; copied.
  ///   - isTagged: Marks payloads that begin with a tag, for the receiver.
  /// - Returns: The message's number; `Effects.outcomes` reports its outcome with it.
  /// - Throws: `DirectError`; nothing changed.
  package mutating func send(
    _ payload: UnsafeRawBufferPointer, to id: StableID, isTagged: Bool = false, now: Instant
  ) throws(DirectError) -> UInt64 {
    try checkDirect()
    var draft = DirectMessages.Draft()
    draft.isTagged = isTagged
    draft.isReported = true
    return try direct.say(payload, as: draft, to: try recipient(id), now: now)
  }

  /// Sends a question to members; their answers are delivered as `DirectKind.answer`.
  ///
  /// Named members receive it directly. Otherwise it is a broadcast, which members outside of the audience
  /// only forward. Answers to a broadcast are delayed at random, by at most a quarter of the lifetime, so
  /// that they do not all arrive at once.
  ///
  /// - Parameters:
  ///   - payload: Up to `TransferRules.limit` bytes; copied.
  ///   - lifetime: The timeout for answers, from a millisecond to a day.
  ///   - acceptsFailures: Whether the caller distinguishes records with `isFailure` from answers.
  /// - Throws: `DirectError`; nothing changed. With `unknownMember` one of the members named is not known, or gone. With
  ///   `tooLarge` there are more of them than `DirectRules.outgoing`, or the payload is too long.
  package mutating func ask(
    _ payload: UnsafeRawBufferPointer, _ audience: Audience, isTagged: Bool = false, lifetime: Duration,
    acceptsFailures: Bool = false, now: Instant
  ) throws(DirectError) -> AskedQuestion {
    try checkDirect()
    guard direct.calls.canAsk(now: now) else { throw .wouldBlock }
    let milliseconds = min(max(1, lifetime.asNanoseconds / 1_000_000), SayHeader.lifetimeLimit)
    let call: UInt64 = direct.calls.nextCall() | (acceptsFailures ? SayHeader.acceptsFailures : 0)
    let asking = Asking(call: call, isTagged: isTagged, milliseconds: milliseconds, now: now)
    let isNamed = if case .members = audience { true } else { false }
    let limit = isNamed ? configuration.directLimit : configuration.questionLimit
    let expected =
      payload.count <= limit
      ? try ask(payload, audience, asking) : try ask(long: payload, audience, asking, shortLimit: limit)
    direct.calls.ask(asking.call, until: asking.until, now: now)
    return AskedQuestion(call: asking.call, expected: expected)
  }

  /// Sends all agents, or those with a tag, a question about themselves; see `ask`.
  package mutating func inquire(
    _ payload: UnsafeRawBufferPointer, _ audience: Audience = .all, lifetime: Duration, now: Instant
  ) throws(DirectError) -> AskedQuestion {
    try checkDirect()
    guard direct.calls.canAsk(now: now) else { throw .wouldBlock }
    let milliseconds = min(max(1, lifetime.asNanoseconds / 1_000_000), SayHeader.lifetimeLimit)
    let asking = Asking(call: direct.calls.nextCall(), isTagged: false, milliseconds: milliseconds, now: now)
    let expected = try broadcastQuestion(payload, audience, kind: SystemMessage.inquiry, asking)
    direct.calls.ask(asking.call, until: asking.until, now: now)
    return AskedQuestion(call: asking.call, expected: expected)
  }

  /// Stops accepting answers to a question of this node.
  package mutating func endAsk(_ call: UInt64) {
    direct.calls.endAsk(call)
    direct.endUpload(ofQuestion: call)
  }

  /// Returns how many bytes of a long message its receiver has reported; nil when it is not in flight.
  package func progress(ofDirect token: UInt64) -> Int? { direct.progress(of: token) }

  /// Stops sending a long message to one member. It has no outcome, and may have arrived.
  package mutating func cancelLongDirect(_ token: UInt64) { direct.endUpload(ofMessage: token) }

  /// Answers a question of another member, once.
  ///
  /// - Parameters:
  ///   - question: `DirectBuffer.Record.call` of the question.
  ///   - payload: Up to `TransferRules.limit` bytes; copied.
  /// - Returns: The answer's number; `Effects.outcomes` reports with it whether the answer arrived.
  /// - Throws: `DirectError`; nothing changed. With `notOpen` the question is already answered, or has timed
  ///   out.
  package mutating func answer(
    _ question: UInt64, with payload: UnsafeRawBufferPointer, isTagged: Bool = false, now: Instant
  ) throws(DirectError) -> UInt64 {
    try answer(question, with: payload, isTagged: isTagged, truncation: AnswerTruncation(), now: now)
  }

  /// Answers a question with a payload that is, or may become, truncated.
  package mutating func answer(
    _ question: UInt64, with payload: UnsafeRawBufferPointer, isTagged: Bool, truncation: AnswerTruncation,
    now: Instant
  ) throws(DirectError) -> UInt64 {
    let (open, asker): (Question, MemberEntry) = try openQuestion(question, now: now)
    var draft: DirectMessages.Draft = replyDraft(to: open)
    draft.isTagged = isTagged
    draft.isReported = true
    draft.isTruncated = truncation.isTruncated
    if truncation.allowsFallback {
      // The waits between attempts double, so the attempt after a third of the time is still early enough.
      draft.fallbackAt = now + draft.delay + min(open.until.since(now), direct.patience) / 3
    }
    let token = try direct.say(payload, as: draft, to: asker, now: now)
    direct.calls.close(question)
    return token
  }

  /// Returns whether the asker of a question still waits for the answer, as far as this node knows.
  package func isAwaited(_ question: UInt64, now: Instant) -> Bool {
    guard let open = direct.calls.question(question, now: now) else { return false }
    return open.run == identity.value || membership.table.place(ofRun: open.run) != nil
  }

  /// Counts the members that have a message of this node, along the tree on which the request for it travels.
  ///
  /// `Effects.outcomes` reports each change. Connected members with the message count, even if their applications
  /// have not read it. When nothing changes any more, each has been counted once.
  ///
  /// - Parameters:
  ///   - sequence: The number that `broadcast` returned for the message, which must be a reliable one.
  ///   - lifetime: How long to count, from a millisecond to a day.
  /// - Returns: The number that these outcomes carry.
  /// - Throws: `DirectError`; nothing changed. With `notOpen` there is no such message.
  package mutating func requestReceipts(for sequence: UInt64, lifetime: Duration, now: Instant)
    throws(DirectError) -> UInt64
  {
    try checkDirect()
    let own = Broadcasts.ownPlace(.reliable)
    guard sequence >= 1, sequence <= broadcasts.streams[own].floor else { throw .notOpen }
    guard direct.receipts.hasRoom(now: now) else { throw .wouldBlock }
    let milliseconds = min(max(1, lifetime.asNanoseconds / 1_000_000), SayHeader.lifetimeLimit)
    let call = direct.calls.nextCall()
    try broadcastSystem(now: now) { writer in
      writer.write(SystemMessage.receipt)
      writer.writeVariable(call)
      writer.writeVariable(sequence)
      writer.writeVariable(milliseconds)
    }
    direct.receipts.open(
      origin: identity.value, call: call, sequence: sequence, until: now + milliseconds * 1_000_000,
      from: Receipt.own, now: now)
    return call
  }

  /// Whether the receipts of one more message can be counted now.
  package func canCountReceipts(now: Instant) -> Bool {
    !direct.isEnabled || direct.receipts.hasRoom(now: now)
  }

  /// Stops counting receipts for a message.
  package mutating func endReceipts(_ call: UInt64) {
    direct.receipts.close(call, origin: identity.value)
  }
}

/// A question of this node, without its bytes.
private struct Asking {
  let call: UInt64
  let isTagged: Bool
  /// Whether its payload is an offer.
  var isLong = false
  let milliseconds: UInt64
  let now: Instant

  var until: Instant { now + milliseconds * 1_000_000 }
}

// The implementation of the commands.
extension Node {
  func checkDirect() throws(DirectError) {
    guard direct.isEnabled else { throw .disabled }
    guard lifecycle == .connected else { throw .notConnected }
  }

  func livingMember(_ id: StableID) throws(DirectError) -> MemberEntry {
    guard let place = membership.table.find(id.value), place != MemberTable.own,
      membership.table[place].isLiving
    else { throw .unknownMember }
    return member(at: place)
  }

  /// Returns a living member, which may be this node.
  func recipient(_ id: StableID) throws(DirectError) -> MemberEntry {
    guard id.value == membership.own.id else { return try livingMember(id) }
    // The table lacks this node until it knows its address.
    var own = MemberEntry()
    (own.id, own.run) = (id.value, identity.value)
    return own
  }

  /// Returns a member, with the address to send to.
  private func member(at place: Int) -> MemberEntry {
    var member = membership.table[place]
    member.endpoint = membership.table.endpoint(of: place)
    return member
  }

  /// Sends a question that fits into a datagram, and returns the number of members that may answer.
  private mutating func ask(_ payload: UnsafeRawBufferPointer, _ audience: Audience, _ asking: Asking)
    throws(DirectError) -> Int
  {
    if case .members(let ids) = audience { return try ask(payload, named: ids, asking) }
    let kind = asking.isLong ? SystemMessage.longQuestion : SystemMessage.question
    return try broadcastQuestion(payload, audience, kind: kind, asking)
  }

  /// Sends the offer of a long question, and keeps its bytes until the question ends.
  private mutating func ask(
    long payload: UnsafeRawBufferPointer, _ audience: Audience, _ asking: Asking, shortLimit: Int
  ) throws(DirectError) -> Int {
    try direct.checkUpload(of: payload.count, shortLimit: shortLimit)
    var asking = asking
    asking.isLong = true
    let offer = direct.makeOffer(length: payload.count)
    let expected = try offer.payload().withUnsafeBufferPointer { bytes throws(DirectError) in
      try ask(UnsafeRawBufferPointer(bytes), audience, asking)
    }
    guard expected > 0 else { return 0 }
    direct.add(
      Upload(offer: offer, bytes: Array(payload), token: asking.call, deadline: asking.until), now: asking.now
    )
    return expected
  }

  private mutating func ask(_ payload: UnsafeRawBufferPointer, named ids: [StableID], _ asking: Asking)
    throws(DirectError) -> Int
  {
    // Check all members first: a partly sent question cannot be withdrawn.
    var members: [MemberEntry] = []
    let ids = Set(ids)
    guard ids.count <= direct.outgoing.count else { throw .tooLarge(limit: direct.outgoing.count) }
    for id in ids.sorted() { members.append(try recipient(id)) }
    guard members.count <= direct.freeSlots else { throw .wouldBlock }
    var draft = DirectMessages.Draft()
    draft.purpose = .question
    (draft.isTagged, draft.isLong) = (asking.isTagged, asking.isLong)
    (draft.call, draft.answerBy) = (asking.call, asking.until)
    var asked = 0
    for member in members {
      do throws(DirectError) {
        _ = try direct.say(payload, as: draft, to: member, now: asking.now)
        asked += 1
      } catch {
        // Throw only if nobody was asked yet. When one member's queue is full, the others' answers are still
        // useful.
        guard asked > 0 else { throw error }
      }
    }
    return asked
  }

  private mutating func broadcastQuestion(
    _ payload: UnsafeRawBufferPointer, _ audience: Audience, kind: UInt8, _ asking: Asking
  ) throws(DirectError) -> Int {
    guard payload.count <= configuration.questionLimit else {
      throw .tooLarge(limit: configuration.questionLimit)
    }
    var filter: (key: [UInt8], value: [UInt8]) = ([], [])
    if case .tagged(let key, let value) = audience {
      filter = (Array(key.utf8), Array(value.utf8))
      guard !filter.key.isEmpty, filter.key.count <= 255, filter.value.count <= 255,
        filter.key.count + filter.value.count <= Member.tagLimit
      else { throw .unknownMember }
    }
    let expected = membership.table.livingOthers { tags in
      filter.key.isEmpty || MemberData.has(tags, key: filter.key, value: filter.value)
    }
    // Chosen here: 20,000 answers in a second are less than a member can handle.
    let spread = min(asking.milliseconds / 4, UInt64(expected) / 20, Self.longestSpread)
    try broadcastSystem(now: asking.now) { [id = membership.own.id] writer in
      writer.write(kind)
      writer.writeVariable(asking.call)
      writer.write(id)
      writer.writeVariable(asking.milliseconds)
      writer.writeVariable(spread)
      for part in [filter.key, filter.value] {
        writer.write(UInt8(part.count))
        part.withUnsafeBytes { writer.write($0) }
      }
      writer.write(UInt8(asking.isTagged ? 1 : 0))
      writer.write(payload)
    }
    return expected
  }

  /// Broadcasts a message between nodes, which applications do not see: the empty tag, then the output of `write`.
  mutating func broadcastSystem(now: Instant, _ write: (inout Writer) -> Void) throws(DirectError) {
    let limit = configuration.payloadLimit
    do {
      try withUnsafeTemporaryAllocation(byteCount: limit, alignment: 8) { bytes in
        var writer = Writer(bytes)
        writer.write(UInt8(0))
        write(&writer)
        try broadcast(system: writer.written(from: 0), now: now)
      }
    } catch {
      // The message is never too long, and the node is a member, so this is the only error left.
      throw .wouldBlock
    }
  }
}

// Received messages, and timers.
extension Node {
  mutating func receiveDirectFrame(
    _ datagram: RawSpan, from source: Endpoint, now: Instant, into effects: inout Effects
  ) {
    guard source.isUsable, lifecycle == .connected || lifecycle == .leaving, direct.isIntact(datagram, links)
    else {
      counters.droppedChecksum &+= 1
      return
    }
    var cursor = Cursor(datagram)
    do throws(DecodeError) {
      try direct.onFrame(
        &cursor, from: source, membership.table, now: now, counters: &counters, into: &effects)
    } catch {
      counters.droppedInvalid &+= 1
    }
  }

  /// The maximum delay of answers, in milliseconds, even when the asker wants more. Chosen here: for 200,000
  /// members.
  private static var longestSpread: UInt64 { 10_000 }

  mutating func onQuestion(
    _ cursor: inout Cursor, isInquiry: Bool = false, isLong: Bool = false, of origin: UInt64,
    age: Nanoseconds, now: Instant,
    into effects: inout Effects
  ) throws(DecodeError) {
    let call = try cursor.readVariable(in: 1...UInt64.max)
    let asker = try cursor.read(UInt64.self)
    let lifetime = try cursor.readVariable(in: 1...SayHeader.lifetimeLimit)
    let spread = try cursor.readVariable(in: 0...lifetime)
    let key = try cursor.readBytes(UInt64(try cursor.read(UInt8.self)))
    let value = try cursor.readBytes(UInt64(try cursor.read(UInt8.self)))
    let flags = try cursor.read(UInt8.self)
    let payload = try cursor.readBytes(UInt64(cursor.remaining))
    guard asker != 0 else { throw .outOfRange }
    // Logs resend old questions. An earlier run may have answered one, and an old inquiry may undo a later change of keys.
    let isBeforeRun = age > now.since(broadcasts.past.joinedAt)
    guard age < lifetime * 1_000_000, !isBeforeRun || !isInquiry && !broadcasts.past.isReturning else {
      return
    }
    if let known = membership.table.find(asker), membership.table[known].run != origin {
      counters.droppedStrangers &+= 1
      return
    }
    if !key.isEmpty {
      let isMeant = membership.own.tags.withUnsafeBytes { MemberData.has($0, key: key, value: value) }
      guard isMeant else { return }
    }
    let question = Question(
      asker: asker, run: origin, call: call, until: now + (lifetime * 1_000_000 - age),
      spread: min(spread, lifetime / 4, Self.longestSpread) * 1_000_000)
    let arrival = DirectArrival(question, isTagged: flags & 1 != 0, isInquiry: isInquiry)
    let hasRoom =
      isLong
      ? try direct.onOffer(payload, arrival, in: nil, now: now, counters: &counters, effects: effects)
      : direct.deliver(arrival, payload, now: now, counters: &counters, into: &effects)
    if !hasRoom { counters.questionsDropped &+= 1 }
  }

  /// Handles the timeouts and reports of direct messages and receipts.
  @inline(__always)
  mutating func advanceDirect(now: Instant, into effects: inout Effects) {
    guard direct.isEnabled, direct.isBusy(now: now), lifecycle == .connected || lifecycle == .leaving else {
      return
    }
    advanceDirectMessages(now: now, into: &effects)
  }

  private mutating func advanceDirectMessages(now: Instant, into effects: inout Effects) {
    direct.advance(membership.table, now: now, counters: &counters, into: &effects)
    while let report = nextReport(now: now, into: &effects) { sendReport(report, now: now) }
    while direct.areLettersDue, sendLetter(now: now) {}
  }

  /// Broadcasts the next letter: a message that its receiver does not receive at its address.
  ///
  /// - Returns: Whether there was any, and room for it.
  private mutating func sendLetter(now: Instant) -> Bool {
    withUnsafeTemporaryAllocation(byteCount: configuration.payloadLimit, alignment: 8) { bytes in
      var writer = Writer(bytes)
      guard direct.writeLetter(ownID: membership.own.id, to: &writer, now: now) else { return false }
      counters.directLetters &+= 1
      return (try? broadcast(system: writer.written(from: 0), now: now)) != nil
    }
  }

  private mutating func nextReport(now: Instant, into effects: inout Effects) -> Receipts.DirectReport? {
    direct.receipts.advance(
      now: now, up: links.up, timeout: 2 * links.longestTimeout, members: membership.table,
      holds: { origin, sequence in
        broadcasts.streams.hasTaken((origin, sequence)) && !transfers.isUnderWay(origin, sequence)
      }, into: &effects)
  }

  /// Reports to an origin how many members of this subtree have its message, because the parent is lost.
  private mutating func sendReport(_ report: Receipts.DirectReport, now: Instant) {
    guard let place = membership.table.place(ofRun: report.origin) else { return }
    let origin = member(at: place)
    var draft = DirectMessages.Draft()
    draft.purpose = .count
    draft.call = report.call
    let version = report.version.bigEndian
    let count = report.count.bigEndian
    withUnsafeTemporaryAllocation(byteCount: Receipts.orphanLength, alignment: 8) { bytes in
      bytes.storeBytes(of: version, as: UInt64.self)
      bytes.storeBytes(of: count, toByteOffset: 8, as: UInt32.self)
      // Without room, the report is retried later.
      guard let token = try? direct.say(UnsafeRawBufferPointer(bytes), as: draft, to: origin, now: now)
      else { return }
      direct.receipts.didSay(report, token: token)
    }
  }
}

extension Configuration {
  /// The longest payload of a message to one member, or of an answer, that fits into a datagram, in bytes.
  public var directLimit: Int { datagramLimit - SayHeader.overhead }

  /// The longest payload of a question to all or to a tag that fits into a datagram, in bytes.
  public var questionLimit: Int { payloadLimit - 2 - 10 - 8 - 5 - 5 - 2 - Member.tagLimit - 1 }
}

extension Node {
  /// Handles a broadcast question, a request for receipts, or a letter.
  mutating func onCall(
    _ payload: UnsafeRawBufferPointer, _ run: borrowing GossipRun, age: Nanoseconds, now: Instant,
    into effects: inout Effects
  ) {
    var cursor = Cursor(RawSpan(_unsafeBytes: UnsafeRawBufferPointer(rebasing: payload[1...])))
    do throws(DecodeError) {
      switch try cursor.read(UInt8.self) {
      case SystemMessage.question:
        try onQuestion(&cursor, of: run.header.origin, age: age, now: now, into: &effects)
      case SystemMessage.longQuestion where direct.isEnabled:
        try onQuestion(&cursor, isLong: true, of: run.header.origin, age: age, now: now, into: &effects)
      case SystemMessage.inquiry where configuration.answersInquiries:
        try onQuestion(&cursor, isInquiry: true, of: run.header.origin, age: age, now: now, into: &effects)
      case SystemMessage.receipt:
        try direct.receipts.onRequest(&cursor, of: run.header.origin, from: run.slot, now: now)
      case SystemMessage.letter:
        let header = try LetterHeader(from: &cursor)
        guard header.receiver == identity.value else { break }
        try direct.onLetter(
          header, &cursor, age: age, from: run.header.origin, membership.table, now: now, counters: &counters,
          into: &effects)
      default: break
      }
    } catch {
      counters.droppedInvalid &+= 1
    }
  }
}
