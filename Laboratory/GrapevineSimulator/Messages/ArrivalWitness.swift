// Watches the messages that members are missing: when they arrive, and for how long a member could have fetched them.

import GrapevineCore

/// Looks at the nodes twice a second, and enters what it sees into the ledger.
struct ArrivalWitness {
  /// Seconds between two looks.
  private static let interval: Double = 0.5

  private let simulation: Simulation
  private let ledger: DeliveryLedger
  private let isFullyLinked: Bool
  private var nextLook: Instant = Instant()
  /// By life, the messages that it was missing at the last look, and the number of messages at that time.
  private var missing: [Int: (messages: [Int], seen: Int)] = [:]

  init(_ simulation: Simulation, _ ledger: DeliveryLedger, isFullyLinked: Bool) {
    (self.simulation, self.ledger, self.isFullyLinked) = (simulation, ledger, isFullyLinked)
  }

  /// Looks at the running members, if that is due.
  mutating func step() {
    guard simulation.now >= nextLook else { return }
    nextLook = simulation.now.moved(by: Self.interval)
    let running: [Int] = (0..<simulation.processCount).filter { simulation.lifecycle(of: $0) != nil }
    for member in running {
      guard let life = ledger.life(of: member) else { continue }
      let known: (messages: [Int], seen: Int) = missing[life] ?? ([], 0)
      let sources: [Int] = (isFullyLinked ? running : simulation.neighbours(of: member)).filter {
        $0 != member && ledger.canReach($0, from: member, during: simulation.now...simulation.now)
      }
      let messages: [Int] = known.messages + (known.seen..<ledger.history.messages.count)
      missing[life] = (
        messages.filter { isMissing($0, at: member, life: life, sources: sources) },
        ledger.history.messages.count
      )
    }
  }

  private func isMissing(_ message: Int, at member: Int, life: Int, sources: [Int]) -> Bool {
    guard ledger.history.lives[life][message].settledAt == .never else { return false }
    let sent: SentMessage = ledger.history.messages[message]
    // A member may still lose a message that it holds back, so it counts as missing until it is delivered.
    if !ledger.history.isDue(message, to: life), simulation.holds(sent.id, at: member) {
      ledger.didHold(message, life: life, at: simulation.now)
      return false
    }
    if sources.contains(where: { simulation.keeps(sent, at: $0) }) {
      ledger.didOffer(message, to: life, at: simulation.now, continuing: 2 * Self.interval)
    }
    return true
  }
}
