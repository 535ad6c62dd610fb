// Short lives of a cluster, and whether they would notice a broken rule.

import TestSupport
import Testing

@testable import GrapevineCore
@testable import GrapevineSimulator

@Suite("Lives: a cluster stays well", .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct LifeCampaignTests {
  private func report(_ seed: UInt64) throws -> LifeReport {
    var life = LifeCampaign(seed: seed, isShort: true)
    life.isShrinking = false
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
    "a rule that is left out breaks its promise",
    arguments: [
      (Ablations.removedKeys, 112, .settings), (.storeTime, 73, .settings),
      (.streamRelease, 41, .messages), (.returning, 49, .oneCluster),
    ] as [(Ablations, UInt64, LifePromise)])
  func brokenRules(rule: (ablation: Ablations, seed: UInt64, promise: LifePromise)) throws {
    var life = LifeCampaign(seed: rule.seed, isShort: true)
    (life.ablations, life.drawsWear) = (rule.ablation, false)
    #expect(try life.live(life.plan).broken.contains(rule.promise))
  }

  @Test("a failed member is forgotten in time, although power cuts end long quiet spells")
  func forgottenAfterPowerCuts() throws {
    var life = LifeCampaign(seed: 1_080_009)
    life.drawsWear = false
    #expect(try life.live(life.plan).broken.isEmpty)
  }

  @Test("a failing life is shrunk to the events that cause the failure")
  func shrinking() throws {
    var life = LifeCampaign(seed: 1, isShort: true)
    life.ablations = .returning
    var plan = life.plan
    let cut = TimedLifeEvent(second: 30, event: .powerCut(network: 40, behind: 0, setAfter: 0))
    plan.hasDirectory = [true, true, true]
    plan.events = [
      .init(second: 10, event: .settings(count: 3)), cut, .init(second: 90, event: .messages(count: 2)),
    ]
    plan.checks = [100]
    #expect(try life.cause(of: .oneCluster, in: plan, until: 100) == [cut])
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

  @Test("a gap excuses only the messages that it names, and a restart with data none")
  func exactGaps() {
    var ledger = MessageLedger()
    for number in 1...2 as ClosedRange<UInt8> {
      let id = MessageID(origin: MemberID(7), sequence: UInt64(number))
      ledger.note(Array("line \(number)".utf8), as: id, from: 0, process: 0, to: [1, 2])
    }
    ledger.noteLoss(1...1, of: MemberID(7), at: 1)
    ledger.noteLoss(2...2, of: MemberID(8), at: 1)
    ledger.end(1, isClean: false, returns: true)
    ledger.end(2, isClean: false, returns: false)
    let (whileAway, afterReturn) = (ledger.missing(at: [0, 2]), ledger.missing(at: [0, 1, 2]))
    #expect(whileAway.isEmpty)
    #expect(afterReturn == ["member 1 lacks line 2"])
  }

  @Test func `a cluster with a key stays well after more starts than its tables hold`() throws {
    var life = LifeCampaign(seed: 4, isShort: true)
    life.drawsWear = false
    var plan = life.plan
    plan.wear()
    let report = try life.live(plan).report
    #expect(report.holds && report.runsForgotten > LifePlan.wornCapacity, "\(report)")
    #expect(Set((1...20).map { LifeCampaign(seed: $0).plan.isWorn }).count == 2)
  }

  @Test(arguments: 1...8 as ClosedRange<UInt64>)
  func `members hear of forgotten senders, although the only member that met those has restarted`(
    seed: UInt64
  ) throws {
    var life = LifeCampaign(seed: seed, isShort: true)
    (life.drawsLinks, life.drawsWear) = (false, false)
    var plan = life.plan
    (plan.hasDirectory, plan.checks) = ([true, true, true, true], [400])
    plan.events = [
      .init(second: 20, event: .jobs(count: 121, over: 60)),
      .init(second: 42 + 2 * Int(seed), event: .operator(.scaleToOne(survivor: 1, for: 200))),
      .init(second: 150, event: .deploy(gap: 10, isKill: false)),
    ]
    #expect(try life.live(plan).report.failures == [])
  }

  @Test("a life repeats to the byte")
  func repeats() throws { #expect(try report(2) == report(2)) }
}
