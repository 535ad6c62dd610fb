// Entities whose start, calls or stop take long, and work that lives with an instance.

import Grapevine
import TestSupport
import Testing

@testable import GrapevineActors

/// Does what its key says.
distributed actor Sleeper: StoppingEntity, RunningEntity {
  typealias ActorSystem = GossipActorSystem

  private let (key, log): (String, Log)

  init(_ key: String, _ log: Log, _ system: GossipActorSystem) async throws {
    actorSystem = system
    (self.key, self.log) = (key, log)
    if key == "slow start", !log.entries.contains("start begins") { await log.hang("start") }
    if key == "stubborn start", !log.entries.contains("start begins") {
      log.add("start begins")
      _ = await Task { await log.gets("done") }.value
    }
    try Task.checkCancellation()
    log.add("started \(key)")
  }

  distributed func ping() {}
  distributed func close() { actorSystem.stopEntity(self) }
  distributed func hang() async { await log.hang("call") }

  func run() async throws {
    guard key.hasPrefix("timer") else { return }
    if key == "timer that fails", !log.entries.contains("failed") {
      log.add("failed")
      throw Plain()
    }
    await log.hang("run")
  }

  func entityWillStop() async {
    if key == "slow stop", !log.entries.contains("stop begins") { await log.hang("stop") }
    if key == "stubborn stop" { _ = await Task { [log] in await log.gets("done") }.value }
    log.add("stopped \(key)")
  }
}

extension Log {
  /// Waits until the task is cancelled.
  fileprivate func hang(_ name: String) async {
    add("\(name) begins")
    try? await Task.sleep(for: .seconds(3_600))
    add("\(name) is cancelled")
  }
}

@Suite(.timeLimit(.minutes(5)))
struct EntityDelayTests {
  private let log = Log()
  private let brief = RoleRules(handoverTimeout: .milliseconds(200))

  private func host(on system: GossipActorSystem, _ rules: RoleRules, idleAfter: Duration? = nil) async throws
    -> Entities<Sleeper>
  {
    try await system.entities(Sleeper.self, idleAfter: idleAfter, rules: rules) { [log] key, _ in
      try await Sleeper(key, log, system)
    }
  }

  private func name(in kind: Notice.Kind, of system: GossipActorSystem) async -> String? {
    await system.node.notices.first { $0.kind == kind }?.name
  }

  @Test func `a start is cancelled at its limit, and the call that waits starts the entity again`()
    async throws
  {
    let system = try await Pair.system()
    try await host(on: system, RoleRules(startTimeout: .milliseconds(200)))["slow start"].ping()
    #expect(log.entries.starts(with: ["start begins", "start is cancelled"]))
    #expect(await name(in: .startTimedOut, of: system) == "Sleeper/slow start")
    await system.node.leave()
  }

