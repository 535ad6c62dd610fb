import Testing

@testable import GrapevineCore

@Suite("Network coordinates: dissemination")
struct CoordinateTests {
  private func cluster(_ count: Int) throws -> (World, [Member]) {
    let world = World()
    let members = try world.cluster(count, configuration: World.listing())
    world.run(60_000)
    return (world, members)
  }

  @Test("every member knows the distance of every two others")
  func all() throws {
    let (_, members) = try cluster(8)
    let ids = members.compactMap { $0.node.ownMember?.id }
    #expect(ids.count == 8)
    for member in members {
      for one in ids {
        for other in ids { #expect(member.node.roundTrip(from: one, to: other) != nil) }
        #expect(member.node.roundTrip(to: one) != nil)
      }
    }
  }

  private func tellsCoordinates(_ world: World, to endpoint: Endpoint) -> Bool {
    world.sent.filter { $0.destination == endpoint && $0.bytes.first == Frame.link }.contains { packet in
      (messages(in: packet.bytes, sender: 1) ?? []).contains {
        if case .coordinates = $0 { true } else { false }
      }
    }
  }

  @Test("a neighbour that does not announce support for coordinates is sent none")
  func released() throws {
    let (world, members) = try cluster(4)
    var released = try Intruder(200, id: 200, linksWith: members[0], in: world)
    let before = world.sent.count
    released.linger(seconds: 30, in: world)
    #expect(world.sent[before...].contains { $0.destination == released.endpoint })
    #expect(!tellsCoordinates(world, to: released.endpoint))
    #expect(tellsCoordinates(world, to: members[1].endpoint))
  }

  @Test("a coordinate that no member can have is refused and counted")
  func nonsense() throws {
    var stage = try Stage(World.listing())
    try stage.add()
    let good = ToldCoordinate(id: 7, run: 1, number: 1, position: ToldPosition(Position(x: 3)))
    var bad = [good, good, good, good, good]
    bad[0].position.error = 0
    bad[1].position.error = 255
    bad[2].position.x = .min
    bad[3].position.height = .max
    bad[4].number = 0
    stage.send(0, .coordinates([good] + bad))
    #expect(stage.member.counters.coordinatesRefused == 5)
    #expect(stage.member.counters.droppedInvalid == 0)
  }

  @Test("a member whose coordinate others misreport announces a later one")
  func impostor() {
    var configuration = World.listing()
    configuration.coordinates = CoordinateRules()
    var coordinates = Coordinates(configuration: configuration, seed: 1)
    var counters = Counters()
    let own = Coordinates.Subject(place: 0, id: 1, run: 1)
    let other = Coordinates.Subject(place: 1, id: 2, run: 2)
    let now = Instant(nanoseconds: 1_000_000_000)
    coordinates.measured(50_000_000, to: other, own: own, now: now, counters: &counters)
    #expect(coordinates.entries[0].number == 1)
    var lie = coordinates.entries[0]
    lie.number = 9
    coordinates.onTold(lie, at: 0, from: 3)
    coordinates.measured(50_000_000, to: other, own: own, now: now + 1, counters: &counters)
    #expect(coordinates.entries[0].number == 10)
  }
}
