// Short lives of a cluster, and whether they would notice a broken rule.

import Testing

@testable import GrapevineCore
@testable import GrapevineSimulator

@Suite("Lives: a cluster stays well")
struct LifeCampaignTests {
  private func report(_ seed: UInt64, without ablations: Ablations = []) throws -> LifeReport {
    var life = LifeCampaign(seed: seed, isShort: true)
    (life.isShrinking, life.ablations) = (false, ablations)
    return try life.run()
  }

  @Test(
    "after deploys, power cuts, absences and wrong clocks every promise holds",
    arguments: 1...3 as ClosedRange<UInt64>)
  func holds(seed: UInt64) throws {
    let report = try report(seed)
    #expect(report.holds, "\(report.failures)")
    #expect(report.happenings > 10 && report.writes > 20)
  }

  @Test(
    "a rule that is left out is noticed",
    arguments: [
      (Ablations.continuity, 112), (.storeTime, 73), (.earlyRelease, 26), (.streamRelease, 41),
      (.returning, 49),
    ] as [(Ablations, UInt64)])
  func brokenRules(rule: (ablation: Ablations, seed: UInt64)) throws {
    #expect(try !report(rule.seed, without: rule.ablation).holds)
  }

  @Test("a life repeats to the byte")
  func repeats() throws { #expect(try report(2) == report(2)) }
}
