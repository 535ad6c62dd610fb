// A run that is reverted to an earlier moment.

import Testing

@testable import GrapevineCore

struct WentBackTests {
  private let world = World()

  @Test(arguments: [false, true])
  func `a run that others know a later state of says so once`(wroteTuples: Bool) throws {
    let members = try world.cluster(3, configuration: World.tuples)
    world.run(40_000)
    for number in 0..<20 {
      if wroteTuples {
        try world.publish("key \(number)", [1], by: members[2])
      } else {
        try world.broadcast("first \(number)", from: members[2])
      }
    }
    world.run(1_000)
    world.crash(members[2])
    world.run(20_000)
    let reverted = try world.add(3, id: members[2].id.value, configuration: World.tuples)
    world.join(reverted, [members[0].endpoint])
    world.run(5_000)
    #expect(reverted.notices.count { $0.kind == .wentBack } == 1)
    #expect(!members.contains { $0.notices.contains { $0.kind == .wentBack } })
  }

  @Test func `a run that was only cut off does not`() throws {
    let members = try world.cluster(3, configuration: World.tuples)
    // Its messages arrive, and it hears no confirmation.
    world.isLost = { $0.destination == members[2].endpoint }
    for number in 0..<20 { try world.broadcast("first \(number)", from: members[2]) }
    world.run(60_000)
    world.isLost = { _ in false }
    world.run(60_000)
    #expect(members[0].texts.count == 20 && !members[2].notices.contains { $0.kind == .wentBack })
  }
}
