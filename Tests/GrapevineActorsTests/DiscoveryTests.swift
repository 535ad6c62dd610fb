import Grapevine
import GrapevineActors
import TestSupport
import Testing

distributed actor Guardian: LifecycleWatch {
  typealias ActorSystem = GossipActorSystem
  private let log: Log

  init(_ system: GossipActorSystem, log: Log) {
    actorSystem = system
    self.log = log
  }

  distributed func watch(_ service: Service) { watchTermination(of: service) }
  distributed func unwatch(_ service: Service) { unwatchTermination(of: service) }
  distributed func watch(_ relay: Relay) { watchTermination(of: relay) }
  distributed func unwatch(_ relay: Relay) { unwatchTermination(of: relay) }
  func terminated(actor id: GossipActorID, reason: ActorTermination) { log.add("\(id) \(reason)") }
}

@Suite("Finding and watching actors", .timeLimit(.minutes(5)))
struct DiscoveryTests {
  @Test("a name lists the actors of its type, local ones first, and then those that are published")
  func names() async throws {
    let pair = try await Pair()
    let (far, near, late) = (Service(pair.callee), Service(pair.caller), Service(pair.callee))
    try await pair.callee.publish(Service(pair.callee), as: "pool/other")
    try await pair.callee.publish(Host(actorSystem: pair.callee), as: "pool")
    try await pair.callee.publish(far, as: "pool")
    try await pair.caller.publish(near, as: "pool")
    #expect(await eventually { await pair.caller.node.tuples.count == 4 })
    #expect(await pair.caller.lookUp(Service.self, as: "pool") == [near, far])
    var actors = pair.caller.actors(Service.self, as: "pool").makeAsyncIterator()
    #expect([await actors.next(), await actors.next()] == [near, far])
    try await pair.callee.publish(late, as: "pool")
    #expect(await actors.next() == late)
    await pair.leave()
    #expect(await actors.next() == nil)
  }

  @Test("a withdrawal that races with its publication leaves no actor listed")
  func racingWithdrawal() async throws {
    let system = try await GossipActorSystem()
    for _ in 0..<200 {
      let service = Service(system)
      async let published: Void = system.publish(service, as: "pool")
      async let withdrawn: Void = system.withdraw(service)
      _ = try await (published, withdrawn)
      try await system.withdraw(service)
    }
    #expect(await system.node.tuples.count == 0)
  }

  @Test("an actor disappears from listings when it is withdrawn or released, or its member leaves")
  func listings() async throws {
    let pair = try await Pair()
    var listings = pair.caller.listings(of: Service.self, as: "pool").makeAsyncIterator()
    #expect(await listings.next() == [])
    var weakly: Service? = Service(pair.callee)
    try await pair.callee.publish(try #require(weakly), as: "pool", keepAlive: false)
    #expect(await listings.next()?.first == weakly)
    weakly = nil
    #expect(await listings.next() == [])
    let service = Service(pair.callee)
    for isWithdrawn in [true, false] {
      try await pair.callee.publish(service, as: "pool")
      #expect(await listings.next() == [service])
      if isWithdrawn { try await pair.callee.withdraw(service) } else { await pair.callee.node.leave() }
      #expect(await listings.next() == [])
    }
    await pair.leave()
  }

  @Test("a publication keeps its actor alive until the node leaves, in one process without a socket")
  func keepAlive() async throws {
    let system = try await GossipActorSystem()
    try await system.publish(Host(actorSystem: system), as: "hosts")
    #expect(try await system.lookUp(Host.self, as: "hosts").first?.greet("Ann") == "Hello, Ann")
    #expect(try await system.lookUp($Greeting.self, as: "hosts").first?.greet("Bob") == "Hello, Bob")
    #expect(await system.statistics.publications == 1)
    await system.node.leave()
    #expect(await eventually { await system.statistics.actors == 0 })
  }

  @Test("publishing fails for a foreign actor, a long name and beyond the limit")
  func refusals() async throws {
    var limits = GossipActorSystem.Configuration()
    limits.publicationLimit = 1
    let (system, other) = (try await GossipActorSystem(configuration: limits), try await GossipActorSystem())
    let (service, longest) = (Service(system), String(repeating: "n", count: GossipActorSystem.nameLimit))
    await #expect(throws: PublicationError.self) { try await other.publish(service, as: "a") }
    await #expect(throws: PublicationError.self) { try await system.publish(service, as: longest + "n") }
    for _ in 0..<2 { try await system.publish(service, as: longest) }
    await #expect(throws: PublicationError.self) { try await system.publish(service, as: "b") }
    try await system.withdraw(service, as: longest)
    try await system.publish(service, as: "b")
    #expect(await system.node.tuples.count == 1)
    await system.node.leave()
    await other.node.leave()
  }

  @Test("a watcher is notified once when an actor is released, here or elsewhere", arguments: [true, false])
  func released(isLocal: Bool) async throws {
    let (pair, log) = (try await Pair(), Log())
    let guardian = Guardian(pair.caller, log: log)
    var service: Service? = Service(isLocal ? pair.caller : pair.callee)
    let id = try #require(service?.id)
    for _ in 0..<2 { try await guardian.watch(Service.resolve(id: id, using: pair.caller)) }
    if !isLocal { #expect(await eventually { await pair.callee.statistics.incoming.pending == 1 }) }
    #expect(log.entries.isEmpty && service.take() != nil)
    #expect(await log.gets("\(id) released"))
    #expect(try await pair.caller.waitForTermination(of: id) == .released)
    #expect(log.entries.count == 1)
    withExtendedLifetime(guardian) {}
    await pair.leave()
  }

  @Test("a watcher is notified when the member of an actor leaves")
  func memberLeaves() async throws {
    let (pair, log) = (try await Pair(), Log())
    try await pair.withService { service, _ throws in
      let guardian = Guardian(pair.caller, log: log)
      try await guardian.watch(service)
      await pair.callee.node.leave()
      #expect(await log.gets("\(service.id) memberGone"))
      withExtendedLifetime(guardian) {}
    }
  }

  @Test(
    "a watch ends at both members when it is removed or its watcher is released", arguments: [true, false])
  func watchEnds(isRemoved: Bool) async throws {
    let (pair, log) = (try await Pair(), Log())
    try await pair.withService { service, _ throws in
      var guardian: Guardian? = Guardian(pair.caller, log: log)
      try await guardian?.watch(service)
      #expect(await eventually { await pair.callee.statistics.incoming.pending == 1 })
      if isRemoved { try await guardian?.unwatch(service) } else { guardian = nil }
      #expect(await eventually { await pair.callee.statistics.incoming.pending == 0 })
      #expect(await pair.caller.statistics.outgoing.pending == 0 && log.entries.isEmpty)
      withExtendedLifetime(guardian) {}
    }
  }
}
