// Entities that call each other while they move.

import Grapevine
import GrapevineActors
import TestSupport
import Testing

/// Passes a call along a list of keys.
distributed actor Relay {
  typealias ActorSystem = GossipActorSystem

  private let log: Log
  private var calls = 0

  init(_ system: GossipActorSystem, _ log: Log) { (actorSystem, self.log) = (system, log) }

  /// Waits for the entry "go", and returns the members of the instances on the way.
  distributed func hold(then path: [String]) async throws -> [MemberID] {
    log.add("held")
    _ = await log.gets("go")
    return try await pass(path)
  }

  distributed func pass(_ path: [String]) async throws -> [MemberID] {
    guard let next = path.first else { return [id.run] }
    return try await [id.run] + actorSystem.entities(Relay.self)[next].pass(Array(path.dropFirst()))
  }

  distributed func stop(then path: [String]) async throws -> [MemberID] {
    actorSystem.stopEntity(self)
    return try await pass(path)
  }

  distributed func pass(through plain: Relay, then path: [String]) async throws -> [MemberID] {
    log.add("held")
    _ = await log.gets("go")
    return try await plain.pass(path)
  }

  distributed func hold(thenGreet guest: String) async throws {
    log.add("held")
    _ = await log.gets("go")
    try await actorSystem.entities(Guest.self)[guest].greet()
  }

  /// Starts tasks whose calls to a key overlap, until the entry "done".
  distributed func keepCalling(_ key: String) {
    for _ in 0..<4 {
      Task { [actorSystem, log] in
        while !log.entries.contains("done") {
          try await actorSystem.entities(Relay.self)[key].awaitNextCall()
        }
      }
    }
  }

  /// Returns when a later call has arrived, or after a second.
  distributed func awaitNextCall() async throws {
    calls += 1
    let (own, end) = (calls, ContinuousClock.now + .seconds(1))
    log.add("called")
    while calls == own, ContinuousClock.now < end { try await Task.sleep(for: .milliseconds(5)) }
  }

  /// Starts the next call without waiting for it, and returns when that has arrived, or after a second.
  distributed func handOn(_ key: String) async throws {
    guard !log.entries.contains("done") else { return }
    Task { try await actorSystem.entities(Relay.self)[key].handOn(key) }
    try await awaitNextCall()
  }

  distributed func reference() -> Relay { self }
}

/// Calls the room when the first greeted instance stops, after the entry "go".
///
/// A call that has waited for a host's first takeover starts an instance, and is then repeated. That instance may become idle meanwhile.
distributed actor Guest: StoppingEntity {
  typealias ActorSystem = GossipActorSystem

  private let log: Log
  private var isGreeted = false

  init(_ system: GossipActorSystem, _ log: Log) { (actorSystem, self.log) = (system, log) }

  distributed func greet() { isGreeted = true }

  func entityWillStop() async {
    guard isGreeted, !log.entries.contains("stopping") else { return }
    log.add("stopping")
    _ = await log.gets("go")
    if (try? await actorSystem.entities(Relay.self)["room"].pass([])) != nil { log.add("told") }
  }
}

@Suite(.timeLimit(.minutes(5)))
struct EntityChainTests {
  private let log = Log()

  /// A host whose limits would end a stalled move only after the test.
  private func host(joining other: GossipActorSystem? = nil) async throws -> (
    GossipActorSystem, Entities<Relay>
  ) {
    var limits = Pair.patient
    limits.drainTimeout = .seconds(3_600)
    let system = try await Pair.system(joining: other, limits: limits)
    let rules = RoleRules(handoverTimeout: .seconds(3_600))
    return (system, try await system.entities(Relay.self, rules: rules) { [log] _, _ in Relay(system, log) })
  }

