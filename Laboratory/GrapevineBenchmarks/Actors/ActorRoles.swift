// The processes of the benchmarks of distributed actors.

import Grapevine
import GrapevineActors
import GrapevinePlatform

/// The actor that the benchmarks call.
distributed actor Measured {
  typealias ActorSystem = GossipActorSystem

  distributed func count(_ bytes: [UInt8]) -> Int { bytes.count }

  /// Kills this process, so that the call never returns.
  distributed func die() { kill(getpid(), SIGKILL) }

  /// Reports that it runs, and takes a moment so that restarts interrupt calls.
  distributed func run(_ number: Int) async {
    System.print("ran \(number)")
    try? await Task.sleep(for: .milliseconds(1))
  }
}

enum ActorRoles {
  /// Where calls run: in Swift's global pool, which is the default, or on the thread of the node.
  enum Place: String, CaseIterable { case pool, node }

  private static let name = "measured"

  /// Plays a role; returns false when the words name none.
  static func play(_ role: String, _ words: [String]) async throws -> Bool {
    switch (role, words.count) {
    case ("role-actors-contact", 0): try await idle(system(.init(bind: "127.0.0.1:0"), .pool, joining: []))
    case ("role-actors-callee", 1): try await serve(Place(rawValue: words[0]))
    case ("role-actors-caller", 3): try await call(words[0], Place(rawValue: words[1]), joining: words[2])
    case ("role-actors-churn", 4):
      try await churn(bind: words[0], joining: words[1], Int(words[2]), Int(words[3]))
    default: return false
    }
    return true
  }

  private static func system(
    _ configuration: GossipNode.Configuration, _ place: Place?, joining contacts: [String]
  )
    async throws -> GossipActorSystem
  {
    let node = try await GossipNode(configuration)
    try await node.join(contacts)
    var limits = GossipActorSystem.Configuration()
    if place == .node { limits.executor = node.executor }
    return try await GossipActorSystem(node, configuration: limits)
  }

  private static func serve(_ place: Place?) async throws {
    try await serve(on: system(.init(bind: "127.0.0.1:0"), place, joining: []))
  }

  private static func serve(on system: GossipActorSystem) async throws {
    try await system.publish(Measured(actorSystem: system), as: name)
    try await idle(system)
  }

  private static func idle(_ system: GossipActorSystem) async throws {
    System.print("listening \(system.node.localEndpoint.text)")
    try await Task.sleep(for: .seconds(3_600))
    await system.node.leave()
  }

  private static func call(_ what: String, _ place: Place?, joining address: String) async throws {
    let system = try await system(.init(bind: "127.0.0.1:0"), place, joining: [address])
    var actors = system.actors(Measured.self, as: name).makeAsyncIterator()
    guard let actor = await actors.next() else { throw BenchmarkError("no actor was published") }
    let value = try await withTaskExecutorPreference(system.configuration.executor) {
      switch what {
      case "roundTrip": try await median(actor, bytes: 64, rounds: 5_000)
      case "large":
        try await median(actor, bytes: ActorBenchmark.largeBytes, rounds: ActorBenchmark.largeRounds)
      case "rate": try await rate(actor)
      default: try await delayOfFailure(actor, system)
      }
    }
    System.print("value \(value)")
  }

  /// Returns the median time of a call in nanoseconds, after a fifth as many calls to warm up.
  private static func median(_ actor: Measured, bytes: Int, rounds: Int) async throws -> Double {
    let argument = [UInt8](repeating: 7, count: bytes)
    var times: [UInt64] = []
    for round in -rounds / 5..<rounds {
      let start = MonotonicClock.now()
      guard try await actor.count(argument) == bytes else { throw BenchmarkError("an argument was cut") }
      if round >= 0 { times.append(MonotonicClock.now().since(start)) }
    }
    return Double(times.sorted()[rounds / 2])
  }

  /// Returns the calls a second of 64 tasks, each of which waits for its reply.
  private static func rate(_ actor: Measured) async throws -> Double {
    let (callers, calls, argument) = (64, 2_000, [UInt8](repeating: 7, count: 64))
    let start = MonotonicClock.now()
    try await withThrowingDiscardingTaskGroup { group in
      for _ in 0..<callers { group.addTask { for _ in 0..<calls { _ = try await actor.count(argument) } } }
    }
    return Double(callers * calls) * 1e9 / Double(MonotonicClock.now().since(start))
  }

  /// Returns the nanoseconds from the detection of a failure until the pending call throws.
  private static func delayOfFailure(_ actor: Measured, _ system: GossipActorSystem) async throws -> Double {
    guard let id = await system.node.members.member(actor.id.run)?.id else {
      throw BenchmarkError("no callee")
    }
    let start = MonotonicClock.now()
    do { try await actor.die() } catch let error as RemoteCallError where error.reason == .memberGone {}
    let end = MonotonicClock.now()
    guard let member = await system.node.members.member(id), member.status == .failed else {
      throw BenchmarkError("the call ended although its member has not failed")
    }
    System.print("detection \(member.since.since(start))")
    return Double(end.since(member.since))
  }
}

// Calls under losses and restarts.
extension ActorRoles {
  /// Plays a member that loses a tenth of all datagrams: a caller of `count` numbers from `first` on, or else a callee.
  private static func churn(bind: String, joining address: String, _ first: Int?, _ count: Int?) async throws
  {
    var configuration = GossipNode.Configuration(bind: bind)
    configuration.injectedLoss = 0.1
    let system = try await system(configuration, .pool, joining: [address])
    System.print("listening \(system.node.localEndpoint.text)")
    // The harness reads that line alone before it polls for the others.
    _ = readLine()
    if let first, let count {
      try await call(first..<first + count, system)
    } else {
      try await system.publish(Measured(actorSystem: system), as: name)
    }
    try await Task.sleep(for: .seconds(3_600))
    await system.node.leave()
  }

  /// Makes calls from 16 tasks.
  private static func call(_ numbers: Range<Int>, _ system: GossipActorSystem) async throws {
    try await withThrowingDiscardingTaskGroup { group in
      for task in 0..<16 {
        group.addTask {
          for number in numbers where number % 16 == task { try await call(number, system) }
        }
      }
    }
    System.print("done 0")
  }

  /// Makes one call, and reports its start and its outcome.
  private static func call(_ number: Int, _ system: GossipActorSystem) async throws {
    var listings = system.listings(of: Measured.self, as: name).makeAsyncIterator()
    var actor: Measured?
    while actor == nil, let listing = await listings.next() { actor = listing.randomElement() }
    System.print("started \(number)")
    do {
      try await actor?.run(number)
      System.print("returned \(number)")
    } catch let error as RemoteCallError {
      System.print("\(error.mayHaveRun ? "unknown" : "refused") \(number)")
    }
  }
}
