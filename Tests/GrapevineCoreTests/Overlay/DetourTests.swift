// Links that stay until another path joins their ends.

import Testing

@testable import GrapevineCore

struct DetourTests {
  private let world = World()

  private func configuration() -> Configuration {
    var configuration = World.small
    (configuration.viewTarget, configuration.viewCapacity) = (3, 3)
    return configuration
  }

  /// Whether links join all members.
  private var isConnected: Bool {
    var (reached, next) = (Set([world.members[0].id]), [world.members[0]])
    while let member = next.popLast() {
      for neighbour in member.node.neighbours where reached.insert(neighbour.member).inserted {
        next += world.members.filter { $0.id == neighbour.member }
      }
    }
    return reached.count == world.members.count
  }

  @Test(arguments: [1, 300] as [UInt64])
  func `a member keeps its only link until it has another`(milliseconds: UInt64) throws {
    world.latency = milliseconds * World.millisecond
    let relay = try world.cluster(4, configuration: configuration())[0]
    world.run(30_000)
    let hidden = try world.add(5, configuration: configuration())
    world.isLost = { packet in
      let ends = [packet.source, packet.destination]
      return ends.contains(hidden.endpoint) && !ends.contains(relay.endpoint)
    }
    world.join(hidden, [relay.endpoint])
    world.run(10_000)
    world.join(try world.add(6, configuration: configuration()), [relay.endpoint])
    world.run(60_000)
    #expect(hidden.counters.linksUp == 1 && hidden.counters.linksDown == 0)
    #expect(relay.node.links.parting.slots.map { relay.node.links[$0].peer }.contains(hidden.id.value))
    world.isLost = { _ in false }
    #expect(world.run(600_000) { relay.node.neighbours.count <= 3 } && isConnected)
  }

  @Test func `trades of neighbours split no cluster`() throws {
    var configuration = configuration()
    configuration.exploreInterval = .milliseconds(200)
    let members = try world.cluster(8, configuration: configuration)
    try #require(world.run(60_000) { isConnected })
    let hasSplit = (0..<6_000).contains { _ in
      world.run(20)
      world.sent.removeAll()
      return !isConnected
    }
    #expect(!hasSplit)
    #expect(members.reduce(0) { $0 + $1.counters.linksDown } > 200)
  }
}
