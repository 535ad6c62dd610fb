// Small clusters: full links, one hop, and the changes between one hop and the tree.

import TestBasics
import Testing

@testable import GrapevineCore

@Suite("One hop", .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct OneHopTests {
  private let world = World()

  /// Returns members that are 10 ms apart and have talked for a while.
  private func cluster(_ count: Int, view: Int? = 5) throws -> [Member] {
    var configuration = World.listed
    if let view { configuration.viewTarget = view }
    world.latency = 10 * World.millisecond
    let members = try world.cluster(count, configuration: configuration)
    try world.talk(80, among: members)
    return members
  }

  private func leaf(of members: [Member]) throws -> Member {
    try #require(members.last { $0.node.broadcasts.tree.eager.count == 1 })
  }

  private func takesOneHop(_ member: Member) -> Bool { member.node.broadcasts.oneHop.isActive }

  /// The copies and requests that a perfect network does not need.
  private var waste: UInt64 { world.total(\.duplicates) + world.total(\.requestsSent) }

  private func burst(from sender: Member, to members: [Member]) throws {
    for _ in 0..<200 { try world.offer(length: 400, from: sender) }
    #expect(try world.delay(from: sender, to: members) < 150)
  }

  @Test(arguments: [(3, nil), (6, 5), (10, 9), (16, nil)] as [(Int, Int?)])
  func `every message takes the direct way, in one copy`(count: Int, view: Int?) throws {
    let members = try cluster(count, view: view)
    let before = waste
    #expect(try world.talk(30, among: members) == 10)
    for length in [World.listed.payloadLimit, 3_000] {
      #expect(try world.delay(from: try leaf(of: members), to: members, length: length) < 20)
    }
    #expect(waste == before && world.total(\.droppedInvalid) == 0)
  }

  @Test func `a tuple takes the direct way`() throws {
    let members = try cluster(5)
    for round in 0..<15 {
      try world.publish("key\(round)", [1], by: members[round % 5])
      world.run(11)
      #expect(members.allSatisfy { $0.changes.last?.key == Array("key\(round)".utf8) })
      world.run(200)
    }
  }

  @Test(arguments: 0..<5)
  func `a member that stops delays no message between the others`(index: Int) throws {
    var members = try cluster(5)
    world.crash(members.remove(at: index))
    #expect(try world.talk(15, among: members) == 10)
    #expect(try world.talk(400, among: members) <= 30)
    #expect(members.allSatisfy(takesOneHop))
  }

  @Test(arguments: [0, 1, 3])
  func `members that pause in turn keep one hop, also with probes in flight`(probes: Int) throws {
    let members = try cluster(5)
    for member in members {
      for _ in 0..<probes {
        for slot in member.node.links.up { member.node.links[slot].watch.needsProbe = true }
        try world.broadcast("probed", from: member)
        world.run(1)
      }
      (member.isRunning, world.strayed) = (false, [])
      #expect(try world.talk(15, among: members.filter { $0 !== member }) == 10)
      member.isRunning = true
      for packet in world.strayed { world.inject(packet.bytes, into: member, from: packet.source) }
      #expect(try world.talk(10, among: members) == 10)
      #expect(members.allSatisfy(takesOneHop))
    }
  }

  @Test func `a burst takes the tree, and neither change of way causes a request or a duplicate`() throws {
    let members = try cluster(5)
    let (sender, before) = (try leaf(of: members), waste)
    try burst(from: sender, to: members)
    #expect(!takesOneHop(sender))
    // The first message in one hop overtakes some in the tree.
    for _ in 0..<600 {
      try world.broadcast("light", from: sender)
      world.run(2)
    }
    world.run(500)
    #expect(takesOneHop(sender) && waste == before)
  }

  @Test(arguments: [false, true])
  func `a deploy leaves all members linked, and a tree for the first burst`(isKill: Bool) throws {
    var members = try cluster(6)
    for index in members.indices {
      if !isKill { world.leave(members[index]) }
      world.run(300)
      world.crash(members[index])
      members[index] = try world.add(
        isKill ? index + 1 : index + 11, id: UInt64(100 - index), configuration: World.listed)
      world.join(members[index], [members[(index + 1) % 6].endpoint])
      world.run(3_000)
      #expect(members.allSatisfy { $0.node.links.reach.allowsOneHop }, "after member \(index)")
      try world.talk(20, among: members)
    }
    try world.talk(500, among: members)
    let before = waste
    try burst(from: try leaf(of: members), to: members)
    #expect(waste == before)
  }

  @Test(arguments: [false, true])
  func `the next message of any member shows a lost push, and the tree stays`(isOther: Bool) throws {
    let members = try cluster(5)
    let sender = try leaf(of: members)
    let receiver = try leaf(of: members.filter { $0 !== sender })
    let (before, grafts) = (waste, world.total(\.graftsSent))
    world.isLost = { $0.destination == receiver.endpoint }
    try world.broadcast("lost", from: sender)
    world.isLost = { _ in false }
    world.run(45)
    try world.broadcast(
      "next", from: isOther ? try leaf(of: members.filter { $0 !== sender && $0 !== receiver }) : sender)
    #expect(world.run(36) { receiver.texts.contains("lost") })
    #expect(waste == before + 1 && world.total(\.graftsSent) == grafts)
  }

  @Test(arguments: 1..<5)
  func `a message reaches everybody when its sender dies after one copy`(index: Int) throws {
    let members = try cluster(5)
    world.isLost = { $0.source == members[0].endpoint && $0.destination != members[index].endpoint }
    try world.broadcast("last", from: members[0])
    world.crash(members[0])
    // Receivers tell each other within a second.
    world.run(1_200)
    #expect(members.dropFirst().allSatisfy { $0.texts.count { $0 == "last" } == 1 })
  }

  @Test func `two members without a path take the tree, and the others do not`() throws {
    let members = try cluster(5)
    world.cut((2, 3))
    // Until the link times out, the other receivers announce a missing message within a second.
    #expect(try world.talk(200, among: members) < 1_100)
    #expect(members.map(takesOneHop) == [true, false, false, true, true])
    #expect(try world.talk(50, among: members) <= 40)
  }

  @Test(arguments: [4, 6])
  func `a member that is unlisted or beyond the view brings the tree back`(count: Int)
    throws
  {
    let members = try cluster(count)
    let configuration = count == 4 ? World.small : World.listed
    let newcomer = try world.add(9, configuration: configuration)
    world.join(newcomer, [members[0].endpoint])
    world.run(2_000)
    try world.talk(20, among: members + [newcomer])
    #expect(!members.contains(where: takesOneHop))
    world.leave(newcomer)
    try world.talk(100, among: members)
    #expect(try world.talk(20, among: members) == 10)
  }

  @Test(arguments: [1, 2])
  func `members take one hop unless they are in several regions`(regions: Int) throws {
    let members = try (1...4).map { number in
      var configuration = World.listed
      configuration.region = "region\(number % regions)"
      let member = try world.add(number, configuration: configuration)
      world.join(member, number == 1 ? [] : [World.endpoint(1)])
      return member
    }
    world.run(10_000)
    try world.talk(80, among: members)
    #expect(members.allSatisfy { takesOneHop($0) == (regions == 1) })
  }

  @Test func `a large message and a sender with a rate limit take the tree`() throws {
    let members = try cluster(4)
    try world.delay(from: members[1], to: members, length: 40_000)
    try world.offer(length: 300_000, from: members[2])
    var rules = SendingRules()
    rules.rate = 1_000_000
    try members[3].node.setLimits(rules)
    try world.offer(length: 1, from: members[3])
    #expect(members.map(takesOneHop) == [true, false, false, false])
  }

  @Test func `a sender with a rate limit does not become the centre of a new tree`() throws {
    world.latency = 10 * World.millisecond
    let members = try world.cluster(5, configuration: World.listed)
    world.run(5_000)
    var rules = SendingRules()
    rules.rate = 1_000_000
    try members[2].node.setLimits(rules)
    for _ in 0..<3 { #expect(try world.delay(from: members[2], to: members) < 25) }
    #expect(members[2].node.broadcasts.tree.eager.count == 1)
  }

  @Test(arguments: [8, 10, 14])
  func `a trade of neighbours in a larger cluster delays no message`(count: Int) throws {
    let members = try cluster(count)
    world.run(1_000)
    world.latency = World.millisecond
    for member in members + members {
      let strangers = members.filter { $0 !== member && member.node.links.slot(of: $0.endpoint) == nil }
      let other = try #require(strangers.last)
      member.node.links.greet(other.endpoint, peer: other.id.value, need: .high, now: world.now)
      #expect(try world.talk(20, among: members) < 10)
    }
    #expect(world.total(\.linksDown) > 2 * count)
  }

  @Test func `a trade in a cluster without detour searches leaves the tree whole`() throws {
    var configuration = World.listed
    configuration.membership?.capacity = 128
    // Only the trades may change the tree.
    configuration.optimisationThreshold = 15
    let members = try world.cluster(DetourSearch.memberLimit + 6, configuration: configuration)
    world.run(10_000)
    try world.talk(80, among: members)
    for _ in 0..<15 {
      let able = members.filter {
        $0.node.broadcasts.tree.eager.count < 4 && $0.node.links.neighbourCount == 5
      }
      let member = try #require(able.first { !$0.node.links.maySplit })
      let other = try #require(able.last { $0 !== member && member.node.links.slot(of: $0.endpoint) == nil })
      let trees = [member, other].map { end in
        end.node.broadcasts.tree.eager.map { end.node.links[$0].endpoint }
      }
      let before = world.total(\.linksDown)
      member.node.links.greet(other.endpoint, peer: other.id.value, need: .high, now: world.now)
      #expect(try world.talk(20, among: members) < 30)
      for (end, tree) in zip([member, other], trees) {
        #expect(tree.allSatisfy { end.node.links.slot(of: $0) != nil })
      }
      #expect(world.total(\.linksDown) >= before + 4)
    }
  }

  @Test(arguments: [(400, 400), (1, 60_000)])
  func `the first burst after a join leaves its sender once`(count: Int, length: Int) throws {
    let members = try cluster(5)
    world.join(try world.add(9, configuration: World.listed), [members[0].endpoint])
    world.run(30_000)
    let sender = try leaf(of: members)
    let before = sender.counters.bytesSent
    for _ in 0..<count { try world.offer(length: length, from: sender) }
    #expect(try world.delay(from: sender, to: members, pause: 0) < 150)
    #expect(sender.counters.bytesSent - before < count * length * 11 / 10)
  }

  @Test(arguments: [400, 3_000, 7_000])
  func `a burst that begins in one hop ends at most a quarter later than in the tree alone`(length: Int)
    throws
  {
    func duration(beginsInTree: Bool) throws -> UInt64 {
      let fresh = OneHopTests()
      let (world, members) = (fresh.world, try fresh.cluster(5))
      let (sender, before, start) = (try fresh.leaf(of: members), world.total(\.duplicates), world.now)
      if beginsInTree { sender.node.broadcasts.oneHop.didMeetLoad(now: start) }
      // Each message has its own step, so the first window has left before the burst shows.
      for _ in 0..<140_000 / length {
        try world.offer(length: length, from: sender)
        world.settle(sender)
        world.run(until: world.now + UInt64(length) * 25)
      }
      let isDelivered = world.run(1_000) {
        members.allSatisfy {
          $0 === sender || $0.deliveries.count { $0.payload.count == length } == 140_000 / length
        }
      }
      #expect(isDelivered)
      // The tree may overtake the last copies of one hop, and the receivers then request what they lack.
      #expect(Int(world.total(\.duplicates) - before) * length < 4 * 140_000 / 2)
      return world.now.since(start) / World.millisecond
    }
    #expect(try duration(beginsInTree: false) <= duration(beginsInTree: true) * 5 / 4)
  }

  @Test func `a sender whose copies wait on several links takes the tree`() throws {
    let members = try cluster(5)
    let (sender, world) = (try leaf(of: members), world)
    // A policer with room for two copies.
    var uplink = LeakyBucket()
    world.isLost = { [unowned world] in
      $0.source == sender.endpoint && $0.bytes.count > 500
        && !uplink.pay(interval: 5 * World.millisecond, burst: 8, now: world.now)
    }
    for _ in 0..<500 {
      try world.offer(length: 1_000, from: sender)
      world.settle(sender)
      world.run(10)
    }
    #expect(!takesOneHop(sender))
    world.run(2_000)
    #expect(members.allSatisfy { $0 === sender || $0.deliveries.count { $0.payload.count == 1_000 } == 500 })
  }

  @Test func `a sender whose round trips grow takes the tree as a leaf`() throws {
    let members = try cluster(5)
    let hub = try #require(members.first { $0.node.broadcasts.tree.eager.count == 4 })
    world.latency *= 6
    for _ in 0..<200 {
      try world.broadcast("slow", from: hub)
      world.run(40)
    }
    #expect(!takesOneHop(hub) && hub.node.broadcasts.tree.eager.count == 1)
    #expect(try world.delay(from: hub, to: members) <= 180)
  }

  @Test(arguments: [2, 5, 15]) func `the budget counts the copies of all neighbours`(copies: Int) {
    var (oneHop, count) = (OneHop(), 0)
    while oneHop.choose(for: UInt64(count + 1), length: 1_000, copies: copies, now: world.now) == .oneHop {
      count += 1
    }
    #expect((140...160).contains(count * max(5, copies)))
    #expect(oneHop.hold(at: world.now) == .load)
  }

  @Test func `regular bursts each end one hop briefly, and a repeated queue ends it for minutes`() {
    var oneHop = OneHop()
    func way(at milliseconds: UInt64) -> OneHop.Way {
      oneHop.choose(
        for: milliseconds, length: 100, copies: 5, now: world.now + milliseconds * World.millisecond)
    }
    for second: UInt64 in 1...20 {
      oneHop.didMeetLoad(now: world.now + second * World.second)
      #expect(way(at: second * 1_000 + 100) == .tree && way(at: second * 1_000 + 300) == .oneHop)
    }
    oneHop.didMeetQueue(now: world.now + 30 * World.second)
    #expect(way(at: 37_000) == .tree && way(at: 39_000) == .oneHop)
    oneHop.didMeetQueue(now: world.now + 40 * World.second)
    #expect(way(at: 270_000) == .tree && way(at: 290_000) == .oneHop)
  }

  @Test func `the documented mark is written and read`() throws {
    let mark = OneHopMark(298..<301)
    let bytes = written { mark.write(to: &$0) }
    #expect(documentedVectors("vectors marks") == ["one-hop": bytes])
    #expect(try read(Array(bytes.dropFirst())) { try OneHopMark(from: &$0) } == mark)
  }

  @Test(arguments: [[0, 1], [1, 0], [2, 3], [5]] as [[UInt8]])
  func `a mark without valid numbers is refused`(bytes: [UInt8]) {
    #expect(throws: DecodeError.self) {
      var cursor = Cursor(bytes.rawSpan)
      _ = try OneHopMark(from: &cursor)
    }
  }
}
