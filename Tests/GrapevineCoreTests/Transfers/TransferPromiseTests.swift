import TestBasics
import Testing

@testable import GrapevineCore

@Suite(
  "Large messages keep the promise of all messages", .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)")
)
struct TransferPromiseTests {
  /// Three members of which the first and the last meet only through the second.
  private func chain() throws -> (World, [Member]) {
    let world = World()
    let members = try (1...3).map { try world.add($0) }
    world.route = {
      Set([$0.source, $0.destination]) == [members[0].endpoint, members[2].endpoint] ? nil : $0
    }
    world.join(members[1], [])
    for member in [members[0], members[2]] { world.join(member, [members[1].endpoint]) }
    world.run(2_000)
    return (world, members)
  }

  @Test("a sender whose neighbour has not confirmed three quarters of its table is refused the next message")
  func window() throws {
    let world = World()
    let members = try world.cluster(2)
    let accepted = (0..<100).count { _ in
      (try? world.broadcast(large: World.bytes(5_000), from: members[0])) != nil
    }
    world.run(2_000)
    #expect(accepted == 48 && members[1].deliveries.count == 48)
  }

  @Test("members that all send as much as they can do not wait for each other", arguments: [3, 9])
  func allSend(count: Int) throws {
    let world = World()
    let members = try world.cluster(count)
    let bytes = World.bytes(600)
    var left = members.map { _ in 80 }
    let isComplete = world.run(20_000) {
      for (index, member) in members.enumerated() {
        while left[index] > 0, (try? world.broadcast(large: bytes, from: member)) != nil { left[index] -= 1 }
      }
      return members.allSatisfy { $0.deliveries.count == 80 * (count - 1) }
    }
    #expect(isComplete && members.allSatisfy { $0.gaps.isEmpty })
  }

  @Test("a sender waits for a slow member two hops away, and nothing is discarded")
  func backPressure() throws {
    let (world, members) = try chain()
    world.throttle(members[2], datagrams: 10)
    for _ in 0..<300 { try world.broadcast(bytes: World.bytes(10_000), from: members[0]) }
    #expect(world.run(60_000) { members[2].deliveries.count == 300 })
    #expect(members.allSatisfy { $0.gaps.isEmpty })
  }

  @Test(
    "announcements whose content nobody has are gaps soon, and delay no later message", arguments: [1, 2])
  func dead(returning: Int) throws {
    let world = World()
    let members = try world.cluster(4)
    let away = members.suffix(returning)
    let taken = away.map { $0.node.takenMessages(without: []) }
    away.forEach(world.crash)
    world.run(10_000)
    for _ in 0..<200 { try world.broadcast(bytes: World.bytes(5_000), from: members[0]) }
    world.run(1_000)
    let back = try taken.indices.map { index in
      let member = try world.add(4 - index, id: UInt64(40 + index))
      member.node.recall(taken[index], memberFor: 60 * World.second, killedFor: nil, now: world.now)
      world.join(member, [World.endpoint(1)])
      return member
    }
    world.run(500)
    let start = world.now
    let later = try world.broadcast(bytes: World.bytes(5_000), from: members[0])
    #expect(world.run(200) { members[1].deliveries.last?.sequence == later })
    // The broadcast itself waits while the sender has no room.
    #expect(world.now.since(start) < World.second)
    // Further neighbours have `gapPatience` to link and to offer the content.
    #expect(world.run(6_000) { back.allSatisfy { $0.deliveries.count + $0.gaps.count == 201 } })
    for member in back {
      #expect(member.deliveries.count >= 60 && member.deliveries.contains { $0.sequence == later })
    }
  }

  @Test("leaving waits while a neighbour receives more", arguments: [200_000, 3_000_000])
  func leaving(length: Int) throws {
    let world = World()
    let members = try world.cluster(2, configuration: World.roomy)
    world.latency = 400 * World.millisecond
    try world.broadcast(bytes: World.bytes(length), from: members[0])
    world.throttle(members[1], datagrams: 24)
    world.leave(members[0])
    #expect(!world.run(2_500) { members[0].node.lifecycle == .disconnected })
    #expect(world.run(60_000) { members[0].node.lifecycle == .disconnected })
    #expect(members[1].deliveries.count == 1 && members[0].notHandedOver == 0)
  }

  @Test(
    "a timeout that the program set ends leaving, and the message is reported",
    arguments: [200_000, 3_000_000])
  func bounded(length: Int) throws {
    let world = World()
    var configuration = World.roomy
    configuration.leaveTimeout = .seconds(2)
    let members = try world.cluster(2, configuration: configuration)
    world.latency = 400 * World.millisecond
    try world.broadcast(bytes: World.bytes(length), from: members[0])
    world.throttle(members[1], datagrams: 24)
    world.leave(members[0])
    #expect(world.run(2_001) { members[0].node.lifecycle == .disconnected })
    #expect(members[0].notHandedOver == 1)
  }

  @Test(
    "a neighbour without slices that has confirmed only the announcement of a long message does not have it")
  func announcedOnly() throws {
    let world = World()
    var narrow = World.roomy
    narrow.logBytes = 16 << 10
    let (sender, receiver) = (
      try world.add(1, configuration: World.roomy), try world.add(2, configuration: narrow)
    )
    world.join(sender, [])
    world.join(receiver, [sender.endpoint])
    world.run(2_000)
    world.isLost = { $0.bytes.count > 500 }
    try world.broadcast(bytes: World.bytes(200_000), from: sender)
    world.run(200)
    world.leave(sender)
    #expect(world.run(5_000) { sender.node.lifecycle == .disconnected })
    #expect(receiver.deliveries.isEmpty && sender.notHandedOver == 1)
  }

  @Test("messages sent after the last other member left are reported at the end, also beyond the log")
  func last() throws {
    let world = World()
    let members = try world.cluster(2)
    world.leave(members[1])
    world.run(1_000)
    for _ in 0..<3_000 { try world.broadcast(bytes: [1], from: members[0]) }
    world.leave(members[0])
    world.run(3_000)
    #expect(members[0].notHandedOver == 3_000)
  }
}
