import Testing

@testable import GrapevineCore

/// The member at address `number` has a name, so that a lie can be of its address too.
private func named(_ number: Int) -> Configuration { World.listing { $0.name = "m\(number)" } }

private func stableID(_ member: Member) -> StableID {
  StableID(name: "m\((member.endpoint.ipv4 ?? 0) & 0xff)")
}

/// A cluster of real members. The last one sends any message that a test needs.
private final class Court {
  let world = World()
  let isSigned: Bool
  let members: [Member]

  init(_ count: Int, isSigned: Bool) throws {
    self.isSigned = isSigned
    let world = world
    members = try (1...count).map { number in
      let member = try world.add(
        number, configuration: named(number), knowsAddress: true,
        authority: isSigned ? PlayedAuthority(UInt64(number)) : nil)
      world.join(member, number == 1 ? [] : [World.endpoint(1)])
      world.run(100)
      return member
    }
    world.run(4_000)
  }

  /// The last one says something to another in a member frame of its own.
  func lie(_ body: [UInt8], to member: Member) {
    guard let liar = members.last else { return }
    let id = stableID(liar).value
    world.inject(
      memberFrame(body, id: id, run: liar.id.value, to: member.id.value), into: member, from: liar.endpoint)
  }

  func seen(_ member: Member, by other: Member) -> GrapevineCore.Member? {
    other.member(stableID(member))
  }
}

/// A liar's reports about a victim, to all and to itself.
private func slander(_ court: Court, _ victim: Member, _ round: UInt64) {
  let liar = PlayedAuthority(UInt64(court.members.count))
  let victimKey = PlayedAuthority(victim.id.value).publicKey
  let id = stableID(victim).value
  for member in court.members.dropLast() {
    guard let known = court.seen(victim, by: member)?.incarnation else { continue }
    for (incarnation, accuser) in [(known, round), (known &+ 1, round &+ 1), (known &+ 60_000, round)] {
      let claims: [WireMessage] = [
        .suspect(id, incarnation, by: 900 + accuser % 7), .failed(id, incarnation, by: 900 + accuser % 5),
        .left(id, incarnation),
      ]
      court.lie(bytes(of: claims), to: member)
    }
    // Elsewhere, under another run, with other tags.
    for run in [victim.id.value, .max] {
      var record = AliveRecord(77, run: run, incarnation: known &+ 2, name: "m2")
      record.tags = [1, 0x78, 1, 0x79]
      if !court.isSigned { court.lie(bytes(of: [.alive(record)]), to: member) }
      court.lie(bytes(of: [.alive(record)]), to: member)
      guard court.isSigned else { continue }
      court.lie(PlayedFact.alive(record, key: liar.publicKey, by: liar), to: member)
      court.lie(PlayedFact.alive(record, key: victimKey, by: liar), to: member)
      court.lie(PlayedFact.alive(record, key: victimKey, by: nil), to: member)
      court.lie(PlayedFact.left(id, known, run: run, by: liar), to: member)
      court.lie(PlayedFact.left(id, known &+ 1, run: run, by: nil), to: member)
    }
  }
}

@Suite("Members that sign their statements about themselves")
struct SignedFactTests {
  @Test("a holder of the cluster's key cannot make a living member appear failed, left or replaced")
  func liar() throws {
    let court = try Court(5, isSigned: true)
    let (victim, others) = (court.members[1], court.members.filter { $0.id.value != 2 && $0.id.value != 5 })
    #expect(court.members.allSatisfy { $0.node.memberCounts.alive == 5 })
    // Longer than twice the full time of a suspicion, which are 24 s.
    for round in 0..<240 {
      slander(court, victim, UInt64(round))
      // Before anybody can have refuted it, and after.
      for pause in [0, 250] as [UInt64] {
        court.world.run(pause)
        for other in others {
          let seen = try #require(court.seen(victim, by: other))
          #expect(seen.status == .alive || seen.status == .suspect)
          #expect(seen.run == victim.id && seen.endpoint == victim.endpoint && seen.tags.isEmpty)
        }
      }
    }
    for other in others {
      let verdicts = other.events.compactMap { event -> MemberChange? in
        guard case .member(let change, stableID(victim), _, _) = event else { return nil }
        return change
      }
      #expect(verdicts.allSatisfy { [.joined, .suspected, .recovered].contains($0) })
      #expect(verdicts.contains(.suspected) && verdicts.count { $0 == .joined } == 1)
      #expect(other.counters.factsRefused > 0)
    }
    #expect(victim.counters.refutations > 0 && victim.node.lifecycle == .connected)
    court.world.run(30_000)
    #expect(others.allSatisfy { court.seen(victim, by: $0)?.status == .alive })
  }

