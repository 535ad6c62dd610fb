// The budget of messages for members that are away.

import TestBasics
import Testing

@testable import GrapevineCore

@Suite("One budget for absent members")
struct BudgetTests {
  private let world = World()
  /// Short, long and large messages of the small configuration.
  private static let mixed = [20, 20, 200, 20, 3_000, 20, 20, 20, 20, 20, 20, 20, 20, 20, 20, 20_000]

  private func cluster(keeping bytes: Int?) throws -> [Member] {
    try world.cluster(3, configuration: World.small.keeping(bytes))
  }

  private func heal() {
    world.isLost = { _ in false }
    world.run(60_000)
  }

  @Test(arguments: [50_000, 300_000_000] as [Nanoseconds], [false, true])
  func `a minute's absence loses nothing within the budget, whatever the lengths`(
    latency: Nanoseconds, hasBudget: Bool
  ) throws {
    world.latency = latency
    let members = try cluster(keeping: hasBudget ? 8 << 20 : nil)
    world.run(10_000)
    world.isolate(members[2])
    world.run(10_000)
    // More messages than the log has entries, and more than 64 large ones, over more than 30 s.
    let sent = try world.send(1_600, of: Self.mixed, from: members[0], every: 35)
    heal()
    #expect((members[2].payloads == sent) == hasBudget && members[2].gaps.isEmpty == hasBudget)
    #expect(members[2].settled(of: members[0]) == sent.count)
  }

  @Test(arguments: [1, 2])
  func `a large message that a minute's cut interrupts is completed afterwards`(count: Int) throws {
    let members = try cluster(keeping: 64 << 20)
    let away = members.suffix(count)
    var fragments = 0
    world.isLost = { packet in
      let ends = away.count { [packet.source, packet.destination].contains($0.endpoint) }
      if ends == 1, packet.bytes.count > 1_000 { fragments += 1 }
      return fragments > 100 && ends == 1
    }
    let sent = try world.send(1, of: [1 << 20], from: members[0])
    world.run(60_000)
    try #require(away.allSatisfy { $0.deliveries.isEmpty && $0.node.transferBytes > 0 })
    heal()
    #expect(away.allSatisfy { $0.payloads == sent && $0.gaps.isEmpty })
  }

  @Test func `a large message does not fail before a new neighbour was asked`() throws {
    var configuration = World.small
    configuration.transfers?.linger = .seconds(60)
    let members = try world.cluster(2, configuration: configuration)
    var fragments = 0
    world.isLost = { packet in
      if packet.bytes.count > 1_000 { fragments += 1 }
      return fragments > 100
    }
    let sent = try world.send(1, of: [1 << 20], from: members[0])
    let timeout = world.now + 30 * World.second
    world.run(27_000)
    // The link returns in time, and its first fragments are lost.
    world.isLost = { $0.bytes.count > 1_000 }
    members[1].node.meet(members[0].endpoint, now: world.now)
    world.settle(members[1])
    try #require(world.run(2_950) { members[1].node.neighbourCount == 1 })
    world.run(until: timeout + World.second)
    heal()
    #expect(members[1].payloads == sent && members[1].gaps.isEmpty)
  }

  @Test func `members that return together do not wait for each other`() throws {
    var configuration = World.small.keeping(8 << 20)
    configuration.sequenceWindow = 2_048
    let members = try world.cluster(3, configuration: configuration)
    world.isolate(members[0])
    world.run(10_000)
    try world.send(1_000, of: [1_000], from: members[0])
    world.run(30_000)
    // Both get a later message first, so each hopes that the other has the earlier ones.
    world.isLost = { $0.bytes.count > 900 }
    try #require(world.run(60_000) { members[0].node.neighbours.count == 2 })
    for slot in members[0].node.links.up { members[0].node.broadcasts.tree.graft(slot) }
    try world.send(1, of: [20], from: members[0])
    try #require(world.run(1_000) { members[1...].allSatisfy { $0.deliveries.count == 1 } })
    world.isLost = { _ in false }
    let isCurrent = world.run(10_000) {
      // Each is the other's only parent.
      for member in members[1...] { member.node.makeLinksEager(except: members[0].id) }
      return members[1...].allSatisfy { $0.deliveries.count == 1_001 }
    }
    #expect(isCurrent && members[1...].contains { $0.node.broadcasts.recovery[2].waits.isUnqueued(after: 0) })
  }

