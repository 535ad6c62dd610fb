// Decides when a missing message is lost, whether it is small or large, and how long ordered messages wait for it. `Recovery`,
// `Transfers` and `OrderPatience` only supply the evidence.
// Docs/flow-control.md states the rule, and Docs/limits.md the resulting times.

/// What a member knows about the sender of a missing message.
struct SenderOutlook: BitwiseCopyable {
  /// Whether this member has `keptBytes`. Otherwise it does not wait for senders to return, and `status` is unknown.
  var hasBudget: Bool = false
  var status = RunStatus()
  /// How long ago the message was sent, at least.
  var age: Nanoseconds = 0
}

/// What a member knows about a missing message.
struct LossEvidence {
  var isLarge: Bool = false
  var sender = SenderOutlook()
  /// Whether the member has a neighbour, and since when it has had one without a break.
  var isLinked: Bool = true
  var linkedSince: Instant = Instant()
  /// When the member's newest link formed. Only the timeout of a large message depends on it.
  var newestLinkAt: Instant = Instant()
  /// When the member noticed that the message is missing, or last made progress with it.
  var stalledAt: Instant
  /// When the message was last known to be available; `never` while a neighbour offers it.
  var offeredAt: Instant
  /// Whether a neighbour has passed the message and cannot supply it. That neighbour may have evicted the message, reported it
  /// as lost, or joined after it was sent.
  var isPassed: Bool = false
  /// Whether that neighbour has evicted the message. The sender has then evicted it too.
  var isEvicted: Bool = false
  /// Whether the message needs no wait of its own, because it is history, or was already missing at the previous gap.
  var isOverdue: Bool = false
  /// Whether the member has no room for later messages while it waits: in its log, or in its table of transfers.
  var isBlocking: Bool = false
  /// The oldest of the neighbours' latest answers that they neither have nor expect the message; zero if one has not said so.
  var deniedAt: Instant = Instant()
  /// When the member found that its wait is over, and began to poll. New evidence can move the end of the wait far into the past.
  var polledSince: Instant = Instant()
}

/// What a member knows about the missing message that an ordered message waits for.
struct OrderEvidence {
  /// When the ordered message arrived.
  var heldAt: Instant
  /// Whether a neighbour has announced the missing message. Only then does the member look for it, and can find that it is lost.
  var isAnnounced: Bool = true
  var isLinked: Bool = true
  /// Since when another sender is known to have gone on without the missing message, which no neighbour has.
  var bypassedAt: Instant = .never
}

/// The rule that decides when a missing message is lost.
struct LossRule: BitwiseCopyable {
  /// The wait for a message that is probably gone: long enough for further links to form.
  let shortWait: Nanoseconds
  /// The wait for a message that may still turn up. The default of two minutes outlasts a partition or a pause of one minute.
  let longWait: Nanoseconds
  /// The long wait of a member without `keptBytes` for a large message.
  private let transferWait: Nanoseconds
  /// Neighbours retain the later messages for half of `stallLimit` at least. A third leaves time for the poll.
  private let blockedWait: Nanoseconds
  /// `order.patience`, if it applies: the program has set it, or the member has no `keptBytes`.
  let orderTimeout: Nanoseconds?

  init(_ configuration: borrowing Configuration) {
    shortWait = configuration.gapPatience.asNanoseconds
    transferWait = (configuration.transfers ?? TransferRules()).patience.asNanoseconds
    longWait = 4 * transferWait
    blockedWait = min(shortWait, configuration.stallLimit.asNanoseconds / 3)
    let hasTimeout: Bool = configuration.keptBytes == nil || configuration.order.isPatienceSet
    orderTimeout = hasTimeout ? configuration.order.patience.asNanoseconds : nil
  }

