// Messages that all have forgotten, and that few had heard.

import Testing

@testable import GrapevineCore

@Suite("Forgotten messages")
struct ForgottenMessageTests {
  @Test("newcomers stop waiting for a message that only few neighbours had heard")
  func fewHeard() throws {
    let world = World()
    var configuration = World.small
    configuration.logMessages = 64
    let founders = try world.cluster(2, configuration: configuration)
    let sender = try world.add(90, configuration: configuration)
    world.join(sender, [World.endpoint(1)])
    world.run(1_000)
    try world.broadcast("old", from: sender)
    world.run(1_000)
    world.leave(sender)
    world.run(1_000)
    world.crash(sender)
    for number in 0..<200 {
      try world.broadcast("later \(number)", from: founders[0])
      world.run(20)
    }
    world.run(61_000)
    let newcomers = try (3...6).map { try world.add($0, configuration: configuration) }
    for newcomer in newcomers { world.join(newcomer, [World.endpoint(1), World.endpoint(2)]) }
    world.run(60_000)
    let before = world.sent.count
    world.run(30_000)
    for member in founders + newcomers { #expect(member.node.broadcasts.recovery.incompleteCount == 0) }
    #expect(Double(world.sent.count - before) / 30 / 6 < 3)
  }
}
