// One member floods a cluster whose members share too few processors.

import Testing

@testable import GrapevineCore

/// Members that read their datagrams in turns, chosen by chance. Each message finds another way through them.
private final class BusyCluster {
  let world = World()
  let members: [Member]
  private var unread: [Endpoint: [Packet]] = [:]
  private var generator: Generator
  /// The datagrams that a member reads in a turn.
  var reads: (Member) -> Int = { _ in .max }

  init(_ count: Int, seed: UInt64) throws {
    var configuration = World.small
    configuration.messagesPerDatagram = 8
    members = try world.cluster(count, configuration: configuration)
    generator = Generator(seed: seed)
    world.route = { [unowned self] packet in
      unread[packet.destination, default: []].append(packet)
      return nil
    }
  }

  func total(_ counter: KeyPath<Counters, UInt64>) -> UInt64 {
    members.reduce(0) { $0 + $1.counters[keyPath: counter] }
  }

  /// Sends messages as fast as the first member accepts them; returns whether all members have them within `seconds`.
  func flood(_ count: Int, within seconds: UInt64, receivers: [Member]? = nil) -> Bool {
    let (end, receivers) = (world.now + seconds * World.second, receivers ?? Array(members.dropFirst()))
    var left = count
    while world.now < end, receivers.contains(where: { $0.deliveries.count < count }) {
      left -= send(min(left, 32))
      runTurn()
    }
    return world.now < end
  }

  /// Sends messages until the first member has accepted none for 30 ms, and returns their number.
  func floodUntilBlocked() -> Int {
    var (count, sentAt) = (0, world.now)
    while world.now < sentAt + 30 * World.millisecond, count < 10_000 {
      let sent = send(32)
      if sent > 0 { (count, sentAt) = (count + sent, world.now) }
      runTurn()
    }
    return count
  }

  func run(milliseconds: UInt64) {
    let end = world.now + milliseconds * World.millisecond
    while world.now < end { runTurn() }
  }

  private func send(_ most: Int) -> Int {
    var count = 0
    [UInt8](repeating: 1, count: 8).withUnsafeBytes { payload in
      while count < most, (try? members[0].node.broadcast(payload, now: world.now)) != nil { count += 1 }
    }
    if count > 0 { world.settle(members[0]) }
    return count
  }

  private func runTurn() {
    let member = members[Int(generator.next() % UInt64(members.count))]
    let packets = unread[member.endpoint, default: []].prefix(reads(member))
    unread[member.endpoint]?.removeFirst(packets.count)
    for packet in packets { world.inject(packet.bytes, into: member, from: packet.source) }
    world.run(until: world.now + 100_000)
  }

  /// A member that is no neighbour of the sender.
  var distant: Member? {
    members.dropFirst().last { members[0].node.links.slot(of: $0.endpoint) == nil }
  }
}

@Suite("A flood from one sender")
struct FloodTests {
  @Test("the first burst shapes a whole tree, so nothing is requested", arguments: [1, 2, 3, 4] as [UInt64])
  func tree(seed: UInt64) throws {
    let cluster = try BusyCluster(12, seed: seed)
    cluster.reads = { _ in 4 }
    #expect(cluster.flood(1_000, within: 2))
    #expect(cluster.total(\.prunesSent) > 0)
    #expect(cluster.total(\.requestsSent) == 0)
  }

  @Test("a slow member two hops away slows the sender, and no log on the way overruns")
  func slowMember() throws {
    let cluster = try BusyCluster(12, seed: 5)
    let slow = try #require(cluster.distant)
    cluster.reads = { $0 === slow ? 2 : .max }
    #expect(cluster.flood(4_000, within: 10))
    #expect(cluster.total(\.deferred) == 0)
  }

  @Test("a member that has stopped holds a flood back for seconds only")
  func stoppedMember() throws {
    let cluster = try BusyCluster(12, seed: 6)
    let stopped = try #require(cluster.distant)
    cluster.world.crash(stopped)
    cluster.reads = { $0 === stopped ? 0 : .max }
    let others = cluster.members.dropFirst().filter { $0 !== stopped }
    #expect(cluster.flood(2_000, within: 5, receivers: others))
    #expect(others.allSatisfy { $0.gaps.isEmpty })
  }

  @Test("behind a stopped member two hops away, urgent messages pass at once, and confirmations follow soon")
  func withheld() throws {
    let cluster = try BusyCluster(12, seed: 7)
    let (sender, stopped) = (cluster.members[0], try #require(cluster.distant))
    cluster.world.crash(stopped)
    cluster.reads = { $0 === stopped ? 0 : .max }
    let others = cluster.members.dropFirst().filter { $0 !== stopped }
    let count = cluster.floodUntilBlocked()
    #expect(others.allSatisfy { $0.deliveries.count == count })
    let wasConfirmed = sender.node.broadcasts.isHandedOver(to: sender.node.links.up)
    #expect(!wasConfirmed)
    _ = try [UInt8](repeating: 2, count: 8).withUnsafeBytes {
      try sender.node.broadcast(urgent: $0, now: cluster.world.now)
    }
    cluster.world.settle(sender)
    cluster.run(milliseconds: 250)
    #expect(others.allSatisfy { $0.deliveries.count == count + 1 })
    let isConfirmed = sender.node.broadcasts.isHandedOver(to: sender.node.links.up)
    #expect(isConfirmed)
  }
}
