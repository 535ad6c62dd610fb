// How long a member waits for a message that only its sender has.

import Testing

@testable import GrapevineCore

struct GivingUpTests {
  private let world = World()

  private func start(_ number: Int, run: UInt64? = nil, keptBytes: Int? = 8 << 20) throws -> Member {
    var configuration = World.tuples.keeping(keptBytes)
    configuration.membership?.name = "m\(number)"
    let member = try world.add(number, id: run, configuration: configuration)
    world.join(member, number == 1 ? [] : [World.endpoint(1)])
    try #require(world.run(20_000) { member.node.lifecycle == .connected })
    return member
  }

  /// Cuts the second member off when the others know of a message, and lack its content.
  private func interrupt(_ length: Int, members count: Int = 3, keptBytes: Int? = 8 << 20) throws -> [Member]
  {
    let members = try (1...count).map { try start($0, keptBytes: keptBytes) }
    world.run(10_000)
    world.isLost = { $0.source == members[1].endpoint && $0.bytes.count > 500 }
    try world.send(2, of: [length, 20], from: members[1], every: 20)
    world.isolate(members[1])
    try #require(members[0].deliveries.count == 1)
    return members
  }

  @Test(arguments: [900, 20_000], [nil, 0, 10_000] as [UInt64?])
  func `a message arrives after a cut of 90 s, also when a newcomer has lacked it meanwhile`(
    length: Int, newcomerAt: UInt64?
  ) throws {
    let members = try interrupt(length, members: newcomerAt != nil ? 2 : 3)
    world.run(newcomerAt ?? 0)
    if newcomerAt != nil { _ = try start(9) }
    world.run(90_000 - (newcomerAt ?? 0))
    world.isLost = { _ in false }
    world.run(25_000)
    #expect(members[0].deliveries.count == 2 && members[0].gaps == [])
  }

  @Test(arguments: [900, 20_000]) func `the wait ends when the sender's successor lacks the message`(
    length: Int
  ) throws {
    let members = try interrupt(length)
    world.crash(members[1])
    world.run(20_000)
    try #require(members[0].gaps == [])
    world.isLost = { _ in false }
    _ = try start(2, run: 1_000)
    // The successor links, and then has `gapPatience` to offer the message.
    #expect(world.run(7_000) { members[0].gaps.count == 1 && members[2].gaps.count == 1 })
    #expect(
      members[0].gaps.allSatisfy { if case .gap(_, _, _, _, .unavailable) = $0 { true } else { false } })
  }

  /// A hundred messages overfill the table of transfers.
  @Test(arguments: [10, 100])
  func `a returning member waits for further links, although its first neighbour has evicted the messages`(
    count: Int
  ) throws {
    let (sender, small, reader) = (try start(1), try start(2, keptBytes: 0), try start(3))
    world.run(10_000)
    world.isolate(reader)
    world.run(10_000)
    try world.send(count, of: [20_000], from: sender, every: 20)
    world.run(40_000)
    world.isLost = { Set([$0.source, $0.destination]) == [sender.endpoint, reader.endpoint] }
    try #require(world.run(30_000) { reader.node.links.slot(ofMember: small.id.value) != nil })
    world.run(1_500)
    world.isLost = { _ in false }
    world.run(10_000)
    #expect(reader.deliveries.count == count && reader.gaps == [])
  }

  @Test func `newcomers with parts of a replaced sender's message do not wait for each other`() throws {
    let members = try (1...2).map { try start($0) }
    world.run(10_000)
    let lost = [UInt8](repeating: 0xa5, count: 10_000)
    world.isLost = { $0.bytes.firstRange(of: lost.prefix(100)) != nil }
    try world.broadcast(bytes: [UInt8](repeating: 1, count: 10_000) + lost, from: members[1])
    world.run(200)
    world.crash(members[1])
    _ = try start(2, run: 1_000)
    let newcomers = try [8, 9].map { try start($0) }
    func parts(of member: Member) -> Int? {
      member.node.transfers.places.compactMap { $0 }.first(where: \.isAwaited)?.received
    }
    try #require(world.run(3_000) { newcomers.allSatisfy { parts(of: $0) ?? 0 > 0 } })
    #expect(world.run(20_000) { newcomers.allSatisfy { parts(of: $0) == nil } })
  }

  @Test func `a successor that recalls the numbers of a killed sender has evicted nothing`() throws {
    let members = try interrupt(900)
    world.crash(members[1])
    world.run(20_000)
    world.isLost = { _ in false }
    let successor = try world.add(2, id: 1_000, configuration: members[1].node.configuration)
    let taken = members[1].node.takenMessages(without: [])
    successor.node.recall(taken, memberFor: 60 * World.second, killedFor: nil, now: world.now)
    world.join(successor, [World.endpoint(1)])
    #expect(world.run(10_000) { members[0].gaps.count == 1 })
    #expect(
      members[0].gaps.allSatisfy { if case .gap(_, _, _, _, .unavailable) = $0 { true } else { false } })
  }

  /// Kills a reader and cuts the sender off, when only these two have the messages 2 to 4 and the reader has not handled them.
  ///
  /// - Returns: The sender, and a function that restarts the reader.
  private func killOnlyReader() throws -> (sender: Member, restart: () throws -> Member) {
    let members = try (1...3).map { try start($0) }
    let (sender, reader) = (members[1], members[2])
    world.run(10_000)
    try world.send(1, of: [100], from: sender, every: 100)
    let taken = reader.node.takenMessages(without: [])
    world.isolate(members[0])
    try world.send(3, of: [100], from: sender, every: 20)
    world.crash(reader)
    world.isolate(sender)
    world.run(30_000)
    func restart() throws -> Member {
      let next = try world.add(3, id: 2_000, configuration: reader.node.configuration)
      next.node.recall(taken, memberFor: 60 * World.second, killedFor: nil, now: world.now)
      next.node.broadcasts.streams.recall(high: 4, of: 2)
      world.join(next, [World.endpoint(1)])
      return next
    }
    return (sender, restart)
  }

  @Test(arguments: [true, false])
  func `messages that only a killed reader received are reported soon after their sender's restart`(
    isSenderFirst: Bool
  ) throws {
    let (sender, restart) = try killOnlyReader()
    world.crash(sender)
    world.isLost = { _ in false }
    if isSenderFirst { _ = try start(2, run: 1_000) }
    let reader = try restart()
    world.run(2_000)
    if !isSenderFirst { _ = try start(2, run: 1_000) }
    #expect(world.run(12_000) { reader.gaps.count == 1 })
  }

  @Test func `messages that only a killed reader received still arrive after their sender's cut`() throws {
    let reader = try killOnlyReader().restart()
    world.run(60_000)
    world.isLost = { _ in false }
    world.run(25_000)
    #expect(reader.deliveries.map(\.sequence).sorted() == [2, 3, 4])
    #expect(world.members.allSatisfy { $0.gaps.isEmpty })
  }

  @Test(
    arguments: [(900, true, 120), (20_000, true, 120), (900, false, 60), (20_000, false, 30)]
      as [(Int, Bool, UInt64)])
  func `the wait for a sender that stays away has its limit`(length: Int, hasBudget: Bool, seconds: UInt64)
    throws
  {
    let members = try interrupt(length, keptBytes: hasBudget ? 8 << 20 : nil)
    #expect(!world.run(seconds * 1_000 - 1_000) { !members[0].gaps.isEmpty })
    #expect(world.run(3_000) { members[0].gaps.count == 1 })
  }
}