  @Test(arguments: [1_000, 1_024, 3_000])
  func `members whose logs are full of messages for each other exchange them after a partition`(length: Int)
    throws
  {
    let members = try world.cluster(4, configuration: World.small)
    let side = members[..<2].map(\.endpoint)
    world.isLost = { side.contains($0.source) != side.contains($0.destination) }
    world.run(10_000)
    // Each side fills its logs exactly.
    let count = World.small.logBytes / length
    for sender in [0, 2] { try world.send(count, of: [length], from: members[sender], every: 20) }
    world.isLost = { _ in false }
    members[0].node.meet(members[2].endpoint, now: world.now)
    world.settle(members[0])
    let pairs = [(members[1], members[2]), (members[3], members[0])]
    #expect(world.run(5_000) { pairs.allSatisfy { $0.settled(of: $1) == count } })
    // A log makes room by evicting its oldest message.
    #expect(pairs.allSatisfy { member, _ in member.deliveries.count >= 2 * count - 1 })
  }

  @Test(.enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"), arguments: [200, 1_000, 50_000])
  func `two full logs exchange many messages in each round trip`(length: Int) throws {
    world.latency = 50_000_000
    let members = try world.cluster(4, configuration: World.roomy)
    let side = members[..<2].map(\.endpoint)
    world.isLost = { side.contains($0.source) != side.contains($0.destination) }
    world.run(10_000)
    let count = World.roomy.logBytes / length
    for sender in [0, 2] { try world.send(count, of: [length], from: members[sender], every: 0) }
    world.run(5_000)
    world.isLost = { _ in false }
    members[0].node.meet(members[2].endpoint, now: world.now)
    world.settle(members[0])
    let pairs = [(members[1], members[2]), (members[3], members[0])]
    // With one message in each round trip, the shortest messages took over 200 s.
    world.run(30_000)
    #expect(pairs.allSatisfy { $0.settled(of: $1) == count })
    #expect(pairs.allSatisfy { member, _ in member.deliveries.count >= 2 * count - 1 })
  }

  @Test(arguments: [false, true])
  func `large messages that all members have displace no later ones`(isMemory: Bool) throws {
    var configuration = World.small.keeping(isMemory ? 64 << 20 : 6 << 20)
    if isMemory { configuration.memoryBudget = 6 << 20 }
    let members = try world.cluster(2, configuration: configuration)
    var sent = try world.send(10, of: [500_000], from: members[0], every: 300)
    world.isolate(members[1])
    world.run(10_000)
    sent.formUnion(try world.send(3_000, of: [1_000], from: members[0], every: 2))
    if isMemory { expect(members[0].node.keptUse.bytes <= (6 << 20) + configuration.logBytes) }
    world.run(20_000)
    expect(members[0].node.keptUse.bytes <= (6 << 20) + configuration.logBytes)
    heal()
    #expect(members[1].gaps.isEmpty && members[1].deliveries.count == sent.count)
  }

  @Test func `a full budget drops the oldest messages, and the gap names only those`() throws {
    let members = try cluster(keeping: 1 << 20)
    world.isolate(members[2])
    world.run(10_000)
    try world.send(3_000, of: [1_000], from: members[0], every: 10)
    let (use, seconds) = (members[1].node.keptUse, members[1].node.coveredTime(now: world.now) / World.second)
    #expect((1_000_000...(1 << 20) + 1_032).contains(use.bytes) && (9...10).contains(seconds))
    heal()
    let count = members[1].node.keptUse.messages
    #expect(members[2].deliveries.map(\.sequence).sorted() == Array(UInt64(3_001 - count)...3_000))
    #expect(members[2].settled(of: members[0]) == 3_000)
  }

  @Test func `a member gets all from the one neighbour whose budget suffices`() throws {
    let members = try [nil, 8 << 20, nil].enumerated().map { index, bytes in
      let member = try world.add(index + 1, configuration: World.small.keeping(bytes))
      world.join(member, index == 0 ? [] : [World.endpoint(1)])
      return member
    }
    world.run(5_000)
    world.isolate(members[2])
    world.run(10_000)
    let sent = try world.send(1_600, of: Self.mixed, from: members[0])
    world.isLost = {
      $0.source == members[2].endpoint && $0.destination == members[0].endpoint
        && members[2].node.neighbourCount == 0
    }
    world.run(60_000)
    #expect(members[2].payloads == sent && members[2].gaps.isEmpty)
  }

  @Test func `a gap of all neighbours does not hide the messages before it`() throws {
    let members = try world.cluster(4, configuration: World.small.keeping(8 << 20))
    let away = try world.end(members[3])
    var sent = try world.send(100, of: [1_000], from: members[0])
    world.run(1_000)
    // The sender crashes before anybody has fetched one of its messages.
    let lost = Array(repeating: UInt8(0xa5), count: 100)
    world.isLost = { $0.bytes.firstRange(of: lost) != nil }
    try world.broadcast(bytes: lost, from: members[0])
    world.run(1)
    sent.formUnion(try world.send(5, of: [20], from: members[0]))
    world.crash(members[0])
    try #require(world.run(120_000) { !members[1].gaps.isEmpty && !members[2].gaps.isEmpty })
    let back = try world.resume(away, at: members[1])
    world.run(30_000)
    #expect(back.payloads == sent && back.gaps.count == 1 && back.settled(of: members[0]) == 106)
  }

  @Test func `what exceeds the log is released after five minutes`() throws {
    let members = try cluster(keeping: 8 << 20)
    try world.send(1_600, of: Self.mixed, from: members[0])
    world.run(280_000)
    #expect(members.allSatisfy { $0.node.keptUse.bytes > 2_000_000 })
    world.run(50_000)
    for member in members {
      #expect(member.node.broadcasts.store.usesOnlyLog && member.node.broadcasts.store.expiresAt == .never)
    }
  }

  @Test func `a quiet member maps no segment`() throws {
    let members = try cluster(keeping: 8 << 20)
    try world.send(40, of: [4_000], from: members[0], every: 30_000)
    #expect(
      members.allSatisfy {
        $0.node.broadcasts.store.log.tail > 1 && $0.node.broadcasts.store.expiresAt == .never
      })
  }

