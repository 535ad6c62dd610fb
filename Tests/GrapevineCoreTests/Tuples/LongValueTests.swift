// Values longer than a datagram: many at once, over a bad link, and to members that leave.

import TestBasics
import Testing

@testable import GrapevineCore

@Suite("Many long values")
struct LongValueTests {
  private let world = World()
  private var configuration = World.tuples

  init() {
    configuration.tuples?.bytes = 32 << 20
  }

  private func value(_ index: Int, _ length: Int) -> [UInt8] {
    [UInt8](count: length) { UInt8(truncatingIfNeeded: $0 &* 31 &+ index &* 7) }
  }

  /// Writes values that nobody else is there to hear.
  private func founder(_ count: Int, _ length: Int) throws -> Member {
    let member = try world.add(1, configuration: configuration)
    world.join(member, [])
    for index in 0..<count { try world.publish("key/\(index)", value(index, length), by: member) }
    return member
  }

  /// Writes as fast as neighbours take it.
  private func publish(_ key: String, _ value: [UInt8], by member: Member) throws {
    for _ in 0..<1_000 {
      do throws(TupleError) { return try write(key, value, by: member) } catch .wouldBlock { world.run(1) }
    }
    Issue.record("no neighbour takes the tuple")
  }

  private func write(_ key: String, _ value: [UInt8], by member: Member) throws(TupleError) {
    do { try world.publish(key, value, by: member) } catch { throw error as? TupleError ?? .wouldBlock }
  }

  @Test("a newcomer is ready with all long values, however many", arguments: [(60, 40_000), (3, 60_000)])
  func ready(count: Int, length: Int) throws {
    let member = try founder(count, length)
    let newcomer = try world.add(2, configuration: configuration)
    world.join(newcomer, [member.endpoint])
    #expect(world.run(10_000) { newcomer.node.isReady })
    #expect(newcomer.tuples == member.tuples)
  }

  @Test("a newcomer receives thousands of long values in the time that the link needs, sent once")
  func newcomer() throws {
    let member = try founder(1_000, 3_000)
    let newcomer = try world.add(2, configuration: configuration)
    world.sent = []
    world.join(newcomer, [member.endpoint])
    #expect(world.run(10_000) { newcomer.node.isReady })
    #expect(newcomer.tuples == member.tuples)
    let sent = world.sent.filter { $0.source == member.endpoint }.reduce(0) { $0 + $1.bytes.count }
    #expect(Double(sent) < 1.1 * 3_000_000)
  }

  @Test("lost datagrams delay only the values that were in them")
  func losses() throws {
    let member = try founder(500, 5_000)
    var count = 0
    world.isLost = { _ in
      count += 1
      return count % 20 == 0
    }
    let newcomer = try world.add(2, configuration: configuration)
    world.join(newcomer, [member.endpoint])
    #expect(world.run(20_000) { newcomer.node.isReady && newcomer.node.tupleCount == 500 })
    #expect(newcomer.tuples == member.tuples)
  }

  @Test("a burst of long values reaches all members soon")
  func burst() throws {
    let members = try world.cluster(4, configuration: configuration)
    for index in 0..<1_500 {
      try publish("key/\(index)", value(index, 2_500), by: members[0])
    }
    #expect(world.run(5_000) { members.allSatisfy { $0.node.tupleCount == 1_500 } })
    #expect(members.allSatisfy { $0.tuples == members[0].tuples })
  }

  @Test("a member that leaves right after a burst hands it over first")
  func handover() throws {
    let members = try world.cluster(3, configuration: configuration)
    for index in 0..<500 { try publish("key/\(index)", value(index, 4_000), by: members[2]) }
    world.leave(members[2])
    #expect(world.run(10_000) { members[2].node.lifecycle == .disconnected })
    world.crash(members[2])
    world.run(5_000)
    #expect(members[..<2].map { $0.node.tupleCount } == [500, 500])
    #expect(members[2].notices.isEmpty)
  }

  @Test("a member that leaves hands over what others wrote to a newcomer that lacks it")
  func handoverForOthers() throws {
    let members = try world.cluster(2, configuration: configuration)
    for index in 0..<40 { try publish("key/\(index)", value(index, 20_000), by: members[0]) }
    world.run(12_000)
    world.leave(members[0])
    #expect(world.run(10_000) { members[0].node.lifecycle == .disconnected })
    world.crash(members[0])
    let newcomer = try world.add(3, configuration: configuration)
    world.join(newcomer, [members[1].endpoint])
    #expect(world.run(1_000) { newcomer.node.lifecycle == .connected })
    world.leave(members[1])
    #expect(world.run(12_000) { members[1].node.lifecycle == .disconnected })
    #expect(newcomer.node.tupleCount == 40 && members[1].notices.isEmpty)
  }

  @Test("a handover that is shorter than the time for messages ends without a busy loop")
  func shortHandover() throws {
    var configuration = configuration
    configuration.tuples?.handoverTimeout = .milliseconds(100)
    let members = try world.cluster(2, configuration: configuration)
    world.run(2_000)
    world.isLost = { $0.source == members[1].endpoint }
    try world.publish("key", value(1, 4_000), by: members[1])
    let before = members[1].flushes
    world.leave(members[1])
    #expect(world.run(30_000) { members[1].node.lifecycle == .disconnected })
    #expect(members[1].flushes - before < 1_000)
  }

  @Test("a member that reaches nobody reports how many of its tuples are lost")
  func lostHandover() throws {
    let members = try world.cluster(2, configuration: configuration)
    world.run(2_000)
    world.isLost = { $0.source == members[1].endpoint }
    try world.publish("key", value(1, 4_000), by: members[1])
    world.leave(members[1])
    #expect(world.run(30_000) { members[1].node.lifecycle == .disconnected })
    #expect(members[1].notices.contains { $0.kind == .tuplesNotHandedOver && $0.count == 1 })
  }
}
