// The campaigns build deaths and restarts during a cut, and their oracle notices the faults of both.

import Testing

@testable import GrapevineCore
@testable import GrapevineSimulator

struct SuccessionTests {
  private func play(_ seed: UInt64, _ add: (inout MessagePlan) -> Void) throws -> MessageReport {
    try run(seed, add).play()
  }

  private func run(_ seed: UInt64, _ add: (inout MessagePlan) -> Void) throws -> MessageRun {
    var plan = MessagePlan(
      founders: 4, topicCount: 2, orders: [.causal], DrawnNetwork(seed: seed, isUsed: false),
      Generator(seed: seed))
    plan.members = (0..<4).map { _ in PlannedMember(hasDirectory: true, topics: [0, 1], keptBytes: 8 << 20) }
    plan.network = .hostile(loss: 0.02)
    add(&plan)
    return try MessageRun(plan, seed: seed, log: nil)
  }

  @Test func `a cluster that grows, shrinks and loses a sender between two copies delivers everything`()
    throws
  {
    let reports = try (1...6).map { try play($0) { $0.addTides() } }
    #expect(reports.flatMap(\.failures) == [] && reports.allSatisfy { $0.deliveries > 3 * $0.messages })
  }

  @Test func `tides move a sender from one hop to the tree and back`() throws {
    let returns = try (1...6).map { (seed: UInt64) in
      let tides = try run(seed) { $0.addTides() }
      var ways = [false]
      for tenth in 0..<300 {
        tides.simulation.at(Instant(second: MessagePlan.opening + Double(tenth) / 10)) {
          let takesOneHop = $0.processes[0].node?.pointee.broadcasts.oneHop.isActive == true
          if takesOneHop != ways.last { ways.append(takesOneHop) }
        }
      }
      _ = tides.play()
      return ways.starts(with: [false, true, false, true])
    }
    #expect(returns.count { $0 } >= 4)
  }

  @Test func `a death leaves a hole that silences nobody`() throws {
    let reports = try (1...6).map { try play($0) { $0.addDeath() } }
    #expect(reports.flatMap(\.failures) == [] && reports.contains { $0.reportedLosses > 0 })
  }

  @Test(arguments: [false, true]) func `a run that overtakes the one before it is detected`(isAblated: Bool)
    throws
  {
    let reports = try (1...12).map { seed in
      try play(seed) { plan in
        plan.addRestartDuringCut()
        plan.configuration.ablations = isAblated ? .earlierRuns : []
      }
    }
    #expect(Set(reports.flatMap(\.broken)) == (isAblated ? [.disorder] : []))
  }
}
