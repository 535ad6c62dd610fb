// Alarms that follow their values.

import TestSupport
import Testing

@testable import Grapevine
@testable import GrapevineActors

struct Letters: AlarmValue {
  var times: [String: AlarmTime] = [:]
  var dueAt: AlarmTime? { times["moving"] == nil ? times.values.min() : .now + .milliseconds(100) }
}

/// Sends one letter for each ring. The letter's name chooses what else the handler does.
distributed actor Postman: AlarmEntity {
  typealias ActorSystem = GossipActorSystem

  private let state: StoredState<Letters>
  private let log: Log

  init(_ state: StoredState<Letters>, _ log: Log, _ system: GossipActorSystem) {
    actorSystem = system
    (self.state, self.log) = (state, log)
  }

  /// Adds the letters that are not waiting yet.
  distributed func add(_ names: [String], at time: AlarmTime) async throws {
    try await state.update { for name in names { $0.times[name] = $0.times[name] ?? time } }
  }
  distributed func setAlarm() async throws { try await state.update { $1 = .now } }
  distributed func storedAlarm() -> AlarmTime? { state.alarm }

  func alarm() async throws {
    let (name, time) = try #require(state.value.times.min { $0.value < $1.value })
    log.add(.now < time ? "early" : name)
    if name.hasPrefix("slow") { _ = await log.gets("go") }
    try await state.update { if !name.hasSuffix("forgotten") { $0.times[name] = nil } }
    if name == "failing" { throw Plain() }
  }
}

@Suite(.timeLimit(.minutes(5)))
struct AlarmValueTests {
  private let store = MemoryStateStore()
  private let log = Log()
  private let key = StateKey(role: "entities/post", name: "a")
  private let tomorrow = AlarmTime.now + .seconds(86_400)

  private func withPostman(adopts: Bool = false, _ body: (Postman, GossipActorSystem) async throws -> Void)
    async throws
  {
    let system = try await Pair.system()
    let all = try await system.entities(
      Postman.self, as: "post", storing: Letters(), in: store, rules: .patient
    ) { _, state in
      if adopts, let alarm = state.alarm { try await state.update { $0.times["adopted"] = alarm } }
      return Postman(state, log, system)
    }
    try await body(all["a"], system)
    await system.node.leave()
  }

  private func saveAsOlderHost(_ letters: Letters, alarm: AlarmTime?) throws {
    let claim = try store.claim(key, as: Letters.self).claim
    _ = store.run(
      .save(StateRow(claim: claim, value: try store.encode(letters), alarm: alarm), keepsAlarm: false),
      at: key)
  }

  /// A ring for each pass over the store would take over a minute.
  @Test func `letters of one time are all sent once, without a wait for the next pass`() async throws {
    try await withPostman { postman, _ in
      let names = (0..<300).map { "\($0)" }
      try await postman.add(["later"], at: tomorrow)
      try await postman.add(names, at: .now + .milliseconds(300))
      #expect(await eventually { store.row(at: key)?.alarm == tomorrow })
      #expect(log.entries.sorted() == names.sorted())
    }
  }

  @Test func `calls during a ring cause no second ring`() async throws {
    try await withPostman { postman, system in
      try await postman.add(["slow"], at: .now)
      try #require(await log.gets("slow"))
      try await postman.add(["slow", "later"], at: tomorrow)
      log.add("go")
      #expect(await eventually { await system.statistics.dueAlarms == 0 })
      #expect(log.entries == ["slow", "go"] && store.row(at: key)?.alarm == tomorrow)
    }
  }

  @Test func `a batch rings once in its interval`() async throws {
    try await withPostman { postman, _ in
      let start = ContinuousClock.now
      let hasRung = try await eventually {
        try await postman.add(["batch"], at: .now + .seconds(1))
        return log.entries.count >= 3
      }
      #expect(hasRung && Set(log.entries) == ["batch"] && start.duration(to: .now) >= .seconds(3))
    }
  }

