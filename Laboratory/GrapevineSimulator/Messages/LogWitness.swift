// The rule for gaps. It reads the logs of a member's neighbours at the moment at which the member reports a gap.

import GrapevineCore

/// What the logs showed when a member reported a message as lost.
struct GapFinding: Equatable {
  /// Why the gap was needless; nil when it was not.
  var fault: String?
  /// Whether a running member that was no neighbour had the message.
  var isElsewhere: Bool = false
}

/// Knows which messages each run should have in its log.
struct LogWitness {
  /// The longest message that logs hold; longer ones are transfers.
  private static let longestLogged: Int = 256 << 10
  /// The large messages that a member without a budget keeps: "large messages" in Docs/limits.md.
  private static let mostTransfers: Int = 64
  /// The time for which a budget keeps messages: `Configuration.keptBytes`.
  private static let lifetime: Nanoseconds = 300_000_000_000
  /// The history that a newcomer surely fetches, in bytes. Chosen here: three quarters of its 4 MiB, since messages reach a log in
  /// another order than they were sent.
  private static let historyBytes: Int = 3 << 20
  /// The bytes that a message counts with besides its payload, at most: an entry's share of the default log, or a long topic.
  private static let entryBytes: (plain: Int, topic: Int) = (128, 384)

  private let plan: MessagePlan
  private let simulation: Simulation
  private let ledger: DeliveryLedger
  /// By member, the messages in the log of its last run, if that ended in order with a data directory.
  private var saved: [Int: Set<Int>] = [:]
  /// By member, the history that its neighbours had when it joined.
  private var history: [Int: Set<Int>] = [:]
  /// By member, the present outages that began while it was fetching that history.
  private var interruptions: [Int: Int] = [:]

  init(_ plan: MessagePlan, _ simulation: Simulation, _ ledger: DeliveryLedger) {
    (self.plan, self.simulation, self.ledger) = (plan, simulation, ledger)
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
    var (found, bytes): (Set<Int>, Int) = ([], 0)
    for message in ledger.history.messages.indices.reversed() {
      let shape: Burst.Message = ledger.history.messages[message].shape
      bytes += shape.length + (shape.topic == 0 ? Self.entryBytes.plain : Self.entryBytes.topic)
      guard bytes <= Self.historyBytes else {
        // A neighbour that has just joined logs up to 4 MiB of its own history behind the messages of those seconds. It may
        // link just after this call.
        let joins: [Instant] = plan.members.indices.filter { $0 != member }.map(ledger.joinedAt).filter {
          $0 != .never
        }
        found = found.filter { index in
          !joins.contains {
            ($0.moved(by: -1)...$0.moved(by: 1)).contains(ledger.history.messages[index].sentAt)
          }
        }
        // After a partition, each side logs the other side's messages behind its own. Chosen here: the sides link within 2 s.
        let cutAt: Instant = ledger.history.messages[message].sentAt
        for outage in ledger.history.outages where outage.member == nil && outage.time.contains(cutAt) {
          found = found.filter { ledger.history.messages[$0].sentAt > outage.time.upperBound.moved(by: 2) }
        }
        break
      }
      if neighbours.contains(where: { keeps(message, at: $0) }) { found.insert(message) }
    }
    history[member] = found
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
      history[member] = history[member]?.filter { message in holders.contains { keeps(message, at: $0) } }
    }
  }

  /// Judges a message that a member reports as lost now.
  func judge(_ message: Int, at member: Int, neighbours: [Int]) -> GapFinding {
    let holders: [Int] = plan.members.indices.filter { $0 != member && keeps(message, at: $0) }
    if let holder = neighbours.first(where: holders.contains) {
      return GapFinding(fault: "its neighbour \(holder) had it")
    }
    let faults: [String] = neighbours.compactMap { fault(of: $0, lacking: message) }
    return GapFinding(fault: faults.first, isElsewhere: !holders.isEmpty)
  }

  /// Returns why a neighbour should have a message; nil when it need not.
  private func fault(of neighbour: Int, lacking message: Int) -> String? {
    guard hasRoom(for: message, at: neighbour) else { return nil }
    if ledger.hasPresentRunTaken(message, at: neighbour) {
      let use: KeptUse = simulation.keptUse(of: neighbour) ?? KeptUse()
      return
        "its neighbour \(neighbour) had dropped it with room left (\(use.messages) messages, \(use.payloadBytes) B)"
    }
    // A large message lingers beyond the budget only in the run that has received it.
    let bytes: Int =
      (simulation.keptUse(of: neighbour)?.bytes ?? 0) + ledger.history.messages[message].shape.length
    if saved[neighbour]?.contains(message) == true, bytes <= plan.members[neighbour].keptBytes ?? .max {
      return "its neighbour \(neighbour) had lost it in an orderly restart"
    }
    // A crash may end the fetching.
    guard history[neighbour]?.contains(message) == true, !ledger.history.messages[message].hasLostHolder,
      interruptions[neighbour, default: 0] == 0
    else {
      return nil
    }
    return "its neighbour \(neighbour) had not fetched it as history"
  }

  private func keeps(_ message: Int, at member: Int) -> Bool {
    let sent: SentMessage = ledger.history.messages[message]
    return simulation.keeps(sent.id, isLarge: sent.shape.length > Self.longestLogged, at: member)
  }

  /// Whether a member could keep a message beside all that it has.
  private func hasRoom(for message: Int, at member: Int) -> Bool {
    guard let use = simulation.keptUse(of: member) else { return false }
    let (sent, limits): (SentMessage, Configuration) = (ledger.history.messages[message], plan.configuration)
    let age: Nanoseconds = simulation.now.since(sent.sentAt)
    // The oldest messages are dropped whole, also for one that is then refused, and a log leaves the end of its ring unused.
    if let budget = plan.members[member].keptBytes, age < Self.lifetime,
      use.bytes + MessagePlan.longest < min(budget, plan.members[member].agent?.budget ?? .max)
    {
      return true
    }
    let isInLog: Bool =
      use.payloadBytes + 2 * Self.longestLogged < limits.logBytes && use.messages + 1 < limits.logMessages
    guard sent.shape.length > Self.longestLogged else { return isInLog }
    return isInLog && use.largeMessages < Self.mostTransfers && age < TransferRules().linger.asNanoseconds
  }
}
