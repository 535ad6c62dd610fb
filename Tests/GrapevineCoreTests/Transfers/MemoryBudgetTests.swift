// One budget for tuples and large messages.

import Testing

@testable import GrapevineCore

struct MemoryBudgetTests {
  private let world = World()
  private let big: Member
  private let small: Member
  private static let budget = 2 << 20

  init() throws {
    var configuration = Configuration()
    big = try world.add(1, configuration: configuration)
    configuration.memoryBudget = Self.budget
    small = try world.add(2, configuration: configuration)
    world.join(big, [])
    world.join(small, [big.endpoint])
    world.run(2_000)
  }

  private func write(_ count: Int, by member: Member) throws {
    for number in 0..<count {
      try world.publish("key \(number)", [UInt8](repeating: 1, count: 50_000), by: member)
      world.run(100)
    }
  }

  @Test func `either may use nearly all of it`() throws {
    try world.broadcast(large: World.bytes(1_900_000), from: big)
    world.run(5_000)
    #expect(small.deliveries.map(\.payload.count) == [1_900_000])
    // The message is still kept for late neighbours, and gives way.
    try write(38, by: big)
    #expect(small.node.storedTuples.count == 38)
  }

  @Test(arguments: [300_000, 1_200_000])
  func `later messages of an ordered burst leave room for the one that they wait for`(length: Int) throws {
    for number in 0..<12 {
      let bytes = World.bytes(number % 3 == 2 ? 270_000 : length, seed: UInt64(number))
      try world.broadcast(large: bytes, from: big, order: .fifo)
    }
    #expect(world.run(10_000) { small.deliveries.count == 12 } && small.counters.orderGaps == 0)
  }

  @Test func `own messages leave half of it to those of others`() throws {
    big.isRunning = false
    for _ in 0..<3 { try world.broadcast(large: World.bytes(300_000), from: small) }
    #expect(throws: BroadcastError.wouldBlock) {
      try world.broadcast(large: World.bytes(300_000), from: small)
    }
  }

  @Test func `the memory of removed tuples returns, but for a few MiB`() throws {
    var configuration = Configuration()
    configuration.memoryBudget = 16 << 20
    let member = try world.add(3, configuration: configuration)
    world.join(member, [])
    try write(280, by: member)
    #expect(member.node.freeMemory ?? .max < 3 << 20)
    for number in 0..<280 { try world.remove("key \(number)", by: member) }
    #expect(member.node.freeMemory ?? 0 > 12 << 20)
  }

  @Test func `a message that tuples leave no room for fails by name`() throws {
    try write(30, by: big)
    let id = try world.broadcast(large: World.bytes(1_000_000), from: big)
    world.run(40_000)
    #expect(small.deliveries.isEmpty && small.updates.contains(.failed(id, .noMemory)))
  }

  @Test func `tuples beyond it are refused with a notice, and the others can still change`() throws {
    try write(60, by: big)
    world.run(10_000)
    #expect(small.notices.contains { $0.description.contains("first \"key 41\" of 50000 bytes") })
    #expect(throws: TupleError.full) { try world.publish("more", World.bytes(50_000), by: small) }
    for _ in 0..<3 { try write(30, by: small) }
    #expect(small.node.tuples.table.residentBytes <= Self.budget + (1 << 20) + 100_000)
  }
}
