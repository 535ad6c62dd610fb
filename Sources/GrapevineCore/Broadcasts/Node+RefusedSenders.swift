// Senders that are refused because more send at once than a node keeps in mind: reported here, and at the sender.

extension Notice.Kind {
  /// This member has been refusing the messages of `member` for a while, because it is already tracking the
  /// maximum number of publishers.
  ///
  /// Raise `streamCapacity`.
  public static let senderRefused: Notice.Kind = Notice.Kind("senderRefused") { notice in
    """
    this member is refusing the messages of \(notice.label), because too many members are sending at once: \
    raise streamCapacity
    """
  }

  /// `member` has accepted no messages from this member for 15 s.
  ///
  /// Read the log of that member for the reason: its program is not reading messages, a clock is wrong, or
  /// too many members are publishing at once.
  public static let messagesRefused: Notice.Kind = Notice.Kind("messagesRefused") { notice in
    "\(notice.label) has accepted no messages from this member for 15 s: see that member's log for the reason"
  }
}

/// Senders that there is no room for, and since when.
struct RefusedSenders {
  private struct Sender {
    var origin: UInt64
    var since: Instant
    var last: Instant
    var isReported = false
  }

  private var senders: [Sender] = []
  /// The sender to report next; 0 when there is none.
  private(set) var unreported: UInt64 = 0

  /// Senders that are watched at a time; more are only counted. Chosen here.
  private static var limit: Int { 64 }
  /// The time for which a new sender may wait for room. Chosen here: others are forgotten within seconds when all have
  /// their messages.
  static var patience: Nanoseconds { 15_000_000_000 }

  mutating func refuse(_ origin: UInt64, now: Instant) {
    // Those that have stopped sending make room for others.
    senders.removeAll { now >= $0.last + Self.patience }
    guard let position = senders.firstIndex(where: { $0.origin == origin }) else {
      if senders.count < Self.limit { senders.append(Sender(origin: origin, since: now, last: now)) }
      return
    }
    senders[position].last = now
    guard !senders[position].isReported, now >= senders[position].since + Self.patience else { return }
    senders[position].isReported = true
    unreported = origin
  }

  mutating func admit(_ origin: UInt64) {
    guard !senders.isEmpty else { return }
    senders.removeAll { $0.origin == origin }
  }

  mutating func didReport() { unreported = 0 }
}

extension Broadcasts {
  /// Whether the first of our messages from a number on that is still in the log was sent long ago.
  private func hasWaited(from sequence: UInt64, now: Instant) -> Bool {
    let first = max(sequence, store[0].evictedHigh &+ 1)
    guard let index = store.log.find(stream: 0, sequence: first) else { return false }
    return store.log[index].sentAt.age(at: now) >= RefusedSenders.patience
  }

  /// Announces again what neighbours have not confirmed, and reports senders that are refused.
  ///
  /// - Returns: The neighbours that have just been found to accept none of our messages.
  mutating func resendDigests(on slots: SlotSet, now: Instant, into effects: inout Effects) -> SlotSet {
    var ignoring: SlotSet = []
    for slot in digests.resendDue(on: slots, &streams, now: now)
    where hasWaited(from: window.ownFloor(on: slot, streams) &+ 1, now: now) {
      if digests.takeSilence(of: slot, lasting: RefusedSenders.patience, now: now) { ignoring.insert(slot) }
    }
    if refused.unreported != 0 {
      effects.add(Notice(.senderRefused, member: MemberID(refused.unreported)))
      refused.didReport()
    }
    return ignoring
  }
}
