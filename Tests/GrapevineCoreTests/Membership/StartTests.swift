// Machines that all have the same contacts.

import Testing

@testable import GrapevineCore

struct StartTests {
  private let world = World()
  private let contacts = (1...3).map(World.endpoint)

  /// Starts a run on a machine, with a data directory or without one.
  private func start(
    _ number: Int, id: UInt64? = nil, with disk: Disk? = nil, contacts: [Endpoint]? = nil,
    change: (inout Configuration) -> Void = { _ in }
  ) throws -> Member {
    var configuration = World.tuples
    configuration.joinTimeout = .seconds(Int64.max)
    configuration.membership?.name = "m\(number)"
    change(&configuration)
    let member = try world.add(number, id: id, configuration: configuration, knowsAddress: true)
    member.node.setTimeOfDay(milliseconds: world.timeOfDay(member), now: world.now)
    if let disk {
      member.node.recall(disk.members)
      _ = member.node.recall(disk.tuples, disk.history, isWhole: true, now: world.now, into: &member.effects)
    }
    member.node.rejoin(contacts ?? self.contacts, now: world.now, into: &member.effects)
    world.settle(member)
    return member
  }

  /// Starts three members with one tuple.
  private func cluster() throws -> [Member] {
    let members = try (1...3).map { try start($0) }
    try #require(world.run(30_000) { members.allSatisfy { $0.node.isReady } })
    try world.publish("schema", [42], by: members[0])
    world.run(30_000)
    return members
  }

  private func kinds(_ member: Member) -> [Notice.Kind] { member.notices.map(\.kind) }

  /// Lets some addresses refuse a member's keys, and all others be silent.
  private func refuse(_ member: Member, at refusers: [Endpoint]) {
    var refusal = [UInt8](repeating: 0, count: 64)
    let length = refusal.withUnsafeMutableBytes { Stranger.write(.otherKeys, to: $0) }
    refusal.removeLast(refusal.count - length)
    world.isLost = { [world] packet in
      guard packet.source == member.endpoint else { return false }
      if refusers.contains(packet.destination) {
        world.send(refusal, to: member.endpoint, from: packet.destination)
      }
      return true
    }
  }

  @Test(arguments: [1, 300] as [UInt64])
  func `three that start at once become one ready cluster`(milliseconds: UInt64) throws {
    world.latency = milliseconds * 1_000_000
    let members = try (1...3).map { try start($0) }
    #expect(world.run(5_000) { members.allSatisfy { $0.node.memberCounts.alive == 3 } })
    #expect(world.run(10_000) { members.allSatisfy { $0.node.isReady && kinds($0).isEmpty } })
  }

  @Test(arguments: [false, true])
  func `new members wait for a silent contact, also after a restart, and then have its tuples`(restarts: Bool)
    throws
  {
    let old = try cluster()
    old[1...].forEach(world.crash)
    world.isLost = { [$0.source, $0.destination].contains(old[0].endpoint) }
    var new = try (2...3).map { try start($0, id: UInt64(10 + $0)) }
    world.run(60_000)
    if restarts {
      let disks = new.map { world.stop($0) }
      new = try (2...3).map { try start($0, id: UInt64(20 + $0), with: disks[$0 - 2]) }
      world.run(60_000)
    }
    #expect(new.allSatisfy { !$0.node.isReady && kinds($0) == [.contactsAwaited] })
    world.isLost = { _ in false }
    #expect(world.run(10_000) { new.contains { $0.node.isReady } })
    #expect(new.allSatisfy { !$0.node.isReady || $0.node.tupleCount == 1 })
    #expect(world.run(10_000) { new.allSatisfy { $0.node.isReady && $0.node.tupleCount == 1 } })
  }

  @Test(arguments: [1, 2])
  func `a member founds no cluster while most members that it remembers refuse its keys`(refusers: Int) throws
  {
    let members = try cluster()
    let disk = world.stop(members[2])
    members.forEach(world.crash)
    let member = try world.start(3, id: 13, with: disk, World.tuples)
    refuse(member, at: Array(contacts.prefix(refusers)))
    world.run(60_000)
    #expect(member.node.lifecycle == (refusers == 1 ? .connected : .disconnected))
  }

  @Test func `a first member waits for former members, and newcomers do not prolong that wait`() throws {
    let first = try start(1, contacts: []) { $0.bootstrapWait = .milliseconds(2_500) }
    world.run(2_000)
    let second = try start(2, contacts: [contacts[0]])
    world.run(400)
    #expect(!first.node.isReady && !second.node.isReady)
    #expect(world.run(600) { first.node.isReady && second.node.isReady })
  }

