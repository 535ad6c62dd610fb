import Foundation
import Grapevine
import GrapevineActors
import GrapevineSecurity
import TestSupport
import Testing

@Resolvable
protocol Greeting: DistributedActor where ActorSystem == GossipActorSystem {
  distributed func greet(_ name: String) -> String
}

distributed actor Host: Greeting {
  typealias ActorSystem = GossipActorSystem
  distributed func greet(_ name: String) -> String { "Hello, \(name)" }
}

distributed actor Box<Value: Codable & Sendable> {
  typealias ActorSystem = GossipActorSystem
  private var value: Value?

  distributed func swap(_ new: Value) -> Value? { exchange(&value, with: new) }
}

private distributed actor Secret {
  typealias ActorSystem = GossipActorSystem
  distributed func answer() -> Int { 42 }
}

@Suite("Calls of actors on another member", .timeLimit(.minutes(5)))
struct CallTests {
  @Test("functions without a result, properties and generic functions run on the other member")
  func kinds() async throws {
    let pair = try await Pair()
    try await pair.withService { service, _ throws in
      try await service.add(2)
      try await service.add(3)
      #expect(try await service.sum == 5)
      #expect(try await service.echo(["a": [1.5]]) == ["a": [1.5]])
      #expect(try await service.echo(String?.none) == nil)
      let counters = await pair.caller.statistics.outgoing
      #expect(counters.started == 5 && counters.pending == 0 && counters.pendingBytes == 0)
    }
  }

  @Test("arguments and results of any length arrive unchanged", arguments: [0, 1_000, 1_148, 1_149, 300_000])
  func lengths(count: Int) async throws {
    try await Pair().withService { service, _ throws in
      let (bytes, text) = (pattern(count), String(repeating: "x", count: count))
      #expect(try await service.echo(bytes) == bytes)
      #expect(try await service.echo(Data(bytes)) == Data(bytes))
      #expect(try await service.echo(text) == text)
      #expect(try await service.join(bytes, "-", Data(bytes)) == bytes + [45] + bytes)
      #expect(try await service.join([1], "", Data(bytes)) == [1] + bytes)
    }
  }

  @Test("every length around that of a datagram arrives")
  func boundary() async throws {
    try await Pair().withService { service, _ throws in
      for count in 980...1_160 {
        let text = String(repeating: "x", count: count)
        #expect(try await service.join(pattern(2_000), text, Data()).count == 2_000 + count)
        #expect(try await service.echo(text) == text)
      }
    }
  }

  @Test("Data inside a value travels as a byte string, and keeps its encoding in messages")
  func data() async throws {
    let pair = try await Pair()
    let picture = Picture(name: "a", content: Data(repeating: 200, count: 10_000))
    try await pair.withService { service, _ throws in
      #expect(try await service.echo(picture) == picture)
      #expect(await pair.caller.statistics.bytesSent < 10_500)
    }
    #expect(try BinaryCoding.encode(Data([200])) == [0x81, 0x18, 200])
  }

  @Test("a Codable error arrives as itself, and another one as text")
  func errors() async throws {
    try await Pair().withService { service, _ throws in
      await #expect(throws: Shortage(missing: 3)) { try await service.fail(isCodable: true) }
      let error = await failure { try await service.fail(isCodable: false) }
      #expect(error?.reason == .thrown && error?.detail == "out of paper" && error?.mayHaveRun == true)
    }
  }

  @Test("an actor as an argument can be called back")
  func references() async throws {
    let pair = try await Pair()
    try await pair.withService { service, _ throws in
      let own = Service(pair.caller)
      try await service.forward(7, to: own)
      #expect(try await own.sum == 7)
      #expect(try await service.echo([own]).first === own)
    }
  }

  @Test("the failure of a callee's own call does not claim that the callee has not run")
  func nestedFailure() async throws {
    try await Pair().withService { service, _ throws in
      let released = try await service.child()
      #expect(await eventually { await failure { try await released.sum }?.reason == .unknownActor })
      let error = await failure { try await service.forward(1, to: released) }
      #expect(error?.reason == .thrown && error?.mayHaveRun == true)
    }
  }

