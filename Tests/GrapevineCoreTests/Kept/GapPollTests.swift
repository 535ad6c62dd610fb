// The polls that decide where a gap ends.

import Testing

@testable import GrapevineCore

struct GapPollTests {
  private let world = World()

  /// Starts members of which each reaches only the one before and the one after it.
  private func chain(_ configurations: [Configuration]) throws -> [Member] {
    world.route = { abs(Int($0.source.ipv4 ?? 0) - Int($0.destination.ipv4 ?? 0)) == 1 ? $0 : nil }
    let members = try configurations.enumerated().map { index, configuration in
      let member = try world.add(index + 1, configuration: configuration)
      world.join(member, index == 0 ? [] : [World.endpoint(index)])
      world.run(2_000)
      return member
    }
    return members
  }

  /// Lets the middle member of a chain report three gaps of 1,500 messages, and returns the messages that it has received.
  private func leaveLongGaps(in members: [Member]) throws -> Set<[UInt8]> {
    var received: Set<[UInt8]> = []
    for _ in 0..<3 {
      received.formUnion(try world.send(20, of: [30, 2_000], from: members[0]))
      world.run(1_000)
      world.isolate(members[0])
      world.run(10_000)
      try world.send(1_500, of: [30], from: members[0], every: 0)
      members[0].node.dropOwnMessages()
      world.isLost = { _ in false }
      let gaps = members[1].gaps.count
      try #require(world.run(60_000) { members[1].gaps.count > gaps })
    }
    return received.union(try world.send(20, of: [30], from: members[0]))
  }

  @Test(arguments: [false, true])
  func `the messages between long gaps reach a member that was away`(restarts: Bool) throws {
    var members = try chain([World.roomy, World.roomy.keeping(8 << 20), World.roomy])
    let away = try world.end(members[2])
    let received = try leaveLongGaps(in: members)
    if restarts { members[1] = try world.resume(try world.end(members[1]), at: members[0]) }
    let back = try world.resume(away, at: members[1])
    world.run(8_000)
    #expect(back.payloads == received && back.counters.messagesLost == 4_500 && back.gaps.count == 3)
  }

  @Test(arguments: [true, false])
  func `a sender whose only link has timed out keeps its flood for the next link, up to the stall limit`(
    heals: Bool
  ) throws {
    let members = try chain([World.small, World.small])
    world.isolate(members[0])
    var sent = world.fill(members[0], limit: 200)
    try #require(world.run(5_000) { members[0].node.neighbourCount == 0 })
    sent += world.fill(members[0], limit: 200)
    #expect(sent < 72)
    guard heals else {
      world.run(5_300)
      #expect(world.fill(members[0], limit: 200) == 200)
      return
    }
    world.isLost = { _ in false }
    sent += world.overrun(from: members[0])
    world.run(8_000)
    #expect(members[1].deliveries.count == sent && members[1].gaps.isEmpty)
  }

  @Test
  func `a member without room for the messages behind a hole loses none that are sent after its return`()
    throws
  {
    // The last member cannot confirm messages behind the hole, so they fill the log of the third.
    let members = try chain([World.small, World.small, World.small, World.small])
    world.cut((2, 3))
    world.run(12_000)
    let missed = UInt64(world.overrun(from: members[1]))
    world.isLost = { _ in false }
    try #require(world.run(60_000) { members[1].node.neighbourCount == 2 })
    try world.send(300, of: [900], from: members[1], every: 20)
    world.run(15_000)
    #expect(members[2].deliveries.count { $0.sequence > missed } == 300)
  }

  @Test(arguments: [nil, 64 << 20])
  func `a newcomer fetches the history before its neighbour's gaps`(budget: Int?) throws {
    let members = try chain([World.roomy, World.roomy.keeping(8 << 20)])
    let received = try leaveLongGaps(in: members)
    var configuration = World.roomy.keeping(budget)
    configuration.waitsForHistory = false
    let newcomer = try world.add(3, configuration: configuration)
    world.join(newcomer, [members[1].endpoint])
    world.run(4_000)
    #expect(newcomer.payloads == received && newcomer.gaps.isEmpty)
  }

