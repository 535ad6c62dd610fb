import Testing

@testable import GrapevineCore

@Suite("A floor passes a number by a delivery, by a gap, or below the start")
struct FloorTests {
  private let world = World()

  @Test func `skipping stops at the start without an event, and reports all behind it`() {
    var windows = SequenceWindows(streams: 1, width: 64)
    var (floor, events) = (StreamFloor(), [Event]())
    floor.raiseStart(to: 4)
    floor.didDeliver(7, &windows, at: 0)
    let history = floor.skip(through: 9, of: 1, &windows, at: 0, reportingTo: &events)
    #expect(history.isHistory && floor.value == 4 && events.isEmpty)
    _ = floor.skip(through: 9, of: 1, &windows, at: 0, reportingTo: &events)
    #expect(floor.value == 9 && events == [.gap(origin: MemberID(1), first: 5, last: 9, missing: 4)])
  }

  @Test(arguments: [100_000, 300_000_000] as [Nanoseconds])
  func `members report lost messages that only one of their neighbours knows of`(latency: Nanoseconds) throws
  {
    world.latency = latency
    // Members 5 and 6 reach the others through member 1.
    world.cut((5, 2), (5, 3), (5, 4), (6, 2), (6, 3), (6, 4))
    let members = try world.cluster(6)
    world.run(20_000)
    let (relayed, others) = (world.isLost, Set((2...4).map(World.endpoint)))
    world.isLost = { others.contains($0.source) != others.contains($0.destination) }
    world.run(15_000)
    for number in 1...10 { try world.broadcast("line \(number)", from: members[4]) }
    world.overrun(from: members[5])
    world.isLost = relayed
    world.run(90_000)
    for member in members[1...3] { #expect(member.settled(of: members[4]) == 10 && !member.gaps.isEmpty) }
  }

  @Test func `an idle stream is announced until the neighbour confirms it`() throws {
    let members = try world.cluster(3)
    world.cut((3, 1), (3, 2))
    world.run(10_000)
    try world.broadcast("missed", from: members[0])
    world.overrun(from: members[1])
    world.run(90_000)
    var digestsToLose = 6
    world.isLost = { packet in
      let isDigest = messages(in: packet.bytes, sender: 0)?.contains {
        if case .digest = $0 { true } else { false }
      }
      guard packet.destination == members[2].endpoint, isDigest == true, digestsToLose > 0 else {
        return false
      }
      digestsToLose -= 1
      return true
    }
    world.run(60_000)
    #expect(digestsToLose == 0 && members[2].reported(of: members[0]) == 1)
  }

  @Test func `a newcomer that stands still gets or reports all that was sent after it connected`() throws {
    let sender = try world.cluster(1)[0]
    let newcomer = try world.add(2)
    world.join(newcomer, [sender.endpoint])
    #expect(world.run(1_000) { newcomer.node.lifecycle == .connected })
    newcomer.isRunning = false
    let count = world.overrun(from: sender)
    newcomer.isRunning = true
    world.run(30_000)
    #expect(newcomer.settled(of: sender) == count && !newcomer.gaps.isEmpty)
  }

  @Test(arguments: [100_000, 300_000_000] as [Nanoseconds])
  func `messages from just before a join are history, though their age cannot show it`(latency: Nanoseconds)
    throws
  {
    let sender = try world.cluster(1)[0]
    world.latency = latency
    let newcomer = try world.add(2)
    world.join(newcomer, [sender.endpoint])
    world.run(until: world.now + 5 * latency / 2)
    let count = world.fill(sender, limit: 200)
    world.run(30_000)
    #expect(count == 200 && newcomer.gaps.isEmpty && (1..<count).contains(newcomer.deliveries.count))
  }

  @Test func `a hole that no member can fill is reported`() throws {
    let members = try world.cluster(3)
    world.isLost = { $0.carriesGossip }
    try world.broadcast("lost with its sender", from: members[0])
    world.isLost = { _ in false }
    try world.broadcast("second", from: members[0])
    world.crash(members[0])
    world.run(50_000)
    #expect(members[1].texts == ["second"] && members[1].gaps.isEmpty)
    world.run(20_000)
    for member in members[1...] {
      #expect(member.gaps == [.gap(origin: members[0].id, first: 1, last: 1, missing: 1)])
    }
  }

  @Test func `an age proves nothing about the time in which the machine slept`() {
    var past = MemberPast()
    past.follow(timeOfDay: 1_000_000, now: world.now)
    past.didJoin(now: world.now)
    let later = world.now + 10 * World.second
    #expect(past.isBeforeJoining(age: 11 * World.second, now: later))
    past.follow(timeOfDay: 1_070_000, now: later)
    #expect(!past.isBeforeJoining(age: 69 * World.second, now: later))
    #expect(past.isBeforeJoining(age: 71 * World.second, now: later))
  }

  @Test func `a sender that has to wait keeps the messages that an absent member needs`() throws {
    let members = try world.cluster(3)
    world.cut((3, 1), (3, 2))
    world.run(10_000)
    for number in 1...10 { try world.broadcast("line \(number)", from: members[0]) }
    world.run(1_000)
    // Half a log, which is more than a sender may have unconfirmed.
    let count = world.overrun(from: members[0], count: 36)
    world.run(1_000)
    world.cut((3, 2))
    world.run(30_000)
    #expect(members[2].deliveries.count == 10 + count && members[2].gaps.isEmpty)
  }

  @Test func `short messages have a window of their own length beside long ones`() throws {
    var configuration = World.small
    (configuration.logBytes, configuration.logMessages, configuration.sequenceWindow) = (
      1 << 20, 8_192, 4_096
    )
    let members = try world.cluster(2, configuration: configuration)
    world.latency = 20 * World.millisecond
    let (long, time) = ([UInt8](repeating: 1, count: 40_000), world.now)
    for _ in 0..<6 {
      try long.withUnsafeBytes {
        _ = try members[1].node.broadcast(
          anyLength: $0, topic: .init(start: nil, count: 0), order: .unordered, level: .reliable,
          isTagged: false, now: time,
          into: &members[1].effects)
      }
    }
    #expect(world.run(5_000) { members[0].deliveries.count == 6 })
    #expect(world.fill(members[0], length: 20, limit: 500) == 500)
  }
}

@Suite("Senders that neighbours have forgotten")
struct ForgottenSenderTests {
  private let world = World()

