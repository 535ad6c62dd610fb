// Programs that choose an overlay and set nothing else.

import Testing

@testable import GrapevineCore

@Suite struct OverlayDefaultsTests {
  @Test(arguments: [OverlayKind.hyParView, .scamp(ScampRules()), .full])
  func `nine members join and receive a broadcast`(overlay: OverlayKind) throws {
    let world = World()
    var configuration = Configuration()
    configuration.overlay = overlay
    let members = try world.cluster(9, configuration: configuration)
    world.run(5_000)
    try world.broadcast("all", from: members[8])
    world.run(1_000)
    #expect(members.count { $0.texts == ["all"] } == 8)
    #expect(overlay != .full || members.allSatisfy { $0.node.neighbourCount == 8 })
  }

  @Test func `the capacity follows the overlay and the target until the program sets it`() {
    var configuration = Configuration()
    configuration.viewTarget = 3
    #expect(configuration.viewCapacity == 5)
    configuration.viewTarget = 15
    #expect(configuration.viewCapacity == 15)
    (configuration.viewTarget, configuration.overlay) = (5, .full)
    #expect(configuration.viewCapacity == 56)
    configuration.overlay = .hyParView
    configuration.viewCapacity = 5
    configuration.overlay = .full
    #expect(configuration.viewCapacity == 5)
  }
}
