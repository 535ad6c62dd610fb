// Clusters that an operator makes one.

import Testing

@testable import GrapevineCore

struct MeetingTests {
  private let world = World()

  /// Starts a cluster whose members deliver no history.
  private func cluster(_ numbers: ClosedRange<Int>) throws -> [Member] {
    var configuration = World.tuples
    configuration.deliversHistory = false
    let members = try numbers.map { number in
      let member = try world.add(number, configuration: configuration)
      world.join(member, number == numbers.lowerBound ? [] : [World.endpoint(numbers.lowerBound)])
      return member
    }
    world.run(20_000)
    return members
  }

  private func join(_ member: Member, to contact: Member) {
    member.node.meet(contact.endpoint, now: world.now)
    world.settle(member)
  }

  @Test(arguments: [(1, 64), (1, 1_500), (1, 20_000), (300, 64), (300, 1_500)] as [(UInt64, Int)])
  func `what another cluster has sent before the two met is history`(milliseconds: UInt64, length: Int) throws
  {
    world.latency = milliseconds * 1_000_000
    let (ours, theirs) = (try cluster(1...3), try cluster(11...13))
    let texts = ["o", "t", "n"].map { String(repeating: $0, count: length) }
    try world.broadcast(bytes: Array(texts[0].utf8), from: ours[2])
    try world.broadcast(bytes: Array(texts[1].utf8), from: theirs[2])
    world.run(20_000)
    join(theirs[0], to: ours[0])
    world.run(30_000)
    try world.broadcast(bytes: Array(texts[2].utf8), from: theirs[2])
    world.run(20_000)
    #expect(ours[...1].allSatisfy { $0.texts == [texts[0], texts[2]] })
    #expect(theirs[...1].allSatisfy { $0.texts == [texts[1], texts[2]] })
    #expect(world.members.allSatisfy { $0.counters.messagesUnwanted == 1 && $0.gaps.isEmpty })
  }

