import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineSimulator

@Suite(
  "Order under faults, judged by vector clocks", .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct OrderCampaignTests {
  private func withoutSuccessions(_ seed: UInt64) -> OrderCampaign {
    var campaign = OrderCampaign(seed: seed)
    campaign.drawsSuccessions = false
    return campaign
  }

  @Test("order holds under loss, churn and partitions", arguments: 0..<2)
  func holds(group: Int) throws {
    var total = OrderCampaignReport()
    for seed in UInt64(group * 4)..<UInt64(group * 4 + 4) {
      let campaign = OrderCampaign(seed: seed, isShort: true)
      let report = try campaign.run()
      #expect(report.holds, "\(campaign.replayCommand): \(report.failures)")
      total.add(report)
    }
    #expect(total.causal > 20 && total.deliveries > 100 && total.heldBack > 0)
    // A good part is judged: a sixth is unordered, and a node that comes back is a newcomer for a while.
    #expect(4 * total.judged > total.deliveries, "\(total.judged) of \(total.deliveries)")
    #expect(total.causalBytes < total.vectorBytes)
  }

  @Test(
    "a copy of CONNECT that is accepted again turns no message into history", arguments: [600_048, 600_060])
  func repeatedConnect(seed: UInt64) throws {
    let report = try withoutSuccessions(seed).run()
    #expect(report.holds, "\(report.failures)")
  }

  @Test("a causal message between two losses of its sender is reported with the earlier one")
  func betweenLosses() throws {
    let report = try withoutSuccessions(1_030_032).run()
    #expect(report.holds, "\(report.failures)")
  }

  @Test("nodes that deliver messages in order of arrival are detected")
  func ablation() throws {
    var failed = 0
    for seed in 0..<2 as Range<UInt64> {
      var campaign = OrderCampaign(seed: seed, isShort: true)
      campaign.ablations = .order
      if !(try campaign.run().holds) { failed += 1 }
    }
    #expect(failed >= 1)
  }

  @Test("a run is a function of its seed")
  func deterministic() throws {
    let first = try OrderCampaign(seed: 3, isShort: true).run()
    let second = try OrderCampaign(seed: 3, isShort: true).run()
    #expect(first == second)
  }
}
