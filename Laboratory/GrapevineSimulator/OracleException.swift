// The exceptions of the campaigns' oracles: the situations in which a run may miss a guarantee without failing.

/// A situation that no protocol can avoid, or a limit that the manual states. Campaigns count each use.
package enum OracleException: String, CaseIterable, Sendable {
  // MARK: Lost messages

  /// The member was offline or partitioned, and no member that it could ask retained the message long enough for a fetch.
  case evictedDuringAbsence = "loss: evicted during an absence"
  /// Only members that are no neighbours retained the message, in a cluster too large for every member to link to all others.
  case retainedByNonNeighbour = "loss: retained by a non-neighbour"
  /// Only members that were paused, partitioned or had just returned retained the message.
  case retainedByUnreachableMember = "loss: retained by an unreachable member"
  /// A member crashed with the message, or left with a warning, and all other members with a copy have exited or are absent.
  case holdersGone = "loss: all copies gone"
  /// The sender has exited, and no running member has delivered the message, so nobody can report the gap.
  case unknownToSurvivors = "loss: unknown to all survivors"
  /// A sender left without a warning, but the member that it had handed the message to crashed, or all receivers were absent.
  case handoverLost = "loss: handover lost or impossible"
  /// In `--order`, the network lost up to 40 % of all datagrams, and the member reported the gap.
  case lossOnHostileNetwork = "loss: hostile network"

  // MARK: Neighbours that lack a lost message

  /// The neighbour was within one maximum-size message of its retention limit. It evicts whole messages, also to reorder its log.
  /// Or it is a new member, and has fetched a whole history of 4 MiB that ends just before the message.
  case nearRetentionLimit = "retention: near the limit"
  /// A crash, a pause or a partition interrupted a new neighbour's fetch of its history.
  case interruptedHistory = "history: fetch interrupted"

  // MARK: Late messages

  /// The links needed the time for other traffic.
  case queuedTraffic = "delay: traffic"
  /// The member had been offline, paused or partitioned, and was catching up.
  case catchingUp = "delay: catching up"
  /// The sender had been paused, or had exited and left its messages with members that were absent.
  case senderAbsent = "delay: sender absent"
  /// The member reads slowly, or the senders wait for a slow reader.
  case slowReader = "delay: slow reader"
  /// Another member was catching up over the same uplinks, or applied back pressure while it caught up.
  case anotherMemberCatchingUp = "delay: another member catching up"
  /// A third member had just failed or been left behind, while it forwarded messages or applied back pressure.
  case failureDetection = "delay: failure detection"
  /// An ordered message waited for an earlier message, whose own delay is checked.
  case earlierMessage = "delay: waited for an earlier message"
  /// An ordered message waited for an earlier message that was lost. Between running members, the wait is limited to 45 s.
  case lostEarlierMessage = "delay: waited for a lost message"
  /// In `--order`, a message may take 45 s longer than its traffic needs.
  case delayOnHostileNetwork = "delay: hostile network"

  // MARK: Duplicates and order

  /// A member that was killed delivered a message again, marked `mayBeRepeated`.
  case repeatedAfterKill = "duplicate: marked after a kill"
  /// An `orderGap` announced that a message was overtaken.
  case announcedDisorder = "disorder: announced"
  /// An `orderGap` named the next causal message in the topic of the overtaken FIFO message.
  case announcedThroughTopic = "disorder: announced through its topic"
  /// A restarted sender overtook its own earlier messages, after a gap or an `orderGap` among its new messages.
  case announcedAtRestart = "disorder: announced at a restart"
  /// History arrived out of causal order after the member had skipped some history, or across a restart of its sender.
  case unorderedHistory = "disorder: history"

  // MARK: Reasons for an `orderGap`

  /// The missing message, or an earlier message of its sender, was lost.
  case dependencyLost = "orderGap: dependency lost"
  /// The missing message, or an earlier message of its sender, was sent before the member joined.
  case dependencyIsHistory = "orderGap: dependency is history"
  /// The message had waited for `order.patience`, or for two minutes at a member that has no such timeout.
  case patienceExpired = "orderGap: patience expired"
  /// The hold-back buffer was full, at a member whose buffer does not apply back pressure indefinitely.
  case holdBackFull = "orderGap: hold-back buffer full"
  /// Another member had already stopped waiting for the same sender's message, had joined after it was sent, or was killed after
  /// receiving it.
  case anotherMemberWentOn = "orderGap: another member went on"

  // MARK: Tuples

  /// A member with a wrong clock wrote the key, or an old value returned. The members only need to agree on the key.
  case onlyAgreement = "key: only agreement"
  /// An old value returned after a later tuple had expired, or its writer had exited. Such tuples may leave no removed key.
  case returnAfterExpiry = "old value: outlived an expired tuple"
  /// A member stored an older tombstone of a removed key, which no watcher sees.
  case olderTombstone = "old value: invisible tombstone"
  /// A tuple expired too early or too late, in a run with a wrong clock.
  case expiryAtWrongClock = "expiry: wrong clock"
  /// A tuple expires so close to the end of the run that correct clocks may disagree, or the run had a wrong clock.
  case expiryUndecided = "expiry: undecided at the end"

  /// The exceptions of `--messages` and `--order`.
  package static var ofMessages: [OracleException] { Array(allCases.prefix { $0 != .onlyAgreement }) }
  /// The exceptions of `--tuples`.
  package static var ofTuples: [OracleException] { Array(allCases.drop { $0 != .onlyAgreement }) }
}

/// How often a run used each exception.
package struct ExceptionCounts: Sendable, Equatable {
  package private(set) var uses: [OracleException: Int] = [:]

  package init() {}

  mutating func add(_ exception: OracleException, count: Int = 1) {
    if count > 0 { uses[exception, default: 0] += count }
  }
}