  @Test("invented signatures are checked ten times a second, and keep nobody else's facts out")
  func flood() throws {
    let court = try Court(4, isSigned: true)
    let (hearer, truthful, liar) = (court.members[0], court.members[1], court.members[3])
    let authority = PlayedAuthority(liar.id.value)
    for round in 0..<20 {
      for number in 0..<500 {
        var record = AliveRecord(40 + number, run: UInt64(1_000 + number), incarnation: 1, name: "x\(number)")
        record.tags = []
        court.lie(PlayedFact.alive(record, key: authority.publicKey, by: nil), to: hearer)
      }
      if round == 10 {
        try truthful.node.setTags(["role": "db"], now: court.world.now)
        court.world.settle(truthful)
      }
      court.world.run(100)
    }
    court.world.run(2_000)
    #expect(hearer.counters.factsRefused >= 64 && hearer.counters.factsRefused <= 64 + 20)
    #expect(hearer.counters.factsDropped >= 9_900)
    #expect(court.seen(truthful, by: hearer)?.tags == ["role": "db"])
    #expect(hearer.node.memberCounts.alive == 4)
    // It is heard again when it tells the truth, after a while.
    try liar.node.setTags(["role": "web"], now: court.world.now)
    court.world.settle(liar)
    court.world.run(12_000)
    #expect(court.seen(liar, by: hearer)?.tags == ["role": "web"])
  }

  @Test("where nobody signs, the same lies are believed")
  func liarUnsigned() throws {
    let court = try Court(5, isSigned: false)
    let victim = court.members[1]
    var changes: Set<MemberChange> = []
    var isMoved = false
    for round in 0..<20 {
      slander(court, victim, UInt64(round))
      isMoved = isMoved || court.seen(victim, by: court.members[0])?.endpoint != victim.endpoint
      court.world.run(250)
    }
    for event in court.members[0].events {
      if case .member(let change, stableID(victim), _, _) = event { changes.insert(change) }
    }
    #expect(changes.contains(.left) && isMoved)
  }

  @Test("nothing but signed facts travels; tags change, members leave, and the table is the same everywhere")
  func honest() throws {
    let court = try Court(5, isSigned: true)
    try court.members[2].node.setTags(["role": "db"], now: court.world.now)
    court.world.settle(court.members[2])
    court.world.run(2_000)
    for member in court.members {
      #expect(court.seen(court.members[2], by: member)?.tags == ["role": "db"])
    }
    court.world.leave(court.members[4])
    court.world.run(3_000)
    #expect(court.members[4].node.lifecycle == .disconnected)
    for member in court.members.dropLast() {
      #expect(court.seen(court.members[4], by: member)?.status == .left)
      #expect(member.counters.factsRefused == 0 && member.counters.factsDropped == 0)
      #expect(member.counters.droppedInvalid == 0)
    }
    let kinds = Set(
      court.world.sent.filter { $0.bytes.first == Frame.member }.flatMap { firstKinds($0.bytes) })
    #expect(!kinds.contains(MessageKind.alive) && !kinds.contains(MessageKind.left))
    // A later newcomer learns all of that from one neighbour, which did not sign it.
    let late = try court.world.add(
      6, configuration: named(6), knowsAddress: true, authority: PlayedAuthority(6))
    court.world.join(late, [World.endpoint(1)])
    court.world.run(15_000)
    #expect(late.node.memberCounts.alive == 5)
    #expect(court.seen(court.members[2], by: late)?.tags == ["role": "db"])
  }