  /// Starts calls on the only host, and lets them go on once their keys have begun to move.
  private func move(
    byLeaving: Bool, calls paths: [[String]]
  ) async throws -> (routes: [[MemberID]], old: MemberID, new: MemberID) {
    let client = try await Pair.system()
    let (relays, (old, _)) = (try await client.entities(Relay.self), try await host(joining: client))
    let calls = paths.map { path in Task { try await relays[path[0]].hold(then: Array(path.dropFirst())) } }
    #expect(await log.gets("held", times: paths.count))
    let (new, _) = try await host(joining: client)
    #expect(await eventually { relays.role.placement.members.count == 2 })
    async let left: Void = byLeaving ? old.node.leave() : ()
    #expect(await eventually { relays.role.placement.members.count == (byLeaving ? 1 : 2) })
    log.add("go")
    var routes: [[MemberID]] = []
    for call in calls { routes.append(try await call.value) }
    await left
    for system in [old, new, client] { await system.node.leave() }
    return (routes, old.node.identity, new.node.identity)
  }

  @Test(arguments: [false, true]) func `a call that returns to a moving entity reaches its old instance`(
    byLeaving: Bool
  ) async throws {
    let (routes, old, _) = try await move(
      byLeaving: byLeaving, calls: (0..<20).map { ["a\($0)", "b\($0)", "a\($0)"] })
    #expect(routes.allSatisfy { $0.first == old && $0.last == old })
  }

  @Test(arguments: [false, true]) func `moving entities that call each other finish their calls`(
    byLeaving: Bool
  ) async throws {
    let paths = (0..<20).flatMap { [["a\($0)", "b\($0)"], ["b\($0)", "a\($0)"]] }
    let (routes, old, _) = try await move(byLeaving: byLeaving, calls: paths)
    #expect(routes.allSatisfy { $0.count == 2 && $0.first == old })
  }

  @Test func `hundreds of busy entities do not hold up the key that they call`() async throws {
    let (routes, old, new) = try await move(byLeaving: true, calls: (0..<400).map { ["user \($0)", "room"] })
    #expect(routes.allSatisfy { $0 == [old, new] })
  }

  @Test func `a cycle may lead through an actor that is no entity`() async throws {
    let (old, relays) = try await host()
    let client = try await Pair.system(joining: old)
    let plain = Relay(client, log)
    async let route = client.entities(Relay.self)["a"].pass(through: plain, then: ["a"])
    #expect(await log.gets("held"))
    async let left: Void = old.node.leave()
    #expect(await eventually { relays.role.placement.members.isEmpty })
    log.add("go")
    #expect(try await route == [client.node.identity, old.node.identity])
    await left
    withExtendedLifetime(plain) {}
    await client.node.leave()
  }

  @Test func `a call back to an entity that has stopped itself throws, and does not wait`() async throws {
    let (system, relays) = try await host()
    let error = await failure { try await relays["a"].stop(then: ["b", "a"]) }
    #expect(error?.detail.contains("may be waiting for this call") == true)
    #expect(try await relays["a"].pass(["b", "a"]).count == 3)
    await system.node.leave()
  }

  @Test func `an entity's reference to itself follows its key, and a watch ends with the instance`()
    async throws
  {
    let (old, _) = try await host()
    let client = try await Pair.system(joining: old)
    let reference = try await client.entities(Relay.self)["a"].reference()
    let watch = Task { try await client.waitForTermination(of: reference.id) }
    let (new, _) = try await host(joining: client)
    await old.node.leave()
    _ = try await watch.value
    #expect(try await reference.pass([]) == [new.node.identity])
    #expect(try await Set([reference, reference.reference(), client.entities(Relay.self)["a"]]).count == 1)
    for system in [new, client] { await system.node.leave() }
  }

