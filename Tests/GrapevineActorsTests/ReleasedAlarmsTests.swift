// The alarms, deleted keys and rows that the libraries from 0.6.0 on wrote, in Tests/Released.

import Foundation
import GrapevineActors
import GrapevinePostgres
import GrapevineStore
import TestSupport
import Testing

@testable import Grapevine

/// As in Tests/Released/Alarms.swift.
struct ReleasedNote: Codable, Equatable {
  var text = ""
  var due: AlarmTime?
}

distributed actor ReleasedReminder: AlarmEntity {
  typealias ActorSystem = GossipActorSystem
  private let state: StoredState<ReleasedNote>
  private let ring: @Sendable () -> Void

  init(_ state: StoredState<ReleasedNote>, actorSystem: ActorSystem, ring: @escaping @Sendable () -> Void) {
    (self.state, self.ring) = (state, ring)
    self.actorSystem = actorSystem
  }

  distributed func read() -> ReleasedNote { state.value }
  distributed func nextAlarm() -> AlarmTime? { state.alarm }
  func alarm() { ring() }
}

/// As in Tests/Released/Alarms.swift.
struct ReleasedLetters: AlarmValue {
  var times: [AlarmTime] = []
  var dueAt: AlarmTime? { times.min() }
}

distributed actor ReleasedOutbox: AlarmEntity {
  typealias ActorSystem = GossipActorSystem
  private let state: StoredState<ReleasedLetters>
  private let ring: @Sendable () -> Void

  init(_ state: StoredState<ReleasedLetters>, actorSystem: ActorSystem, ring: @escaping @Sendable () -> Void)
  {
    (self.state, self.ring) = (state, ring)
    self.actorSystem = actorSystem
  }

  distributed func read() -> [AlarmTime] { state.value.times }
  distributed func nextAlarm() -> AlarmTime? { state.alarm }

  func alarm() async throws {
    try await state.update { letters in letters.times.removeAll { $0 < AlarmTime.now } }
    ring()
  }
}

@Suite("Released alarms and tables open completely", .timeLimit(.minutes(5)))
struct ReleasedAlarmsTests {
  private static let commits: [String] = ["5f673166", "d53d2a3e", "bedf0b7a", "733b0f04"]

  /// The claim of the deleted key in each store.
  private static let deletedClaims: [String: Int64] = [
    "5f673166/alarms.sqlite": 3_381_805_735_540_794_452, "5f673166/alarms.sql": 3_532_196_869_654_568_654,
    "d53d2a3e/alarms.sqlite": 1_787_135_663_176_723_940, "d53d2a3e/alarms.sql": 827_382_466_693_867_895,
    "bedf0b7a/alarms.sqlite": 3_214_154_057_506_002_604, "bedf0b7a/alarms.sql": 586_061_882_047_057_066,
    "733b0f04/alarms.sqlite": 2_675_899_026_349_959_174, "733b0f04/alarms.sql": 424_771_994_251_511_355,
  ]

  private func read(_ name: String) throws -> Data {
    try Data(contentsOf: Repository.root.appending(path: "Tests/Released/" + name))
  }

  private func check(_ store: some RowStore, from name: String) async throws {
    let deletedClaim: Int64 = try #require(Self.deletedClaims[name])
    let empty = try await store.run(.listEmpty, at: StateKey(role: "entities/reminders", name: ""))
    #expect(empty.map(\.name) == ["deleted"] && empty.map(\.claim) == [deletedClaim])
    let (system, rung) = (try await Pair.system(), Log())
    let reminders = try await system.entities(
      ReleasedReminder.self, as: "reminders", storing: ReleasedNote(), in: store, rules: .patient
    ) { key, state in
      ReleasedReminder(state, actorSystem: system) { rung.add(key) }
    }
    #expect(await rung.gets("due"))
    let later = AlarmTime(secondsSince1970: 4_102_444_800.125)
    for (key, note) in [
      "später": ReleasedNote(text: "größe", due: later), "never": ReleasedNote(text: "größe"),
      "deleted": ReleasedNote(),
    ] {
      #expect(try await reminders[key].read() == note)
      #expect(try await reminders[key].nextAlarm() == note.due)
    }
    #expect(Set(rung.entries) == ["due"])
    // 0.6.0 has no `AlarmValue`.
    if !name.hasPrefix("5f673166") { try await checkAlarmValues(in: store, at: system) }
    await system.node.leave()
  }

  private func checkAlarmValues(in store: some RowStore, at system: GossipActorSystem) async throws {
    let rung: Log = Log()
    let outboxes: Entities<ReleasedOutbox> = try await system.entities(
      ReleasedOutbox.self, as: "outboxes", storing: ReleasedLetters(), in: store, rules: .patient
    ) { key, state in
      ReleasedOutbox(state, actorSystem: system) { rung.add(key) }
    }
    #expect(await rung.gets("due"))
    let remaining: [String: [Double]] = ["due": [4e9], "später": [5e9, 4_102_444_800.125], "never": []]
    for (key, seconds) in remaining {
      let times: [AlarmTime] = seconds.map { AlarmTime(secondsSince1970: $0) }
      #expect(try await outboxes[key].read() == times)
      #expect(try await outboxes[key].nextAlarm() == times.last)
    }
    #expect(Set(rung.entries) == ["due"])
  }

  @Test(arguments: commits)
  func `in a file, a due alarm rings, a later one stays, and a deleted key is empty`(commit: String)
    async throws
  {
    let folder = try TemporaryDirectory()
    defer { folder.remove() }
    let path = try folder.write(Array(read(commit + "/alarms.sqlite")), to: "states")
    try await check(SQLiteStateStore(path: path), from: commit + "/alarms.sqlite")
  }

  #if os(Linux)
    @Test(
      .enabled(if: PostgresServer.isUnpacked, "PostgreSQL is not unpacked: make test-tools"),
      arguments: commits)
    func `in a table, a due alarm rings, a later one stays, and a deleted key is empty`(commit: String)
      async throws
    {
      let server = try PostgresServer()
      defer { server.stop() }
      try server.query(String(decoding: read(commit + "/alarms.sql"), as: UTF8.self))
      try await check(PostgresStateStore(server.address), from: commit + "/alarms.sql")
    }
  #endif

  @Test(arguments: commits)
  func `a store of the user keeps its identity, and offers that ask for it have the same bytes`(
    commit: String
  )
    async throws
  {
    let lines = String(decoding: try read(commit + "/own-store"), as: UTF8.self).split(separator: "\n").map {
      $0.split(separator: "\t").map(String.init)
    }
    let store = FaultyStateStore()
    for row in lines where row[1] == "stores" {
      let (key, text) = (
        StateKey(role: row[1], name: row[2]), try JSONDecoder().decode(String.self, from: Data(row[3].utf8))
      )
      #expect(try store.rows.save(text, at: key, claim: store.rows.claim(key, as: String.self).claim))
    }
    let system = try await Pair.system()
    let identity = try await RoleStore(store, of: system.node.role("entities/books"), .patient).identify()
    await system.node.leave()
    let bytes = try lines.suffix(2).map { Array(try #require(Data(base64Encoded: $0[1]))) }
    let offers = try bytes.map { try BinaryCoding.decode(RoleRecord.self, from: $0) }
    #expect(offers[0].asks == 1 && offers[1].answers == 1 && offers.allSatisfy { $0.store == identity })
    #expect(try offers.map { try BinaryCoding.encode($0) } == bytes)
  }
}
