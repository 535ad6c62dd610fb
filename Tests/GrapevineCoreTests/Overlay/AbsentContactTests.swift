// Members that are away cost their cluster little, also when they are its contacts.

import Testing

@testable import GrapevineCore

@Suite("Contacts that are away")
struct AbsentContactTests {
  @Test func `a lost neighbour is asked ever more rarely, though it is a contact`() throws {
    let world = World()
    let members = try (1...6).map { try world.add($0, configuration: World.tuples, knowsAddress: true) }
    for (index, member) in members.enumerated() {
      world.join(member, index == 0 ? [] : members.map(\.endpoint))
      world.run(500)
    }
    world.run(20_000)
    for member in members[3...] { world.crash(member) }
    world.run(1_200_000)
    world.sent = []
    world.run(300_000)
    let greetings = world.sent.count { $0.handshake == MessageKind.hello }
    // Each of three members asks a contact twice a minute, in a few attempts.
    #expect(greetings <= 3 * 5 * 2 * 2 * World.tuples.handshakeAttempts, "\(greetings)")
  }

  @Test(
    arguments: [(3, 3), (3, 10), (3, 60), (3, 3_600), (2, 60), (30, 3), (30, 10), (30, 60), (30, 3_600)],
    [false, true])
  func `a first member that restarts empty is found within two seconds`(
    outage: (members: Int, seconds: UInt64), isKill: Bool
  ) throws {
    let world = World()
    let members = try world.cluster(outage.members, configuration: World.tuples)
    world.run(10_000)
    _ = world.stop(members[0], isKill: isKill)
    world.run(outage.seconds * 1_000)
    #expect(world.strayed.count { $0.handshake == MessageKind.hello } <= 200 + 12 * outage.seconds)
    let again = try world.add(1, id: 99, configuration: World.tuples, knowsAddress: true)
    world.join(again, [])
    #expect(world.run(2_000) { again.node.neighbourCount > 0 })
  }
}