  @Test func `a key ends the watches of its instances, and cannot be watched itself`() async throws {
    let (system, _) = try await host()
    let client = try await Pair.system(joining: system)
    let (relays, guardian) = (try await client.entities(Relay.self), Guardian(client, log: log))
    for key in ["a", "b"] { try await guardian.watch(relays[key].reference()) }
    #expect(await eventually { await client.statistics.outgoing.pending == 2 })
    try await guardian.unwatch(relays["a"])
    #expect(await eventually { await client.statistics.outgoing.pending == 1 })
    try await guardian.watch(relays["c"])
    #expect(await client.node.notices.first { $0.kind == .keyNotWatched }?.name == "Relay")
    await system.node.leave()
    #expect(await eventually { log.entries.count == 1 && log.entries[0].hasPrefix("Relay/b") })
    withExtendedLifetime(guardian) {}
    await client.node.leave()
  }

  @Test func `tasks that outlive their call do not keep an entity from ending`() async throws {
    let (system, relays) = try await host()
    try await relays["a"].keepCalling("a")
    #expect(await log.gets("called", times: 8))
    await relays.role.withdraw()
    #expect(await eventually { await system.statistics.entities == 0 })
    log.add("done")
    await system.node.leave()
  }

  @Test func `calls that each start the next one do not keep an entity from ending`() async throws {
    let (system, relays) = try await host()
    try await relays["a"].handOn("a")
    await relays.role.withdraw()
    #expect(await eventually { await system.statistics.entities == 0 })
    log.add("done")
    await system.node.leave()
  }

  @Test func `an idle entity's stop may call a moving entity whose call waits for that stop`() async throws {
    let (old, relays) = try await host()
    let client = try await Pair.system(joining: old)
    let guests = try await client.entities(Guest.self, idleAfter: .milliseconds(4)) { [log] _, _ in
      Guest(client, log)
    }
    try await guests["ann"].greet()
    #expect(await log.gets("stopping"))
    async let call: Void = client.entities(Relay.self)["room"].hold(thenGreet: "ann")
    #expect(await log.gets("held"))
    async let left: Void = old.node.leave()
    #expect(await eventually { relays.role.placement.members.isEmpty })
    log.add("go")
    try await call
    #expect(log.entries.contains("told"))
    await left
    await client.node.leave()
  }

  @Test func `a start may call a moving entity whose call has come to wait for that start`() async throws {
    let (old, relays) = try await host()
    let client = try await Pair.system(joining: old)
    let users = try await client.entities(Relay.self, as: "users") { [log] _, _ in
      log.add("starting")
      _ = await log.gets("go")
      _ = try await client.entities(Relay.self)["room"].pass([])
      return Relay(client, log)
    }
    async let first = users["ann"].pass([])
    async let second = client.entities(Relay.self)["room"].pass(through: users["ann"], then: [])
    #expect(await log.gets("starting"))
    #expect(await log.gets("held"))
    async let left: Void = old.node.leave()
    #expect(await eventually { relays.role.placement.members.isEmpty })
    log.add("go")
    #expect(try await first + second == [client.node.identity, client.node.identity])
    await left
    await client.node.leave()
  }

  @Test func `cycles of calls finish while their entities keep becoming idle`() async throws {
    let system = try await Pair.system()
    let relays = try await system.entities(Relay.self, idleAfter: .milliseconds(4)) { [log] _, _ in
      Relay(system, log)
    }
    try await withThrowingDiscardingTaskGroup { group in
      for task in 0..<100 {
        group.addTask {
          for round in 0..<20 {
            #expect(try await relays["a\(task)"].pass(["b\(task)", "a\(task)"]).count == 3)
            try await Task.sleep(for: .milliseconds(4 + round % 5))
          }
        }
      }
    }
    await system.node.leave()
  }

  @Test func `a start that fails has not run the call, and says why`() async throws {
    let system = try await Pair.system()
    let earlier = Relay(system, log)
    let relays = try await system.entities(Relay.self) { key, _ in
      if key == "earlier" { earlier } else { throw Plain() }
    }
    for (key, text) in [("earlier", "first actor of its type"), ("other", "could not start: out of paper")] {
      let (relay, error) = (try relays[key], await failure { try await relays[key].pass([]) })
      #expect(error?.didNotRun(on: relay) == true && error?.description.contains(text) == true)
    }
    await system.node.leave()
  }
}