  @Test func `kept messages yield to a large message and to reserved memory`() throws {
    var configuration = World.small.keeping(64 << 20)
    configuration.memoryBudget = 8 << 20
    let members = try world.cluster(2, configuration: configuration)
    try world.send(2_000, of: [4_000], from: members[0])
    let node = members[1]
    #expect((5 << 20...8 << 20).contains(node.node.keptUse.bytes) && node.node.freeMemory ?? 0 > 7 << 20)
    let large = try world.send(1, of: [5 << 20], from: members[0], every: 5_000)
    #expect(node.payloads.isSuperset(of: large) && node.node.keptUse.bytes < 8 << 20)
    #expect(node.node.keptUse.payloadBytes > node.node.broadcasts.store.log.payloadBytes)
    node.node.reserveMemory(2 << 20, now: world.now)
    #expect(node.node.broadcasts.store.hasArchive == false)
  }

  @Test func `kept messages yield to lent memory until it is returned, and a large message does not`() throws
  {
    var configuration = World.small.keeping(64 << 20)
    configuration.memoryBudget = 8 << 20
    let members = try world.cluster(2, configuration: configuration)
    let node = members[1]
    try world.send(2_000, of: [4_000], from: members[0])
    #expect(node.node.keptUse.bytes > 5 << 20 && node.node.spareMemory ?? 0 > 7 << 20)
    node.node.lendMemory(6 << 20)
    let large = try world.send(1, of: [5 << 20], from: members[0], every: 5_000)
    try world.send(2_000, of: [4_000], from: members[0])
    #expect(node.payloads.isSuperset(of: large) && node.node.keptUse.bytes < 3 << 20)
    node.node.lendMemory(0)
    try world.send(2_000, of: [4_000], from: members[0])
    #expect(node.node.keptUse.bytes > 5 << 20)
  }

