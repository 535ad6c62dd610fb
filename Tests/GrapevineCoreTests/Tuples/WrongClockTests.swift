// Clocks that are wrong and are set right: the final tuples, and the notices for people.

import Testing

@testable import GrapevineCore

@Suite("Wrong clocks")
struct WrongClockTests {
  private static let hour: Int64 = 3_600_000

  private func cluster(_ count: Int = 3) throws -> (World, [Member]) {
    let world = World()
    // These tests cover writes that a wrong clock has dated, so members must not refuse them.
    var configuration = World.tuples
    configuration.ablations = .clockMajority
    return (world, try world.cluster(count, configuration: configuration))
  }

  private func texts(_ members: [Member], _ key: String = "k") -> [String?] { members.map { $0.text(key) } }

  /// The broadcast of a tuple.
  private static func broadcast(_ key: String, _ value: String, at date: TupleClock) -> [UInt8] {
    var bytes = [UInt8](repeating: 0, count: 100)
    return bytes.withUnsafeMutableBytes { room in
      var writer = Writer(room)
      writer.write(UInt8(0))
      writer.write(SystemMessage.tuple)
      Array(key.utf8).withUnsafeBytes { key in
        Array(value.utf8).withUnsafeBytes { value in
          TupleRecord(key: key, value: value, clock: date, writer: 1, traits: [])
            .write(to: &writer, origin: 1, apart: nil)
        }
      }
      return Array(writer.written(from: 0))
    }
  }

  private func write(_ text: String, by member: Member, _ world: World) throws {
    try world.publish("k", Array(text.utf8), by: member)
    world.run(2_000)
  }

  @Test(
    "A write by a clock that is ahead replaces the overwritten version once the clock is right",
    arguments: [2, 3])
  func writeAhead(count: Int) throws {
    let (world, members) = try cluster(count)
    try write("old", by: members[1], world)
    members[0].clockError = Self.hour
    try write("new", by: members[0], world)
    try write("newer", by: members[0], world)
    #expect(texts(members) == ["newer"] + Array(repeating: "old", count: count - 1))
    members[0].clockError = 0
    world.run(15_000)
    #expect(texts(members) == Array(repeating: "newer", count: count))
  }

  @Test("A removal by a clock that is ahead counts once the clock is right")
  func removalAhead() throws {
    let (world, members) = try cluster()
    try write("old", by: members[1], world)
    members[0].clockError = Self.hour
    world.run(1_000)
    try world.remove("k", by: members[0])
    world.run(2_000)
    #expect(texts(members) == [nil, "old", "old"])
    members[0].clockError = 0
    world.run(15_000)
    #expect(texts(members) == [nil, nil, nil])
  }

  @Test(
    "A clock that is set right in steps, and is wrong again, loses no write", arguments: [1_800_000, 30_000])
  func steps(step: Int64) throws {
    let (world, members) = try cluster()
    try write("old", by: members[1], world)
    members[0].clockError = Self.hour
    try write("first", by: members[0], world)
    while members[0].clockError > 0 {
      members[0].clockError -= step
      world.run(200)
    }
    members[0].clockError = Self.hour
    try write("second", by: members[0], world)
    members[0].clockError = 0
    world.run(20_000)
    #expect(texts(members) == ["second", "second", "second"])
  }

  @Test("A clock that jumps further ahead before it is set right loses no write")
  func furtherAhead() throws {
    let (world, members) = try cluster()
    members[0].clockError = Self.hour / 2
    world.run(15_000)
    try write("old", by: members[1], world)
    try write("new", by: members[0], world)
    members[0].clockError = 2 * Self.hour
    world.run(15_000)
    members[0].clockError = 0
    world.run(15_000)
    #expect(texts(members) == ["new", "new", "new"])
  }

  @Test("A write by a clock that is ahead wins over one whose clock is ahead by less than is allowed")
  func slightlyAhead() throws {
    let (world, members) = try cluster()
    members[0].clockError = Self.hour
    members[1].clockError = 50_000
    world.run(15_000)
    try write("old", by: members[1], world)
    try write("new", by: members[0], world)
    members[0].clockError = 0
    world.run(15_000)
    #expect(texts(members) == ["new", "new", "new"])
  }