  @Test func `no gap is reported while the only neighbour is still copying the history`() throws {
    let configuration = HistoryTests.Use.redis.configuration
    let members = try chain([configuration, configuration, configuration])
    let away = try world.end(members[2])
    let sent = try world.send(40, of: [50_000], from: members[0])
    let ended = try world.end(members[1])
    // The copy takes far longer than `gapPatience`.
    var generator = Generator(seed: 1)
    world.isLost = { $0.source == members[0].endpoint && $0.bytes.count > 1_000 && generator.below(10) > 0 }
    let next = try world.resume(ended, hasData: false, at: members[0])
    let back = try world.resume(away, at: next)
    world.run(8_000)
    let isFetching = next.node.isFetchingHistory
    try #require(isFetching)
    world.isLost = { _ in false }
    world.run(30_000)
    #expect(back.payloads == sent && back.gaps.isEmpty)
  }

  @Test func `a neighbour that answers no poll delays a gap by half a minute`() throws {
    let members = try chain([World.small, World.small])
    world.isLost = { $0.carriesGossip }
    try world.send(3, of: [30], from: members[0])
    members[0].node.dropOwnMessages()
    world.isLost = { packet in
      (messages(in: packet.bytes, sender: 1) ?? []).contains {
        if case .question = $0 { true } else { false }
      }
    }
    world.run(30_000)
    #expect(members[1].gaps.isEmpty)
    #expect(world.run(20_000) { members[1].counters.messagesLost == 3 })
  }

  @Test func `a received message stays on offer when the history around it is skipped`() throws {
    let members = try chain([World.small, World.small])
    let lost = [UInt8](repeating: 0xa5, count: 100)
    world.isLost = { $0.bytes.firstRange(of: lost) != nil }
    for payload in [lost, [1], lost] {
      try world.broadcast(bytes: payload, from: members[0])
      world.run(100)
    }
    members[1].node.skipAsHistory(through: 3, of: members[0].id, now: world.now)
    let kept = (1...3).map {
      members[1].node.keeps(MessageID(origin: members[0].id, sequence: $0), isLarge: false)
    }
    #expect(kept == [false, true, false])
  }

  @Test func `gaps are found by number, and lower a cut that was counted in messages`() {
    var gaps = KeptGaps()
    for range in [11..<21, 31..<41, 91..<96] as [Range<UInt64>] {
      gaps.add(RangeSet(range), of: 2) { _ in 0 }
    }
    #expect([1, 20, 21, 96].map { gaps.first(of: 2, from: $0) } == [11..<21, 11..<21, 31..<41, nil])
    #expect([96, 90, 40].map { gaps.widen($0, of: 2, below: 100) } == [96, 85, 25])
    gaps.remove(through: 35, of: 2)
    #expect(gaps.first(of: 2, from: 1) == 36..<41)
  }

