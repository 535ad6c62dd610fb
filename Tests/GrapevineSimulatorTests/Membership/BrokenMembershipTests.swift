import Testing

@testable import GrapevineCore
@testable import GrapevineSimulator

/// Each rule of membership that is left out on purpose must show in a figure, which with the rule is where it
/// belongs.
@Suite("Broken rules of membership: the figures show them")
struct BrokenMembershipTests {
  /// How unevenly members are probed in a round: the variance of the datagrams that each of ten gets while
  /// everybody probes nine times. Where each probes each other once it is nothing.
  private static func unevenness(_ ablations: Ablations, seed: UInt64) throws -> Double {
    var lab = MembershipLab(nodes: 10, seed: seed)
    lab.isOverlayQuiet = true
    lab.ablations = Ablations.plainSWIM.union(ablations)
    lab.rules.startsInStep = true
    lab.rules.syncInterval = .seconds(100_000)
    let simulation = try lab.start()
    // The first round begins with the first second. Traffic on new links is over by the second round.
    func received(at second: Int) -> [Double] {
      simulation.run(until: Instant(nanoseconds: UInt64(second) * 1_000_000_000 - 1))
      return (0..<lab.nodes).map { Double(simulation.counters(of: $0).datagramsReceived) }
    }
    let numbers = zip(received(at: 60), received(at: 69)).map { $1 - $0 }
    let mean = numbers.reduce(0, +) / Double(numbers.count)
    return numbers.reduce(0) { $0 + ($1 - mean) * ($1 - mean) } / Double(numbers.count)
  }

  @Test("targets drawn anew each time: some members are probed far more often than others")
  func roundRobin() throws {
    let figures = try [Ablations(), .roundRobin].map { ablations in
      try (1...20 as ClosedRange<UInt64>).map { try Self.unevenness(ablations, seed: $0) }
    }
    // Neighbours are heard anyway; to draw the others adds 4 on average to the variance of the traffic on links.
    let (inTurn, byChance) = (figures[0].reduce(0, +), figures[1].reduce(0, +))
    #expect(byChance > inTurn + 20, "\(figures)")
  }

  /// Events that say that a member failed, where all live and a quarter of all datagrams is lost.
  private static func failures(_ ablations: Ablations) throws -> Int {
    var lab = MembershipLab(nodes: 16, seed: 3)
    lab.ablations = Ablations.plainSWIM.union(ablations)
    let simulation = try lab.start()
    simulation.model.loss = 0.25
    var failed = 0
    simulation.watchMembers { if $0.change == .failed { failed += 1 } }
    defer { simulation.observer = nil }
    simulation.run(seconds: 40) { _ in }
    return failed
  }

  @Test("suspicions that nobody refutes: loss alone makes members fail")
  func refutation() throws {
    let figures = try [Ablations(), .refutation].map(Self.failures)
    #expect(figures[0] == 0 && figures[1] > 16, "\(figures)")
  }

  /// False positives while some of 32 members are blocked once.
  private static func blocked(_ ablations: Ablations, count: Int, milliseconds: Int) throws
    -> LifeguardCell
  {
    try LifeguardTable.run(
      ablations, seed: 1, nodes: 32, blocked: count, milliseconds: milliseconds,
      whole: milliseconds + 8_000
    ) { _ in }
  }

  @Test("suspicions with the minimum timeout: members blocked for longer than that declare others failed")
  func confirmations() throws {
    let cells = try [Ablations.plainLifeguard, .plainLifeguard.union(.confirmations)].map {
      try Self.blocked($0, count: 4, milliseconds: 20_000)
    }
    #expect(cells[1].falsePositives > 20 && cells[0].falsePositives * 5 < cells[1].falsePositives, "\(cells)")
  }

  @Test("verdicts that became due while nothing was received: members blocked for long declare others failed")
  func selfDoubt() throws {
    let cells = try [[], [.selfDoubt, .surprise, .buddy]].map {
      try Self.blocked($0, count: 8, milliseconds: 25_000)
    }
    #expect(cells[0].falsePositives == 0 && cells[1].falsePositives > 20, "\(cells)")
  }

  @Test("failures that count at once: members that were never blocked believe those that were")
  func surprise() throws {
    let cells = try [Ablations.plainSWIM.subtracting(.surprise), .plainSWIM].map {
      try Self.blocked($0, count: 4, milliseconds: 20_000)
    }
    #expect(cells[0].atHealthy == 0 && cells[1].atHealthy > 20, "\(cells)")
  }

  @Test func `with Lifeguard alone, repeated blocks cause a fiftieth of SWIM's false positives at most`()
    throws
  {
    let cells = try [Ablations.plainSWIM, .plainLifeguard].map {
      try LifeguardTable.run($0, seed: 1, nodes: 32, blocked: 4, milliseconds: 16_000, whole: 60_000) { _ in }
    }
    #expect(cells[0].falsePositives > 50 * max(1, cells[1].falsePositives), "\(cells)")
  }
}
