import Testing

@testable import GrapevineCore

/// Members in networks that treat addresses as people's networks do.
@Suite("Membership: members are found where they are")
struct AddressTests {
  private static func configuration(_ name: String) -> Configuration {
    var configuration = World.tuples
    configuration.tuples = nil
    configuration.membership?.name = name
    return configuration
  }

  /// A cluster of the given names, the first of which founds it.
  private func cluster(_ names: [String], in world: World) throws -> [Member] {
    for (index, name) in names.enumerated() {
      let member = try world.add(index + 1, configuration: Self.configuration(name))
      world.join(member, index == 0 ? [] : [World.endpoint(1)])
      world.run(100)
    }
    world.run(1_000)
    return world.members
  }

  private func address(of name: String, at member: Member) -> Endpoint? {
    member.node.member(StableID(name: name)).flatMap { $0.status == .alive ? $0.endpoint : nil }
  }

  /// False reports of members about each other.
  private func blamed(_ members: [Member]) -> [Event] {
    members.flatMap(\.events).filter { event in
      guard case .member(let change, _, _, _) = event else { return false }
      return change == .suspected || change == .failed
    }
  }

  /// Sends a text from one member to another one.
  ///
  /// - Returns: Whether it arrived once and was confirmed.
  private func tells(_ sender: Member, _ name: String, _ receiver: Member, in world: World) throws -> Bool {
    let token = try Array("hello \(name)".utf8).withUnsafeBytes { bytes in
      try sender.node.send(bytes, to: StableID(name: name), now: world.now)
    }
    world.settle(sender)
    _ = world.run(5_000) { !sender.effects.outcomes.isEmpty }
    defer { sender.effects.removeOutcomes() }
    return sender.effects.outcomes.contains { outcome in
      if case .received(token) = outcome { true } else { false }
    } && receiver.effects.direct.count == 1
  }

  @Test("a member whose address changes is known at the new one within 2 s, and nobody suspects it")
  func moved() throws {
    let world = World()
    let members = try cluster(["a", "b", "c", "d", "laptop"], in: world)
    let (old, new) = (World.endpoint(5), World.endpoint(99))
    world.route = { packet in
      var packet = packet
      if packet.source == old { packet.source = new }
      guard packet.destination != old else { return nil }
      if packet.destination == new { packet.destination = old }
      return packet
    }
    let isKnown = world.run(2_000) { members.dropLast().allSatisfy { address(of: "laptop", at: $0) == new } }
    #expect(isKnown)
    #expect(try tells(members[1], "laptop", members[4], in: world))
    world.run(60_000)
    #expect(blamed(members).isEmpty)
  }

  @Test("two members that met over loopback are reached from another machine, and nobody is suspected")
  func loopback() throws {
    let world = World()
    let outside = Endpoint(ipv4: 0x0a00_0001, port: 7947)
    let inside = [
      Endpoint(ipv4: 0x7f00_0001, port: 7946): World.endpoint(1),
      Endpoint(ipv4: 0x7f00_0001, port: 7947): World.endpoint(2),
    ]
    world.route = { packet in
      var packet = packet
      let isLocal = packet.source == World.endpoint(1) || packet.source == World.endpoint(2)
      if packet.destination.isLoopback {
        guard isLocal, let destination = inside[packet.destination] else { return nil }
        packet.source = inside.first { $0.value == packet.source }?.key ?? packet.source
        packet.destination = destination
        return packet
      }
      guard packet.destination != World.endpoint(2) else { return nil }
      if packet.destination == outside { packet.destination = World.endpoint(2) }
      if packet.source == World.endpoint(2) { packet.source = outside }
      return packet
    }
    let contacts = [[], [Endpoint(ipv4: 0x7f00_0001, port: 7946)], [World.endpoint(1)]]
    for (index, name) in ["a", "b", "c"].enumerated() {
      let member = try world.add(index + 1, configuration: Self.configuration(name))
      world.join(member, contacts[index])
      world.run(2_000)
    }
    let members = world.members
    for member in members {
      #expect(address(of: "a", at: member) == World.endpoint(1))
      #expect(address(of: "b", at: member) == outside)
    }
    let told = members[2].events.compactMap { event in
      if case .member(_, _, _, let endpoint) = event { endpoint } else { nil }
    }
    #expect(!told.isEmpty && !told.contains { $0.isLoopback })
    #expect(try tells(members[2], "b", members[1], in: world))
    world.run(60_000)
    #expect(blamed(members).isEmpty)
  }