  @Test func `the documented examples are written and read`() throws {
    let origin: UInt64 = 0x3333_3333_3333_3333
    let (answer, detour) = (
      PollAnswer(origin: origin, lacked: 12, count: 300),
      Detour(hops: 2, nonce: 0x0102_0305, seeker: 0x1111_1111_1111_1111, peer: 0x2222_2222_2222_2222)
    )
    let examples = ["lowest": written { answer.write(to: &$0) }, "detour": written { detour.write(to: &$0) }]
    #expect(
      documentedVectors("vectors polls").merging(documentedVectors("vectors detours")) { $1 } == examples)
    #expect(
      try read(Array(written { answer.write(to: &$0) }.dropFirst())) { try PollAnswer(from: &$0) } == answer)
    #expect(
      try read(Array(written { detour.write(to: &$0) }.dropFirst())) { try Detour(from: &$0) } == detour)
  }

  @Test func `hundreds of holes that a neighbour has skipped take no round trip each`() throws {
    world.latency = 300 * World.millisecond
    let members = try [5, 5, 10].enumerated().map { index, seconds in
      var configuration = World.roomy
      configuration.gapPatience = .seconds(seconds)
      let member = try world.add(index + 1, configuration: configuration)
      world.join(member, index == 0 ? [] : [World.endpoint(1)])
      return member
    }
    world.run(20_000)
    let lost = [UInt8](repeating: 0xa5, count: 300)
    world.isLost = { $0.bytes.firstRange(of: lost) != nil }
    for index in 0..<400 {
      try world.broadcast(bytes: index.isMultiple(of: 2) ? lost : [1], from: members[0])
      world.run(5)
    }
    members[0].node.dropOwnMessages()
    world.run(60_000)
    #expect(members[1...].allSatisfy { $0.settled(of: members[0]) == 400 })
  }

  @Test func `a gap ends where a neighbour that waits at the same hole has a message`() throws {
    // The last member's patience ends first.
    let members = try [10, 10, 5].enumerated().map { index, seconds in
      var configuration = World.small
      configuration.gapPatience = .seconds(seconds)
      let member = try world.add(index + 1, configuration: configuration)
      world.join(member, index == 0 ? [] : [World.endpoint(1)])
      return member
    }
    world.run(5_000)
    let (sender, holder, late) = (members[0], members[1], members[2])
    let (lost, rare) = ([UInt8](repeating: 0xa5, count: 100), [UInt8](repeating: 0x5a, count: 100))
    // Nobody gets the first message. The third cannot reach one member until that has reported a gap.
    world.isLost = { packet in
      packet.bytes.firstRange(of: lost) != nil
        || packet.destination == late.endpoint && late.gaps.isEmpty
          && packet.bytes.firstRange(of: rare) != nil
    }
    for payload in [lost, [1], rare, [2]] {
      try world.broadcast(bytes: payload, from: sender)
      world.run(1)
    }
    // The sender's log drops them.
    world.run(50)
    sender.node.dropOwnMessages()
    world.run(30_000)
    #expect(holder.payloads == [[1], rare, [2]] && late.payloads == holder.payloads)
  }

  @Test func `a message behind a hole is announced again when the first digest is lost`() throws {
    let members = try chain([World.small, World.small])
    let lost = [UInt8](repeating: 0xa5, count: 100)
    world.isLost = { $0.bytes.firstRange(of: lost) != nil }
    for payload in [lost, [1]] {
      try world.broadcast(bytes: payload, from: members[0])
      world.run(100)
    }
    world.crash(members[0])
    let origin = withUnsafeBytes(of: members[0].id.value.bigEndian) { Array($0) }
    world.isLost = { $0.bytes.first == Frame.link && $0.bytes.firstRange(of: origin) != nil }
    let newcomer = try world.add(3, configuration: World.small)
    world.join(newcomer, [members[1].endpoint])
    world.run(500)
    world.isLost = { _ in false }
    world.run(3_000)
    #expect(newcomer.payloads == [[1]])
  }

  @Test func `members that wait at the same hole fetch the messages on offer before they ask each other`()
    throws
  {
    world.latency = 50 * World.millisecond
    let members = try world.cluster(3, configuration: World.small)
    world.run(5_000)
    let (lost, late) = ([UInt8](repeating: 0xa5, count: 100), [UInt8](repeating: 0x5a, count: 100))
    world.isLost = { packet in [lost, late].contains { packet.bytes.firstRange(of: $0) != nil } }
    for payload in [lost, [1], late] {
      if payload == late { members[0].node.dropOwnMessages() }
      try world.broadcast(bytes: payload, from: members[0])
      world.run(1)
    }
    world.run(250)
    world.isLost = { $0.bytes.firstRange(of: lost) != nil }
    #expect(world.run(700) { members[1...].allSatisfy { $0.payloads == [[1], late] } })
  }

  @Test(arguments: [2, 4] as [UInt64])
  func `a member expects a message that may lie behind a neighbour's earlier hole`(floor: UInt64) throws {
    var stage = try Stage()
    try stage.add(2)
    stage.send(0, .digest(asking: false, [.init(9, floor: 4, available: 4)]))
    let behind = SequenceRange(first: 6, last: 7)
    stage.send(1, .digest(asking: false, [.init(9, floor: floor, available: floor, ranges: [behind])]))
    let mark = stage.mark
    stage.send(0, .question(origin: 9, floor: 4, [SequenceRange(first: 5, last: 5)]))
    // A neighbour whose floor is 4 is known to lack the fifth message.
    #expect(stage.heard(0, since: mark).contains(.answer(PollAnswer(origin: 9, lacked: floor < 4 ? 4 : 5))))
  }

  @Test func `a killed member offers the messages that it has fetched again`() throws {
    let members = try chain([World.small, World.small, World.small])
    let away = try world.end(members[2])
    try world.send(4, of: [30], from: members[0], every: 100)
    let unread = [2, 3].map { MessageID(origin: members[0].id, sequence: $0) }
    let taken = members[1].node.takenMessages(without: unread)
    world.crash(members[1])
    let next = try world.resume(EndedRun(number: 2, configuration: World.small, taken: taken), at: members[0])
    world.run(2_000)
    world.crash(members[0])
    let back = try world.resume(away, at: next)
    world.run(60_000)
    #expect(back.deliveries.map(\.sequence).sorted() == [2, 3] && back.counters.messagesLost == 2)
  }

  @Test func `a member that has stalled expects the messages of a new neighbour`() throws {
    var stage = try Stage()
    func answers(lacked: UInt64) -> Bool {
      let mark = stage.mark
      stage.send(1, .question(origin: 9, floor: 0, [SequenceRange(first: 1, last: 4)]))
      return stage.heard(1, since: mark).contains(.answer(PollAnswer(origin: 9, lacked: lacked)))
    }
    try stage.add(2)
    stage.send(0, .digest(asking: false, [.init(9, floor: 4, available: 4)]))
    stage.pass(11_000)
    #expect(answers(lacked: 4))
    try stage.add()
    stage.send(2, .digest(asking: false, [.init(9, floor: 4, available: 4)]))
    #expect(answers(lacked: 0))
    stage.pass(11_000)
    #expect(answers(lacked: 4))
  }

  @Test func `a member that is slowly fetching the messages behind a hole expects the rest`() throws {
    var stage = try Stage()
    try stage.add(2)
    stage.send(0, .digest(asking: false, [.init(9, floor: 20, available: 19)]))
    for sequence: UInt64 in 2...13 {
      stage.pass(1_000)
      stage.send(0, .forwarded(9, sequence, "slow", hops: 1))
    }
    let mark = stage.mark
    stage.send(1, .question(origin: 9, floor: 13, [SequenceRange(first: 14, last: 20)]))
    #expect(stage.member.gaps.isEmpty)
    #expect(stage.heard(1, since: mark).contains(.answer(PollAnswer(origin: 9, lacked: 13))))
  }

  @Test func `a gap ends at a message that a neighbour has found by its own poll`() throws {
    world.latency = 300 * World.millisecond
    world.route = { Set([$0.source, $0.destination]) == [World.endpoint(2), World.endpoint(4)] ? nil : $0 }
    let members = try [20, 20, 5, 7].enumerated().map { index, seconds in
      var configuration = World.small
      configuration.gapPatience = .seconds(seconds)
      let member = try world.add(index + 1, configuration: configuration)
      world.join(member, index == 0 ? [] : [World.endpoint(1)])
      return member
    }
    world.run(20_000)
    let (sender, holder, last) = (members[0], members[1], members[3])
    let (lost, rare) = ([UInt8](repeating: 0xa5, count: 100), [UInt8](repeating: 0x5a, count: 100))
    // No digest offers the second message, which waits behind a hole. The last member has no path to its holder.
    world.isLost = { packet in
      packet.bytes.firstRange(of: lost) != nil
        || packet.destination != holder.endpoint && last.gaps.isEmpty
          && packet.bytes.firstRange(of: rare) != nil
    }
    for payload in [lost, rare, [1]] {
      try world.broadcast(bytes: payload, from: sender)
      world.run(50)
    }
    sender.node.dropOwnMessages()
    world.run(40_000)
    #expect(members[1...].map(\.payloads) == Array(repeating: [rare, [1]], count: 3))
  }
}

extension Node {
  fileprivate mutating func skipAsHistory(through last: UInt64, of origin: MemberID, now: Instant) {
    guard let place = broadcasts.streams.find(origin.value, .reliable) else { return }
    broadcasts.streams.raiseStart(of: place, to: last)
    _ = broadcasts.skipHistory(through: last, of: place, links, now: now)
  }

  fileprivate mutating func dropOwnMessages() {
    _ = broadcasts.window.clearLog(
      of: 0, isForced: true, &broadcasts.store, broadcasts.streams, broadcasts.pushes, links)
  }
}
