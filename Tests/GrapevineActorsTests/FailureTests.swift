import Foundation
import Grapevine
import GrapevineActors
import Synchronization
import TestSupport
import Testing

@Suite("Calls that fail", .timeLimit(.minutes(5)))
struct FailureTests {
  @Test("cancelling the caller cancels the callee's task")
  func cancellation() async throws {
    try await Pair().withService { service, log throws in
      let call = Task { try await service.hang() }
      #expect(await log.gets("started"))
      call.cancel()
      await #expect(throws: CancellationError.self) { try await call.value }
      #expect(await log.gets("cancelled"))
    }
  }

  @Test("a call of a cancelled task is not sent")
  func cancelledBefore() async throws {
    let pair = try await Pair()
    try await pair.withService { service, _ throws in
      let call = Task {
        withUnsafeCurrentTask { $0?.cancel() }
        try await service.add(1)
      }
      await #expect(throws: CancellationError.self) { try await call.value }
      #expect(await pair.caller.statistics.bytesSent == 0)
    }
  }

  @Test("a call throws at its timeout, and the callee's task is cancelled")
  func timeout() async throws {
    let pair = try await Pair()
    try await pair.withService { service, log throws in
      // On a busy machine a call may time out before it has started.
      for seconds in [0.2, 2, 20] where !log.entries.contains("started") {
        let error = await failure {
          try await GossipActorSystem.withCallTimeout(.seconds(seconds)) { try await service.hang() }
        }
        #expect(error?.reason == .timedOut)
      }
      #expect(await log.gets("cancelled"))
      #expect(await eventually { await pair.callee.statistics.incoming.pending == 0 })
    }
  }

  @Test("each timeout ends its own call, and no other")
  func manyTimeouts() async throws {
    let pair = try await Pair()
    try await pair.withService { service, log throws in
      let patient = (0..<3).map { _ in Task { await failure { try await service.hang() } } }
      for _ in 0..<5 {
        let error = await failure {
          try await GossipActorSystem.withCallTimeout(.milliseconds(50)) { try await service.hang() }
        }
        #expect(error?.reason == .timedOut)
      }
      #expect(await eventually { await pair.caller.statistics.outgoing.pending == 3 })
      await pair.caller.node.leave()
      for call in patient { #expect(await call.value?.reason == .notConnected) }
    }
  }

  @Test("a pending call throws when the callee's member leaves, and later calls do not run")
  func leaving() async throws {
    let pair = try await Pair()
    try await pair.withService { service, log throws in
      let call = Task { await failure { try await service.hang() } }
      #expect(await log.gets("started"))
      await pair.callee.node.leave()
      let (pending, later) = (await call.value, await failure { try await service.add(1) })
      #expect(pending?.reason == .memberGone && pending?.mayHaveRun == true)
      #expect(later?.reason == .memberGone && later?.mayHaveRun == false)
      #expect(await log.gets("cancelled"))
    }
  }

  @Test("a pending call throws when the caller's own node leaves, and the callee's task is cancelled")
  func callerLeaves() async throws {
    let pair = try await Pair()
    try await pair.withService { service, log throws in
      let call = Task { await failure { try await service.hang() } }
      #expect(await log.gets("started"))
      await pair.caller.node.leave()
      #expect(await call.value?.reason == .notConnected)
      #expect(await failure { try await service.add(1) }?.reason == .notConnected)
      #expect(await log.gets("cancelled"))
    }
  }

  @Test("when a member fails, its calls throw, its watchers are notified and its actors are no longer listed")
  func crash() async throws {
    let (tap, log) = (Tap(), Log())
    let callee = try await Pair.system { $0.layer = tap }
    let caller = try await Pair.system(joining: callee, isQuick: true)
    try await callee.publish(Service(callee, log: log), as: "service")
    let service = try #require(await caller.actors(Service.self, as: "service").first { _ in true })
    let call = Task { await failure { try await service.hang() } }
    let watch = Task { try await caller.waitForTermination(of: service.id) }
    #expect(await log.gets("started"))
    tap.isSilent.store(true, ordering: .relaxed)
    #expect(await call.value?.reason == .memberGone)
    #expect(try await watch.value == .memberGone)
    #expect(await eventually { await caller.lookUp(Service.self, as: "service").isEmpty })
    await caller.node.leave()
    await callee.node.leave()
  }

  @Test func `a call that is not confirmed names that limit, and not its own timeout`() async throws {
    let tap = Tap()
    let callee = try await Pair.system { $0.layer = tap }
    let caller = try await Pair.system(joining: callee) { $0.core.direct?.patience = .milliseconds(300) }
    let service = try Service.resolve(id: Service(callee).id, using: caller)
    tap.isSilent.store(true, ordering: .relaxed)
    let error = try #require(await failure { try await service.add(1) })
    #expect(error.reason == .timedOut && error.mayHaveRun)
    #expect(error.description.contains("direct.patience") && !error.description.contains("raise the timeout"))
    tap.isSilent.store(false, ordering: .relaxed)
    for system in [caller, callee] { await system.node.leave() }
  }

  @Test func `a caller that was wrongly declared failed learns which calls are lost, and keeps its watches`()
    async throws
  {
    let (tap, log) = (Tap(), Log())
    let callee = try await Pair.system(isQuick: true) { $0.core.membership?.reconnectInterval = .seconds(1) }
    var limits = Pair.patient
    limits.callTimeout = .seconds(3_600)
    let caller = try await Pair.system(joining: callee, limits: limits) { $0.layer = tap }
    var local: Service? = Service(callee, log: log)
    let service = try Service.resolve(id: #require(local?.id), using: caller)
    let watch = Task { try await caller.waitForTermination(of: service.id) }
    let call = Task { await failure { try await service.hang() } }
    #expect(await log.gets("started"))
    tap.isSilent.store(true, ordering: .relaxed)
    #expect(await log.gets("cancelled"))
    tap.isSilent.store(false, ordering: .relaxed)
    let error = await call.value
    #expect(
      error?.reason == .timedOut && error?.mayHaveRun == true && error?.detail.contains("declared") == true)
    #expect(error?.description.contains("raise the timeout") == false)
    try await service.add(1)
    local = nil
    #expect(try await watch.value == .released)
    await caller.node.leave()
    await callee.node.leave()
  }

  @Test("a pending call throws when its member restarts, and does not run there again")
  func restart() async throws {
    let (network, log) = (MemoryNetwork(), Log())
    var core = GrapevineCore.Configuration()
    core.membership?.suspicionFactor = 60
    let caller = try await GossipActorSystem(GossipNode(on: network, core: core), configuration: Pair.patient)
    try await caller.node.join()
    func start() async -> GossipActorSystem? {
      guard let node = try? await GossipNode(on: network, port: 99, core: core) else { return nil }
      try? await node.join(endpoints: [caller.node.localEndpoint])
      return try? await GossipActorSystem(node)
    }
    var first = await start()
    var service = first.map { Service($0, log: log) }
    let remote = try Service.resolve(id: try #require(service?.id), using: caller)
    #expect(await eventually { await failure { try await remote.add(1) } == nil })
    // Without references the node ends as a killed process does.
    (service, first) = (nil, nil)
    var second: GossipActorSystem?
    var call: Task<RemoteCallError?, Never>?
    #expect(
      await eventually {
        guard (try? network.bind(port: 99)) != nil else { return false }
        call = call ?? Task { await failure { try await remote.note("again") } }
        second = await start()
        return second != nil
      })
    #expect(await call?.value?.reason == .memberGone)
    #expect(await second?.statistics.incoming.started == 0 && log.entries.isEmpty)
    await second?.node.leave()
    await caller.node.leave()
  }

  @Test("a call to a run that nobody knows throws, and does not run")
  func unknownRun() async throws {
    let system = try await GossipActorSystem()
    let id = try BinaryCoding.decode(GossipActorID.self, from: BinaryCoding.encode([5, 1]))
    let error = await failure { try await Service.resolve(id: id, using: system).sum }
    #expect(error?.reason == .memberGone && error?.mayHaveRun == false)
    await system.node.leave()
  }

  @Test("calls beyond the limit of either side are refused and counted", arguments: [true, false])
  func callLimit(atCaller: Bool) async throws {
    var limits = Pair.patient
    limits.callLimit = 2
    let pair = try await atCaller ? Pair(caller: limits) : Pair(callee: limits)
    try await pair.withService { service, log throws in
      let calls = (0..<2).map { _ in Task { try await service.hang() } }
      #expect(await log.gets("started", times: 2))
      let error = await failure { try await service.add(1) }
      #expect(error?.reason == .overloaded && error?.mayHaveRun == false)
      #expect(
        await (atCaller ? pair.caller.statistics.outgoing : pair.callee.statistics.incoming).refused == 1)
      for call in calls { call.cancel() }
      #expect(await eventually { (try? await service.sum) == 0 })
    }
  }

