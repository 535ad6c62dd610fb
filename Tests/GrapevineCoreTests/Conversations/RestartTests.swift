import Testing

@testable import GrapevineCore

@Suite("Exactly once over a restart")
struct RestartTests {
  private static let second: UInt64 = World.second

  /// Three members, the last of which has taken 20 messages, two of which its application has not read.
  private func restart(
    without unread: [UInt64] = [], killedFor: Nanoseconds? = nil, meanwhile: Int = 5
  ) throws -> (world: World, restarted: Member) {
    let world = World()
    let members = try world.cluster(3)
    for number in 1...20 { try world.broadcast("old \(number)", from: members[0]) }
    try world.broadcast("own", from: members[2])
    world.run(1_000)
    #expect(members[2].texts.count == 20)
    let names = unread.map { MessageID(origin: members[0].id, sequence: $0) }
    let taken = members[2].node.takenMessages(without: names)
    world.crash(members[2])
    for number in 0..<meanwhile { try world.broadcast("missed \(number)", from: members[0]) }
    world.run(10_000)
    let restarted = try world.add(3, id: 33)
    restarted.node.recall(taken, memberFor: 60 * Self.second, killedFor: killedFor, now: world.now)
    restarted.takesDeliveries = false
    world.join(restarted, [World.endpoint(1)])
    world.run(5_000)
    return (world, restarted)
  }

  /// The deliveries, with their records.
  private func deliveries(_ member: Member) -> [(text: String, record: DeliveryBuffer.Record)] {
    (0..<member.effects.deliveries.count).map { index in
      let text = String(decoding: member.effects.deliveries.payload(index), as: UTF8.self)
      return (text, member.effects.deliveries.record(index))
    }
  }

  @Test("a member that starts again gets what it missed, and nothing that it took or sent before")
  func restarted() throws {
    let (_, member) = try restart()
    let found = deliveries(member)
    #expect(found.map(\.text).sorted() == (0..<5).map { "missed \($0)" })
    #expect(found.allSatisfy { $0.record.arrival.traits == [] })
    #expect(member.gaps.isEmpty)
  }

  @Test("what the application had not read comes again")
  func unread() throws {
    let (_, member) = try restart(without: [7, 20], meanwhile: 0)
    #expect(deliveries(member).map(\.text).sorted() == ["old 20", "old 7"])
  }

  @Test("after a kill, what may have been taken in the last second is marked")
  func killed() throws {
    // The mark covers 5 s after the last record, so it ends between the old messages and the missed ones.
    let (_, member) = try restart(without: [19, 20], killedFor: 15_500 * World.millisecond)
    for (text, record) in deliveries(member) {
      #expect(record.arrival.traits == (text.hasPrefix("old") ? .repeated : []))
    }
    #expect(deliveries(member).count == 7)
  }

  @Test("where a run's numbers are unknown, a message is marked unless it is 5 s younger than the run's end")
  func shortAge() {
    var repetitions = Repetitions()
    repetitions.markAll(before: Self.second / 2, now: Instant())
    let header = GossipHeader(origin: 1, level: .reliable, isTagged: false, hops: 0, first: 7, count: 1)
    let now = Instant(nanoseconds: 4 * Self.second)
    #expect(repetitions.limit(for: header, age: Self.second, now: now) == 7)
    #expect(repetitions.limit(for: header, age: 0, now: now) == 7)
    #expect(repetitions.limit(for: header, age: Self.second, now: now + 2 * Self.second) == 0)
  }

  @Test("what all have forgotten since the last run is a gap, and not history", arguments: [true, false])
  func gap(wasRead: Bool) throws {
    let world = World()
    let members = try world.cluster(3)
    try world.broadcast("taken", from: members[0])
    world.run(1_000)
    var taken = members[2].node.takenMessages(without: [])
    if !wasRead { for index in taken.origins.indices { taken.origins[index].remove([1...1]) } }
    world.crash(members[2])
    world.run(10_000)
    let payload = String(repeating: "x", count: 900)
    for _ in 0..<200 {
      try world.broadcast(payload, from: members[0])
      world.run(10)
    }
    let restarted = try world.add(3, id: 33)
    restarted.node.recall(taken, memberFor: 60 * Self.second, killedFor: nil, now: world.now)
    world.join(restarted, [World.endpoint(1)])
    world.run(10_000)
    var missing: UInt64 = 0
    for case .gap(let origin, _, _, let count, _) in restarted.events where origin == members[0].id {
      missing += count
    }
    #expect(missing > 0 && missing + UInt64(restarted.deliveries.count) == (wasRead ? 200 : 201))
  }

