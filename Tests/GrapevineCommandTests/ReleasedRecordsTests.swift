// What agents store from 0.4.0 on can be read completely: settings of the operator, removed keys, and offers.

import Foundation
import GrapevineConsole
import GrapevineCore
import GrapevineStore
import TestSupport
import Testing

@testable import Grapevine

@Suite("Settings, removed keys and offers of 0.4.0 open completely", .timeLimit(.minutes(5)))
struct ReleasedRecordsTests {
  private let copy: ReleasedCopy

  init() throws { copy = try ReleasedCopy() }

  private func file(_ name: String) -> String { copy.file("2a138f97/" + name) }

  private static func tuple(_ key: String, _ value: String?, _ version: String) throws -> StoredTuple {
    let version = try #require(TupleVersion(version))
    return StoredTuple(
      Tuple(key: Array(key.utf8), value: Array((value ?? "").utf8), version: version),
      isTombstone: value == nil)
  }

  @Test(
    "a store and its backup have the removed keys, the tombstone that was made anew, and a proven history")
  func removedKeys() throws {
    let tuples = [
      try Self.tuple("kept", "still there", "1763946626941.0@0b309ca771ec10b5"),
      try Self.tuple("revived", nil, "1763946626978.65535@ffffffffffffffff"),
    ]
    let pages = [
      RemovedKeysPage(number: 156, words: [0x9310_d49c_e6bb_e5c1, 0x019a_b369_7fa9_0000]),
      RemovedKeysPage(number: 218, words: [0x8aab_b0da_754f_7701, 0x019a_b369_7fa3_0000]),
    ]
    for loaded in [try copy.store("2a138f97/returned"), try TupleBackup.read(file("backup"))] {
      #expect(loaded.damage == nil && loaded.findings.damaged == 0)
      #expect(loaded.tuples == tuples)
      #expect(loaded.removedKeys == pages)
      #expect(loaded.history == .proven(at: 115_602_007_440_424_960, since: 0, doubt: 86_399_708))
    }
  }

  @Test("the tuples that were set aside are a backup")
  func dropped() throws {
    let loaded = try TupleBackup.read(file("returned/tuples.sqlite.dropped"))
    #expect(loaded.damage == nil && loaded.findings.damaged == 0)
    let tuples = [
      try Self.tuple("obsolete", "set aside", "1763946626935.0@0b309ca771ec10b5"),
      try Self.tuple("revived", "offered again", "1763946626930.0@0b309ca771ec10b5"),
    ]
    #expect(loaded.tuples == tuples)
  }

  @Test("a clean stop after a kill has its messages, and the time since the kill")
  func killedFor() throws {
    let loaded = try SnapshotDirectory(file("returned")).loadMessages()
    #expect(loaded.setAside == nil)
    let stored = try #require(loaded.stored)
    #expect(stored.isComplete && stored.killedFor == 727)
    #expect(stored.taken.origins == [TakenMessages.Origin(member: MemberID(0xe664_4952_e9b0_b79d), floor: 1)])
    #expect(stored.gone == [GoneMember(id: 0x519c_9357_eb6e_1133, since: 0x019a_b369_cc19)])
  }

  /// Starts an agent with the options of the one that wrote `returned`. Its control socket is `DIRECTORY.sock`.
  private func agent(_ directory: String, cluster: String = "Wäldchen", join: String? = nil) throws
    -> WatchedAgent
  {
    let options = [
      "--data", file(directory), "--cluster", cluster, "--keys", file("keys"), "--plaintext", "send-plain",
      "--tag", "role=db", "--tag", "zone=eu", "--tag", "rack=7",
    ]
    return try WatchedAgent(
      options + (join == nil ? ["--join-timeout", "1"] : []), join: join,
      control: copy.file(directory + ".sock"))
  }

  private func ask(_ directory: String, _ words: String...) throws -> String {
    try RunningProgram(words + ["--agent", copy.file(directory + ".sock")]).finish().output
  }

  private func stop(_ agent: WatchedAgent) {
    agent.signal(SIGTERM)
    let ended = agent.finish()
    #expect(ended.code == 0, "\(ended.error)")
  }