  @Test func `a start that ignores its cancellation is left behind`() async throws {
    let system = try await Pair.system()
    try await host(on: system, RoleRules(startTimeout: .milliseconds(200)))["stubborn start"].ping()
    #expect(
      await system.node.notices.first { $0.kind == .startTimedOut }?.description.contains("200 ms") == true)
    log.add("done")
    await system.node.leave()
  }

  @Test func `the next instance on the same host waits for a call only until the timeout`() async throws {
    let system = try await Pair.system()
    let sleeper = try await host(on: system, brief)["a"]
    let call = Task { try await sleeper.hang() }
    #expect(await log.gets("call begins"))
    try await sleeper.close()
    try await sleeper.ping()
    call.cancel()
    #expect(await log.gets("stopped a"))
    try await sleeper.ping()
    #expect(log.entries.count { $0 == "started a" } == 2)
    await system.node.leave()
  }

  @Test func `run starts again after an error, in the same instance`() async throws {
    let system = try await Pair.system()
    try await host(on: system, .patient)["timer that fails"].ping()
    #expect(await log.gets("run begins") && log.entries.count { $0.hasPrefix("started") } == 1)
    #expect(await name(in: .runFailed, of: system) == "Sleeper/timer that fails")
    await system.node.leave()
  }

  @Test func `without a limit a slow start is reported, and callers that gave up free their places`()
    async throws
  {
    var limits = Pair.patient
    limits.callLimit = 4
    let system = try await Pair.system(limits: limits)
    let sleepers = try await host(on: system, brief)
    for _ in 0..<12 {
      let error = await failure {
        try await GossipActorSystem.withCallTimeout(.milliseconds(20)) {
          try await sleepers["slow start"].ping()
        }
      }
      #expect(error?.reason == .timedOut)
      #expect(await eventually { await system.statistics.incoming.pending == 0 })
    }
    try await sleepers["other"].ping()
    #expect(await name(in: .slowStart, of: system) == "Sleeper/slow start")
    #expect(!log.entries.contains("start is cancelled"))
    await system.node.leave()
  }

  @Test(arguments: ["slow stop", "stubborn stop"])
  func `a stop that hangs is cancelled and reported, and its key works again`(key: String) async throws {
    let system = try await Pair.system()
    let sleeper = try await host(on: system, brief)[key]
    try await sleeper.close()
    try await sleeper.ping()
    #expect(await name(in: .slowStop, of: system) == "Sleeper/\(key)")
    #expect(
      await key == "slow stop" ? log.gets("stop is cancelled") : !log.entries.contains("stopped \(key)"))
    log.add("done")
    // The end of the old instance does not remove the new one.
    #expect(await log.gets("stopped \(key)"))
    try await sleeper.ping()
    #expect(log.entries.count { $0 == "started \(key)" } == 2)
    await system.node.leave()
  }

  @Test func `a call that outlasts a move is reported, and continues`() async throws {
    let system = try await Pair.system()
    let sleepers = try await host(on: system, brief)
    let call = Task { try await sleepers["a"].hang() }
    #expect(await log.gets("call begins"))
    await sleepers.role.withdraw()
    #expect(await name(in: .callOutlastsStop, of: system) == "Sleeper/a")
    #expect(!log.entries.contains("call is cancelled"))
    call.cancel()
    #expect(await log.gets("stopped a"))
    await system.node.leave()
  }

  @Test func `run does not keep an idle instance alive, and ends before it stops`() async throws {
    let system = try await Pair.system()
    try await host(on: system, .patient, idleAfter: .milliseconds(200))["timer"].ping()
    #expect(await log.gets("stopped timer"))
    #expect(log.entries == ["started timer", "run begins", "run is cancelled", "stopped timer"])
    await system.node.leave()
  }

  @Test func `entities may be declared before the node runs`() async throws {
    let node = try await GossipNode(on: MemoryNetwork())
    let sleepers = try await host(on: GossipActorSystem(node, configuration: Pair.patient), .patient)
    async let running: Void = node.run()
    try await sleepers["a"].ping()
    await node.leave()
    try await running
  }

  @Test func `a crash cancels the work of an entity, and does not call entityWillStop`() async throws {
    try await withTestCluster(probeInterval: .seconds(1)) { cluster in
      let node = try await cluster.start("host")
      let system = try await GossipActorSystem(node, configuration: Pair.patient)
      try await host(on: system, .patient)["timer"].ping()
      #expect(await log.gets("run begins"))
      await cluster.crash(node)
      #expect(await eventually { system.entityKinds.entityCount == 0 })
      #expect(log.entries == ["started timer", "run begins", "run is cancelled"])
    }
  }

  @Test func `a call to an entity before the join and after leave names the remedy`() async throws {
    var configuration = Pair.patient
    configuration.callTimeout = .milliseconds(50)
    let node = try await GossipNode(on: MemoryNetwork())
    let sleepers = try await host(on: GossipActorSystem(node, configuration: configuration), .patient)
    #expect(await failure { try await sleepers["a"].ping() }?.reason == .notConnected)
    await node.leave()
    #expect(await failure { try await sleepers["a"].ping() }?.reason == .notConnected)
  }

  @Test func `a host that is cut off cancels its calls, its work and its stops`()
    async throws
  {
    let network = MemoryNetwork()
    let (first, second) = (try await GossipNode(on: network), try await GossipNode(on: network))
    try await first.join()
    try await second.join(endpoints: [first.localEndpoint])
    var (systems, rules) = ([GossipActorSystem](), RoleRules.patient)
    rules.leastMembers = 2
    var hosts: [Entities<Sleeper>] = []
    for node in [first, second] {
      systems.append(try await GossipActorSystem(node, configuration: Pair.patient))
      hosts.append(try await host(on: systems[systems.count - 1], rules))
    }
    try await hosts[0]["timer"].ping()
    try await hosts[0]["slow stop"].ping()
    let sleepers = hosts[hosts[0].role.owner(of: "a")?.run == first.identity ? 0 : 1]
    let call = Task { try await sleepers["a"].hang() }
    #expect(await log.gets("call begins"))
    network.partition([second.localEndpoint])
    for name in ["call", "run", "stop"] { #expect(await log.gets("\(name) is cancelled")) }
    try await call.value
    #expect(await name(in: .hostsUnreachable, of: systems[0]) == "entities/Sleeper")
    network.heal()
    #expect(await eventually { (try? await sleepers["a"].ping()) != nil })
    for node in [first, second] { await node.leave() }
  }
}