  /// The kind of the first message of a member frame.
  private func firstKinds(_ frame: [UInt8]) -> [UInt8] { frame.dropFirst(Frame.memberHeader).prefix(1) + [] }

  @Test("a member that dies is detected by all, and one that returns with its key is accepted again")
  func crash() throws {
    let court = try Court(6, isSigned: true)
    let dead = court.members[5]
    court.world.crash(dead)
    let others = court.members.dropLast()
    let began = court.world.now
    let isFound = court.world.run(60_000) {
      others.allSatisfy { court.seen(dead, by: $0)?.status == .failed }
    }
    #expect(isFound)
    // An unsigned cluster of this size takes 4 s from the suspicion at least, and 24 s when nobody agrees.
    #expect(court.world.now.since(began) < 40 * World.second)
    // Another one in its place is not taken for it; it itself is, though it remembers nothing.
    let thief = try court.world.add(
      6, id: 66, configuration: named(6), knowsAddress: true, authority: PlayedAuthority(66))
    court.world.join(thief, [World.endpoint(1)])
    court.world.run(10_000)
    #expect(others.allSatisfy { court.seen(dead, by: $0)?.status == .failed })
    #expect(others.contains { $0.counters.factsRefused > 0 })
    court.world.crash(thief)
    court.world.run(10_000)
    let back = try court.world.add(
      6, id: 67, configuration: named(6), knowsAddress: true, authority: PlayedAuthority(6))
    court.world.join(back, [World.endpoint(1)])
    let isBack = court.world.run(30_000) {
      others.allSatisfy {
        court.seen(back, by: $0)?.run == back.id && court.seen(back, by: $0)?.status == .alive
      }
    }
    #expect(isBack)
  }

  @Test(
    "a fact of another cluster, a replayed goodbye of an earlier run and a changed byte count for nothing")
  func replayed() throws {
    let court = try Court(4, isSigned: true)
    let (judge, victim, key) = (court.members[0], court.members[1], PlayedAuthority(2))
    let id = stableID(victim).value
    let known = try #require(court.seen(victim, by: judge)).incarnation
    let record = AliveRecord(2, run: 2, incarnation: known + 1, name: "m2")
    court.lie(PlayedFact.alive(record, key: key.publicKey, by: key, cluster: "another"), to: judge)
    court.lie(PlayedFact.left(id, known, run: 2, by: key, cluster: "another"), to: judge)
    court.lie(PlayedFact.left(id, known, run: 1, by: key), to: judge)
    court.lie(PlayedFact.left(id, known &- 1, run: 2, by: key), to: judge)
    var changed = PlayedFact.alive(record, key: key.publicKey, by: key)
    for index in changed.indices {
      changed[index] ^= 1
      court.lie(changed, to: judge)
      changed[index] ^= 1
      court.lie(Array(changed.prefix(index)), to: judge)
      // Not so many at once that they are not looked at.
      court.world.run(100)
    }
    #expect(judge.counters.factsDropped == 0)
    let seen = try #require(court.seen(victim, by: judge))
    #expect(seen.status == .alive && seen.incarnation == known && seen.run == victim.id)
    // A statement that it really signed counts, from any sender.
    court.lie(changed, to: judge)
    #expect(court.seen(victim, by: judge)?.incarnation == known + 1)
    court.lie(PlayedFact.left(id, known + 1, run: 2, by: key), to: judge)
    #expect(court.seen(victim, by: judge)?.status == .left)
  }