  @Test("an agent starts with the tags and the step to sealed traffic that an operator has set")
  func settings() throws {
    let agent = try agent("returned")
    try #require(agent.connects())
    let tags = try JSONReader.read(Array(try ask("returned", "tags", "--json").utf8)[...])["tags"]
    let fields: [String: JSONValue] = if case .object(let fields)? = tags { fields } else { [:] }
    #expect(fields.compactMapValues(\.text) == ["role": "cache", "rack": "7", "größe": "groß"])
    #expect(try ask("returned", "keys", "policy").hasSuffix("send-sealed\n"))
    stop(agent)
  }

  @Test("an agent of another cluster refuses the directory")
  func cluster() throws {
    let ended = try agent("returned", cluster: "Wiese").finish()
    #expect(ended.code != 0)
    #expect(ended.error.contains(/belongs to the cluster .Wäldchen./), "\(ended.error)")
  }

  @Test("the removed keys still remove the tuples that a member brings back")
  func staysRemoved() throws {
    try FileManager.default.createDirectory(
      atPath: file("old"), withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
    try FileManager.default.moveItem(
      atPath: file("returned/tuples.sqlite.dropped"), toPath: file("old/tuples.sqlite"))
    let returned = try agent("returned")
    try #require(returned.connects())
    let old = try agent("old", join: try returned.address())
    try #require(old.connects())
    for directory in ["old", "returned"] {
      #expect(
        try blockUntil { try ask(directory, "tuples", "list") == "kept\tstill there\n" }, "\(directory)")
    }
    for agent in [old, returned] { stop(agent) }
  }

  @Test("offers of agents, entities and jobs have the same keys and the same bytes")
  func offers() throws {
    let (cache, alone): (UInt64, UInt64) = (0x083f_86c1_c0e1_f97e, 0xc0e6_e48a_7b54_97b6)
    let expected: [(role: String, member: String, record: RoleRecord)] = [
      (
        "cache", "Amsel",
        RoleRecord(generation: 1, view: cache, agreed: cache, ceiling: 0x19ab_369e_21a0_0000)
      ),
      (
        "cache", "Grünfink",
        RoleRecord(generation: 1, view: cache, agreed: cache, ceiling: 0x19ab_369e_2190_0000)
      ),
      (
        "cache", "Dohle",
        RoleRecord(generation: 1, view: cache, agreed: cache, ceiling: 0x19ab_369e_2190_0000)
      ),
      (
        "entities/Room", "Pirol",
        RoleRecord(generation: 1, view: alone, agreed: alone, ceiling: 0x19ab_369d_f6a0_0000)
      ),
      (
        "jobs/nightly", "Pirol",
        RoleRecord(
          generation: 1, isLeaving: true, view: 1, ending: [KeyMark("nightly")], agreed: alone,
          ceiling: 0x19ab_369e_0350_0000)
      ),
    ]
    let tuples = try copy.store("2a138f97/offers").tuples.map(\.tuple)
    #expect(
      tuples.map(\.name) == expected.map { RoleRecords(role: $0.role).key(of: StableID(name: $0.member)) })
    for (tuple, offer) in zip(tuples, expected) {
      #expect(tuple.isEphemeral)
      #expect(try tuple.decoded(as: RoleRecord.self) == offer.record)
      #expect(try BinaryCoding.encode(offer.record) == tuple.value)
    }
  }

  @Test("each key has the same owner, and the same members follow it")
  func placement() throws {
    let placement = KeyPlacement(
      ["Amsel", "Grünfink", "Dohle"].map { KeyOwner(id: StableID(name: $0), run: MemberID(1)) })
    let lines = try String(contentsOfFile: file("placement"), encoding: .utf8).split(separator: "\n")
    #expect(lines.count == 12)
    for line in lines {
      let words = line.split(separator: "\t").map(String.init)
      let owners = words.dropFirst().map { StableID(name: $0) }
      #expect(placement.owners(of: words[0], count: 3).map(\.id) == owners)
      #expect(placement.owner(of: words[0])?.id == owners.first)
    }
  }
}
