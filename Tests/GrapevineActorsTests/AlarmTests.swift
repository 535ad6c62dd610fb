// Alarms and deletions of entities.

import Grapevine
import GrapevineStore
import TestSupport
import Testing

@testable import GrapevineActors

/// Its value is the millisecond of its alarm. Its key chooses what the handler does.
distributed actor Bell: AlarmEntity {
  typealias ActorSystem = GossipActorSystem

  private let key: String
  private let state: StoredState<Int64>
  private let log: Log

  init(_ key: String, _ state: StoredState<Int64>, _ log: Log, _ system: GossipActorSystem) {
    actorSystem = system
    (self.key, self.state, self.log) = (key, state, log)
  }

  distributed func set(_ time: AlarmTime?) async throws {
    try await state.update { ($0, $1) = (time?.milliseconds ?? 0, time) }
  }
  distributed func delete() async throws { try await state.delete() }

  func alarm() async throws {
    log.add(AlarmTime.now.milliseconds < state.value ? "early" : key)
    if key == "same" { try await set(state.alarm) }
    if key == "slow" { _ = await log.gets("renewed") }
    if key.hasPrefix("hanging") {
      guard log.entries.count(where: { $0 == key }) > 1 else { throw Plain() }
      _ = await log.gets("new")
    }
    guard key == "failing" || key == "again", log.entries.count(where: { $0 == key }) < 3 else { return }
    if key == "failing" { throw Plain() }
    try await set(.now + .milliseconds(10))
  }
}

extension GossipActorSystem {
  @discardableResult
  func bells(in store: any StateStore, _ log: Log) async throws -> Entities<Bell> {
    try await entities(Bell.self, as: "bells", storing: 0, in: store, rules: .patient) {
      Bell($0, $1, log, self)
    }
  }
}

@Suite(.timeLimit(.minutes(5)))
struct AlarmTests {
  private let store = MemoryStateStore()
  private let log = Log()

  private func row(_ name: String, of kind: String = "bells") -> StateRow? {
    store.row(at: StateKey(role: "entities/" + kind, name: name))
  }

  @Test(arguments: [false, true]) func `alarms ring after a restart of all hosts, and none before its time`(
    isFile: Bool
  ) async throws {
    let folder = try TemporaryDirectory()
    defer { folder.remove() }
    let store: any StateStore = isFile ? try SQLiteStateStore(path: folder.file("state")) : store
    // More than a page, at one time.
    let (old, keys) = (try await Pair.system(), [""] + (0..<600).map { "k\($0)" })
    let (bells, time) = (try await old.bells(in: store, log), AlarmTime.now + .seconds(3))
    try await withThrowingDiscardingTaskGroup { group in
      for key in keys { group.addTask { try await bells[key].set(time) } }
    }
    try await bells["tomorrow"].set(time + .seconds(86_400))
    await old.node.leave()
    let pair = try await Pair()
    for system in [pair.caller, pair.callee] { try await system.bells(in: store, log) }
    #expect(await eventually { Set(log.entries) == Set(keys) })
    await pair.leave()
  }