  @Test("members that cannot send to each other are not suspected, and get each other's messages")
  func unreachable() throws {
    let world = World()
    let apart = [World.endpoint(2), World.endpoint(3)]
    world.route = { apart.contains($0.source) && apart.contains($0.destination) ? nil : $0 }
    let members = try cluster(["both", "four", "six"], in: world)
    #expect(try tells(members[1], "six", members[2], in: world))
    #expect(try tells(members[2], "four", members[1], in: world))
    world.run(60_000)
    #expect(blamed(members).isEmpty)
  }

  @Test("a machine with two addresses keeps the one that it announced for as long as a neighbour sees it")
  func twoCards() throws {
    let world = World()
    let second = World.endpoint(99)
    // Members 3 and 4 see the first one at its second address.
    let others = [World.endpoint(3), World.endpoint(4)]
    world.route = { packet in
      var packet = packet
      if packet.source == World.endpoint(1), others.contains(packet.destination) { packet.source = second }
      if others.contains(packet.source) {
        guard packet.destination != World.endpoint(1) else { return nil }
        if packet.destination == second { packet.destination = World.endpoint(1) }
      }
      return packet
    }
    for (index, name) in ["two", "b", "c", "d"].enumerated() {
      let member = try world.add(index + 1, configuration: Self.configuration(name))
      world.join(member, index == 0 ? [] : [index == 1 ? World.endpoint(1) : second])
      world.run(500)
    }
    world.run(60_000)
    let members = world.members
    #expect(members.allSatisfy { address(of: "two", at: $0) == World.endpoint(1) })
    #expect(blamed(members).isEmpty)
    #expect(try tells(members[3], "two", members[0], in: world))
  }

  @Test(
    "a member behind port forwarding is one neighbour of each other one, whichever of them connected first")
  func forwardedPort() throws {
    let world = World()
    let (published, outgoing) = (World.endpoint(5), Endpoint(ipv4: 0x0a00_0005, port: 40_000))
    // The member sees packets to its forwarded port come from port 7947. Links that it asks for leave from port 40,000.
    world.route = { packet in
      var packet = packet
      if packet.destination == published {
        packet.source.port += 1
      } else if packet.destination == outgoing {
        packet.destination = published
      } else if packet.source == published {
        if packet.destination.port == 7947 {
          packet.destination.port = 7946
        } else {
          packet.source = outgoing
        }
      }
      return packet
    }
    for (index, name) in ["a", "b", "c", "d", "inside"].enumerated() {
      let member = try world.add(index + 1, configuration: Self.configuration(name), knowsAddress: true)
      world.join(member, index == 0 ? [] : [World.endpoint(1)])
    }
    world.run(60_000)
    let members = world.members
    for member in members {
      let neighbours = member.node.neighbours.map(\.member)
      #expect(neighbours.count == 4 && Set(neighbours).count == 4)
    }
    #expect(blamed(members).isEmpty)
    #expect(try tells(members[3], "inside", members[4], in: world))
  }

  @Test("a datagram that was seen before does not move a link")
  func replayed() throws {
    let world = World()
    let members = try cluster(["a", "b"], in: world)
    let frames = world.sent.filter { $0.source == World.endpoint(2) && $0.bytes.first == Frame.link }
    for frame in frames { world.inject(frame.bytes, into: members[0], from: World.endpoint(66)) }
    #expect(members[0].node.neighbours.map(\.endpoint) == [World.endpoint(2)])
    #expect(!world.sent.contains { $0.destination == World.endpoint(66) })
  }
}
