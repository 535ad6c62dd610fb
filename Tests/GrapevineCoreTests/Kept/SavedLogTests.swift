// The log over an orderly restart.

import Testing

@testable import GrapevineCore

@Suite("A saved log")
struct SavedLogTests {
  private let world = World()

  @Test(arguments: [nil, 8 << 20])
  func `a member misses nothing while all others restart with their logs`(budget: Int?) throws {
    var members = try world.cluster(3, configuration: World.small.keeping(budget))
    let away = try world.end(members[2])
    // With a budget, more than the log and the history hold.
    var sent = try world.send(budget == nil ? 30 : 1_200, of: [20, 3_000, 10_000], from: members[0])
    for index in [0, 1, 0] {
      members[index] = try world.resume(try world.end(members[index]), at: members[1 - index])
      sent.formUnion(try world.send(2, of: [20, 5_000], from: members[index], every: 100))
    }
    let back = try world.resume(away, at: members[0])
    world.run(30_000)
    #expect(back.payloads == sent && back.deliveries.count == sent.count && back.gaps.isEmpty)
  }

  @Test func `a restored log outlasts the five minutes, as a running one does`() throws {
    let members = try world.cluster(2, configuration: World.small.keeping(8 << 20))
    try world.send(200, of: [1_000], from: members[0])
    let next = try world.resume(try world.end(members[1]), at: members[0])
    #expect(next.node.keptUse.messages == 200)
    world.run(400_000)
    #expect(next.node.keptUse.messages == 65 && next.node.broadcasts.store.expiresAt == .never)
  }

  @Test(arguments: [false, true])
  func `after a power cut, messages are marked whose age a reboot has shortened`(isExact: Bool) throws {
    let members = try world.cluster(2, configuration: World.small)
    let before = members[1].node.takenMessages(without: [])
    try world.send(3, of: [20, 3_000], from: members[0], every: 100)
    let ended = try world.end(members[0])
    world.crash(members[1])
    world.run(100_000)
    let keeper = try world.add(1, id: 101, configuration: World.small)
    keeper.node.recall(ended.taken, memberFor: .max, killedFor: nil, now: world.now)
    let age = LogAge(least: (isExact ? 100 : 10) * World.second, isExact: isExact)
    #expect(keeper.restore(ended.log ?? [], age: age, now: world.now) == .restored)
    world.join(keeper, [])
    let back = try world.add(2, id: 102, configuration: World.small)
    back.node.recall(before, memberFor: .max, killedFor: 90 * World.second, now: world.now)
    world.join(back, [keeper.endpoint])
    world.run(10_000)
    #expect(back.deliveries.count == 3 && back.repeatedCount == 3)
  }

  enum Memory: CaseIterable { case absent, ofOthers, ofTheSender }