  @Test func `a handler that throws is reported and called again, and a handler can set the next alarm`()
    async throws
  {
    let system = try await Pair.system()
    let (bells, start) = (try await system.bells(in: store, log), ContinuousClock.now)
    for key in ["failing", "again"] { try await bells[key].set(.now) }
    #expect(
      await system.node.notices.first { $0.kind == .alarmFailed }?.description.contains("out of paper")
        == true)
    #expect(await eventually { row("failing")?.alarm == nil && row("again")?.alarm == nil })
    #expect(log.entries.count == 6 && start.duration(to: .now) >= .seconds(3))
    await system.node.leave()
  }

  @Test func `an alarm that a call sets while the handler runs rings again, also for the same time`()
    async throws
  {
    let system = try await Pair.system()
    let (bell, time) = (try await system.bells(in: store, log)["slow"], AlarmTime.now)
    try await bell.set(time)
    try #require(await log.gets("slow"))
    try await bell.set(time)
    log.add("renewed")
    #expect(await eventually { row("slow")?.alarm == nil })
    #expect(log.entries == ["slow", "renewed", "slow"])
    await system.node.leave()
  }

  @Test func `a handler that sets the time that rings ends the alarm, with a notice`() async throws {
    let system = try await Pair.system()
    try await system.bells(in: store, log)["same"].set(.now)
    #expect(await system.node.notices.first { $0.kind == .alarmCleared }?.name == "entities/bells/same")
    #expect(row("same")?.alarm == nil && log.entries == ["same"])
    await system.node.leave()
  }

  @Test func `handlers that hang in their retries leave room for a new alarm`() async throws {
    var limits = Pair.patient
    limits.callLimit = 40
    let system = try await Pair.system(limits: limits)
    let bells = try await system.bells(in: store, log)
    for index in 0..<6 { try await bells["hanging\(index)"].set(.now) }
    try #require(await eventually { log.entries.count >= 8 })
    try await bells["new"].set(.now + .seconds(1))
    #expect(await log.gets("new") && log.entries.firstIndex(of: "new") == 8)
    await system.node.leave()
  }

  @Test func `an alarm that another instance has set rings at a host with an outdated instance`() async throws
  {
    let system = try await Pair.system()
    try await system.bells(in: store, log)["a"].set(nil)
    let key = StateKey(role: "entities/bells", name: "a")
    let claim = try store.claim(key, as: Int64.self).claim
    _ = store.run(try StateContent(0, alarm: .now, initial: 0).request(claim: claim, for: store), at: key)
    #expect(await log.gets("a"))
    await system.node.leave()
  }

  @Test func `an alarm that nothing would ring is refused, and a deletion clears the alarm`() async throws {
    let system = try await Pair.system()
    await #expect(throws: ConfigurationError.self) { try await system.bells(in: InstanceStore(), log) }
    #expect(
      await failure { try await system.tallies(in: store)["a"].setAlarm() }?.description.contains(
        "AlarmEntity") == true)
    let bell = try await system.bells(in: store, log)["a"]
    try await bell.set(.now + .seconds(3_600))
    try await bell.delete()
    #expect(row("a")?.alarm == nil && row("a")?.value == nil)
    await system.node.leave()
  }

  @Test func `a deleted key and an unknown key leave no row, and an old instance cannot revive the key`()
    async throws
  {
    let (old, new) = (try await Pair.system(), try await Pair.system())
    let (stale, rooms) = (try await old.tallies(in: store)["a"], try await new.tallies(in: store))
    #expect(try await stale.post() == 1)
    #expect(try await [rooms["a"].delete(above: 1), rooms["a"].delete(above: 0)] == [false, true])
    #expect(try await [rooms["a"].read(), rooms["unknown"].confirm()] == [0, 0])
    for key in ["a", "unknown"] {
      try await rooms[key].close()
      #expect(await eventually { row(key, of: "rooms") == nil })
    }
    #expect(try await rooms["a"].read() == 0)
    await #expect(throws: StateError.refused) { try await stale.post() }
    #expect(try await rooms["a"].post() == 1)
    for system in [old, new] { await system.node.leave() }
  }

  @Test func `a sweep removes the empty rows of a crashed host, and leaves the claims of running instances`()
    async throws
  {
    let system = try await Pair.system()
    let (rooms, names) = (try await system.tallies(in: store), (0..<600).map { "k\($0)" })
    for name in names {
      _ = store.run(.claim(first: StateRow.drawClaim()), at: StateKey(role: "entities/rooms", name: name))
    }
    #expect(try await rooms["running"].read() == 0)
    try await EmptyRows(
      store: RoleStore(store, of: rooms.role, .patient), host: #require(system.entityKinds.host(of: "rooms"))
    ).sweep()
    #expect(names.allSatisfy { row($0, of: "rooms") == nil })
    #expect(try await rooms["running"].post() == 1)
    await system.node.leave()
  }
}
