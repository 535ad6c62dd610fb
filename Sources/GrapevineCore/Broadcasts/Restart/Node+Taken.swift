// Exactly once over a restart: the messages that a node has received, for its driver to keep, and back into its next
// run.

extension Node {
  /// Returns the reliable messages that were received, by this run and those before it.
  ///
  /// - Parameters:
  ///   - unread: Messages that were delivered and not read.
  ///   - gaps: The same for reported ones.
  package func takenMessages(
    without unread: [MessageID], gaps: [(origin: MemberID, numbers: ClosedRange<UInt64>)] = []
  ) -> TakenMessages {
    var waiting: [UInt64: [ClosedRange<UInt64>]] = [:]
    for run in gaps + slowness.relay.undelivered + unread.runs
      + (order.undelivered + transfers.undelivered).runs
    {
      waiting[run.origin.value, default: []].append(run.numbers)
    }
    var taken = broadcasts.taken
    for index in taken.origins.indices {
      guard let sequences = waiting[taken.origins[index].member.value] else { continue }
      taken.origins[index].remove(sequences)
    }
    return taken
  }

  /// Returns the same for the next run. That needs the messages again that carry the order after unread ones.
  mutating func messagesToRecord(without unhandled: Unhandled) -> TakenMessages {
    let passed: [MessageID] = carriers(after: unhandled)
    return takenMessages(without: unhandled.messages + passed, gaps: unhandled.gaps)
  }

  /// Returns the messages that were passed over after the first unread one.
  mutating func carriers(after unhandled: Unhandled) -> [MessageID] {
    let own: [UInt64] = unhandled.messages.filter { $0.origin == identity }.map(\.sequence)
    let unread: UInt64 = UInt64(unhandled.messages.count - own.count + slowness.relay.count)
    return order.passed.following(
      read: counters.deliveries - min(counters.deliveries, unread),
      unread: own.min().map { (identity.value, $0) })
  }

  /// Returns the highest number of each origin among the messages that are left to the next run.
  func highestNumbers(of unhandled: Unhandled) -> [MemberID: UInt64] {
    let held: [MessageID] = order.undelivered.filter {
      !order.ownRuns.isKnown(($0.origin.value, $0.sequence))
    }
    let runs: [RelayQueue.Run] =
      unhandled.messages.runs + (held + transfers.undelivered).runs + unhandled.gaps
      + slowness.relay.undelivered
    return Dictionary(runs.map { ($0.origin, $0.numbers.upperBound) }, uniquingKeysWith: max)
  }

  /// Marks the messages of an earlier run as received; call it before joining.
  ///
  /// - Parameters:
  ///   - age: How long ago they were recorded, at least.
  ///   - memberFor: How long ago the member first joined, at most; 0 when it has not.
  ///   - killedFor: How long ago a run ended whose last deliveries are unknown; nil when there was none.
  package mutating func recall(
    _ taken: TakenMessages, age: Nanoseconds = 0, memberFor: Nanoseconds, killedFor: Nanoseconds?,
    now: Instant
  ) {
    if memberFor > 0 { broadcasts.past.didJoin(ago: memberFor, now: now) }
    broadcasts.past.isReturning = memberFor > 0 || !taken.origins.isEmpty
    if broadcasts.past.isReturning { order.missed = MissedTopics() }
    if let killedFor { broadcasts.past.repetitions.markAll(before: killedFor, now: now) }
    broadcasts.recall(taken, at: CoarseTime(now, age: UInt32(clamping: age >> CoarseTime.shift)), now: now)
  }
}

extension [MessageID] {
  /// The same messages as ranges of consecutive numbers. A late reader may have several hundred thousand unread messages.
  fileprivate var runs: [RelayQueue.Run] {
    var runs: [RelayQueue.Run] = []
    for message in self {
      if let last = runs.last, last.origin == message.origin, message.sequence > 0,
        last.numbers.upperBound == message.sequence - 1
      {
        runs[runs.count - 1].numbers = last.numbers.lowerBound...message.sequence
      } else {
        runs.append((message.origin, message.sequence...message.sequence))
      }
    }
    return runs
  }
}
