// The default view: a full mesh up to 16 members, and five neighbours above 20.

import TestBasics
import Testing

@testable import GrapevineCore

@Suite("The mesh of a small cluster", .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct MeshTests {
  private let world = World()

  private func cluster(_ count: Int, _ configuration: Configuration = World.listed) throws -> [Member] {
    world.latency = 10 * World.millisecond
    let members = try world.cluster(count, configuration: configuration)
    world.run(3_000)
    try world.talk(80, among: members)
    return members
  }

  private func views(of members: [Member]) -> Set<Int> { Set(members.map { $0.node.neighbourCount }) }

  @Test func `a cluster sheds its mesh above 20 members, regains it at 16, and loses no message`() throws {
    var members = try cluster(16)
    let (founders, before) = (Array(members.prefix(14)), members[0].counters.broadcastsByTree)
    #expect(views(of: members) == [15])
    func grow(to count: Int) throws {
      while members.count < count {
        members.append(try world.add(members.count + 1, configuration: World.listed))
        world.join(members[members.count - 1], [World.endpoint(1)])
        try world.talk(10, among: founders)
      }
      try world.talk(150, among: founders)
    }
    try grow(to: 20)
    #expect(founders.allSatisfy { $0.node.neighbourCount > 10 })
    try grow(to: 24)
    #expect(views(of: members).isSubset(of: 4...6))
    #expect(members[0].node.treeReason(now: world.now) == .unlinkedMembers)
    #expect(members[0].counters.broadcastsByTree > before)
    while members.count > 14 { world.leave(members.removeLast()) }
    try world.talk(200, among: members)
    #expect(views(of: members) == [13] && members.allSatisfy { $0.node.treeReason(now: world.now) == nil })
    #expect(try world.talk(14, among: members) == 10)
    let sent = (0..<14).map { members[$0].node.broadcasts.nextSequence - 1 }
    for (index, member) in members.enumerated() {
      let received = member.deliveries.count { delivery in members.contains { $0.id.value == delivery.origin }
      }
      #expect(received == Int(sent.reduce(0, +) - sent[index]) && member.gaps.isEmpty)
    }
  }

  @Test(arguments: [true, false])
  func `a view that the program has set keeps its size`(isTarget: Bool) throws {
    var configuration = World.listed
    if isTarget { configuration.viewTarget = 5 } else { configuration.viewCapacity = 5 }
    #expect(views(of: try cluster(10, configuration)).isSubset(of: 4...6))
  }

  @Test func `two members that a leaving member has cut off from six full members link again soon`() throws {
    var configuration = World.listed
    configuration.viewTarget = 5
    let full = try cluster(6, configuration)
    let rest = try (7...9).map { try world.add($0, configuration: configuration) }
    let (bridge, pair) = (rest[0], rest[1...].map(\.endpoint))
    // The pair learns of the six only through the bridge, and cannot link to them before it has left.
    world.isLost = { packet in
      let ends = [packet.source, packet.destination]
      return !ends.contains(bridge.endpoint) && ends.count(where: pair.contains) == 1
    }
    world.join(bridge, [full[0].endpoint])
    for member in rest[1...] { world.join(member, [bridge.endpoint]) }
    world.run(2_000)
    world.leave(bridge)
    try #require(
      world.run(10_000) { views(of: full) == [5] && views(of: Array(rest[1...])) == [1] })
    world.isLost = { _ in false }
    try world.broadcast("hello", from: full[0])
    #expect(world.run(7_000) { rest[1].texts.contains("hello") })
  }

  @Test func `a killed member ends one hop among the others for less than a second`() throws {
    var members = try cluster(8)
    world.crash(members.removeLast())
    var detours = 0
    for step in 0..<120 {
      try world.broadcast("next", from: members[step % 7])
      if !members[step % 7].node.broadcasts.oneHop.isActive { detours += 1 }
      world.run(50)
    }
    #expect(detours < 20)
  }

  @Test func `a message that is sent without any link shows no slow uplink`() throws {
    let members = try cluster(3)
    world.isolate(members[0])
    try #require(world.run(20_000) { members[0].node.links.up.isEmpty })
    try world.broadcast("alone", from: members[0])
    #expect(members[0].node.broadcasts.oneHop.hold(at: world.now) == nil)
  }

  @Test func `the counters and the reason show which path messages take`() throws {
    let sender = try cluster(4)[0]
    func send(_ length: Int) throws -> [UInt64] {
      let before = sender.counters
      try world.broadcast(bytes: World.bytes(length), from: sender)
      return [\Counters.broadcastsInOneHop, \.broadcastsByTree].map {
        sender.counters[keyPath: $0] - before[keyPath: $0]
      }
    }
    #expect(try send(100) == [1, 0] && sender.node.treeReason(now: world.now) == nil)
    world.run(100)
    let burst = try (0..<100).map { _ in try send(400) }
    #expect(burst.last == [0, 1] && sender.node.treeReason(now: world.now) == .load)
  }

  @Test func `a message that its sender's link has lost is requested from another member`() throws {
    let members = try cluster(5)
    let (lossy, receiver, other) = (members[0], members[1], members[2])
    world.isLost = { $0.source == lossy.endpoint && $0.destination == receiver.endpoint }
    try world.broadcast("lost", from: lossy)
    world.run(45)
    // The next push shows the hole, and the link would lose the answer to a request.
    world.isLost = { _ in false }
    try world.broadcast("next", from: lossy)
    try world.broadcast("reply", from: other)
    world.isLost = { $0.source == lossy.endpoint && $0.destination == receiver.endpoint }
    #expect(world.run(40) { receiver.texts.contains("lost") })
    #expect(lossy.counters.repairs == 0)
  }

  @Test func `a rare message costs a few datagrams per copy`() throws {
    let members = try cluster(6)
    world.run(12_000)
    func datagrams(sending: Bool) throws -> UInt64 {
      let before = world.total(\.datagramsSent)
      for step in 0..<20 {
        if sending { try world.broadcast("rare", from: members[step % 6]) }
        world.run(500)
      }
      return world.total(\.datagramsSent) - before
    }
    let idle = try datagrams(sending: false)
    #expect(try datagrams(sending: true) - idle < 20 * 5 * 9 / 2)
  }

  @Test func `the tree of 24 members that all send carries each message once`() throws {
    let members = try cluster(24)
    world.latency = 20 * World.millisecond
    var generator = Generator(seed: 1)
    func send(seconds: Int) throws {
      for _ in 0..<333 * seconds {
        try world.broadcast("busy", from: members[generator.below(24)])
        world.run(3)
        world.sent.removeAll()
      }
    }
    try send(seconds: 5)
    let (copies, duplicates) = (world.total(\.copiesReceived), world.total(\.duplicates))
    try send(seconds: 5)
    #expect(10 * (world.total(\.duplicates) - duplicates) < world.total(\.copiesReceived) - copies)
  }
}