  @Test("A write by a clock that is ahead still wins when its lead is measured as greater later")
  func growingLead() throws {
    let (world, members) = try cluster()
    (members[0].clockError, members[2].clockError) = (Self.hour, 30_000)
    world.run(15_000)
    try write("old", by: members[1], world)
    try write("new", by: members[0], world)
    members[2].clockError = 0
    world.run(15_000)
    members[0].clockError = 0
    world.run(15_000)
    #expect(texts(members) == ["new", "new", "new"])
  }

  @Test("A later write by a right clock wins over one by a clock that was ahead")
  func laterWrite() throws {
    let (world, members) = try cluster()
    try write("old", by: members[1], world)
    members[0].clockError = Self.hour
    try write("ahead", by: members[0], world)
    try write("later", by: members[1], world)
    members[0].clockError = 0
    world.run(15_000)
    #expect(texts(members) == ["later", "later", "later"])
  }

  @Test(
    "A write after a clock was set back by mistake applies at once, and still does when the clock is right")
  func setBackByMistake() throws {
    let (world, members) = try cluster()
    try write("old", by: members[0], world)
    members[0].clockError = -2 * Self.hour
    world.run(1_000)
    try write("new", by: members[0], world)
    #expect(texts(members) == ["new", "new", "new"])
    try write("newer", by: members[1], world)
    #expect(texts(members) == ["newer", "newer", "newer"])
    members[0].clockError = 0
    world.run(15_000)
    #expect(texts(members) == ["newer", "newer", "newer"])
  }

  /// A cluster in which "old" was written by a clock that was ahead by less than is allowed, and the first member's clock
  /// goes wrong by an hour at this moment.
  private func clusterAtAJump() throws -> (World, [Member]) {
    let (world, members) = try cluster(4)
    members[3].clockError = 40_000
    world.run(15_000)
    try write("old", by: members[3], world)
    world.crash(members[3])
    world.run(15_000)
    members[0].clockError = Self.hour
    return (world, Array(members[..<3]))
  }

  @Test(
    "A write wins over the version it replaced when its member's clock had jumped a moment before",
    arguments: [1, 2], [false, true])
  func sinceAMoment(writes: Int, restarts: Bool) throws {
    let (world, members) = try clusterAtAJump()
    for number in 1...writes { try write("new \(number)", by: members[0], world) }
    members[0].clockError = 0
    let first = restarts ? try restart(members[0], at: 1, world) : members[0]
    world.run(60_000)
    #expect(texts([first, members[1], members[2]]) == Array(repeating: "new \(writes)", count: 3))
  }

  @Test("A newer write of the same moment wins once the clock is right, also when the store missed it")
  func incompleteStore() throws {
    let (world, members) = try clusterAtAJump()
    try write("new", by: members[0], world)
    let stored = stored(by: members[0])
    try write("newer", by: members[0], world)
    members[0].clockError = 0
    world.run(5_000)
    let first = try restart(members[0], at: 1, world, with: stored)
    world.run(60_000)
    #expect(texts([first, members[1], members[2]]) == ["newer", "newer", "newer"])
  }

  @Test("A later write wins over one by a clock that was wrong for long", arguments: [1, 2])
  func laterByFar(writes: Int) throws {
    let (world, members) = try cluster()
    members[0].clockError = Self.hour
    for _ in 1...writes { try world.publish("k", [1], by: members[0]) }
    world.run(600_000)
    try write("wrong", by: members[0], world)
    world.run(600_000)
    try write("later", by: members[2], world)
    world.run(2_500_000)
    members[0].clockError = 0
    world.run(30_000)
    #expect(texts(members) == ["later", "later", "later"])
  }

