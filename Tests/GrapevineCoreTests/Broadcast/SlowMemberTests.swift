// Members that read or receive more slowly than others send.

import TestBasics
import Testing

@testable import GrapevineCore

@Suite(
  "Slow members: named, and waited for or left behind",
  .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct SlowMemberTests {
  private let world = World()

  /// Members in a line, with logs of 1,024 messages. The last one's program has room for `room` messages.
  private func line(_ count: Int, limit: Duration? = nil, room: Int = 2, latency: Nanoseconds = 1_000_000)
    throws -> [Member]
  {
    world.latency = latency
    var configuration = World.tuples
    (configuration.logBytes, configuration.sequenceWindow) = (1 << 18, 1_024)
    configuration.slowMemberLimit = limit
    let place = Dictionary(uniqueKeysWithValues: (1...count).map { (World.endpoint($0), $0) })
    world.isLost = {
      $0.handshake != nil && abs(place[$0.source, default: 0] - place[$0.destination, default: 0]) > 1
    }
    for number in 1...count {
      let member = try world.add(
        number, configuration: configuration, deliveryMessages: number == count ? room : 4_096)
      world.join(member, number == 1 ? [] : [World.endpoint(number - 1)])
      world.run(max(500, latency / 100_000))
    }
    world.members[count - 1].takesDeliveries = false
    return world.members
  }

  /// The first member offers `rate` messages a second, and the last one empties its room ten times.
  ///
  /// - Returns: The number of messages that were refused.
  @discardableResult
  private func send(seconds: Int, rate: Int = 100, among members: [Member]) -> Int {
    (0..<seconds * 10).reduce(0) { refused, _ in
      let sent = world.fill(members[0], length: 100, limit: rate / 10)
      world.run(100)
      world.takeDeliveries(members[members.count - 1])
      members[members.count - 1].node.resumeDelivery(now: world.now)
      return refused + rate / 10 - sent
    }
  }

  private func named(at member: Member) -> [String] {
    member.notices.filter { [.slowMember, .memberLeftBehind].contains($0.kind) }.map {
      "\($0.kind) \($0.member?.value ?? 0)"
    }
  }

  @Test(arguments: [2, 4])
  func `all name a slow reader within ten seconds, and nobody on the way to it, and it loses nothing`(
    count: Int
  ) throws {
    let members = try line(count)
    send(seconds: 10, among: members)
    let names = [[String]](repeating: ["slowMember \(count)"], count: count - 1) + [["slowMember 0"]]
    #expect(members.map(named) == names)
    #expect(send(seconds: 30, among: members) > 0 && members.map(named) == names)
    #expect(members[0].node.slowMembers(now: world.now).map(\.run) == [members[count - 1].id])
    #expect(members.allSatisfy { $0.gaps.isEmpty })
  }

  @Test(arguments: [nil, .seconds(1)] as [Duration?])
  func `a slow member in the middle of the tree becomes a leaf`(limit: Duration?) throws {
    var configuration = World.tuples
    (configuration.logBytes, configuration.sequenceWindow) = (1 << 18, 1_024)
    (configuration.slowMemberLimit, configuration.viewTarget) = (limit, 5)
    let members = try world.cluster(16, configuration: configuration)
    world.run(10_000)
    for _ in 0..<3 { send(seconds: 1, among: members) }
    let slow = try #require(members.dropFirst().max { $0.counters.copiesSent < $1.counters.copiesSent })
    #expect(slow.counters.copiesSent >= 300)
    slow.takesDeliveries = false
    slow.effects.deliveries = DeliveryBuffer(messages: 2)
    let order = members.filter { $0 !== slow } + [slow]
    // The logs have room for all that it lacks.
    #expect(send(seconds: 8, rate: 50, among: order) == 0)
    for member in order.dropFirst() {
      let found = member.node.broadcasts.streams.find(members[0].id.value, .reliable)
      let place = try #require(found)
      let parent = member.node.links[Int(member.node.broadcasts.tree.parent(of: place))].peer
      #expect(parent != slow.id.value)
    }
    #expect(order.dropFirst().dropLast().allSatisfy { $0.deliveries.count == 700 })
    #expect(Set(order.dropLast().flatMap(named).map { $0.split(separator: " ")[1] }) == ["\(slow.id.value)"])
  }

  @Test(arguments: [2, 4])
  func `with a limit, senders leave it behind, and wait for it again once it keeps up`(count: Int) throws {
    let members = try line(count, limit: .seconds(1))
    let slow = members[count - 1]
    send(seconds: 10, among: members)
    #expect(
      send(seconds: 30, among: members) == 0 && named(at: members[0]).last == "memberLeftBehind \(count)")
    #expect(!slow.gaps.isEmpty && members.dropLast().allSatisfy { $0.gaps.isEmpty })
    slow.takesDeliveries = true
    slow.effects.deliveries = DeliveryBuffer()
    send(seconds: 20, among: members)
    #expect(
      slow.counters.deliveries + slow.counters.messagesLost == members[0].node.broadcasts.streams[0].floor)
    #expect(members[0].node.slowMembers(now: world.now).isEmpty)
    #expect(members[count - 2].node.broadcasts.window.waits.awaited == members[count - 2].node.links.up)
  }

  @Test(arguments: [2, 4])
  func `a reader that slows the sender is named, though it is never two seconds behind`(count: Int) throws {
    let members = try line(count, room: 32)
    #expect(send(seconds: 10, rate: 1_000, among: members) > 0)
    #expect(named(at: members[0]) == ["slowMember \(count)"])
  }

  @Test func `a far member that was left behind in a flood is waited for again once it keeps up`() throws {
    let members = try line(2, limit: .seconds(1), latency: 600_000_000)
    send(seconds: 30, rate: 1_000, among: members)
    #expect(named(at: members[0]).last == "memberLeftBehind 2")
    members[1].takesDeliveries = true
    members[1].effects.deliveries = DeliveryBuffer()
    send(seconds: 40, rate: 300, among: members)
    #expect(members[0].node.slowMembers(now: world.now).isEmpty)
  }

  @Test func `a slow member that has left is no longer listed`() throws {
    let members = try line(3)
    send(seconds: 10, among: members)
    #expect(members[0].node.slowMembers(now: world.now).count == 1)
    world.leave(members[2])
    world.run(3_000)
    #expect(members[0].node.slowMembers(now: world.now).isEmpty)
  }

  @Test func `nobody is named where the way out of the sender is slow`() throws {
    var configuration = World.tuples
    (configuration.sending.rate, configuration.slowMemberLimit) = (16_000, .seconds(1))
    let members = try world.cluster(3, configuration: configuration)
    send(seconds: 40, among: members)
    #expect(members.flatMap(named).isEmpty && members.allSatisfy { $0.gaps.isEmpty })
  }

  @Test(arguments: [2, 8], [400, 450])
  func `senders do not wait for a member that returns behind the log, and it catches up`(rate: Int, end: Int)
    throws
  {
    let members = try world.cluster(3, configuration: World.tuples)
    var (pause, longest) = (0, 0)
    for step in 0..<1_200 {
      members[2].isRunning = !(100..<end).contains(step)
      pause = world.fill(members[0], length: 200, limit: rate) > 0 ? 0 : pause + 10
      if step >= end { longest = max(longest, pause) }
      world.run(10)
    }
    let counters = members[2].counters
    #expect(longest <= 300 && counters.messagesLost > 0 && members.flatMap(named).isEmpty)
    #expect(members[0].node.broadcasts.streams[0].floor - counters.deliveries - counters.messagesLost <= 100)
  }
}
