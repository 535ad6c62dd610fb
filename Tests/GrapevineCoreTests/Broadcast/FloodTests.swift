import Testing

@testable import GrapevineCore

@Suite("Floods of messages")
struct FloodTests {
  /// Broadcasts as fast as the first member takes messages, and returns the milliseconds until it has taken all.
  private func flood(_ world: World, count: Int, size: Int) -> Int {
    let (sender, payload) = (world.members[0], [UInt8](repeating: 7, count: size))
    var (sent, milliseconds) = (0, 0)
    while sent < count, milliseconds < 10_000 {
      while sent < count,
        payload.withUnsafeBytes({
          try? sender.node.broadcast($0, level: .reliable, isTagged: false, now: world.now)
        })
          != nil
      { sent += 1 }
      world.settle(sender)
      world.run(1)
      milliseconds += 1
    }
    return milliseconds
  }

  @Test(arguments: [(count: 2_560, size: 8), (count: 400, size: 512)])
  func `a sender waits for round trips, and not for the digest delay`(count: Int, size: Int) throws {
    let world = World()
    let members = try world.cluster(9)
    try world.broadcast("shapes the tree", from: members[0])
    world.run(1_000)
    // Ten windows, or ten shares of the log: 400 ms with a digest every 40 ms.
    #expect(flood(world, count: count, size: size) < 150)
    world.run(2_000)
    #expect(members.dropFirst().allSatisfy { $0.deliveries.count == count + 1 && $0.gaps.isEmpty })
  }
}
