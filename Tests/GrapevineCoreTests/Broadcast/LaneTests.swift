import Testing

@testable import GrapevineCore

extension World {
  /// Broadcasts as many messages as the member accepts, and returns their number.
  @discardableResult
  func fill(_ member: Member, length: Int = 900, limit: Int = .max) -> Int {
    var count = 0
    while count < limit, (try? broadcast(String(repeating: "x", count: length), from: member)) != nil {
      count += 1
    }
    return count
  }

  func ask(from member: Member, seconds: Int = 1, isInquiry: Bool = false) throws {
    _ = try Array("who?".utf8).withUnsafeBytes {
      isInquiry
        ? try member.node.inquire($0, lifetime: .seconds(seconds), now: now)
        : try member.node.ask($0, .all, lifetime: .seconds(seconds), now: now)
    }
    settle(member)
  }

  /// Lets a member join through the first one.
  func admit(_ number: Int, _ configuration: Configuration) throws -> Member {
    let member = try add(number, configuration: configuration)
    join(member, [Self.endpoint(1)])
    run(2_000)
    return member
  }
}

@Suite("The system lane: tuples and questions beside the application's messages")
struct LaneTests {
  private let world = World()

  @Test func `a write and a question pass a log that a stuck reader has filled`() throws {
    let members = try world.cluster(2, configuration: World.tuples)
    let stuck = try world.add(3, configuration: World.tuples, deliveryMessages: 16)
    stuck.takesDeliveries = false
    world.join(stuck, [World.endpoint(1)])
    world.run(2_000)
    for _ in 0..<20 {
      world.fill(members[0])
      world.run(50)
    }
    #expect(world.fill(members[0], length: 10, limit: 1_000) < 1_000)
    try world.publish("k", [1], by: members[0])
    try world.ask(from: members[0])
    world.run(10)
    for member in [members[1], stuck] {
      #expect(member.node.tupleCount == 1 && member.effects.direct.count == 1)
    }
  }

  @Test func `writes evict no message, and those that a member missed are no gap`() throws {
    let members = try world.cluster(3, configuration: World.tuples)
    members[2].isRunning = false
    world.run(4_000)
    world.fill(members[0], limit: 10)
    for number in 0..<500 {
      try world.publish("k\(number % 50)", [UInt8](repeating: UInt8(number / 50), count: 900), by: members[0])
      world.run(20)
    }
    members[2].isRunning = true
    world.run(30_000)
    #expect(members[2].deliveries.count == 10 && members[2].node.tupleCount == 50)
    #expect(members[2].gaps.isEmpty && members[2].counters.messagesLost == 0)
  }

  @Test func `a write that no log has any more is fetched at once`() throws {
    var configuration = World.tuples
    (configuration.stallLimit, configuration.gapPatience) = (.milliseconds(50), .milliseconds(50))
    let members = try world.cluster(2, configuration: configuration)
    world.isLost = { $0.bytes.count > 800 }
    for number in 0..<100 {
      let value = [UInt8](repeating: 1, count: 900)
      #expect(
        world.run(1_000) {
          members[0].node.tupleCount > number
            || (try? world.publish("k\(number)", value, by: members[0])) != nil
        })
    }
    world.isLost = { _ in false }
    #expect(world.run(3_000) { members[1].node.tupleCount == 100 })
  }

  @Test func `a node without members and tuples forwards the lane`() throws {
    let members = try world.cluster(2, configuration: World.tuples)
    #expect(try world.admit(3, World.small).node.neighbourCount == 2)
    world.cut((1, 2))
    world.run(10_000)
    try world.publish("k", [1], by: members[0])
    world.run(1_000)
    #expect(members[1].node.tupleCount == 1)
  }

  @Test func `beside a node without members and tuples, a renewal undoes no later write`() throws {
    let members = try world.cluster(2, configuration: World.tuples)
    _ = try world.admit(3, World.small)
    try world.publish("primary", [1], by: members[0], lifetime: .renewed(every: .seconds(1)))
    world.run(2_000)
    world.cut((2, 1), (2, 3))
    try world.publish("primary", [2], by: members[1])
    world.run(4_000)
    world.cut()
    world.run(20_000)
    for member in members { #expect(member.node.tuples().map(\.value) == [[2]]) }
  }
}

@Suite("Questions end when the time of their asker ends")
struct EndedQuestionTests {
  private let world = World()

  @Test func `a newcomer gets only those that are still open`() throws {
    let members = try world.cluster(2, configuration: World.tuples)
    for seconds in [1, 1, 60] { try world.ask(from: members[0], seconds: seconds) }
    world.run(50_000)
    let newcomer = try world.admit(3, World.tuples)
    try #require(newcomer.effects.direct.count == 1)
    let call = newcomer.effects.direct.record(0).call
    world.run(9_000)
    #expect(throws: DirectError.notOpen) {
      try [1].withUnsafeBytes { try newcomer.node.answer(call, with: $0, now: world.now) }
    }
  }

  @Test func `a newcomer carries out no inquiry from before its time, such as a change of keys`() throws {
    var configuration = World.tuples
    configuration.answersInquiries = true
    let members = try world.cluster(2, configuration: configuration)
    try world.ask(from: members[0], seconds: 60, isInquiry: true)
    world.run(1_000)
    #expect(
      try world.admit(3, configuration).effects.direct.count == 0 && members[1].effects.direct.count == 1)
  }
}
