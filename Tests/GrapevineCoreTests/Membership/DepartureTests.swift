// The effects of a member's goodbye on itself and on those that stay.

import Testing

@testable import GrapevineCore

@Suite("Members: leaving")
struct DepartureTests {
  private func losses(of member: Member) -> [Int?] {
    member.notices.filter { $0.kind == .messagesNotHandedOver }.map(\.count)
  }

  @Test("a member that is cut off reports all messages of its log when it leaves", arguments: [0, 60_000])
  func cutOff(milliseconds: UInt64) throws {
    let world = World()
    let members = try world.cluster(3, configuration: World.listing())
    try world.broadcast("confirmed", from: members[0])
    world.run(10_000)
    world.isLost = { _ in true }
    world.run(milliseconds)
    for text in ["one", "two"] { try world.broadcast(text, from: members[0]) }
    world.leave(members[0])
    world.run(5_000)
    #expect(losses(of: members[0]) == [3])
  }

  @Test func `two that only reach each other report their messages, however long they have waited`() throws {
    let world = World()
    var configuration = World.listing()
    configuration.leaveTimeout = .seconds(8)
    configuration.membership?.probeInterval = .seconds(30)
    let members = try world.cluster(3, configuration: configuration)
    world.isLost = { [$0.source, $0.destination].contains(members[0].endpoint) }
    try world.broadcast("line", from: members[1])
    members[1...].forEach(world.leave)
    world.run(20_000)
    #expect(members[2].texts == ["line"] && members[1...].map(losses) == [[1], [1]])
  }

  @Test("members that send and then leave together report no loss")
  func together() throws {
    let world = World()
    let members = try world.cluster(4, configuration: World.listing())
    for member in members { try world.broadcast("last", from: member) }
    members.forEach(world.leave)
    world.run(5_000)
    #expect(members.allSatisfy { $0.node.lifecycle == .disconnected && losses(of: $0).isEmpty })
  }

  @Test("a member that lists nobody hands its message to a contact that it has not met")
  func unlistedContact() throws {
    let world = World()
    let members = try (1...3).map { try world.add($0, configuration: World.listing(), knowsAddress: true) }
    for founder in members[...1] { world.join(founder, []) }
    world.isLost = { $0.destination == members[1].endpoint }
    world.join(members[2], members[...1].map(\.endpoint))
    world.run(3_000)
    world.leave(members[0])
    world.run(500)
    world.isLost = { _ in false }
    try world.broadcast("line", from: members[2])
    world.leave(members[2])
    world.run(5_000)
    #expect(members[1].texts == ["line"] && losses(of: members[2]).isEmpty)
  }

  @Test(
    "the last member leaves at once, though one of its contacts never ran, and reports only a message to nobody",
    arguments: [false, true])
  func absentContact(sends: Bool) throws {
    let world = World()
    let members = try (1...2).map { try world.add($0, configuration: World.listing()) }
    world.join(members[0], [])
    world.join(members[1], [World.endpoint(1), World.endpoint(9)])
    world.run(70_000)
    world.leave(members[0])
    world.run(1_000)
    if sends { try world.broadcast("to nobody", from: members[1]) }
    world.leave(members[1])
    world.run(100)
    #expect(members[1].node.lifecycle == .disconnected && members[1].notHandedOver == (sends ? 1 : 0))
  }

  @Test("a member that was always alone reports no loss")
  func alone() throws {
    let world = World()
    let member = try world.add(1, configuration: World.listing(), knowsAddress: true)
    world.join(member, [])
    try world.broadcast("to nobody", from: member)
    world.leave(member)
    world.run(5_000)
    #expect(member.node.lifecycle == .disconnected && losses(of: member).isEmpty)
  }

  @Test("a member of a small cluster sends a contact that is down less than a datagram a second")
  func deadContact() throws {
    let world = World()
    let members = try (1...3).map { try world.add($0, configuration: World.listing()) }
    world.join(members[0], [])
    for member in members[1...] { world.join(member, [World.endpoint(1), World.endpoint(9)]) }
    world.run(120_000)
    let before = world.sent.count
    world.run(300_000)
    let greetings = world.sent[before...].count { $0.destination == World.endpoint(9) }
    #expect(greetings > 0 && greetings < 2 * 300, "\(greetings)")
  }

  @Test("seven members keep their links after an eighth has left", arguments: 0..<8)
  func settled(leaver: Int) throws {
    let world = World()
    let members = try world.cluster(8, configuration: World.listing())
    world.leave(members[leaver])
    world.run(120_000)
    let before = members.map(\.counters.linksDown)
    world.run(120_000)
    #expect(members.map(\.counters.linksDown) == before)
  }

  @Test("members stop sending to the addresses of those that said goodbye")
  func departed() throws {
    let world = World()
    let members = try world.cluster(20, configuration: World.listing())
    world.run(10_000)
    for member in members[3...] {
      world.leave(member)
      world.run(100)
    }
    world.run(120_000)
    let before = world.sent.count
    world.run(300_000)
    let gone = Set(members[3...].map(\.endpoint))
    #expect(world.sent[before...].count { gone.contains($0.destination) } == 0)
  }
}
