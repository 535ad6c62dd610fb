// The rule for gaps. It reads the logs of a member's neighbours at the moment at which the member reports a gap.

import GrapevineCore

/// What the logs showed when a member reported a message as lost.
struct GapFinding: Equatable {
  /// Why the gap was needless; nil when it was not.
  var fault: String?
  /// The exceptions without which it would have been needless.
  var exceptions: [OracleException] = []
}

/// Knows which messages each run should have in its log.
struct LogWitness {
  /// The large messages that a member without a budget keeps: "large messages" in Docs/limits.md.
  private static let mostTransfers: Int = 64
  /// The time for which a budget keeps messages: `Configuration.keptBytes`.
  private static let lifetime: Nanoseconds = 300_000_000_000
  /// The bytes that a message counts with besides its payload, at most: an entry's share of the default log, or a long topic.
  private static let entryBytes: (plain: Int, topic: Int) = (128, 384)

  /// Seconds for which a member must have been reachable before another member must have linked to it: `gapPatience`.
  private static let linkTime: Double = 5

  private let limits: RunLimits
  private let plan: MessagePlan
  private let simulation: Simulation
  private let ledger: DeliveryLedger
  /// By member, the messages in the log of its last run, if that ended in order with a data directory.
  private var saved: [Int: Set<Int>] = [:]
  /// By member, the history that its neighbours had when it joined, each message with the reason why it need not fetch it, if any.
  private var history: [Int: [Int: OracleException?]] = [:]
  /// By member, when its request for a copy of that history has reached a neighbour, at the latest.
  private var copiedAt: [Int: Instant] = [:]
  /// By member, the lives of the neighbours that it could request the copy from.
  private var suppliers: [Int: [Int]] = [:]
  /// By member, the present outages that began while it was fetching that history.
  private var interruptions: [Int: Int] = [:]

  init(_ plan: MessagePlan, _ simulation: Simulation, _ ledger: DeliveryLedger) {
    (self.plan, self.simulation, self.ledger) = (plan, simulation, ledger)
    limits = RunLimits(plan)
  }

  /// Reads the log of a run that is about to end.
  mutating func willEnd(_ member: Int, isKill: Bool) {
    history[member] = nil
    let isSaved: Bool = plan.members[member].hasDirectory && !isKill
    saved[member] = isSaved ? Set(ledger.history.messages.indices.filter { keeps($0, at: member) }) : nil
  }

  /// Reads the logs of a newcomer's neighbours.
  mutating func didConnect(_ member: Int) {
    guard history[member] == nil, ledger.isNewcomer(member) else { return }
    let neighbours: [Int] = simulation.neighbours(of: member)
    var (found, bytes): ([Int: OracleException?], Int) = ([:], 0)
    for message in ledger.history.messages.indices.reversed() {
      bytes += logBytes(of: message)
      guard bytes <= plan.configuration.logBytes else { break }
      if neighbours.contains(where: { keeps(message, at: $0) }) { found[message] = .some(nil) }
    }
    history[member] = found
    suppliers[member] = neighbours.compactMap(ledger.life)
    copiedAt[member] = simulation.now.moved(by: 0.25 + 2 * limits.roundTrip)
  }

  private func logBytes(of message: Int) -> Int {
    let shape: Burst.Message = ledger.history.messages[message].shape
    return shape.length + (shape.topic == 0 ? Self.entryBytes.plain : Self.entryBytes.topic)
  }

  /// Whether a newcomer holds a whole history that a neighbour may have received after a message.
  ///
  /// A history is the newest 4 MiB of its supplier's log, and a log has the order of arrival, not that of sending.
  private func hasFullHistory(_ member: Int, after message: Int) -> Bool {
    let facts: MessageHistory = ledger.history
    let end: Int = facts.messages.boundary { $0.sentAt > copiedAt[member] ?? Instant() }
    let held: [Int] = (0..<end).filter { keeps($0, at: member) }
    return suppliers[member, default: []].contains { supplier in
      let later: [Int] = held.filter {
        let isOwn: Bool = facts.runs[facts.messages[$0].run].life == supplier
        let arrival: Instant = isOwn ? facts.messages[$0].sentAt : facts.lives[supplier][$0].settledAt
        return arrival >= facts.messages[message].sentAt
      }
      let bytes: Int = later.reduce(0) { $0 + logBytes(of: $1) }
      return bytes + plan.configuration.loggedLimit > plan.configuration.logBytes
    }
  }

  /// Returns the newcomers that are fetching history.
  var fetchers: [Int] { history.keys.filter { simulation.isFetchingHistory(at: $0) } }

  mutating func didBeginOutage(interrupting fetchers: [Int]) {
    for member in fetchers { interruptions[member, default: 0] += 1 }
  }

  /// Records the end of a pause or a partition. Newcomers that were fetching at its start need not have the messages that it has put
  /// out of their reach: logs do not wait for them.
  mutating func didEndOutage(interrupting fetchers: [Int]) {
    for member in fetchers {
      interruptions[member]? -= 1
      let holders: [Int] = [member] + simulation.neighbours(of: member)
      for (message, reason) in history[member] ?? [:]
      where reason == nil && !holders.contains(where: { keeps(message, at: $0) }) {
        history[member]?[message] = .interruptedHistory
      }
    }
  }

