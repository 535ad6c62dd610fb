import Testing

@testable import GrapevineCore

@Suite("Path: one that drops long datagrams")
struct DatagramSizeTests {
  private func notices(isLost: @escaping (Packet) -> Bool) throws -> (World, [Notice]) {
    let world = World()
    let members = try world.cluster(2)
    world.isLost = isLost
    for _ in 0..<20 {
      try world.broadcast("short", from: members[0])
      try world.broadcast(String(repeating: "x", count: 1_100), from: members[0])
      world.run(3_000)
    }
    return (world, members.flatMap(\.notices).filter { $0.kind == .datagramsTooLong })
  }

  @Test func `it is named once, with the remedy`() throws {
    let (world, notices) = try notices { $0.bytes.count > 900 }
    let notice = try #require(notices.first)
    #expect(notices.count == 1 && notice.endpoint == world.members[1].endpoint)
    #expect((1_100...1_200).contains(notice.count ?? 0) && notice.description.contains("--datagram-size"))
  }

  @Test(arguments: [0.1, 0.3, 0.5])
  func `losses by chance are not taken for it`(loss: Double) throws {
    var generator = Generator(seed: 3)
    #expect(try notices { _ in generator.chance(loss) }.1 == [])
  }
}
