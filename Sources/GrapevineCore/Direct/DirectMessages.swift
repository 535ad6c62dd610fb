// Messages from one member to another: resent until they are confirmed, and delivered once.
//
// They are sent straight to the receiver's address, which every member knows, so they need no path in the
// overlay and no work of others. A conversation is between two runs: a message to an earlier run is never
// accepted by the next one.

/// An outgoing message, or a free slot with `token` 0.
struct Outgoing: BitwiseCopyable {
  var token: UInt64 = 0
  var conversation: UInt32 = 0
  var purpose = DirectPurpose.message
  var isTagged = false
  /// Whether the payload is an offer.
  var isLong = false
  /// Whether the payload is only the beginning of an answer.
  var isTruncated: Bool = false
  /// Whether the payload is the reason why a question has no answer.
  var isFailure: Bool = false
  /// Whether the application wants its outcome.
  var isReported = false
  /// Whether it was broadcast, too.
  var isLetter = false
  /// Whether its bytes count as in flight on the path.
  var isInFlight = false
  var attempts = Retry()
  var length: UInt16 = 0
  var number: UInt64 = 0
  var call: UInt64 = 0
  /// Questions: the deadline for an answer.
  var answerBy = Instant.never
  /// When it was first sent.
  var sentAt = Instant()
  var nextAt = Instant.never
  var deadline = Instant.never

  init() {}

  /// The bytes that it uses of a path, with its header.
  var bytes: Int { Int(length) + SayHeader.overhead }

  /// Whether it is to be sent now. After its deadline, it only waits to be reported.
  func isDue(now: Instant) -> Bool { nextAt <= now && now < deadline }
}

/// Direct messages, and the questions and receipts that use them.
struct DirectMessages: ~Copyable {
  private let inPlace = InPlace()
  let isEnabled: Bool
  let rules: DirectRules
  let run: UInt64
  let openKey: UInt64
  let payloadLimit: Int
  let patience: Nanoseconds
  /// The round trip that is assumed for a member that was never measured; a first timeout is three times that.
  private let usualRoundTrip: Nanoseconds

  var conversations: ConversationTable
  let outgoing: FixedTable<Outgoing>
  private let payloads: FixedTable<UInt8>
  private let free: FixedTable<UInt32>
  private var freeCount = 0
  /// Slots from here on were never used.
  private(set) var slotsUsed = 0
  /// When the next message is to be sent, or times out.
  var dueAt = Instant.never
  /// The slots of conversations with a pending confirmation.
  let owing: FixedTable<UInt32>
  var owingCount = 0
  /// When these confirmations are sent at the latest.
  var confirmAt = Instant.never
  private var lastToken: UInt64 = 0
  /// Whether a letter may be pending, the rate limit of letters, and their maximum length.
  var areLettersDue = false
  var letters = LeakyBucket()
  let letterLimit: Int

  /// Whether an actor system reads messages.
  var hasActors = false
  var long: LongMessages
  var calls: OpenCalls
  var receipts: Receipts
  var generator: Generator

  init(identity: MemberID, configuration: Configuration, seed: UInt64, receiveWindow: Int) {
    rules = configuration.direct ?? DirectRules()
    isEnabled = configuration.direct != nil && configuration.membership != nil
    run = identity.value
    openKey = Links.openKey(clusterName: configuration.clusterName)
    payloadLimit = configuration.directLimit
    letterLimit = configuration.payloadLimit
    patience = rules.patience.asNanoseconds
    usualRoundTrip = 2 &* configuration.repairTimeout.asNanoseconds / 3
    generator = Generator(seed: seed)
    long = LongMessages(configuration, receiveWindow: receiveWindow)
    let peers = isEnabled ? rules.peers : 1
    let slots = isEnabled ? rules.outgoing : 1
    conversations = ConversationTable(capacity: peers, using: &generator)
    outgoing = FixedTable(count: slots)
    payloads = FixedTable(count: slots * payloadLimit)
    free = FixedTable(count: slots)
    owing = FixedTable(count: peers)
    calls = OpenCalls(capacity: isEnabled ? rules.openCalls : 1, using: &generator)
    receipts = Receipts(
      capacity: isEnabled ? rules.openCalls : 1, links: configuration.linkSlots,
      delay: configuration.digestDelay.asNanoseconds)
  }

  /// Returns the size of the full tables in bytes.
  static func bytes(_ configuration: Configuration) -> Int {
    guard let rules = configuration.direct, configuration.membership != nil else { return 0 }
    return ConversationTable.bytes(capacity: rules.peers) + rules.peers * 4
      + rules.outgoing * (MemoryLayout<Outgoing>.stride + configuration.directLimit + 4)
      + OpenCalls.bytes(capacity: rules.openCalls) + LongMessages.bytes(configuration)
      + Receipts.bytes(capacity: rules.openCalls, links: configuration.linkSlots)
  }