  /// Returns whether a message is lost: its wait is over, and all neighbours have denied it since.
  ///
  /// A neighbour that is silent or still fetching delays the verdict by six short waits at most. A copy of the history takes about
  /// that long at 1 Mbit/s.
  func isLost(_ evidence: LossEvidence, now: Instant) -> Bool {
    let end: Instant = waitEnd(evidence)
    return now >= end && (evidence.deniedAt >= end || now >= pollEnd(evidence, after: end))
      || now >= timeout(evidence)
  }

  /// Returns when to poll the neighbours or to ask `isLost` again, if the evidence does not change.
  func nextCheck(_ evidence: LossEvidence, now: Instant) -> Instant {
    let end: Instant = waitEnd(evidence)
    return min(now < end ? end : pollEnd(evidence, after: end), timeout(evidence))
  }

  /// Returns when an ordered message is delivered although its missing predecessor is not lost; usually `never`.
  ///
  /// The predecessor is still delivered if it arrives later. Declaring it lost instead would lose a message that a partition only delays.
  func overtakingTime(_ evidence: OrderEvidence) -> Instant {
    if let orderTimeout { return evidence.heldAt + orderTimeout }
    // `isLost` has no verdict on a message that nobody looks for, or while there is no neighbour to ask.
    let end: Instant =
      !evidence.isAnnounced
      ? evidence.heldAt + longWait : evidence.isLinked ? .never : evidence.heldAt + KeptMessages.lifetime
    // A healthy sender must not go unheard for the long wait. The end of a partition looks like a bypass for a moment, until the
    // neighbours have offered the message.
    return min(end, evidence.bypassedAt + shortWait)
  }

  /// Returns until when the neighbours may answer.
  private func pollEnd(_ evidence: LossEvidence, after waitEnd: Instant) -> Instant {
    max(waitEnd, evidence.polledSince) + 6 * shortWait
  }

  /// Returns from when the neighbours' answers decide.
  func waitEnd(_ evidence: LossEvidence) -> Instant {
    guard evidence.isLinked else { return .never }
    if evidence.isPassed, evidence.isOverdue { return max(evidence.stalledAt, evidence.offeredAt) }
    if evidence.isPassed, evidence.isBlocking {
      // In a flood, a wait for each large message would keep the member behind for ever. So it waits only for its links to form,
      // and only with a budget: otherwise, senders would wait with it.
      let linkTime: Nanoseconds = evidence.sender.hasBudget ? shortWait : 0
      let end: Instant = evidence.isLarge ? evidence.linkedSince + linkTime : evidence.offeredAt + blockedWait
      return max(evidence.stalledAt, end)
    }
    let sender: RunStatus = evidence.sender.status
    let start: Instant = max(evidence.linkedSince, sender.since)
    // A member that learns of a message late does not begin the long wait anew.
    let maySenderSupply: Bool =
      sender.kind == .absent && !evidence.isEvicted && evidence.sender.age < longWait
    if evidence.isPassed && !maySenderSupply || sender.kind == .replaced && evidence.offeredAt != .never {
      return max(evidence.stalledAt, max(evidence.offeredAt, start) + shortWait)
    }
    // A process announces its leave before it hands its messages over, which takes a minute at most.
    return sender.kind == .left ? max(evidence.stalledAt, start) + longWait / 2 : longWaitEnd(evidence)
  }

  /// Returns when a stalled large message fails whatever the neighbours say, because it occupies memory. A neighbour that has just
  /// linked still gets the short wait to supply it.
  private func timeout(_ evidence: LossEvidence) -> Instant {
    guard evidence.isLarge else { return .never }
    let end: Instant = longWaitEnd(evidence)
    return min(max(end, evidence.newestLinkAt + shortWait), end + 6 * shortWait)
  }

  private func longWaitEnd(_ evidence: LossEvidence) -> Instant {
    let unbudgeted: Nanoseconds = evidence.isLarge ? transferWait : StreamTable.retention
    return max(evidence.stalledAt, evidence.linkedSince) + (evidence.sender.hasBudget ? longWait : unbudgeted)
  }
}