  @Test(arguments: [0, 5, 15], 1...4 as ClosedRange<UInt64>)
  func `old messages are history although they overtake the news of the meeting`(percent: Int, seed: UInt64)
    throws
  {
    let (ours, theirs) = (try cluster(1...3), try cluster(11...13))
    for (text, members) in [("ours", ours), ("theirs", theirs)] {
      try world.broadcast(text, from: members[2])
      try world.publish(text, [1], by: members[2])
    }
    world.run(20_000)
    var generator = Generator(seed: seed)
    world.isLost = { _ in generator.below(100) < percent }
    join(theirs[0], to: ours[0])
    world.run(60_000)
    #expect(
      ours[...1].allSatisfy { $0.texts == ["ours"] } && theirs[...1].allSatisfy { $0.texts == ["theirs"] })
    #expect(world.members.allSatisfy { $0.counters.messagesUnwanted == 1 })
  }

  @Test func `an end of the join that skips history passes it on to the members behind it`() throws {
    let theirs = try cluster(11...11)[0]
    let sent = try world.send(20, of: [100, 2_000], from: theirs)
    var skipping = World.tuples.keeping(8 << 20)
    skipping.deliversHistory = false
    let (end, behind) = (
      try world.add(1, configuration: skipping), try world.add(2, configuration: World.tuples)
    )
    world.isLost = { Set([$0.source, $0.destination]) == [theirs.endpoint, behind.endpoint] }
    world.join(end, [])
    world.join(behind, [end.endpoint])
    world.run(90_000)
    join(end, to: theirs)
    world.run(30_000)
    #expect(end.deliveries.isEmpty && behind.payloads == sent && behind.historyCount == 20)
  }

  @Test func `messages that have left the other cluster's logs are no gap`() throws {
    let (ours, theirs) = (try cluster(1...3), try cluster(11...13))
    for _ in 0..<3_000 {
      try world.broadcast("old", from: theirs[2])
      world.run(2)
    }
    world.run(5_000)
    join(theirs[0], to: ours[0])
    world.run(30_000)
    try world.broadcast("new", from: theirs[2])
    world.run(5_000)
    #expect(ours.allSatisfy { $0.texts == ["new"] && $0.gaps.isEmpty })
  }

  @Test func `a late message of the own cluster is no history`() throws {
    let (ours, theirs) = (try cluster(1...3), try cluster(11...13))
    world.isLost = { $0.source == ours[2].endpoint }
    try world.broadcast("late", from: ours[2])
    world.run(500)
    join(theirs[0], to: ours[0])
    world.run(500)
    world.isLost = { _ in false }
    world.run(20_000)
    #expect(ours[...1].allSatisfy { $0.texts == ["late"] })
  }

  @Test(arguments: [false, true])
  func `a member that was away at the meeting takes no message of its own cluster for history`(isJob: Bool)
    throws
  {
    let (ours, theirs) = (try cluster(1...3), try cluster(11...12))
    world.isLost = { $0.source == ours[2].endpoint || $0.destination == ours[2].endpoint }
    world.run(20_000)
    if isJob {
      try world.runJob(50, configuration: ours[0].node.configuration)
    } else {
      try world.broadcast("job 50", from: ours[1])
    }
    world.run(2_000)
    join(theirs[0], to: ours[0])
    world.run(20_000)
    world.isLost = { _ in false }
    world.run(120_000)
    #expect(ours[2].texts == ["job 50"])
  }

  @Test func `a member that meets another cluster as its partition heals reports what it has missed`() throws
  {
    let (ours, theirs) = (try cluster(1...3), try cluster(11...12))
    world.isLost = { $0.source == ours[2].endpoint || $0.destination == ours[2].endpoint }
    world.run(20_000)
    let sent = world.overrun(from: ours[1])
    world.run(2_000)
    world.isLost = { _ in false }
    join(ours[2], to: theirs[0])
    world.run(100)
    join(ours[2], to: ours[0])
    world.run(120_000)
    #expect(ours[2].deliveries.count + ours[2].reported(of: ours[1]) == sent)
  }

  @Test(arguments: [false, true], [0, 300, 3_000] as [UInt64])
  func `a meeting hides no message of a new member from one that is cut off`(isOverrun: Bool, delay: UInt64)
    throws
  {
    let (ours, lone) = (try cluster(1...4), try cluster(11...11)[0])
    try world.broadcast("known", from: ours[0])
    world.run(8_000)
    world.isolate(ours[3])
    world.run(2_000)
    let new = try world.add(5, configuration: ours[0].node.configuration)
    world.join(new, [ours[0].endpoint])
    try #require(world.run(5_000) { new.node.lifecycle == .connected })
    let count = try world.send(10, of: [10], from: new).count + (isOverrun ? world.overrun(from: new) : 0)
    world.run(500)
    join(lone, to: ours[1])
    world.run(delay)
    world.isLost = { _ in false }
    world.run(60_000)
    #expect(ours[3].settled(of: new) == count && (isOverrun || ours[3].gaps.isEmpty))
  }

  @Test(arguments: [1, 300] as [UInt64])
  func `a message that is sent as the first link comes up is no history`(milliseconds: UInt64) throws {
    world.latency = milliseconds * World.millisecond
    let (ours, theirs) = (try cluster(1...3), try cluster(11...13))
    for member in [ours[0], theirs[0]] { try world.broadcast("old", from: member) }
    world.run(5_000)
    join(theirs[0], to: ours[0])
    try #require(world.run(5_000) { theirs[0].node.neighbourCount == 3 })
    for member in [ours[0], theirs[0]] { try world.broadcast("new", from: member) }
    world.run(30_000)
    #expect((ours[1...] + theirs[1...]).allSatisfy { $0.texts == ["old", "new", "new"] })
  }

  @Test func `clusters with a common sender owe each other their messages`() throws {
    let first = try cluster(1...2)
    try world.broadcast("common", from: first[0])
    world.run(1_000)
    let taken = first[1].node.takenMessages(without: [])
    // A member that has forgotten the others, and founds a cluster.
    let apart = try world.add(11, configuration: first[0].node.configuration)
    apart.node.recall(taken, memberFor: .max, killedFor: nil, now: world.now)
    world.join(apart, [])
    try world.broadcast("missed", from: first[1])
    world.run(20_000)
    join(apart, to: first[0])
    world.run(20_000)
    #expect(apart.texts == ["missed"])
  }

  @Test func `members that know only each other's earlier runs are no strangers`() throws {
    func start(_ name: String, _ number: Int, at contacts: [Endpoint] = []) throws -> Member {
      var configuration = World.tuples
      configuration.deliversHistory = false
      configuration.membership?.name = name
      let member = try world.add(number, configuration: configuration)
      world.join(member, contacts)
      world.run(10_000)
      return member
    }
    let one = try start("one", 1)
    world.crash(try start("two", 2, at: [one.endpoint]))
    let two = try start("two", 12)
    try world.broadcast("owed", from: two)
    world.run(20_000)
    join(two, to: one)
    world.run(20_000)
    #expect(one.texts == ["owed"])
  }

  @Test func `clusters whose former members had one address are strangers`() throws {
    let (ours, theirs) = (try cluster(1...2), try cluster(11...12))
    for (id, contact) in [(105, ours[0]), (205, theirs[0])] as [(UInt64, Member)] {
      let guest = try world.add(5, id: id, configuration: contact.node.configuration)
      world.join(guest, [contact.endpoint])
      world.run(5_000)
      try world.broadcast("\(id)", from: guest)
      _ = try world.end(guest)
    }
    world.run(5_000)
    join(theirs[0], to: ours[0])
    world.run(20_000)
    #expect(ours.allSatisfy { $0.texts == ["105"] } && theirs.allSatisfy { $0.texts == ["205"] })
  }

  @Test func `a partner that cannot meet does not keep new senders waiting`() throws {
    let (ours, lone) = (try cluster(1...3), try cluster(11...11)[0])
    // It still joins, through a contact that does not exist.
    world.leave(lone)
    world.run(5_000)
    world.join(lone, [World.endpoint(99)])
    join(ours[0], to: lone)
    world.run(2_000)
    try world.broadcast("first", from: ours[1])
    world.run(1_000)
    #expect(ours[0].texts == ["first"] && ours[2].texts == ["first"])
  }

  @Test func `a side with many members and senders travels in parts`() throws {
    let numbers = Dictionary(uniqueKeysWithValues: (1...500 as ClosedRange<UInt64>).map { ($0, $0 << 20) })
    let side = MeetingSide(end: 1, partner: 2, runs: Set(1_000...1_400), numbers: numbers)
    let parts = try side.parts(limit: 480).map { part in
      try read(Array(part.dropFirst(2))) { try MeetingSide(end: 1, from: &$0) }
    }
    var whole = parts[0]
    for part in parts.dropFirst() { whole.add(part) }
    #expect(parts.count > 10 && whole.missing == 0 && whole.runs == side.runs && whole.numbers == numbers)
  }

  @Test func `a join that heals a partition makes no history`() throws {
    let members = try cluster(1...3)
    world.isLost = { ($0.source == members[0].endpoint) != ($0.destination == members[0].endpoint) }
    world.run(60_000)
    let newcomer = try world.add(4, configuration: members[0].node.configuration)
    world.join(newcomer, [members[1].endpoint])
    world.run(5_000)
    try world.broadcast("apart", from: newcomer)
    world.run(5_000)
    world.isLost = { _ in false }
    join(members[0], to: members[1])
    world.run(20_000)
    #expect(members[0].texts == ["apart"])
  }
}