  /// When work is next due.
  var nextDeadline: Instant {
    long.areRequestsDue ? Instant() : min(min(sendsAt, confirmAt), min(long.checkAt, receipts.nextDeadline))
  }

  /// When the next message or piece is to be sent.
  var sendsAt: Instant { long.pending.isEmpty ? dueAt : Instant() }

  /// Whether a step may have work here. Reports of receipts also wait for messages to arrive.
  func isBusy(now: Instant) -> Bool { now >= min(dueAt, long.checkAt) || areLettersDue || receipts.isBusy }

  func payload(_ slot: Int) -> UnsafeMutableRawBufferPointer {
    UnsafeMutableRawBufferPointer(start: payloads.pointer(at: slot * payloadLimit), count: payloadLimit)
  }

  /// The number of messages that can still be queued.
  var freeSlots: Int { freeCount + outgoing.count - slotsUsed }

  private mutating func takeSlot() -> Int? {
    if freeCount > 0 {
      freeCount -= 1
      return Int(free[freeCount])
    }
    guard slotsUsed < outgoing.count else { return nil }
    slotsUsed += 1
    return slotsUsed - 1
  }

  mutating func release(_ slot: Int) {
    let conversation = Int(outgoing[slot].conversation)
    conversations[conversation].waiting &-= 1
    if outgoing[slot].isInFlight { conversations[conversation].path.forget(bytes: outgoing[slot].bytes) }
    if conversations[conversation].isBlocked {
      (conversations[conversation].isBlocked, dueAt) = (false, Instant())
    }
    outgoing[slot] = Outgoing()
    free[freeCount] = UInt32(truncatingIfNeeded: slot)
    freeCount += 1
  }
}

// Sending.
extension DirectMessages {
  /// A message to send, without its payload.
  struct Draft {
    var purpose = DirectPurpose.message
    var isTagged = false
    var isLong = false
    var isTruncated: Bool = false
    var isFailure: Bool = false
    var isReported = false
    var call: UInt64 = 0
    var answerBy = Instant.never
    /// When the beginning of a long answer replaces its unconfirmed offer.
    var fallbackAt: Instant = .never
    /// The delay before it is first sent.
    var delay: Nanoseconds = 0
  }

  /// Queues a message to a member.
  ///
  /// - Returns: Its number, under which its outcome is reported.
  mutating func say(
    _ payload: UnsafeRawBufferPointer, as draft: Draft, to member: MemberEntry, now: Instant
  ) throws(DirectError) -> UInt64 {
    let limit = max(payloadLimit, long.limit)
    guard payload.count <= limit else { throw .tooLarge(limit: limit) }
    guard let place = place(of: member, now: now) else { throw .wouldBlock }
    guard payload.count > payloadLimit else { return try queue(payload, as: draft, in: place, now: now) }
    let head = UnsafeRawBufferPointer(start: nil, count: 0)
    return try offer(head: head, length: payload.count, as: draft, in: place, now: now) { Array(payload) }
  }

  /// Queues a message that fits into a datagram.
  mutating func queue(
    _ payload: UnsafeRawBufferPointer, as draft: Draft, in place: Int, now: Instant
  ) throws(DirectError) -> UInt64 {
    guard payload.count <= payloadLimit else { throw .tooLarge(limit: payloadLimit) }
    guard conversations[place].waiting < Conversation.window, isWithinWindow(place), let slot = takeSlot()
    else { throw .wouldBlock }
    lastToken &+= 1
    var message = Outgoing()
    message.token = lastToken
    message.conversation = UInt32(truncatingIfNeeded: place)
    message.purpose = draft.purpose
    message.isTagged = draft.isTagged
    (message.isLong, message.isTruncated) = (draft.isLong, draft.isTruncated)
    (message.isFailure, message.isReported) = (draft.isFailure, draft.isReported)
    message.call = draft.call
    message.answerBy = draft.answerBy
    message.length = UInt16(truncatingIfNeeded: payload.count)
    message.number = conversations[place].next
    message.nextAt = now + draft.delay
    message.deadline = now + draft.delay + patience
    conversations[place].next &+= 1
    conversations[place].waiting &+= 1
    conversations[place].lastUsed = now
    outgoing[slot] = message
    self.payload(slot).copyMemory(from: payload)
    dueAt = min(dueAt, message.nextAt)
    return lastToken
  }

  /// Stops sending a message, without an outcome.
  mutating func withdraw(_ token: UInt64) {
    if token != 0, let slot = (0..<slotsUsed).first(where: { outgoing[$0].token == token }) { release(slot) }
    endUpload(ofMessage: token)
  }

