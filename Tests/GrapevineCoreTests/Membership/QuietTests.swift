import Testing

@testable import GrapevineCore

@Suite("Members: a cluster in which nothing happens")
struct QuietTests {
  private func cluster(_ count: Int) throws -> (World, [Member]) {
    let world = World()
    let members = try world.cluster(count, configuration: World.tuples)
    world.run(30_000)
    return (world, members)
  }

  @Test(
    "half a minute after its start a member sends less than two datagrams a second",
    arguments: [[7, 8, 9], [24]])
  func quiet(clusters: [Int]) throws {
    var (datagrams, bytes) = (0, 0)
    for count in clusters {
      let (world, members) = try cluster(count)
      world.sent.removeAll()
      world.run(60_000)
      datagrams += world.sent.count
      bytes += world.sent.reduce(0) { $0 + $1.bytes.count + 28 }
      #expect(members.allSatisfy { $0.counters.suspicions == 0 })
    }
    let seconds = Double(60 * clusters.reduce(0, +))
    #expect(Double(datagrams) / seconds < 2)
    #expect(Double(bytes) / seconds < 170, "with the heads of IP and UDP")
  }

  @Test(
    "one that crashes is known to have failed within 8 s, also long after anything happened",
    arguments: [1, 2, 3, 4])
  func crash(victim: Int) throws {
    let (world, members) = try cluster(24)
    world.run(UInt64(victim) * 40_000)
    world.crash(members[victim])
    let rest = members.filter(\.isRunning)
    #expect(world.run(8_000) { rest.allSatisfy { $0.node.memberCounts.failed == 1 } })
    #expect(rest.allSatisfy { $0.node.memberCounts.alive == 23 })
  }

  @Test("several that crash at once are found, though their neighbours are among them")
  func several() throws {
    let (world, members) = try cluster(24)
    world.run(120_000)
    for victim in 4..<16 { world.crash(members[victim]) }
    let rest = members.filter(\.isRunning)
    #expect(world.run(30_000) { rest.allSatisfy { $0.node.memberCounts.failed == 12 } })
  }
}

@Suite("Backoff of periodic work")
struct PaceTests {
  @Test(
    "pauses grow after some turns without updates, up to six times the usual one, and an update resets them")
  func pace() {
    var pace = Pace(usual: 10)
    #expect((0..<14).map { _ in pace.next() } == [10, 10, 10, 10, 10, 10, 10, 20, 30, 40, 50, 60, 60, 60])
    pace.stir()
    #expect(pace.next() == 10)
  }
}
