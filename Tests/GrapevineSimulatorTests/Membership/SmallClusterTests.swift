import TestSupport
import Testing

@testable import GrapevineCore
@testable import GrapevineSimulator

@Suite("Crashes in small clusters", .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct SmallClusterTests {
  enum Trouble: CaseIterable { case none, pause, partition }

  /// Returns the seconds until the last member has declared a crashed one failed.
  private func detection(nodes: Int, after trouble: Trouble, seed: UInt64) throws -> Double {
    var model = NetworkModel()
    (model.delayLow, model.delayHigh) = (.microseconds(100), .milliseconds(5))
    let simulation = try Simulation(
      seed: seed, configuration: MembershipLab(nodes: nodes, seed: seed).configuration, model: model)
    for process in 0..<nodes {
      _ = simulation.start(contacts: process == 0 ? [] : [0])
      simulation.run(until: simulation.now + 130_000_000)
    }
    simulation.run(seconds: 4) { _ in }
    let (troubled, victim) = (nodes - 1, Int(seed) % nodes)
    if trouble == .pause { simulation.pause(troubled, for: .seconds(2)) }
    if trouble == .partition { simulation.partition { $0 == troubled ? 1 : 0 } }
    if trouble != .none { simulation.run(seconds: 20) { _ in } }
    simulation.heal()
    for _ in 0..<60 where !simulation.isMembershipComplete() { simulation.run(seconds: 1) { _ in } }
    try #require(simulation.isMembershipComplete())
    simulation.run(until: simulation.now + 1_000_000_000 + seed * 37_000_000 % 1_000_000_000)
    let start = simulation.now
    simulation.crash(victim)
    func isKnown() -> Bool {
      (0..<nodes).allSatisfy { $0 == victim || simulation.member(of: victim, seenBy: $0)?.status == .failed }
    }
    for _ in 0..<600 where !isKnown() {
      simulation.run(until: simulation.now + 100_000_000)
    }
    return Double(simulation.now.since(start)) / 1e9
  }

  @Test(
    "all members know of a crash within 12 s, nearly always within 8 s and mostly within 6 s, also after a pause or a partition",
    arguments: [2, 3, 5, 8], Trouble.allCases)
  func crash(nodes: Int, trouble: Trouble) throws {
    let times = try (UInt64(1)...200).map { try detection(nodes: nodes, after: trouble, seed: $0) }.sorted()
    #expect(
      times[100] <= 6 && times[193] <= 8 && times[199] <= 12,
      "\(times.count { $0 <= 7 }) of 200 within 7 s; the median \(times[100]), the longest \(times[199])")
  }
}

extension SmallClusterTests {
  @Test(
    "two members that lose half of their datagrams outlive pauses of 4 s",
    arguments: 1...20 as ClosedRange<UInt64>)
  func lossyPair(seed: UInt64) throws {
    let simulation = try Simulation(
      seed: seed, configuration: MembershipLab(nodes: 2, seed: seed).configuration, model: NetworkModel())
    for contacts in [[], [0]] { _ = simulation.start(contacts: contacts) }
    simulation.run(seconds: 4) { _ in }
    for process in 0..<2 { simulation.setLoss(inbound: 0.5, of: process) }
    for round in 0..<10 {
      simulation.pause(round % 2, for: .seconds(4))
      simulation.run(seconds: 30) { _ in }
    }
    #expect(simulation.sum(\.failuresDeclared) == 0)
  }
}
