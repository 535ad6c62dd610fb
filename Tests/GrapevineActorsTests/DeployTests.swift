// What servers need of calls: safe retries, deploys, neighbours, traces and metrics.

import Foundation
import Grapevine
import GrapevineActors
import Synchronization
import TestSupport
import Testing

protocol Versioned: DistributedActor where ActorSystem == GossipActorSystem {}

extension Versioned {
  distributed func version() -> Int { 7 }
  distributed func same<Value: Codable & Sendable>(_ value: Value) -> Value { value }
}

@Resolvable protocol Keeping<Item>: DistributedActor where ActorSystem == GossipActorSystem {
  associatedtype Item: Codable & Sendable
  distributed func keep(_ item: Item)
  distributed func count() -> Int
}

distributed actor Shelf: Versioned, Keeping {
  typealias ActorSystem = GossipActorSystem
  distributed func keep(_ item: String) {}
  distributed func count() -> Int { 0 }
  distributed func quit() async { await actorSystem.node.leave() }
}

distributed actor Crate<Item: Codable & Sendable>: Versioned {
  typealias ActorSystem = GossipActorSystem
  distributed func other<Value: Codable & Sendable>(_ value: Value) -> Value { value }
}

@Suite(.timeLimit(.minutes(5)))
struct DeployTests {
  private struct Invitation: GossipMessage { var to: Service }