  @Test(arguments: [false, true], [1_000, 10_000, 60_000, 3_600_000] as [UInt64])
  func `a seed that restarts empty and without seeds is not ready before it has the tuples`(
    isKill: Bool, outage: UInt64
  ) throws {
    let members = try cluster()
    _ = world.stop(members[0], isKill: isKill)
    world.run(outage)
    let again = try start(1, id: 11, contacts: []) { $0.bootstrapWait = .milliseconds(2_500) }
    #expect(world.run(20_000) { again.node.isReady })
    #expect(again.node.tupleCount == 1)
  }

  @Test func `new members wait for the seed of their seed, which has the tuples`() throws {
    let first = try start(1, contacts: [])
    try world.publish("schema", [42], by: first)
    world.isLost = { $0.source == first.endpoint }
    let chain = try (2...4).map { try start($0, contacts: [World.endpoint($0 - 1)]) }
    #expect(!world.run(120_000) { chain.contains { $0.node.isReady } })
    #expect(
      chain.allSatisfy {
        $0.notices.contains { $0.kind == .contactsAwaited && $0.endpoint == first.endpoint }
      })
    world.isLost = { _ in false }
    #expect(world.run(30_000) { chain.contains { $0.node.isReady } })
    #expect(chain.allSatisfy { !$0.node.isReady || $0.node.tupleCount == 1 })
    #expect(world.run(10_000) { chain.allSatisfy { $0.node.isReady && $0.node.tupleCount == 1 } })
  }

  @Test func `new members keep waiting when their waiting seed crashes, and report if they give up`() throws {
    let chain = try (2...4).map { try start($0, contacts: [World.endpoint($0 - 1)]) }
    world.run(8_000)
    world.crash(chain[0])
    #expect(!world.run(120_000) { chain.contains { $0.node.isReady } })
    let impatient = try start(5, contacts: [World.endpoint(4)]) { $0.servesAloneAfter = .seconds(15) }
    #expect(world.run(20_000) { impatient.node.isReady } && kinds(impatient).contains(.beginsAlone))
  }

  @Test func `members with stores, and a newcomer after them, do not wait for a machine that is gone`() throws
  {
    let disks = try cluster().map { world.stop($0, isKill: true) }
    let members = try (2...3).map { try start($0, id: UInt64(10 + $0), with: disks[$0 - 1]) } + [start(4)]
    #expect(world.run(20_000) { members.allSatisfy { $0.node.isReady && $0.node.tupleCount == 1 } })
  }

  @Test func `a member returns to those that it remembers while its only contact is down`() throws {
    let members = try cluster()
    let disk = world.stop(members[2])
    _ = world.stop(members[0])
    let back = try start(3, id: 13, with: disk, contacts: [contacts[0]])
    #expect(world.run(2_000) { back.node.isReady })
  }

  @Test(arguments: [false, true])
  func `a contact that leads to the node itself founds a cluster only if it is the node's address`(
    isOwn: Bool
  ) throws {
    let service = World.endpoint(99)
    world.route = { packet in
      var packet = packet
      if packet.destination == service { packet.destination = World.endpoint(1) }
      return packet
    }
    let member = try start(1, contacts: [isOwn ? contacts[0] : service])
    world.run(20_000)
    #expect(member.node.isReady == isOwn)
  }

  @Test(arguments: [100, 900] as [UInt64])
  func `a member that was replaced gives way when it returns`(id: UInt64) throws {
    let members = try (1...3).map { try start($0, id: UInt64(500 + $0)) }
    world.run(30_000)
    world.isLost = { [$0.source, $0.destination].contains(members[2].endpoint) }
    world.run(60_000)
    var configuration = World.tuples
    configuration.membership?.name = "m3"
    let replacement = try world.add(4, id: id, configuration: configuration)
    world.join(replacement, contacts)
    world.run(10_000)
    world.isLost = { _ in false }
    world.run(60_000)
    #expect(members[2].node.lifecycle == .disconnected && replacement.node.isReady)
  }

  @Test(arguments: [100, 900] as [UInt64])
  func `a paused member gives way too, although it first refutes the suspicions that waited for it`(
    id: UInt64
  ) throws {
    let members = try (1...3).map { try start($0, id: UInt64(500 + $0)) }
    world.run(30_000)
    var waiting: [Packet] = []
    members[2].isRunning = false
    world.isLost = { packet in
      if packet.destination == members[2].endpoint { waiting.append(packet) }
      return packet.destination == members[2].endpoint
    }
    world.run(60_000)
    var configuration = World.tuples
    configuration.membership?.name = "m3"
    let replacement = try world.add(4, id: id, configuration: configuration)
    world.join(replacement, contacts)
    world.run(10_000)
    (members[2].isRunning, world.isLost) = (true, { _ in false })
    for packet in waiting { world.inject(packet.bytes, into: members[2], from: packet.source) }
    world.run(60_000)
    #expect(members[2].node.lifecycle == .disconnected && replacement.node.isReady)
  }
}