  /// Judges a message that a member reports as lost now.
  func judge(_ message: Int, at member: Int, neighbours: [Int]) -> GapFinding {
    let holders: [Int] = plan.members.indices.filter { $0 != member && keeps(message, at: $0) }
    if let holder = neighbours.first(where: holders.contains) {
      return GapFinding(fault: "its neighbour \(holder) had it")
    }
    let recently: ClosedRange<Instant> = simulation.now.moved(by: -Self.linkTime)...simulation.now
    let reachable: Int? = holders.first { ledger.canReach($0, from: member, during: recently) }
    if let reachable, limits.isFullyLinked {
      return GapFinding(fault: "member \(reachable) had it, and the cluster is small enough for a link")
    }
    let findings: [GapFinding] = neighbours.map { judge(neighbour: $0, lacking: message) }
    var exceptions: Set<OracleException> = Set(findings.flatMap(\.exceptions))
    if !holders.isEmpty {
      exceptions.insert(reachable == nil ? .retainedByUnreachableMember : .retainedByNonNeighbour)
    }
    return GapFinding(fault: findings.compactMap(\.fault).first, exceptions: Array(exceptions))
  }

  /// Judges whether a neighbour should have a message.
  private func judge(neighbour: Int, lacking message: Int) -> GapFinding {
    let length: Int = ledger.history.messages[message].shape.length
    guard hasRoom(for: message, at: neighbour, margin: length) else { return GapFinding() }
    let use: KeptUse = simulation.keptUse(of: neighbour) ?? KeptUse()
    let (fault, exception): (String, OracleException?)
    if ledger.hasPresentRunTaken(message, at: neighbour) {
      (fault, exception) = (
        "had dropped it with room left (\(use.messages) messages, \(use.payloadBytes) B)", nil
      )
    } else if saved[neighbour]?.contains(message) == true {
      (fault, exception) = ("had lost it in an orderly restart", nil)
    } else if let reason = history[neighbour]?[message] {
      if hasFullHistory(neighbour, after: message) { return GapFinding(exceptions: [.nearRetentionLimit]) }
      // A crash may end the fetching.
      let isInterrupted: Bool =
        ledger.history.messages[message].hasLostHolder || interruptions[neighbour, default: 0] > 0
      (fault, exception) = (
        "had not fetched it as history", reason ?? (isInterrupted ? .interruptedHistory : nil)
      )
    } else {
      return GapFinding()
    }
    // A large message counts only while nobody fetches it. So later large messages may have counted, although they do not now.
    let fetched: Int = max(0, use.payloadBytes + largeBytes(after: message, at: neighbour) - use.bytes)
    // The oldest messages are dropped whole, also for one that is then refused.
    guard hasRoom(for: message, at: neighbour, margin: MessagePlan.longest + fetched) else {
      return GapFinding(exceptions: [.nearRetentionLimit])
    }
    return exception.map { GapFinding(exceptions: [$0]) }
      ?? GapFinding(fault: "its neighbour \(neighbour) \(fault)")
  }

  private func keeps(_ message: Int, at member: Int) -> Bool {
    simulation.keeps(ledger.history.messages[message], at: member)
  }

  /// Returns the bytes of the large messages that a member retains and that were sent after a message.
  private func largeBytes(after message: Int, at member: Int) -> Int {
    (message + 1..<ledger.history.messages.count).reduce(0) { bytes, later in
      let length: Int = ledger.history.messages[later].shape.length
      return bytes + (length > plan.configuration.loggedLimit && keeps(later, at: member) ? length : 0)
    }
  }

  /// Whether a member could keep a message beside all that it has.
  ///
  /// - Parameter margin: The bytes of its retention limit that must be free.
  private func hasRoom(for message: Int, at member: Int, margin: Int) -> Bool {
    guard let use = simulation.keptUse(of: member) else { return false }
    let (sent, limits): (SentMessage, Configuration) = (ledger.history.messages[message], plan.configuration)
    let age: Nanoseconds = simulation.now.since(sent.sentAt)
    if let budget = plan.members[member].keptBytes, age < Self.lifetime,
      use.bytes + margin < min(budget, plan.members[member].agent?.budget ?? .max)
    {
      return true
    }
    // A log leaves the end of its ring unused. To move a needed message to its end, it evicts others for a copy.
    let copy: Int = margin >= MessagePlan.longest ? limits.loggedLimit : 0
    let isInLog: Bool =
      use.payloadBytes + 2 * limits.loggedLimit + copy < limits.logBytes
      && use.messages + 1 < limits.logMessages
    guard sent.shape.length > limits.loggedLimit else { return isInLog }
    return isInLog && use.largeMessages < Self.mostTransfers && age < TransferRules().linger.asNanoseconds
  }
}

extension Simulation {
  /// Whether a member retains a message, including the content of a large message.
  func keeps(_ message: SentMessage, at member: Int) -> Bool {
    keeps(message.id, isLarge: message.shape.length > configuration.loggedLimit, at: member)
  }
}