  @Test func `a handler that changes nothing backs off and shows, also when a call has changed the value`()
    async throws
  {
    try await withPostman { postman, system in
      try await postman.add(["slow, forgotten"], at: .now + .seconds(-100))
      try #require(await log.gets("slow, forgotten"))
      try await postman.add(["later"], at: tomorrow)
      let start = ContinuousClock.now
      log.add("go")
      #expect(await log.gets("slow, forgotten", times: 3) && start.duration(to: .now) >= .seconds(3))
      #expect(
        await system.node.notices.first { $0.kind == .alarmFailed }?.description.contains("without changing")
          == true)
      let statistics = await system.statistics
      #expect(statistics.dueAlarms == 1 && statistics.oldestAlarmAge >= .seconds(103))
      #expect(await system.node.metrics.prometheus.contains("\ngrapevine_actors_due_alarms 1\n"))
    }
  }

  @Test func `a dueAt that keeps moving is reported, and gets the backoff of a failure`() async throws {
    try await withPostman { postman, system in
      var notices = system.node.notices.filter { $0.kind == .alarmFailed && $0.amount != nil }
        .makeAsyncIterator()
      try await postman.add(["moving"], at: .now)
      let first = try #require(await notices.next())
      let saved = store.row(at: key)?.alarm
      let second = try #require(await notices.next())
      #expect("\(first)".contains("dueAt has moved") && first.amount ?? .zero < second.amount ?? .zero)
      #expect(store.row(at: key)?.alarm == saved && log.entries.isEmpty)
    }
  }

  @Test func `the notice promises no retry when the failed handler has moved the alarm`() async throws {
    try await withPostman { postman, system in
      try await postman.add(["failing"], at: .now)
      #expect(
        await system.node.notices.first { $0.kind == .alarmFailed }?.description.contains("not retried")
          == true)
    }
  }

  @Test func `a start saves the time that an older host has omitted`() async throws {
    try saveAsOlderHost(Letters(times: ["old": .now]), alarm: nil)
    try await withPostman { postman, _ in
      _ = try await postman.storedAlarm()
      #expect(await log.gets("old"))
    }
  }

  @Test(arguments: [false, true])
  func `a stored alarm that the value lacks is corrected with a notice, unless the start adopts it`(
    adopts: Bool
  ) async throws {
    try saveAsOlderHost(Letters(times: ["later": tomorrow]), alarm: .now)
    try await withPostman(adopts: adopts) { _, system in
      #expect(await eventually { store.row(at: key)?.alarm == tomorrow })
      #expect(log.entries == (adopts ? ["adopted"] : []))
      if !adopts { #expect(await system.node.notices.contains { $0.kind == .alarmCorrected }) }
    }
  }

  @Test func `an alarm from an update, and a value without a handler, are refused`() async throws {
    try await withPostman { postman, system in
      #expect(
        await failure { try await postman.setAlarm() }?.description.contains("follows its dueAt") == true)
      await #expect(throws: ConfigurationError.self) {
        try await system.entities(Tally.self, as: "plain", storing: Letters(), in: store) { _, _ in
          throw Plain()
        }
      }
      struct Office: StoredValue { var letters: Letters? }
      await #expect(throws: ConfigurationError.self) {
        try await system.entities(Postman.self, as: "nested", storing: Office(), in: store) { _, _ in
          throw Plain()
        }
      }
      await #expect(throws: ConfigurationError.self) {
        try await system.node.runAsOwner(of: "job", storing: [Letters](), in: store) { _ in }
      }
    }
  }

  @Test func `a rebuilt set is no change, and another element or field is`() {
    func content(_ sets: [String: Set<Int>]) -> StateContent<[String: Set<Int>]> {
      StateContent(sets, initial: [:])
    }
    let first = content(["a": Set(0..<50), "b": []])
    #expect(first.hasValue(of: content(["a": Set(0..<900).subtracting(50..<900), "b": []])))
    #expect(
      !first.hasValue(of: content(["a": Set(1...50), "b": []]))
        && !first.hasValue(of: content(["a": [], "b": Set(0..<50)])))
  }

  @Test func `a container is due with its earliest element, and an initial value is never due`() {
    let (early, late) = (Letters(times: ["a": .now]), Letters(times: ["a": tomorrow]))
    #expect(
      StateContent<[String: [Letters?]]>(["a": [nil, late, early], "b": []], initial: [:]).dueAt
        == early.dueAt)
    #expect(StateContent<Letters?>(.some(nil), alarm: .now, initial: nil).dueAt == nil)
    #expect(StateContent(nil, initial: early).dueAt == nil)
  }
}