// The last machine.
extension StartTests {
  private func servesAlone(_ configuration: inout Configuration) {
    configuration.servesAloneAfter = .seconds(30)
  }

  @Test(arguments: [15, .max] as [Int64])
  func `a member with a store serves alone after its wait, says so, and joins one that returns`(
    timeout: Int64
  ) throws {
    let disks = try cluster().map { world.stop($0, isKill: true) }
    let last = try start(3, id: 13, with: disks[2]) {
      servesAlone(&$0)
      $0.joinTimeout = .seconds(timeout)
    }
    #expect(!world.run(29_000) { last.node.lifecycle != .joining })
    #expect(
      world.run(2_000) { last.node.isReady } && last.node.tupleCount == 1 && kinds(last) == [.servesAlone])
    try world.publish("later", [1], by: last)
    world.run(300_000)
    // It knows no address of the last one, which must find it.
    let first = try start(1, id: 11, contacts: [])
    #expect(world.run(60_000) { first.node.tupleCount == 2 && last.node.memberCounts.alive == 2 })
  }

  @Test(arguments: [1, 2])
  func `members with new stores never serve alone`(count: Int) throws {
    let members = try (1...count).map {
      try start($0) {
        servesAlone(&$0)
        $0.hasStore = true
      }
    }
    #expect(!world.run(300_000) { members.contains { $0.node.isReady } })
  }

  @Test(arguments: [1, 2])
  func `members without stores begin after their wait, say so, and join one that comes later`(count: Int)
    throws
  {
    let members = try (1...count).map { try start($0, change: servesAlone) }
    #expect(!world.run(29_000) { members.contains { $0.node.isReady } })
    #expect(world.run(3_000) { members.allSatisfy { $0.node.isReady } })
    #expect(members.contains { kinds($0).contains(.beginsAlone) })
    let late = try start(3, contacts: [])
    #expect(world.run(120_000) { late.node.memberCounts.alive == count + 1 })
  }

  @Test(arguments: [15, .max] as [Int64])
  func `a member does not serve alone when one of its contacts refuses its keys`(timeout: Int64) throws {
    let disks = try cluster().map { world.stop($0, isKill: true) }
    let last = try start(3, id: 13, with: disks[2]) {
      servesAlone(&$0)
      $0.joinTimeout = .seconds(timeout)
    }
    refuse(last, at: [contacts[1]])
    world.run(300_000)
    #expect(last.node.lifecycle == (timeout == 15 ? .disconnected : .joining))
  }
}

// Names with several addresses.
extension StartTests {
  /// Starts two of three machines, whose contacts have IPv6 addresses too that lead nowhere.
  private func startTwo(names: ([Endpoint], [Endpoint]) -> [[Endpoint]]) throws -> [Member] {
    let six = (1...3).map { Endpoint(high: 0xfd79 << 48, low: UInt64($0), port: 7_946) }
    let names = names(contacts, six)
    return try (1...2).map { number in
      let member = try start(number, contacts: Array(names.joined()))
      member.node.setContactNames(names)
      return member
    }
  }

  @Test func `a name of a machine counts once one of its two addresses is a member`() throws {
    let members = try startTwo { four, six in [[four[0], six[0]], [four[1], six[1]]] }
    #expect(world.run(30_000) { members.allSatisfy { $0.node.isReady && kinds($0).isEmpty } })
  }

  @Test func `a family with fewer addresses does not stand for the other`() throws {
    let members = try startTwo { four, six in [four.prefix(2) + six] }
    #expect(!world.run(60_000) { members.contains { $0.node.isReady } })
  }

  @Test func `the name of a service counts once all addresses of one family are members`() throws {
    let members = try startTwo { [$0 + $1] }
    #expect(!world.run(60_000) { members.contains { $0.node.isReady } })
    _ = try start(3)
    #expect(world.run(30_000) { members.allSatisfy { $0.node.isReady } })
  }
}