  @Test(
    "A resent broadcast is ignored when its timestamp was in the future at first", arguments: [0, 20])
  func repeatedDate(seconds: UInt64) throws {
    let (world, members) = try cluster(2)
    let date = TupleClock(milliseconds: world.timeOfDay(members[1]) + 50_000)
    var counters = Counters()
    var changes = ChangeBuffer()
    let payload = Self.broadcast("k", "old", at: date)
    _ = payload.withUnsafeBytes {
      members[1].node.tuples.onBroadcast(
        $0, origin: 1, age: seconds * World.second, from: 0, now: world.now, counters: &counters,
        into: &changes)
    }
    #expect(members[1].text("k") == (seconds == 0 ? "old" : nil))
  }

  @Test("A member whose clock is set back soon receives all neighbours' clocks, also when requests are lost")
  func lostQuestions() throws {
    var configuration = World.tuples
    configuration.tuples?.syncInterval = .seconds(600)
    let world = World()
    let members = try world.cluster(3, configuration: configuration)
    let links = members[0].node.tuples.links.count
    // As after many comparisons that found differences.
    for slot in 0..<links {
      for _ in 0..<8 { members[0].node.tuples.links[slot].repeats.fail() }
    }
    members[0].clockError = -Self.hour
    world.isLost = { $0.source == members[0].endpoint }
    world.run(1_000)
    let known = { (0..<links).count { members[0].node.tuples.neighbourClocks.isKnown($0) } }
    #expect(known() == 0)
    world.isLost = { _ in false }
    world.run(1_000)
    #expect(known() == 2)
  }

  @Test("Two members on one machine whose clock is set right keep what they wrote")
  func oneMachine() throws {
    let (world, members) = try cluster()
    try write("old", by: members[2], world)
    for member in members[...1] { member.clockError = Self.hour }
    world.run(1_000)
    try write("new", by: members[0], world)
    #expect(texts(members) == ["new", "new", "old"])
    for member in members[...1] { member.clockError = 0 }
    world.run(20_000)
    #expect(texts(members) == ["new", "new", "new"])
  }

  @Test("A tuple that expires keeps its lifetime when the clock of its writer is set right")
  func lifetime() throws {
    let (world, members) = try cluster()
    members[0].clockError = Self.hour
    try world.publish("k", [1], by: members[0], lifetime: .expires(after: .seconds(60)))
    let end = world.timeOfDay(members[1]) + 60_000
    world.run(5_000)
    members[0].clockError = 0
    world.run(15_000)
    let ends = members.compactMap { $0.node.tuples().first?.expiresAt }
    #expect(ends.count == 3 && Set(ends).count == 1 && ends.allSatisfy { end - 10 <= $0 && $0 <= end })
    world.run(60_000)
    #expect(members.allSatisfy { $0.node.tupleCount == 0 })
  }

  /// The content of a store, from a member's tuples.
  private func stored(by member: Member) -> [StoredTuple] {
    var tuples: [[UInt8]: StoredTuple] = [:]
    for change in member.changes where change.record.isStored {
      let tuple = Tuple(
        key: change.key, value: change.value, version: change.record.storedVersion,
        expiresAt: change.record.storedExpiresAt, isEphemeral: change.record.isEphemeral)
      let isForgotten = change.record.kind == .forgotten
      tuples[change.key] = isForgotten ? nil : StoredTuple(tuple, isTombstone: change.record.isTombstone)
    }
    return Array(tuples.values)
  }

  /// Ends a member and starts it anew with its store and a right clock.
  private func restart(
    _ member: Member, at number: Int, _ world: World, with found: [StoredTuple]? = nil,
    clockError: Int64 = 0, contacts: [Endpoint] = [World.endpoint(2)]
  ) throws -> Member {
    let tuples = found ?? stored(by: member)
    world.crash(member)
    let next = try world.add(number, id: 77, configuration: World.tuples)
    next.clockError = clockError
    next.node.setTimeOfDay(milliseconds: world.timeOfDay(next), now: world.now)
    for tuple in tuples { _ = next.node.recallTuple(tuple, now: world.now, into: &next.effects) }
    world.join(next, contacts)
    return next
  }