  @Test func `a lower budget applies at once`() throws {
    let members = try cluster(keeping: 8 << 20)
    try world.send(1_000, of: [3_000], from: members[0])
    members[1].node.setKeptBytes(1 << 20)
    #expect((1_000_000...1 << 20).contains(members[1].node.keptUse.bytes))
  }

  @Test func `a sender does not wait while a slow member catches up`() throws {
    let members = try cluster(keeping: 8 << 20)
    world.isolate(members[2])
    world.run(10_000)
    try world.send(4_000, of: [1_000], from: members[0])
    world.throttle(members[2], datagrams: 5)
    try #require(world.run(30_000) { !members[2].deliveries.isEmpty })
    let start = world.now
    try world.send(400, of: [1_000], from: members[0], every: 20)
    #expect(world.now.since(start) < 9 * World.second)
    heal()
    #expect(members[2].deliveries.count == 4_400 && members[2].gaps.isEmpty)
  }

  @Test func `a sender does not wait while a member catches up whose links have stayed`() throws {
    let members = try cluster(keeping: 8 << 20)
    world.throttle(members[2], datagrams: 0)
    try world.send(4_000, of: [1_000], from: members[0])
    world.throttle(members[2], datagrams: 5)
    try #require(world.run(30_000) { !members[2].deliveries.isEmpty })
    let start = world.now
    try world.send(400, of: [1_000], from: members[0], every: 20)
    // The pauses take 8 s. Unlike a new link, this one begins with a full log.
    #expect(world.now.since(start) < 10 * World.second)
    heal()
    #expect(members[2].deliveries.count == 4_400 && members[2].gaps.isEmpty)
  }

  @Test(arguments: [DeliveryLevel.reliable, .bestEffort])
  func `messages that a returning member already has do not slow the senders`(level: DeliveryLevel) throws {
    let members = try cluster(keeping: 8 << 20)
    world.isolate(members[2])
    world.run(10_000)
    try world.send(4_000, of: [1_000], from: members[0])
    world.throttle(members[2], datagrams: 2)
    try #require(world.run(30_000) { !members[2].deliveries.isEmpty })
    let start = world.now
    for _ in 0..<400 {
      try world.send(1, of: [1_000], from: members[0], every: 0)
      for _ in 0..<10 {
        _ = try withUnsafeBytes(of: 1) { try members[2].node.broadcast($0, level: level, now: world.now) }
        world.settle(members[2])
        world.run(2)
      }
    }
    // Each new message waits for two fetched ones. That takes about 13 s on this link, also without the member's own messages.
    #expect(members[2].deliveries.count <= 2 * 400 + 64 && world.now.since(start) < 15 * World.second)
    #expect(members[1].deliveries.count { $0.payload.count == 1_000 } > 4_350)
    heal()
    #expect(members[2].deliveries.count == 4_400 && members[2].gaps.isEmpty)
  }

  @Test func `a flood cannot outrun a member that catches up`() throws {
    let members = try cluster(keeping: 1 << 20)
    world.isolate(members[2])
    world.run(10_000)
    try world.send(500, of: [1_000], from: members[0])
    world.throttle(members[2], datagrams: 5)
    try #require(world.run(30_000) { !members[2].deliveries.isEmpty })
    try world.send(3_000, of: [1_000], from: members[0], every: 0)
    heal()
    #expect(members[2].deliveries.count == 3_500 && members[2].gaps.isEmpty)
  }
}

extension Node {
  /// Makes all links eager but that to a member.
  fileprivate mutating func makeLinksEager(except other: MemberID) {
    for slot in links.up {
      if links[slot].peer == other.value {
        _ = broadcasts.tree.onPrune(slot, isLastWayOut: false, now: Instant())
      } else {
        _ = broadcasts.tree.onGraft(slot, now: Instant())
      }
    }
  }
}