  @Test("a crash is found at the latest when a suspicion has had its full time", arguments: [6, 16])
  func detection(count: Int) throws {
    for isSigned in [true, false] {
      let court = try Court(count, isSigned: isSigned)
      let dead = court.members[count - 1]
      court.world.run(3_000)
      court.world.crash(dead)
      let (others, began) = (court.members.dropLast(), court.world.now)
      let isFound = court.world.run(60_000) {
        others.allSatisfy { court.seen(dead, by: $0)?.status == .failed }
      }
      #expect(isFound)
      // Measured: 7.8 s for 6 members, signed or not; for 16, 5.9 s and 19.1 s where they sign.
      #expect(court.world.now.since(began) < (isSigned ? 40 : 15) * World.second)
    }
  }

  @Test("however many accuse a member, it has the full time of a suspicion", arguments: [true, false])
  func fullTime(isSigned: Bool) throws {
    let court = try Court(5, isSigned: isSigned)
    let (judge, victim) = (court.members[0], court.members[1])
    let id = stableID(victim).value
    let known = try #require(court.seen(victim, by: judge)).incarnation
    let claims = (0..<9).map { WireMessage.suspect(id, known, by: 900 + $0) }
    court.lie(bytes(of: claims + [.failed(id, known, by: 950), .failed(id, known, by: 951)]), to: judge)
    let found = judge.node.membership.table.find(id)
    let place = try #require(found)
    let left = judge.node.membership.deadline(of: place).since(court.world.now)
    #expect(court.seen(victim, by: judge)?.status == .suspect)
    #expect(isSigned ? left >= 24 * World.second : left < 5 * World.second)
  }

  @Test("claims cannot drive a member's numbers far, nor others' idea of them at all")
  func numbers() throws {
    let court = try Court(4, isSigned: true)
    let (judge, victim) = (court.members[0], court.members[1])
    let id = stableID(victim).value
    let own = victim.node.ownMember?.incarnation ?? 0
    #expect(own > 0)
    court.lie(bytes(of: [.suspect(id, own &+ 1 << 17, by: 9)]), to: victim)
    court.lie(bytes(of: [.suspect(id, own &+ 9, by: 9), .failed(id, own &+ 9, by: 9)]), to: judge)
    #expect(victim.node.ownMember?.incarnation == own)
    #expect(court.seen(victim, by: judge)?.incarnation == own)
    #expect(court.seen(victim, by: judge)?.status == .alive)
  }

  @Test("a node that does not sign is no member where others do")
  func unsigned() throws {
    let court = try Court(3, isSigned: true)
    let plain = try court.world.add(9, configuration: named(9), knowsAddress: true)
    court.world.join(plain, [World.endpoint(1)])
    court.world.run(5_000)
    for member in court.members { #expect(court.seen(plain, by: member) == nil) }
    #expect(court.members.allSatisfy { $0.node.memberCounts.alive == 3 })
  }

  @Test("keys have one length, and the longest fact has room in every datagram")
  func limits() throws {
    var configuration = World.listing { $0.identityKey = [1, 2, 3] }
    #expect(throws: ConfigurationError.self) { try configuration.validate() }
    configuration = World.listing { $0.identityKey = PlayedAuthority(1).publicKey }
    configuration.datagramLimit = 512
    try configuration.validate()
    let without = World.listing().memoryBound
    #expect(World.listing { $0.identityKey = PlayedAuthority(1).publicKey }.memoryBound == without + 64 * 97)
    configuration.leaveRoom(34)
    #expect(throws: ConfigurationError.self) { try configuration.validate() }
    // A record of the greatest length is told in datagrams of the least.
    let world = World()
    let members = try (1...3).map { number in
      var configuration = World.listing {
        $0.name = String(repeating: "n", count: GrapevineCore.Member.nameLimit - 1) + "\(number)"
        $0.tags = ["t": String(repeating: "x", count: GrapevineCore.Member.tagLimit - 3)]
      }
      configuration.datagramLimit = 512
      let member = try world.add(
        number, configuration: configuration, authority: PlayedAuthority(UInt64(number)))
      world.join(member, number == 1 ? [] : [World.endpoint(1)])
      world.run(500)
      return member
    }
    world.run(20_000)
    #expect(members.allSatisfy { $0.node.memberCounts.alive == 3 })
  }
}
