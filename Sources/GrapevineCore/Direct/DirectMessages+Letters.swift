// Letters: direct messages sent as broadcasts, to members that this node cannot reach at any address.
//
// Members of one cluster may be unable to send to each other: one has only IPv4 and the other only IPv6, or
// only a third member connects them. A message that is not confirmed after some attempts is broadcast once,
// for its receiver alone; so is the confirmation.

/// LETTER: a message to one member, in a broadcast.
struct LetterHeader {
  /// The run it is for, and the id of its sender. The sender's run is the origin.
  var receiver: UInt64
  var sender: UInt64

  static let byteCount = SystemMessage.header + 8 + 8

  init(receiver: UInt64, sender: UInt64) { (self.receiver, self.sender) = (receiver, sender) }

  /// Reads the fields after the kind.
  init(from cursor: inout Cursor) throws(DecodeError) {
    receiver = try cursor.read(UInt64.self)
    sender = try cursor.read(UInt64.self)
  }

  func write(to writer: inout Writer) {
    writer.write(UInt8(0))
    writer.write(SystemMessage.letter)
    writer.write(receiver)
    writer.write(sender)
  }
}

// Sending.
extension DirectMessages {
  /// The number of attempts before a message is sent as a letter. Chosen here: where a tenth of all datagrams
  /// is lost, four get lost once in 1,000 times, and one letter more does no harm.
  private static var attemptsBefore: UInt8 { 4 }
  /// The rate limit of letters, as a burst and an interval: each is sent to all members. Chosen here.
  private static var letterBurst: UInt64 { 16 }
  private static var letterInterval: Nanoseconds { 100_000_000 }

  /// Whether a message is to be sent as a letter: after enough attempts, or at once to a member that replies
  /// with letters.
  func needsLetter(_ message: Outgoing) -> Bool {
    // The pieces of a long message need an address, so its offer is no letter.
    guard !message.isLetter, !message.isLong else { return false }
    return message.attempts.count >= Self.attemptsBefore || conversations[Int(message.conversation)].isFar
  }

  /// Writes the next letter.
  ///
  /// - Returns: False when none is due.
  mutating func writeLetter(ownID: UInt64, to writer: inout Writer, now: Instant) -> Bool {
    for position in 0..<owingCount {
      let place = Int(owing[position])
      guard conversations[place].owesHeard, conversations[place].isFar else { continue }
      LetterHeader(receiver: conversations[place].run, sender: ownID).write(to: &writer)
      writeHeard(place, to: &writer)
      return true
    }
    areLettersDue = false
    guard let slot = (0..<slotsUsed).first(where: { outgoing[$0].nextAt <= now && hasLetter($0) }),
      letters.pay(interval: Self.letterInterval, burst: Self.letterBurst, now: now)
    else { return false }
    areLettersDue = true
    outgoing[slot].isLetter = true
    let place = Int(outgoing[slot].conversation)
    LetterHeader(receiver: conversations[place].run, sender: ownID).write(to: &writer)
    writeMessage(slot, oldest: oldest(of: place), to: &writer, now: now)
    return true
  }

  /// Whether a slot holds a message that needs a letter and fits into one.
  private func hasLetter(_ slot: Int) -> Bool {
    let length = LetterHeader.byteCount + SayHeader.overhead - Frame.memberHeader + Int(outgoing[slot].length)
    return outgoing[slot].token != 0 && length <= letterLimit && needsLetter(outgoing[slot])
  }
}

// Receiving.
extension DirectMessages {
  /// Handles a letter to this node.
  mutating func onLetter(
    _ header: LetterHeader, _ cursor: inout Cursor, age: Nanoseconds, from origin: UInt64,
    _ members: borrowing MemberTable,
    now: Instant, counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) {
    guard isEnabled, let member = members.find(header.sender), members[member].run == origin,
      let place = conversations.find(origin) ?? begin(members[member], now: now)
    else {
      counters.droppedStrangers &+= 1
      return
    }
    // An old letter says nothing about today's path.
    let isExpired: Bool = age >= patience
    if !isExpired { conversations[place].isFar = true }
    conversations[place].lastUsed = now
    areLettersDue = true
    try take(&cursor, isExpired: isExpired, in: place, now: now, counters: &counters, into: &effects)
  }
}