  /// If the next process subscribed to the topic, it would otherwise deliver the message after its successors.
  @Test func `a large message of another topic counts as taken while its content is missing`() throws {
    let world = World()
    let members = try world.cluster(2, configuration: World.roomy)
    world.isLost = { $0.bytes.count > 500 }
    let id = try world.broadcast(
      large: World.bytes(500_000), from: members[0], topic: "other", order: .causal)
    world.run(100)
    let isUnderWay = members[1].node.transfers.isUnderWay(id.origin.value, id.sequence)
    try #require(isUnderWay)
    #expect(members[1].node.takenMessages(without: []).origins.map(\.floor).contains(id.sequence))
  }

  @Test("numbers that are taken out of ranges leave the others")
  func ranges() {
    var origin = TakenMessages.Origin(member: MemberID(1), floor: 10, ranges: [12...15, 20...20])
    origin.remove([14...14, 20...20, 30...30])
    #expect(origin == .init(member: MemberID(1), floor: 10, ranges: [12...13, 15...15]))
    origin.remove([8...8, 5...6, 6...6])
    #expect(origin == .init(member: MemberID(1), floor: 4, ranges: [7...7, 9...10, 12...13, 15...15]))
    origin.remove([1...1])
    #expect(origin == .init(member: MemberID(1), floor: 0, ranges: [2...4, 7...7, 9...10, 12...13, 15...15]))
    origin.remove([3...12, 4...5])
    #expect(origin == .init(member: MemberID(1), floor: 0, ranges: [2...2, 13...13, 15...15]))
  }
}

@Suite("How old messages are")
struct MessageAgeTests {
  /// Two members, messages, and after a while a newcomer that keeps its deliveries.
  private func newcomer(deliversHistory: Bool = true) throws -> (world: World, member: Member) {
    let world = World()
    let members = try world.cluster(2)
    for number in 1...3 { try world.broadcast("old \(number)", from: members[0]) }
    world.run(60_000)
    var configuration = World.small
    configuration.deliversHistory = deliversHistory
    let member = try world.add(3, configuration: configuration)
    member.takesDeliveries = false
    world.join(member, [World.endpoint(2)])
    world.run(2_000)
    try world.broadcast("new", from: members[0])
    world.run(1_000)
    return (world, member)
  }

  @Test("a newcomer is told when messages were sent, and which ones before it joined")
  func history() throws {
    let (world, member) = try newcomer()
    #expect(member.effects.deliveries.count == 4)
    for index in 0..<member.effects.deliveries.count {
      let record = member.effects.deliveries.record(index)
      let age = record.sentAt.age(at: world.now) / World.millisecond
      if record.sequence < 4 {
        #expect(record.arrival.traits == .history && 62_800...63_010 ~= age)
      } else {
        #expect(record.arrival.traits == [] && 900...1_100 ~= age)
      }
    }
  }

  @Test("a member that wants no history passes it on")
  func unwanted() throws {
    let (world, member) = try newcomer(deliversHistory: false)
    #expect(member.effects.deliveries.count == 1 && member.counters.messagesUnwanted == 3)
    for other in world.members.prefix(2) { world.leave(other) }
    world.run(3_000)
    let next = try world.add(4)
    world.join(next, [World.endpoint(3)])
    world.run(3_000)
    #expect(next.texts.sorted() == ["new", "old 1", "old 2", "old 3"])
  }

  @Test("ages add up to no more than the true one, and come round after years")
  func coarse() {
    let start = Instant(nanoseconds: 1 << 60)
    #expect(CoarseTime(start, age: 3).age(at: start) == 3 << 25)
    #expect(CoarseTime(start).units(until: start + (UInt64(1) << 25) * 1_000) == 1_000)
    var past = MemberPast()
    past.didJoin(now: start)
    #expect(!past.isBeforeJoining(age: 10, now: start + 10))
    #expect(past.isBeforeJoining(age: 11, now: start + 10))
  }
}