  @Test(
    "Writes by a clock that was ahead apply after a restart with a right one", arguments: [false, true])
  func restarted(isWrittenOver: Bool) throws {
    let (world, members) = try cluster()
    try write("old", by: members[1], world)
    try world.publish("gone", [1], by: members[1])
    members[0].clockError = Self.hour
    world.run(15_000)
    try world.remove("gone", by: members[0])
    try write("ahead", by: members[0], world)
    if isWrittenOver { try write("later", by: members[2], world) }
    world.run(5_000)
    let all = [try restart(members[0], at: 1, world), members[1], members[2]]
    world.run(30_000)
    let expected = isWrittenOver ? "later" : "ahead"
    #expect(texts(all) == [expected, expected, expected])
    #expect(texts(all, "gone") == [nil, nil, nil])
  }

  @Test("Writes of a lone member whose clock was ahead apply after a restart with a right one")
  func restartedAlone() throws {
    let (world, members) = try cluster()
    try write("old", by: members[1], world)
    let loner = try world.add(9, configuration: World.tuples)
    loner.clockError = Self.hour
    try world.publish("k", Array("new".utf8), by: loner)
    try world.publish("bound", [1], by: loner, lifetime: .ephemeral)
    let next = try restart(loner, at: 9, world)
    world.run(60_000)
    #expect(texts([next] + members[1...]) == ["new", "new", "new"])
    #expect(texts([next] + members[1...], "bound") == [nil, nil, nil])
  }

  @Test(
    "A founder whose store is of the next century agrees with newcomers, and their later writes count",
    arguments: [1, 3])
  func nextCentury(newcomers: Int) throws {
    let today = Int64(HybridClock.firstRelease) + Self.hour
    let world = World()
    let wrong = try world.add(9, configuration: World.tuples)
    wrong.clockError = today + 100 * 365 * 24 * Self.hour
    world.join(wrong, [])
    try write("old", by: wrong, world)
    let founder = try restart(wrong, at: 1, world, clockError: today, contacts: [])
    world.run(20_000)
    try write("new", by: founder, world)
    let others = try (2..<2 + newcomers).map { number in
      let member = try world.add(number, configuration: World.tuples)
      member.clockError = today
      world.join(member, [World.endpoint(1)])
      return member
    }
    world.run(90_000)
    #expect(texts([founder] + others) == Array(repeating: "new", count: newcomers + 1))
    try write("later", by: others[0], world)
    #expect(texts([founder] + others) == Array(repeating: "later", count: newcomers + 1))
    let date = try #require(founder.node.tuples().first?.version.clock)
    #expect(date.milliseconds <= world.timeOfDay(founder) + 1_000)
  }

  @Test(
    "A member stays idle while its store may be of the future: alone, or with a clock in question",
    arguments: [false, true])
  func rests(isAlone: Bool) throws {
    let (world, members) = try cluster()
    members[0].clockError = Self.hour
    world.run(15_000)
    try write("ahead", by: members[0], world)
    let next = try restart(members[0], at: 1, world)
    world.run(3_000)
    if isAlone {
      for member in members[1...] { world.crash(member) }
    } else {
      next.clockError = -Self.hour
    }
    world.run(40_000)
    #expect(next.node.nextDeadline > world.now)
  }
}

@Suite("Wrong clocks are reported")
struct ClockNoticeTests {
  private func cluster(_ count: Int) throws -> (World, [Member]) {
    let world = World()
    let members = try (1...count).map { number in
      var configuration = World.tuples
      configuration.membership?.name = "web-\(number)"
      configuration.ablations = .clockMajority
      let member = try world.add(number, configuration: configuration)
      world.join(member, number == 1 ? [] : [World.endpoint(1)])
      return member
    }
    world.run(2_000)
    return (world, members)
  }

  private func said(_ members: [Member]) -> [[String]] { members.map { $0.notices.map(\.description) } }