  @Test(arguments: Memory.allCases)
  func `messages of unknown age pass for new only behind earlier ones of their sender`(memory: Memory) throws
  {
    let members = try world.cluster(2, configuration: World.tuples)
    try world.send(1, of: [20], from: members[0], every: 500)
    let before = members[1].node.takenMessages(without: [])
    try world.send(6, of: [20, 3_000], from: members[0], every: 100)
    let ended = try world.end(members[0])
    world.crash(members[1])
    let first = try world.add(2, id: 102, configuration: World.tuples)
    if memory != .absent {
      first.node.recall(
        memory == .ofOthers ? TakenMessages() : before, memberFor: .max, killedFor: nil, now: world.now)
    }
    world.join(first, [])
    world.run(100_000)
    let keeper = try world.add(1, id: 101, configuration: World.tuples)
    keeper.node.recall(ended.taken, memberFor: .max, killedFor: nil, now: world.now)
    #expect(
      keeper.restore(ended.log ?? [], age: LogAge(least: 10 * World.second, isExact: false), now: world.now)
        == .restored)
    world.join(keeper, [first.endpoint])
    world.run(10_000)
    let found = [
      first.deliveries.count, first.historyCount, first.repeatedCount,
      first.notices.count { $0.kind == .messagesUndated },
    ]
    #expect(
      found == [.absent: [7, 7, 0, 1], .ofOthers: [7, 0, 7, 0], Memory.ofTheSender: [6, 0, 0, 0]][memory])
  }

  @Test(arguments: [nil, 10_000])
  func `dropped messages keep their age over a reboot, and are no loss to a later founder`(newest: Int?)
    throws
  {
    let members = try world.cluster(2, configuration: World.small)
    try world.send(5, of: [20], from: members[0])
    world.run(200_000)
    // These displace all messages of the first sender.
    try world.send(200, of: [1_000], from: members[1])
    let ended = try world.end(members[1])
    world.crash(members[0])
    var log: [UInt8] = []
    let isSaved = members[1].node.saveLog(run: 1, newest: newest, now: world.now) { bytes in
      log += bytes
      return true
    }
    let founder = try world.add(3, id: 103, configuration: World.small)
    world.join(founder, [])
    world.run(30_000)
    let keeper = try world.add(2, id: 102, configuration: World.small)
    keeper.node.recall(ended.taken, memberFor: .max, killedFor: nil, now: world.now)
    let age = LogAge(least: 2 * World.second, isExact: false)
    try #require(isSaved && keeper.restore(log, age: age, now: world.now) == .restored)
    world.join(keeper, [founder.endpoint])
    world.run(30_000)
    let floor = founder.node.broadcasts.streams.floor(of: members[0].id.value)
    #expect(floor == 5 && founder.settled(of: members[0]) == 0)
  }

  @Test func `a smaller budget keeps the newest messages of a saved log`() throws {
    let members = try world.cluster(3, configuration: World.small.keeping(8 << 20))
    let away = try world.end(members[2])
    try world.send(2_000, of: [1_000], from: members[0])
    var ended = try world.end(members[1])
    ended.configuration.keptBytes = 1 << 20
    let next = try world.resume(ended, at: members[0])
    world.crash(members[0])
    let (count, back) = (next.node.keptUse.messages, try world.resume(away, at: next))
    world.run(30_000)
    #expect(count > 1_000 && back.deliveries.map(\.sequence).sorted() == Array(UInt64(2_001 - count)...2_000))
    #expect(back.settled(of: members[0]) == 2_000)
  }

  @Test func `the newest part of a log can be saved alone, and a copy adds the older messages`() throws {
    let configuration = World.small.keeping(8 << 20)
    let members = try world.cluster(2, configuration: configuration)
    try world.send(1_000, of: [984], from: members[0])
    let ended = try world.end(members[1])
    var log: [UInt8] = []
    let isSaved = members[1].node.saveLog(run: 1, newest: 200_000, now: world.now) { bytes in
      log += bytes
      return true
    }
    let next = try world.add(2, id: 12, configuration: configuration)
    next.node.recall(ended.taken, memberFor: .max, killedFor: nil, now: world.now)
    try #require(isSaved && next.restore(log, now: world.now) == .restored)
    var kept: [UInt64] {
      (1...1_000).filter { next.node.keeps(MessageID(origin: members[0].id, sequence: $0), isLarge: false) }
    }
    #expect(kept == Array(801...1_000))
    world.join(next, [members[0].endpoint])
    world.run(5_000)
    #expect(kept.count == 1_000)
  }

  @Test func `recent large messages outlast a restart even beyond the budget`() throws {
    let members = try world.cluster(2, configuration: World.roomy.keeping(1 << 20))
    try world.send(5, of: [400_000], from: members[0], every: 20)
    world.run(1_000)
    let next = try world.resume(try world.end(members[1]), at: members[0])
    func retained() -> [UInt64] {
      (1...5).filter { next.node.keeps(MessageID(origin: members[0].id, sequence: $0), isLarge: true) }
    }
    #expect(retained() == [1, 2, 3, 4, 5])
    world.run(30_000)
    #expect(retained() == [4, 5])
  }

  @Test func `recent large messages stay within a lowered limit of memory`() throws {
    let members = try world.cluster(2, configuration: World.roomy.keeping(64 << 20))
    try world.send(20, of: [1_000_000], from: members[0], every: 50)
    let ended = try world.end(members[1])
    var configuration = ended.configuration
    configuration.memoryBudget = 8 << 20
    let next = try world.add(2, id: 99, configuration: configuration)
    next.node.recall(ended.taken, memberFor: .max, killedFor: nil, now: world.now)
    #expect(next.restore(try #require(ended.log), now: world.now) == .restored)
    #expect((4 << 20...8 << 20).contains(next.node.keptUse.bytes))
  }

  @Test func `any changed or missing byte costs the log, and nothing of it is offered`() throws {
    let members = try world.cluster(2, configuration: World.small.keeping(8 << 20))
    try world.send(4, of: [20, 20, 20, 4_200], from: members[0], every: 100)
    let ended = try world.end(members[1])
    let log = try #require(ended.log)
    func restore(_ bytes: [UInt8], run: UInt64? = 1) throws -> (LogRecovery, Int, UInt64) {
      let member = try Member(
        7, at: World.endpoint(7), configuration: ended.configuration, seed: 1, deliveryMessages: 16)
      member.node.recall(ended.taken, memberFor: .max, killedFor: nil, now: world.now)
      let recovery = member.restore(bytes, run: run, now: world.now)
      return (recovery, member.node.keptUse.bytes, member.node.broadcasts.store[2].droppedHigh)
    }
    #expect(try restore(log).0 == .restored)
    #expect(try restore(log, run: 3) == (.outdated, 0, 4) && restore(log, run: nil) == (.outdated, 0, 4))
    for offset in log.indices where offset < 400 || offset > log.count - 60 {
      var changed = log
      changed[offset] ^= 0x10
      #expect(try restore(changed) == ((8..<16).contains(offset) ? .outdated : .damaged, 0, 4), "\(offset)")
      #expect(try restore(Array(log[..<offset])) == (.damaged, 0, 4), "\(offset)")
    }
  }
}
