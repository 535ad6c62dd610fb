import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineSimulator

@Suite("Many messages at once", .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct BurstTests {
  private static let second: Nanoseconds = 1_000_000_000

  /// A cluster, and messages that some of its members send as fast as these are taken.
  private struct Burst {
    var count = 12
    var model = NetworkModel()
    var adjustment: (Int, inout Configuration) -> Void = { _, _ in }
    var senders = 1
    var messages = 0

    /// - Returns: The report, the time until the last message was everywhere, in seconds, and the copies of a message that
    ///   passed between sites.
    func run(seed: UInt64, then: (Simulation) -> Void = { _ in }) throws
      -> (report: ReliabilityReport, seconds: Double, copies: Double)
    {
      let simulation = try Simulation(seed: seed, configuration: .simulated, model: model)
      simulation.adjustment = adjustment
      let (ledger, crossings) = (Ledger(), Crossings())
      ledger.crossings = crossings
      simulation.crossingObserver = { crossings.note($0) }
      simulation.observer = { [unowned simulation] in ledger.observe($0, $1, in: simulation) }
      simulation.start(contacts: [])
      for process in 1..<count {
        simulation.at(Instant(nanoseconds: UInt64(process) * second / 10)) { $0.start(contacts: [0]) }
      }
      for number in 0..<Crossings.warmUp {
        simulation.at(Instant(nanoseconds: UInt64(20 + number) * second)) {
          ledger.broadcast(number, bytes: 64, .reliable, from: 0, in: $0)
        }
      }
      var left = messages
      func send(_ simulation: Simulation) {
        while left > 0,
          ledger.broadcast(
            Crossings.warmUp + left, bytes: 1_000, .reliable, from: left % senders, in: simulation)
        {
          left -= 1
        }
        if left > 0 { simulation.at(simulation.now + second / 20) { send($0) } }
      }
      simulation.at(Instant(nanoseconds: 40 * second)) { send($0) }
      let report = ledger.runUntilRepaired(simulation, end: 42, patience: 120) { _ in }
      then(simulation)
      let seconds = Double(ledger.timesToAll.max() ?? 0) / 1e9
      return (report, seconds, crossings.copiesPerMessage ?? 0)
    }
  }

  @Test(
    "members that all send more than logs hold do not wait for each other",
    arguments: 1...3 as ClosedRange<UInt64>)
  func crowd(seed: UInt64) throws {
    var burst = Burst()
    burst.model.latency = .uniform(low: .microseconds(200), high: .milliseconds(1))
    (burst.senders, burst.messages) = (8, 1_000)
    let (report, seconds, _) = try burst.run(seed: seed)
    #expect(report.delivered == report.expected && report.expected > 11_000 && report.duplicates == 0)
    #expect(seconds < 5)
  }

  @Test("messages that wait for a limit are seldom asked for in other regions", arguments: [1, 4])
  func regions(senders: Int) throws {
    var burst = Burst()
    burst.senders = senders
    burst.count = 24
    burst.model.latency = .sites(.world)
    burst.model.jitter = 0.1
    burst.adjustment = {
      $1.region = SiteDelays.world.names[SiteDelays.world.site(of: $0)]
      $1.sending.rate = 100_000
    }
    burst.messages = 200
    let copies = try (1...4 as ClosedRange<UInt64>).map { seed in
      let (report, _, copies) = try burst.run(seed: seed)
      #expect(report.delivered == report.expected && report.duplicates == 0)
      return copies
    }
    // Five are needed. Members that take what waits for lost let 15 cross.
    #expect(copies.allSatisfy { $0 >= 5 } && copies.reduce(0, +) < 4 * 10, "\(copies)")
  }

  @Test("no limit brings the sender its own messages back", arguments: 1...3 as ClosedRange<UInt64>)
  func echoes(seed: UInt64) throws {
    var burst = Burst()
    burst.model.latency = .uniform(low: .microseconds(200), high: .milliseconds(1))
    burst.adjustment = { $1.sending.rate = 100_000 }
    (burst.count, burst.messages) = (3, 1_000)
    let (report, _, _) = try burst.run(seed: seed) { simulation in
      #expect(simulation.counters(of: 0).copiesReceived == 0)
    }
    #expect(report.delivered == report.expected)
  }
}