  /// Three members, and the last of them back from an absence, with so many senders before it and in it.
  private func returned(before: Int, meanwhile: Int) throws -> Member {
    let members = try world.cluster(3)
    for job in 0..<before { try world.runJob(10 + job) }
    world.run(70_000)
    let taken = members[2].node.takenMessages(without: [])
    world.crash(members[2])
    world.run(10_000)
    for job in 0..<meanwhile {
      try world.runJob(1_000 + job)
      world.run(1_000)
    }
    let member = try world.add(3, id: 3_333)
    member.node.recall(taken, memberFor: .max, killedFor: nil, now: world.now)
    world.join(member, [World.endpoint(1)])
    world.run(30_000)
    return member
  }

  @Test func `a member that missed more senders than others remember gets one notice`() throws {
    let member = try returned(before: 0, meanwhile: 80)
    #expect(member.count(of: .sendersForgotten) == 1)
  }

  @Test func `a member that missed a few gets their messages and no notice, although the tables are full`()
    throws
  {
    let member = try returned(before: 80, meanwhile: 10)
    #expect(member.texts.sorted() == (1_000..<1_010).map { "job \($0)" })
    #expect(member.gaps.isEmpty && member.notices.isEmpty)
  }

  @Test(arguments: [1, 2])
  func `a member that has the youngest senders of one side of a partition is told of the other's`(only: Int)
    throws
  {
    let members = try world.cluster(3)
    let side = Set(([1] + Array(100..<180)).map(World.endpoint))
    world.isLost = { side.contains($0.source) != side.contains($0.destination) }
    for (contact, first) in [(1, 100), (2, 300)] {
      world.run(70_000)
      for job in first..<first + 80 {
        try world.runJob(job, at: contact)
        world.run(1_000)
      }
    }
    world.isLost = { $0.source == members[2].endpoint || $0.destination == members[2].endpoint }
    world.run(150_000)
    world.crash(members[2 - only])
    world.isLost = { _ in false }
    world.run(200_000)
    #expect(members[2].count(of: .sendersForgotten) == 1)
  }

  @Test func `members that stay and a newcomer get no notice`() throws {
    let members = try world.cluster(2)
    for job in 0..<80 {
      try world.runJob(10 + job)
      world.run(1_000)
    }
    let newcomer = try world.admit(3, World.small)
    world.run(30_000)
    #expect((members + [newcomer]).map { $0.count(of: .sendersForgotten) + $0.gaps.count } == [0, 0, 0])
  }
}
