// Messages that are late are not requested twice, and lost ones are requested soon.

import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineSimulator

@Suite("Late and lost messages", .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct LatenessTests {
  init() { omitBacktraces() }

  private static let second: Nanoseconds = 1_000_000_000

  private func cluster(
    _ count: Int, seed: UInt64, _ model: NetworkModel, prepare: (Simulation) -> Void = { _ in }
  ) throws -> Simulation {
    let simulation = try Simulation(seed: seed, configuration: Configuration(), model: model)
    prepare(simulation)
    simulation.start(contacts: [])
    for process in 1..<count {
      simulation.at(Instant(nanoseconds: UInt64(process) * Self.second / 10)) { $0.start(contacts: [0]) }
    }
    simulation.pass(10_000)
    return simulation
  }

  private func flood(_ count: Int, bytes: Int, from process: Int, in simulation: Simulation) {
    let payload = [UInt8](repeating: 1, count: bytes)[...]
    simulation.enqueue((0..<count).map { _ in OutgoingMessage(payload) { _ in } }, from: process)
  }

  private static var near: NetworkModel {
    var model = NetworkModel()
    model.latency = .uniform(low: .microseconds(50), high: .microseconds(200))
    return model
  }

  @Test func `a member behind a slow port gets few second copies of the floods of others`() throws {
    var port = AccessLink()
    port.down = Bandwidth(bytesPerSecond: 2_500_000, queueBytes: 32_000)
    let duplicates = try (1...16 as ClosedRange<UInt64>).map { seed in
      let simulation = try cluster(9, seed: seed, Self.near)
      simulation.place(8, at: Site(port))
      for sender in 0..<8 { flood(2_000, bytes: 1_000, from: sender, in: simulation) }
      simulation.pass(15_000)
      #expect(simulation.counters(of: 8).deliveries == 16_000)
      return simulation.counters(of: 8).duplicates
    }
    // Most of them arrive while it is not yet a leaf of the tree. Single runs differ widely.
    let share = Double(duplicates.reduce(0, +)) / Double(16_000 * duplicates.count)
    #expect(share < 0.3)
  }

  @Test("a flood travels once after its members have paused", arguments: [2_000, 16_000])
  func pauses(bytes: Int) throws {
    var model = Self.near
    model.bandwidth = Bandwidth(bytesPerSecond: 100_000_000, queueBytes: 8_000_000)
    let simulation = try cluster(6, seed: 1, model)
    let count = 60_000_000 / bytes
    flood(count, bytes: bytes, from: 0, in: simulation)
    for process in 1..<6 {
      simulation.pass(50)
      simulation.pause(process, for: .milliseconds(300))
      simulation.pass(300)
    }
    simulation.pass(10_000)
    #expect((1..<6).allSatisfy { simulation.counters(of: $0).deliveries == count })
    let sent = (0..<6).reduce(0) { $0 + simulation.counters(of: $1).bytesSent }
    #expect(Double(sent) < 1.15 * 5 * 60_000_000)
  }

  @Test(
    "a message that is lost between regions takes a few round trips, also the last of its sender among those of others",
    arguments: 1...2 as ClosedRange<UInt64>)
  func regions(seed: UInt64) throws {
    var model = NetworkModel()
    model.latency = .sites(
      try SiteDelays(csv: Array(",a,b,c\na,1,40,75\nb,40,1,75\nc,75,75,1\n".utf8), file: "three"))
    let ledger = Ledger()
    let simulation = try cluster(9, seed: seed, model) { simulation in
      simulation.adjustment = { $1.region = "r\($0 % 3)" }
      simulation.observer = { [unowned simulation] in ledger.observe($0, $1, in: simulation) }
    }
    for number in 0..<3_000 {
      if number == 250 { simulation.model.loss = 0.003 }
      // Each of the other senders is silent for more than a second.
      let sender = number % 10 == 0 ? 1 + number / 10 % 8 : 0
      ledger.broadcast(number, bytes: 200, .reliable, from: sender, in: simulation)
      simulation.pass(20)
    }
    let report = ledger.runUntilRepaired(simulation, end: 75, patience: 10) { _ in }
    #expect(report.delivered == 8 * 3_000)
    #expect(ledger.timesToAll.max() ?? .max < 800_000_000)
  }
}

extension Simulation {
  fileprivate func pass(_ milliseconds: UInt64) { run(until: now + milliseconds * 1_000_000) }
}
