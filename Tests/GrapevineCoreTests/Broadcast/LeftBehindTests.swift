// A sick member among members that leave slow ones behind, as agents with `--redis` do.

import TestBasics
import Testing

@testable import GrapevineCore

@Suite(.enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct LeftBehindTests {
  enum Fault: CaseIterable { case slow, stuttering, paused }

  private let world = World()

  /// Four members with logs of 128 KiB, and room for three large messages.
  private func cluster(latency: Nanoseconds = 100_000, count: Int = 4) throws -> [Member] {
    world.latency = latency
    var configuration = World.tuples
    (configuration.logBytes, configuration.sequenceWindow) = (1 << 17, 1_024)
    (configuration.slowMemberLimit, configuration.keptBytes) = (.seconds(1), 16 << 20)
    configuration.transfers?.limit = 64 << 10
    configuration.transfers?.memory = 256 << 10
    let members = try world.cluster(count, configuration: configuration)
    world.run(6_000 + latency / 100_000)
    return members
  }

  /// Offers a message, and returns whether the sender had room.
  private func offer(_ length: Int, from sender: Member) -> Bool {
    let now = world.now
    let sequence = [UInt8](repeating: 1, count: length).withUnsafeBytes {
      try? sender.node.broadcast(
        anyLength: $0, topic: .init(start: nil, count: 0), order: .unordered, level: .reliable,
        isTagged: false, now: now, into: &sender.effects)
    }
    world.settle(sender)
    return sequence != nil
  }

  /// Offers messages of some lengths at about 100 KB/s, and returns when each wait of the sender began and ended, in milliseconds.
  private func send(
    _ lengths: [Int], from sender: Member, milliseconds: Int, each step: (Int) -> Void = { _ in }
  ) -> [Range<Int>] {
    var (waits, due, count): ([Range<Int>], Int, Int) = ([], 0, 0)
    for time in stride(from: 0, to: milliseconds, by: 10) {
      step(time)
      if time >= due {
        let length = lengths[count % lengths.count]
        if offer(length, from: sender) {
          (due, count) = (time + length / 100, count + 1)
        } else {
          waits.append((waits.last?.upperBound == time ? waits.removeLast().lowerBound : time)..<time + 10)
        }
      }
      world.run(10)
      world.sent.removeAll()
    }
    return waits
  }

  private func isNamed(_ member: Member, at other: Member) -> Bool {
    other.notices.contains { $0.kind == .memberLeftBehind && $0.member == member.id }
  }

  @Test(arguments: Fault.allCases, [[100, 1_000, 5_000], [60_000]])
  func `a sender waits for a sick member only at first, and that member catches up`(
    fault: Fault, lengths: [Int]
  ) throws {
    let members = try cluster()
    let (sender, sick) = (members[0], members[3])
    if fault == .slow { world.throttle(sick, bytesPerSecond: 20_000) }
    let waits = send(lengths, from: sender, milliseconds: 15_000) {
      sick.isRunning = fault == .slow || fault == .stuttering && $0 % 1_500 == 1_490
    }
    #expect(
      waits.allSatisfy { $0.count < 3_000 && $0.upperBound - max(5_000, $0.lowerBound) < 500 }, "\(waits)")
    #expect(members.allSatisfy { one in members.dropLast().allSatisfy { !isNamed($0, at: one) } })
    (sick.isRunning, world.isLost) = (true, { _ in false })
    #expect(world.run(60_000) { sick.deliveries.count == members[1].deliveries.count })
    #expect(members.allSatisfy { $0.gaps.isEmpty } && sick.deliveries.count > 20)
    world.run(20_000)
    #expect(sender.node.broadcasts.window.waits.awaited == sender.node.links.up)
  }

  @Test func `a sender whose only link of the tree leads to a slow member finds another`() throws {
    let members = try cluster()
    let (hub, sender) = (members[0], members[1])
    for _ in 0..<3 {
      try world.broadcast("shapes the tree", from: hub)
      world.run(1_000)
    }
    let eager = sender.node.broadcasts.tree.eager.map { sender.node.links[$0].peer }
    try #require(eager == [hub.id.value])
    world.throttle(hub, bytesPerSecond: 20_000)
    let waits = send([1_000], from: sender, milliseconds: 15_000)
    #expect(
      waits.allSatisfy { $0.count < 3_000 && $0.upperBound - max(5_000, $0.lowerBound) < 500 }, "\(waits)")
    #expect(members[2].deliveries.count > 1_000)
  }

  @Test func `members whose logs a slow one fills are not taken for its equals`() throws {
    let members = try cluster(count: 5)
    let sick = members[4]
    sick.takesDeliveries = false
    sick.effects.deliveries = DeliveryBuffer(messages: 2)
    for step in 0..<300 {
      for member in members.dropLast() { world.fill(member, length: 1_000, limit: 2) }
      world.run(10)
      guard step.isMultiple(of: 20) else { continue }
      world.takeDeliveries(sick)
      sick.node.resumeDelivery(now: world.now)
    }
    #expect(members.dropLast().allSatisfy { $0.node.broadcasts.window.waits.leftBehind.count == 1 })
    #expect(members.map { isNamed($0, at: members[0]) } == members.map { $0 === sick })
  }

  @Test(arguments: [2, 4])
  func `a slow reader is left behind also where it is the only neighbour, or far away`(count: Int) throws {
    let members = try cluster(latency: count == 2 ? 100_000 : 300_000_000, count: count)
    let sick = members[count - 1]
    sick.takesDeliveries = false
    sick.effects.deliveries = DeliveryBuffer(messages: 2)
    _ = send([1_000], from: members[0], milliseconds: 20_000) {
      guard $0 % 500 == 0 else { return }
      world.takeDeliveries(sick)
      sick.node.resumeDelivery(now: world.now)
    }
    #expect(members.map { isNamed($0, at: members[0]) } == members.map { $0 === sick })
  }

  @Test func `a sender waits for its last neighbour while its messages queue for that link`() throws {
    let members = try cluster(count: 3)
    let (sender, last, sick) = (members[0], members[1], members[2])
    sick.takesDeliveries = false
    sick.effects.deliveries = DeliveryBuffer(messages: 2)
    _ = send([1_000], from: sender, milliseconds: 8_000)
    try #require(isNamed(sick, at: sender))
    world.throttle(last, bytesPerSecond: 30_000)
    let waits = send([1_000], from: sender, milliseconds: 20_000) { _ in
      // As if the sick member waited for a further one, so that the sender does not count as the bottleneck.
      guard let slot = sender.node.links.slot(ofMember: sick.id.value) else { return }
      sender.node.broadcasts.window.onWaiting(slot, now: world.now)
    }
    #expect(!waits.isEmpty && !isNamed(last, at: sender))
  }

  @Test func `members that are equally busy leave nobody behind`() throws {
    let members = try cluster(count: 5)
    for member in members.dropFirst() {
      member.takesDeliveries = false
      member.effects.deliveries = DeliveryBuffer(messages: 3)
    }
    let waits = send([1_000], from: members[0], milliseconds: 30_000) { time in
      for (index, member) in members.enumerated() where index > 0 && time % 100 == 20 * index {
        world.takeDeliveries(member)
        member.node.resumeDelivery(now: world.now)
      }
    }
    #expect(waits.reduce(0) { $0 + $1.count } > 10_000)
    #expect(members.allSatisfy { !$0.notices.contains { $0.kind == .memberLeftBehind } && $0.gaps.isEmpty })
  }

  @Test(arguments: [1, 3, 4], [[60_000], [100, 5_000, 60_000]])
  func `members whose links are equally thin leave nobody behind`(senders: Int, lengths: [Int]) throws {
    let members = try cluster()
    let limits = members.enumerated().map { index, member in
      // Each member has 30 KB/s for each other sender.
      world.throttle(member, bytesPerSecond: 30_000 * UInt64(max(1, senders - (index < senders ? 1 : 0))))
      return world.isLost
    }
    world.isLost = { packet in limits.contains { $0(packet) } }
    var counts = [Int](repeating: 0, count: senders)
    for _ in 0..<600 {
      for index in counts.indices where offer(lengths[counts[index] % lengths.count], from: members[index]) {
        counts[index] += 1
      }
      world.run(50)
      world.sent.removeAll()
    }
    #expect(counts.allSatisfy { (5..<150).contains($0) }, "\(counts)")
    #expect(
      members.map { isNamed($0, at: members[0]) || isNamed($0, at: members[1]) } == members.map { _ in false }
    )
    #expect(members.allSatisfy { $0.gaps.isEmpty })
  }
}
