// Runs of `--messages` in which a slow consumer is another member's only route. Few seeds draw that by themselves.

import TestBasics
import Testing

@testable import GrapevineCore
@testable import GrapevineSimulator

@Suite(.enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct SlowRelayCampaignTests {
  @Test func `a seed that draws a slow relay by itself passes`() throws {
    #expect(try MessageCampaign(seed: 91_000_430).run(log: nil).failures == [])
  }

  @Test(arguments: 1...16 as ClosedRange<UInt64>)
  func `a slow relay delays no other member of a cluster that leaves slow members behind`(seed: UInt64) throws
  {
    var plan = MessagePlan(
      seed: seed, isShort: false, access: DrawnNetwork(seed: seed, isUsed: true), hasHardships: false)
    plan.relay = (sender: 1, through: 0)
    for member in plan.members.indices {
      plan.members[member].readRate = member == 0 ? 400 : nil
      plan.members[member].keptBytes = 64 << 20
      plan.members[member].agent = AgentProfile(memory: nil, hasRedis: true)
    }
    #expect(try MessageRun(plan, seed: seed, log: nil).play().failures == [])
  }
}