  /// Whether the next number fits into the peer's receive window together with the oldest unconfirmed one.
  private func isWithinWindow(_ place: Int) -> Bool {
    conversations[place].next &- oldest(of: place) < UInt64(Conversation.width)
  }

  /// Returns the oldest unconfirmed number; the next number when all are confirmed.
  func oldest(of place: Int) -> UInt64 {
    var oldest = conversations[place].next
    guard conversations[place].waiting > 0 else { return oldest }
    for slot in 0..<slotsUsed where outgoing[slot].token != 0 && Int(outgoing[slot].conversation) == place {
      oldest = min(oldest, outgoing[slot].number)
    }
    return oldest
  }

  /// Returns the conversation with the present run of a member, and begins it when there is none.
  mutating func place(of member: MemberEntry, now: Instant) -> Int? {
    if let place = conversations.find(member.run) {
      // The id of a node without a name changes with its address.
      if member.run == run { conversations[place].id = member.id }
      guard conversations[place].id == member.id else { return nil }
      conversations[place].endpoint = member.endpoint
      return place
    }
    return begin(member, now: now)
  }

  mutating func begin(_ member: MemberEntry, now: Instant) -> Int? {
    var conversation = Conversation()
    conversation.run = member.run
    conversation.id = member.id
    conversation.endpoint = member.endpoint
    // Above every number of an evicted conversation: nobody sends more than one message in 4 µs.
    conversation.next = max(1, now.nanoseconds >> 12)
    conversation.lastUsed = now
    conversation.assume(
      roundTrip: member.roundTrip > 0 ? Nanoseconds(member.roundTrip) * 1_000 : usualRoundTrip)
    // Twice the timeout: messages of that time have arrived by then, or never will.
    let idleSince = Instant(nanoseconds: now.since(Instant(nanoseconds: 2 &* patience)))
    return conversations.add(conversation, idleSince: idleSince)
  }
}

// Time.
extension DirectMessages {
  /// Fails messages that have timed out or whose receiver is gone, and delivers those to this node.
  mutating func advance(
    _ members: borrowing MemberTable, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    if now >= long.checkAt {
      long.checkAt = .never
      checkUploads(members, now: now, counters: &counters, into: &effects)
      checkDownloads(members, now: now, counters: &counters, into: &effects)
    }
    guard isEnabled, now >= dueAt else { return }
    dueAt = .never
    for slot in 0..<slotsUsed where outgoing[slot].token != 0 {
      let message = outgoing[slot]
      if now >= message.nextAt, let failure = failure(of: message, members, now: now) {
        giveUp(slot, failure, counters: &counters, into: &effects)
      } else if now >= message.nextAt, isOwn(slot) {
        deliverOwn(slot, now: now, counters: &counters, into: &effects)
      } else {
        if now >= message.nextAt, needsLetter(message) { areLettersDue = true }
        dueAt = min(dueAt, message.nextAt)
      }
    }
  }

  private mutating func failure(
    of message: Outgoing, _ members: borrowing MemberTable, now: Instant
  ) -> DirectFailure? {
    guard follow(Int(message.conversation), members) else { return .gone }
    return now >= message.deadline ? .timedOut : nil
  }

  /// Updates the address of a conversation, and returns whether the run at its other end is alive.
  func follow(_ place: Int, _ members: borrowing MemberTable) -> Bool {
    guard conversations[place].run != run else { return true }
    guard let member = members.find(conversations[place].id), members[member].run == conversations[place].run,
      members[member].isLiving
    else { return false }
    conversations[place].endpoint = members.endpoint(of: member)
    return true
  }

  private mutating func giveUp(
    _ slot: Int, _ failure: DirectFailure, counters: inout Counters, into effects: inout Effects
  ) {
    // The upload of a long message counts and reports its failure.
    if !outgoing[slot].isLong { counters.directFailed &+= 1 }
    if outgoing[slot].purpose == .count { receipts.settle(outgoing[slot].token, isHeard: false) }
    if outgoing[slot].isReported { effects.outcomes.append(.failed(outgoing[slot].token, failure)) }
    release(slot)
  }

  /// Fails all outgoing messages and removes all calls, because the node is no member any more.
  mutating func shut(into effects: inout Effects) {
    for slot in 0..<slotsUsed where outgoing[slot].token != 0 {
      if outgoing[slot].isReported { effects.outcomes.append(.failed(outgoing[slot].token, .gone)) }
      release(slot)
    }
    dueAt = .never
    shutLong(into: &effects)
    calls.removeAll()
    receipts.removeAll()
  }
}
