// Two members that greet each other at once.

import Testing

@testable import GrapevineCore

@Suite("Crossing handshakes")
struct CrossingHandshakeTests {
  @Test func `a late CONNECT of the handshake that has yielded does not replace the link`() throws {
    let world = World()
    let (lesser, greater) = (try world.add(1, id: 1), try world.add(2, id: 2))
    var delayed: [Packet] = []
    world.isLost = { packet in
      let isConnect =
        packet.source == lesser.endpoint
        && lesser.node.links.pending.contains { lesser.node.links[$0].phase == .connecting }
      if isConnect { delayed.append(packet) }
      return isConnect
    }
    for member in [lesser, greater] { world.join(member, []) }
    for (member, other) in [(lesser, greater), (greater, lesser)] {
      member.node.links.greet(other.endpoint, peer: other.id.value, need: .low, now: world.now)
      world.settle(member)
    }
    world.run(10)
    #expect(greater.node.links.up.count == 1)
    world.inject(try #require(delayed.first).bytes, into: greater, from: lesser.endpoint)
    try world.broadcast("after", from: greater)
    world.run(10)
    #expect(lesser.texts == ["after"] && world.total(\.linksDown) == 0)
  }
}
