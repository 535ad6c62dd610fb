import Testing

@testable import GrapevineCore

@Suite("Names of newcomers")
struct NameClaimTests {
  private func named(_ name: String) -> Configuration { World.listing { $0.name = name } }

  private func conflicts(_ member: Member) -> [Endpoint] {
    member.events.compactMap { if case .nameConflict(let holder) = $0 { holder } else { nil } }
  }

  private func departures(_ member: Member) -> [StableID] {
    member.events.compactMap { if case .member(.left, let id, _, _) = $0 { id } else { nil } }
  }

  /// A founder, a member called "held", and a newcomer of that name. The latter two cannot reach each other.
  private func meeting(_ world: World) throws -> (founder: Member, holder: Member, newcomer: Member) {
    let founder = try world.add(1, configuration: World.listing())
    world.join(founder, [])
    let holder = try world.add(2, configuration: named("held"))
    world.join(holder, [founder.endpoint])
    world.run(1_000)
    let newcomer = try world.add(3, id: 900, configuration: named("held"))
    let apart = [holder.endpoint, newcomer.endpoint]
    world.route = { apart.contains($0.source) && apart.contains($0.destination) ? nil : $0 }
    return (founder, holder, newcomer)
  }

  @Test
  func `a newcomer does not get the name of a member that only its neighbours reach`() throws {
    let world = World()
    let (founder, holder, newcomer) = try meeting(world)
    world.join(newcomer, [founder.endpoint])
    world.run(3_000)
    #expect(conflicts(newcomer) == [holder.endpoint])
    #expect(newcomer.node.lifecycle == .disconnected)
    #expect(holder.node.lifecycle == .connected && departures(founder).isEmpty)
    // It gets that of a dead one, although a neighbour has heard that a moment ago.
    world.crash(holder)
    world.join(newcomer, [founder.endpoint])
    #expect(world.run(1_000) { newcomer.node.lifecycle == .connected })
    world.run(1_000)
    #expect(founder.member(StableID(name: "held"))?.run == newcomer.id)
  }

  @Test
  func `a run that nobody has heard of does not say that the name has left`() throws {
    let world = World()
    let (founder, holder, newcomer) = try meeting(world)
    // Neighbours of an earlier version do not ask for newcomers.
    let route = world.route
    world.route = { $0.source == newcomer.endpoint && $0.bytes.first == Frame.member ? nil : route($0) }
    world.join(newcomer, [founder.endpoint])
    // A newcomer's first comparison would announce it at once.
    newcomer.node.membership.sync.isNewcomer = false
    #expect(world.run(1_000) { newcomer.node.lifecycle == .connected })
    world.leave(newcomer)
    world.run(3_000)
    #expect(newcomer.node.lifecycle == .disconnected)
    #expect(departures(founder).isEmpty)
    #expect(founder.member(StableID(name: "held"))?.run == holder.id)
    // One that others know of does.
    world.leave(holder)
    world.run(1_000)
    #expect(departures(founder) == [StableID(name: "held")])
  }
}