  @Test func `leaving withdraws, refuses new calls as not run, and finishes running ones`() async throws {
    var limits = Pair.patient
    limits.drainTimeout = .seconds(200)
    let (pair, log) = (try await Pair(callee: limits), Log())
    try await pair.callee.publish(Service(pair.callee, log: log), as: "service")
    let service = try #require(await pair.caller.actors(Service.self, as: "service").first { _ in true })
    let calls = (0..<100).map { _ in Task { try await service.work(until: "go") } }
    #expect(await log.gets("started", times: 100))
    async let left: Void = pair.callee.node.leave()
    #expect(await eventually { await pair.caller.lookUp(Service.self, as: "service").isEmpty })
    #expect(await eventually { await failure { try await service.add(1) }?.didNotRun(on: service) == true })
    log.add("go")
    for call in calls { #expect(try await call.value) }
    await left
  }

  @Test func `calls that wait for a member are not sent once it has said that it is leaving`() async throws {
    var limits = Pair.patient
    limits.drainTimeout = .seconds(200)
    let (callee, tap, log) = (try await Pair.system(limits: limits), Tap(), Log())
    let caller = try await Pair.system(joining: callee) { $0.layer = tap }
    let (other, local) = (try await Pair.system(joining: callee), Service(callee, log: log))
    let (service, probe) = (
      try Service.resolve(id: local.id, using: caller), try Service.resolve(id: local.id, using: other)
    )
    let running = Task { try await probe.work(until: "go") }
    #expect(await log.gets("started"))
    async let left: Void = callee.node.leave()
    #expect(await eventually { await failure { try await probe.add(1) } != nil })
    tap.isSilent.store(true, ordering: .relaxed)
    let calls = (0..<500).map { _ in Task { await failure { try await service.echo(pattern(500)) } } }
    #expect(await eventually { await caller.statistics.outgoing.pending == 500 })
    tap.isSilent.store(false, ordering: .relaxed)
    for call in calls { #expect(await call.value?.didNotRun(on: service) == true) }
    #expect(await caller.statistics.bytesSent < 250 * 500)
    log.add("go")
    #expect(try await running.value)
    await left
    for system in [caller, other] { await system.node.leave() }
    withExtendedLifetime(local) {}
  }

  @Test func `a function that leaves does not wait for itself`() async throws {
    var limits = Pair.patient
    limits.drainTimeout = .seconds(3_600)
    let pair = try await Pair(callee: limits)
    let shelf = Shelf(actorSystem: pair.callee)
    #expect(
      await failure { try await Shelf.resolve(id: shelf.id, using: pair.caller).quit() }?.reason
        == .memberGone)
    withExtendedLifetime(shelf) {}
    await pair.leave()
  }

  @Test func `an error of an inner call does not make the outer one safe to repeat`() async throws {
    let pair = try await Pair()
    let gone = try Service.resolve(id: Service(pair.callee).id, using: pair.caller)
    let local = Service(pair.caller)
    let error = try #require(await failure { try await local.forward(1, to: gone) })
    #expect(error.didNotRun(on: gone) && !error.didNotRun(on: local))
    #expect(error.function?.contains("Service.add") == true && error.description.contains("Service.add"))
    await pair.leave()
  }

  @Test func `a member that holds all the room leaves others their share, and watches take none`()
    async throws
  {
    var limits = Pair.patient
    limits.callLimit = 4
    let pair = try await Pair(caller: limits)
    let third = try await Pair.system(joining: pair.caller)
    let healthy = Service(third)
    try await pair.withService { slow, log throws in
      let watches = (0..<8).map { _ in Task { try await pair.caller.waitForTermination(of: slow.id) } }
      #expect(await eventually { await pair.callee.statistics.incoming.pending == 8 })
      let calls = (0..<4).map { _ in Task { try await slow.hang() } }
      #expect(await log.gets("started", times: 4))
      #expect(await failure { try await slow.sum }?.reason == .overloaded)
      #expect(try await Service.resolve(id: healthy.id, using: pair.caller).sum == 0)
      for call in calls { call.cancel() }
      for watch in watches { watch.cancel() }
    }
    withExtendedLifetime(healthy) {}
  }

  @Test func `functions of protocol extensions run, and shapes that crash the runtime are refused`()
    async throws
  {
    let pair = try await Pair()
    let (shelf, crate, service) = (
      Shelf(actorSystem: pair.callee), Crate<Int>(actorSystem: pair.callee), Service(pair.callee)
    )
    let (farShelf, farCrate) = (
      try Shelf.resolve(id: shelf.id, using: pair.caller),
      try Crate<Int>.resolve(id: crate.id, using: pair.caller)
    )
    let stub = try $Keeping<String>.resolve(id: shelf.id, using: pair.caller)
    #expect(try await [farShelf.version(), farCrate.version(), stub.count()] == [7, 7, 0])
    let errors = [
      await failure { try await farShelf.same("x") }, await failure { try await farCrate.other("x") },
      await failure { try await stub.keep("x") },
    ]
    for error in errors {
      #expect(
        error?.reason == .unknownTarget && error?.detail.hasPrefix("Swift cannot") == true,
        "\(String(describing: error))")
    }
    #expect(
      await failure { try await Shelf.resolve(id: service.id, using: pair.caller).version() }?.reason
        == .unknownTarget)
    withExtendedLifetime((shelf, crate, service)) {}
    await pair.leave()
  }

  @Test func `references travel in broadcasts, direct messages and tuples`() async throws {
    let pair = try await Pair()
    let (service, node) = (Service(pair.callee), pair.caller.node)
    var (broadcasts, directs) = (
      node.messages(of: Invitation.self).makeAsyncIterator(),
      node.directMessages(of: Invitation.self).makeAsyncIterator()
    )
    try await pair.callee.node.broadcast(Invitation(to: service))
    try await pair.callee.node.send(Invitation(to: service), to: node.identity)
    try await pair.callee.node.tuples.publish("leader", encoding: service)
    try await broadcasts.next()?.value.to.add(1)
    try await directs.next()?.value.to.add(2)
    #expect(try await eventually { try await node.tuples.value("leader", as: Service.self)?.sum == 3 })
    #expect(await node.tuples.all(prefix: "lead").map(\.keyText) == ["leader"])
    withExtendedLifetime(service) {}
    await pair.leave()
  }

  @Test func `a context reaches the callee, and calls show in the node's metrics`() async throws {
    let pair = try await Pair()
    try await pair.withService { service, _ throws in
      let context = ["traceparent": "00-4bf9-00f0-01", "": ""]
      let (seen, bytes) = try await GossipActorSystem.$callContext.withValue(context) {
        (try await service.context(), try await service.echo(pattern(100_000)))
      }
      #expect(seen == context && bytes == pattern(100_000))
      #expect(try await service.context().isEmpty)
      let long = ["a": String(repeating: "x", count: 8_192)]
      #expect(
        await GossipActorSystem.$callContext.withValue(long) { await failure { try await service.sum } }?
          .reason == .badArguments)
      #expect(
        await pair.callee.node.metrics.prometheus.contains("\ngrapevine_actors_incoming_started_total 3\n"))
    }
  }

  @Test func `an actor names its member, and a node its id and the living members`() async throws {
    let pair = try await Pair()
    try await pair.withService { service, _ throws in
      let id = try #require(await pair.callee.node.id)
      #expect(await eventually { await service.hostMember?.id == id })
      #expect(await pair.caller.node.members.living.contains { $0.id == id })
      await pair.callee.node.leave()
      #expect(await eventually { await pair.caller.node.members.living.count == 1 })
      #expect(await service.hostMember == nil)
    }
  }

  @Test func `a look-up that finds only another type gives a notice`() async throws {
    let system = try await GossipActorSystem()
    try await system.publish(Service(system), as: "pool")
    #expect(await system.lookUp(Shelf.self, as: "pool").isEmpty)
    let notice = await system.node.notices.first { $0.kind == .actorsOfOtherType }
    #expect(notice?.description.contains("GrapevineActorsTests.Service") == true)
    await system.node.leave()
  }
}