  @Test("a protocol's stub calls an actor that conforms, here or elsewhere, and no other")
  func protocols() async throws {
    let pair = try await Pair()
    let (host, other) = (Host(actorSystem: pair.callee), Service(pair.callee))
    for system in [pair.caller, pair.callee] {
      #expect(try await $Greeting.resolve(id: host.id, using: system).greet("Ann") == "Hello, Ann")
      let wrong = try $Greeting.resolve(id: other.id, using: system)
      #expect(await failure { try await wrong.greet("Ann") }?.reason == .unknownTarget)
    }
    withExtendedLifetime((host, other)) {}
    await pair.leave()
  }

  @Test("generic, private and local actor types can be called")
  func unusualTypes() async throws {
    distributed actor Local {
      typealias ActorSystem = GossipActorSystem
      distributed func answer() -> Int { 43 }
    }
    let pair = try await Pair()
    let actors = (
      Box<[Int]>(actorSystem: pair.callee), Secret(actorSystem: pair.callee), Local(actorSystem: pair.callee)
    )
    let box = try Box<[Int]>.resolve(id: actors.0.id, using: pair.caller)
    #expect(try await box.swap([1]) == nil)
    #expect(try await box.swap([2]) == [1])
    #expect(try await Secret.resolve(id: actors.1.id, using: pair.caller).answer() == 42)
    #expect(try await Local.resolve(id: actors.2.id, using: pair.caller).answer() == 43)
    let wrong = try Box<String>.resolve(id: actors.0.id, using: pair.caller)
    #expect(await failure { try await wrong.swap("a") }?.reason == .unknownType)
    withExtendedLifetime(actors) {}
    await pair.leave()
  }

  @Test("each of many concurrent calls runs once although a tenth of all datagrams is lost")
  func losses() async throws {
    try await Pair { $0.injectedLoss = 0.1 }.withService { service, log throws in
      let entries = (0..<500).map { "\($0)" + String(repeating: ".", count: $0 % 10 == 0 ? 5_000 : 0) }
      try await withThrowingDiscardingTaskGroup { group in
        for entry in entries { group.addTask { try await service.note(entry) } }
      }
      #expect(log.entries.sorted() == entries.sorted())
    }
  }

  @Test("calls run on the node's thread when that is the executor")
  func executor() async throws {
    distributed actor Probe {
      typealias ActorSystem = GossipActorSystem
      distributed func isOnNode() -> Bool { (actorSystem.node.executor as? EventLoop)?.isCurrent == true }
    }
    let node = try await GossipNode(.init(bind: "127.0.0.1:0"))
    try await node.join()
    var limits = Pair.patient
    limits.executor = node.executor
    let systems = [try await GossipActorSystem(node, configuration: limits)]
    let other = try await Pair.system(joining: systems[0])
    let probes = (Probe(actorSystem: systems[0]), Probe(actorSystem: other))
    #expect(try await Probe.resolve(id: probes.0.id, using: other).isOnNode())
    #expect(try await !Probe.resolve(id: probes.1.id, using: systems[0]).isOnNode())
    withExtendedLifetime(probes) {}
    await other.node.leave()
    await node.leave()
  }

  @Test("with keys, neither functions nor arguments are readable on the wire", arguments: [false, true])
  func encryption(hasKeys: Bool) async throws {
    func keys() throws -> ClusterKeys? {
      var keyring = try Keyring()
      let bytes = pattern(ClusterKey.length)
      try keyring.install(ClusterKey(bytes: bytes.rawSpan))
      return hasKeys ? try ClusterKeys(keyring: keyring) : nil
    }
    let (tap, other) = (Tap(below: try keys()), try keys())
    let callee = try await Pair.system { $0.layer = other }
    let caller = try await Pair.system(joining: callee) { $0.layer = tap }
    let service = Service(callee)
    let remote = try Service.resolve(id: service.id, using: caller)
    try await remote.note("short secret")
    try await remote.note(String(repeating: "long secret", count: 1_000))
    for text in ["short secret", "long secret", "Service"] { #expect(tap.hasSent(text) == !hasKeys) }
    withExtendedLifetime(service) {}
    await caller.node.leave()
    await callee.node.leave()
  }
}