  @Test("arguments and results beyond the limits of bytes are errors that say whether the function has run")
  func byteLimits() async throws {
    var limits = Pair.patient
    limits.byteLimit = 50_000
    let pair = try await Pair(callee: limits) { $0.core.transfers?.limit = 100_000 }
    try await pair.withService { service, _ throws in
      let refusal = await failure { try await service.echo(pattern(60_000)) }
      #expect(refusal?.reason == .overloaded)
      let argument = await failure { try await service.echo(pattern(100_001)) }
      #expect(argument?.reason == .tooLarge && argument?.mayHaveRun == false)
      let result = await failure { try await service.zeros(100_001) }
      #expect(result?.reason == .badResult && result?.mayHaveRun == true)
      #expect(await pair.callee.statistics.incoming.pendingBytes == 0)
    }
  }

  @Test("values that cannot be encoded are errors")
  func unencodable() async throws {
    try await Pair().withService { service, _ throws in
      #expect(await failure { try await service.echo(Unencodable()) }?.reason == .badArguments)
      #expect(await failure { try await service.unencodable() }?.reason == .badResult)
    }
  }

  @Test("a node has one system at a time, with valid limits, and only while it has direct messages")
  func creation() async throws {
    let node = try await GossipNode(on: MemoryNetwork())
    var system: GossipActorSystem? = try await GossipActorSystem(node)
    await #expect(throws: ConfigurationError.self) { try await GossipActorSystem(node) }
    #expect(system.take() != nil)
    system = try await GossipActorSystem(node)
    var limits = GossipActorSystem.Configuration()
    limits.callLimit = 0
    await #expect(throws: ConfigurationError.self) { try await GossipActorSystem(configuration: limits) }
    await node.leave()
    await #expect(throws: DirectError.notConnected) { try await GossipActorSystem(node) }
    var core = GrapevineCore.Configuration()
    core.direct = nil
    let mute = try await GossipNode(on: MemoryNetwork(), core: core)
    await #expect(throws: DirectError.disabled) { try await GossipActorSystem(mute) }
  }
}