  @Test("A clock that is ahead is reported at its member, and at those that refuse its tuples, once")
  func ahead() throws {
    let (world, members) = try cluster(3)
    members[2].clockError = 3_600_000
    for value in 1...3 as ClosedRange<UInt8> {
      try world.publish("k", [value], by: members[2])
      world.run(30_000)
    }
    let others =
      "the clock of web-3 is 1 h 0 min ahead of this member's clock: its tuples are refused here until the clocks agree"
    let own =
      "this member's clock is 1 h 0 min ahead of its neighbours' clocks: tuples may not replicate until you correct it"
    #expect(said(members) == [[others], [others], [own]])
    members[2].clockError = 0
    world.run(30_000)
    #expect(
      said(members) == [
        [others], [others], [own, "this member's clock agrees with its neighbours' clocks again"],
      ])
  }

  @Test("A newcomer is not notified of a clock that was wrong before")
  func newcomer() throws {
    let (world, members) = try cluster(3)
    members[2].clockError = 3_600_000
    try world.publish("k", Array("early".utf8), by: members[2])
    world.run(2_000)
    members[2].clockError = 0
    world.run(30_000)
    let late = try world.add(4, configuration: World.tuples)
    world.join(late, [World.endpoint(1)])
    world.run(30_000)
    #expect(late.text("k") == "early" && late.notices.isEmpty)
  }

  @Test(
    "A member whose clock was behind accuses nobody once it is right, and still reports wrong clocks later")
  func setRight() throws {
    let (world, members) = try cluster(3)
    func goOn() throws {
      for value in 1...40 as ClosedRange<UInt8> {
        try world.publish("k", [value], by: members[0])
        world.run(500)
      }
    }
    members[2].clockError = -600_000
    try goOn()
    members[2].clockError = 0
    try goOn()
    let own =
      "this member's clock is 10 min 0 s behind its neighbours' clocks: tuples may not replicate until you correct it"
    #expect(said([members[2]]) == [[own, "this member's clock agrees with its neighbours' clocks again"]])
    members[0].clockError = 3_600_000
    try goOn()
    #expect(members[2].notices.last?.description.contains("1 h 0 min ahead of this member's clock") == true)
  }

  @Test("A clock that is behind from the start is reported at its member and at its neighbours")
  func behind() throws {
    let (world, members) = try cluster(2)
    var configuration = World.tuples
    configuration.membership?.name = "web-3"
    let late = try world.add(3, configuration: configuration)
    late.clockError = -600_000
    world.join(late, [World.endpoint(1)])
    world.run(1_000)
    try world.publish("k", [1], by: members[0])
    world.run(60_000)
    let others =
      "the clock of web-3 is 10 min 0 s behind this member's clock: it refuses other members' tuples until the clocks agree"
    let own =
      "this member's clock is 10 min 0 s behind its neighbours' clocks: tuples may not replicate until you correct it"
    #expect(said(members + [late]) == [[others], [others], [own]])
  }

  @Test("A wrong clock is reported before there is any tuple", arguments: [1, 2, 3])
  func untilNow(number: Int) throws {
    let world = World()
    for each in 1...3 {
      var configuration = World.tuples
      configuration.membership?.name = "web-\(each)"
      let member = try world.add(each, configuration: configuration)
      if each == number { member.clockError = -600_000 }
      world.join(member, each == 1 ? [] : [World.endpoint(1)])
    }
    world.run(30_000)
    for (index, member) in world.members.enumerated() {
      let isWrong = index + 1 == number
      let kinds = member.notices.map { $0.member == nil ? "own" : $0.label }
      #expect(kinds == [isWrong ? "own" : "web-\(number)"])
    }
  }

  @Test("Of two members each reports by how much the other's clock differs")
  func two() throws {
    let (world, members) = try cluster(2)
    members[1].clockError = 600_000
    try world.publish("k", [1], by: members[1])
    world.run(60_000)
    #expect(
      said(members) == [
        [
          "the clock of web-2 is 10 min 0 s ahead of this member's clock: its tuples are refused here until the clocks agree"
        ],
        [
          "the clock of web-1 is 10 min 0 s behind this member's clock: it refuses other members' tuples until the clocks agree"
        ],
      ])
  }

  @Test("Clocks that differ by less than is allowed are not reported")
  func quiet() throws {
    let (world, members) = try cluster(3)
    members[2].clockError = 59_000
    try world.publish("k", [1], by: members[2])
    world.run(60_000)
    #expect(said(members) == [[], [], []])
  }
}
