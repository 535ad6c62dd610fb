// A member that fetches old causal messages while new ones arrive.

import Testing

@testable import GrapevineCore

struct CatchUpOrderTests {
  /// The log keeps messages of up to 8 KiB, and longer ones are transfers.
  @Test(arguments: [8_000, 10_000])
  func `a member that catches up under traffic gives up no order`(long: Int) throws {
    let world = World()
    var configuration = World.tuples
    (configuration.logBytes, configuration.sequenceWindow) = (1 << 17, 1_024)
    (configuration.slowMemberLimit, configuration.keptBytes) = (.seconds(1), 32 << 20)
    let members = try world.cluster(3, configuration: configuration)
    world.run(6_000)
    let lengths = [20, 900, long, long, 3_000]
    // Two senders answer each other. The third member is away for 4 s, and then slow for 4 s.
    for step in 0..<1_600 {
      members[2].isRunning = step >= 400
      if step == 400 { world.throttle(members[2], bytesPerSecond: 300_000) }
      if step == 800 { world.isLost = { _ in false } }
      let length = step % 101 == 0 ? 60_000 : lengths[step % 5]
      try world.broadcast(
        bytes: [UInt8](repeating: 1, count: length), from: members[step % 2], order: .causal)
      world.run(10)
      world.sent.removeAll()
    }
    #expect(members[2].deliveries.count > 1_500 && members[2].counters.deferred > 0)
    #expect(world.run(10_000) { members[2].deliveries.count == 1_600 })
    #expect(members[2].orderGaps.isEmpty && members[2].gaps.isEmpty)
  }

  @Test func `messages that wait for a sender leave room for those just behind its hole`() throws {
    let world = World()
    var configuration = World.listed.keeping(32 << 20)
    configuration.sequenceWindow = 256
    let members = try world.cluster(3, configuration: configuration)
    let lost = [UInt8](repeating: 0xa5, count: 100)
    world.isLost = { $0.destination == members[2].endpoint && $0.bytes.firstRange(of: lost) != nil }
    for (sender, payload, count) in [(0, lost, 1), (1, [1], 1_200), (0, [2], 20)] {
      for _ in 0..<count {
        try world.broadcast(bytes: payload, from: members[sender], order: .causal)
        world.run(2)
      }
    }
    let held = members[2].node.heldBackCount
    #expect(held == 1_220)
  }
}
