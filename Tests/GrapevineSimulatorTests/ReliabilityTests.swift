import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineSimulator

@Suite(
  "Reliability: the promise of the reliable level", .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct ReliabilityTests {
  private func scenario(nodes: Int, loss: Double, seed: UInt64) -> ReliabilityScenario {
    var scenario = ReliabilityScenario()
    scenario.nodes = nodes
    scenario.loss = loss
    scenario.seed = seed
    return scenario
  }

  private func expectHolds(_ scenario: ReliabilityScenario, sourceLocation: SourceLocation = #_sourceLocation)
    throws
  {
    let report = try scenario.run()
    #expect(report.holds, "\(report)\n\(scenario.replayCommand)", sourceLocation: sourceLocation)
    #expect(report.secondsToRepair != nil, "\(scenario.replayCommand)", sourceLocation: sourceLocation)
    // The logs hold everything here, so nothing may be reported as lost either.
    #expect(report.reported == 0, "\(scenario.replayCommand)", sourceLocation: sourceLocation)
  }

  @Test("40 nodes, 30 % loss, crashes and partitions", arguments: 1...3 as ClosedRange<UInt64>)
  func lossy(seed: UInt64) throws {
    var scenario = scenario(nodes: 40, loss: 0.3, seed: seed)
    scenario.crashes = 0.1
    try expectHolds(scenario)
  }

  @Test("rumour mongering to three neighbours: repair reaches those that chance left out")
  func mongering() throws {
    var scenario = scenario(nodes: 40, loss: 0.1, seed: 1)
    scenario.fanout = 3
    try expectHolds(scenario)
  }

  @Test("30 nodes without loss")
  func lossless() throws {
    try expectHolds(scenario(nodes: 30, loss: 0, seed: 1))
  }

  // `make campaign` runs clusters of 1,000.
  @Test("60 nodes, far more than a node keeps as neighbours or in reserve, and 30 % loss")
  func larger() throws {
    try expectHolds(scenario(nodes: 60, loss: 0.3, seed: 1))
  }

  @Test("two nodes, and half of everything lost", arguments: 1...3 as ClosedRange<UInt64>)
  func smallest(seed: UInt64) throws {
    var scenario = scenario(nodes: 2, loss: 0.5, seed: seed)
    scenario.crashes = 0
    scenario.partitions = 0
    try expectHolds(scenario)
  }

  @Test("a promise that is broken on purpose is found broken")
  func hidden() throws {
    var scenario = scenario(nodes: 8, loss: 0.1, seed: 1)
    scenario.hiddenSequence = 1
    let report = try scenario.run()
    #expect(!report.holds)
    #expect(report.delivered < report.expected && report.secondsToRepair == nil)
  }

  @Test("the same seed produces the same report and trace, another seed different ones")
  func replay() throws {
    let scenarios = [5, 5, 6].map { scenario(nodes: 12, loss: 0.3, seed: $0) }
    let reports = try scenarios.map { try $0.run() }
    #expect(reports[0] == reports[1])
    #expect(reports[0].trace != reports[2].trace)
  }

  @Test("the command that replays a run names everything that decides it")
  func replayCommand() {
    var scenario = scenario(nodes: 60, loss: 0.3, seed: 12)
    scenario.messages = 7
    scenario.crashes = 0.5
    scenario.partitions = 3
    scenario.fanout = 4
    #expect(
      scenario.replayCommand
        == "grapevine simulate --nodes 60 --messages 7 --senders 5 --fanout 4 --loss 0.3 --crashes 0.5 --partitions 3 --seed 12 --runs 1"
    )
  }
}

/// A node's deliveries of one stream, and the losses that it reported.
private struct Account: Sendable {
  var deliveries: [UInt64: Int] = [:]
  var lost: UInt64 = 0
  var areGapsSane = true
}

@Suite(
  "Beyond the horizon: what cannot be repaired is reported",
  .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct HorizonTests {
  private static let nodes = 12
  private static let messages: UInt64 = 1_500

  private static func second(_ count: UInt64) -> Instant { Instant(nanoseconds: count * 1_000_000_000) }

  private static var configuration: Configuration {
    var configuration = Configuration()
    configuration.logMessages = 64
    configuration.logBytes = 64 << 10
    configuration.streamCapacity = 64
    configuration.sequenceWindow = 256
    configuration.stallLimit = .milliseconds(100)
    return configuration
  }

  /// Broadcasts far more than the logs hold while most datagrams are lost. Each neighbour may stall the sender in turn, so the
  /// sender must make 20 messages a second with five neighbours, and 9 with eleven.
  private static func run(seed: UInt64, view: Int?) throws -> (accounts: [Account], broadcasts: UInt64) {
    var configuration = configuration
    if let view { configuration.viewTarget = view }
    let simulation = try Simulation(seed: seed, configuration: configuration)
    simulation.start(contacts: [])
    for _ in 1..<nodes { simulation.start(contacts: [0]) }
    var accounts = [Account](repeating: Account(), count: nodes)
    simulation.observer = { observation, _ in
      switch observation {
      case .delivery(let node, _, let sequence, _, _): accounts[node].deliveries[sequence, default: 0] += 1
      case .event(let node, .gap(_, let first, let last, let missing, _)):
        accounts[node].lost += missing
        if first > last || missing > last - first + 1 { accounts[node].areGapsSane = false }
      case .event: break
      }
    }
    simulation.run(until: second(20))
    simulation.model.loss = 0.6
    var broadcasts: UInt64 = 0
    while broadcasts < messages, simulation.now < second(20 + messages / UInt64(100 / (view ?? nodes - 1))) {
      if simulation.broadcast([1], from: 0) != nil { broadcasts += 1 }
      simulation.run(until: simulation.now + 10_000_000)
    }
    simulation.run(until: simulation.now + 1_000_000_000)
    simulation.model.loss = 0
    simulation.run(until: simulation.now + 60_000_000_000)
    simulation.observer = nil
    return (accounts, broadcasts)
  }

  @Test(
    "with a log far too small, every message is delivered or reported as a gap",
    arguments: 1...5 as ClosedRange<UInt64>, [nil, 5])
  func crippled(seed: UInt64, view: Int?) throws {
    let (accounts, broadcasts) = try Self.run(seed: seed, view: view)
    #expect(broadcasts == Self.messages)
    #expect(accounts.map(\.lost).reduce(0, +) > 0, "the log was large enough: nothing was tested")
    for (node, account) in accounts.enumerated().dropFirst() {
      #expect(account.areGapsSane && account.deliveries.values.allSatisfy { $0 == 1 })
      #expect(UInt64(account.deliveries.count) + account.lost == broadcasts, "node \(node), seed \(seed)")
    }
  }
}
