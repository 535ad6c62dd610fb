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

  @Test("a lost write excuses the older value only while no other member has replaced it", arguments: [0, 1])
  func lostWrite(lastWriter: Int) {
    var ledger = SettingsLedger()
    ledger.note([0], at: [7], seen: nil, by: 2, writers: (MemberID(3), []), second: 1)
    ledger.note([1], at: [7], seen: [0], by: 0, writers: (MemberID(1), []), second: 20)
    ledger.note([2], at: [7], seen: [1], by: lastWriter, writers: (MemberID(2), []), second: 21)
    ledger.lose(member: 0, since: 15)
    let wrong = ledger.wrong(in: [[7]: [0]])
    #expect(wrong.count == lastWriter)
  }

  @Test("a life repeats to the byte")
  func repeats() throws { #expect(try report(2) == report(2)) }
}
