// Actors by key.

import Grapevine
import GrapevineActors
import Synchronization
import TestSupport
import Testing

/// Numbers posts, and counts how many rooms of a key live at a time.
final class Ledger: Sendable {
  let state = Mutex(
    (posts: [String: Int](), living: [String: Int](), terms: [String: [OwnerTerm]](), overlaps: 0))

  func terms(of key: String) -> [OwnerTerm] { state.withLock { $0.terms[key] ?? [] } }
}

distributed actor Room: StoppingEntity {
  typealias ActorSystem = GossipActorSystem

  private let (key, ledger): (String, Ledger)
  private var posts: Int

  init(_ key: String, _ term: OwnerTerm, _ ledger: Ledger, _ system: GossipActorSystem) {
    (actorSystem, self.key, self.ledger) = (system, key, ledger)
    posts = ledger.state.withLock { state in
      state.overlaps += state.living[key, default: 0]
      state.living[key, default: 0] += 1
      state.terms[key, default: []].append(term)
      return state.posts[key, default: 0]
    }
  }

  distributed func post() -> Int {
    posts += 1
    return posts
  }

  distributed func post(in other: Room) async throws -> Int { try await other.post() }
  distributed func close() { actorSystem.stopEntity(self) }

  func entityWillStop() {
    ledger.state.withLock { [key, posts] in
      $0.posts[key] = posts
      $0.living[key, default: 0] -= 1
    }
  }
}

@Suite(.timeLimit(.minutes(5)))
struct EntityTests {
  private let ledger = Ledger()

  private func member(joining other: GossipActorSystem? = nil) async throws -> GossipActorSystem {
    var limits = Pair.patient
    limits.drainTimeout = .seconds(200)
    return try await Pair.system(joining: other, limits: limits)
  }

  @discardableResult
  private func host(on system: GossipActorSystem, idleAfter: Duration? = nil) async throws -> Entities<Room> {
    try await system.entities(
      Room.self, idleAfter: idleAfter, rules: RoleRules(handoverTimeout: .seconds(200))
    ) { [ledger] in
      guard $0 != "broken" else { throw Shortage(missing: 1) }
      return Room($0, $1, ledger, system)
    }
  }

  @Test func `in a rolling deploy, no call fails, and each runs once on one instance`() async throws {
    let client = try await member()
    let rooms = try await client.entities(Room.self)
    var hosts = [try await member(joining: client)]
    try await host(on: hosts[0])
    let log = Log()
    let posting = (0..<8).map { room in
      Task {
        var count = 0
        while log.entries.isEmpty {
          count += 1
          let number = try await rooms["relay \(room)"].post(in: rooms["\(room)"])
          #expect(number == count)
        }
        return count
      }
    }
    for _ in 0..<3 {
      hosts.append(try await member(joining: client))
      try await host(on: hosts[1])
      #expect(await eventually { rooms.role.placement.members.count == 2 })
      await hosts.removeFirst().node.leave()
    }
    log.add("done")
    for task in posting { _ = try await task.value }
    #expect(ledger.state.withLock { $0.overlaps == 0 && $0.terms.values.allSatisfy { $0 == $0.sorted() } })
    for system in hosts + [client] { await system.node.leave() }
  }

  @Test func `an entity ends when it is idle or says so, and starts again with a greater term`() async throws
  {
    let system = try await member()
    let rooms = try await host(on: system, idleAfter: .milliseconds(200))
    #expect(try await rooms["a"].post() == 1)
    #expect(await eventually { await system.statistics.entities == 0 })
    try await rooms["a"].close()
    #expect(try await rooms["a"].post() == 2)
    #expect(ledger.terms(of: "a").count == 3 && ledger.terms(of: "a") == ledger.terms(of: "a").sorted())
    await system.node.leave()
  }

  @Test func `a start that the store refuses succeeds with a later term`() async throws {
    let system = try await member()
    let rooms = try await system.entities(Room.self) { [ledger] key, term in
      // Another member has claimed the row 100 ms after this one's first term.
      if let first = ledger.terms(of: "first").first, term.number < first.number + 100 << 20 {
        throw Shortage(missing: 1)
      }
      return Room(key, term, ledger, system)
    }
    _ = try await rooms["first"].post()
    #expect(await eventually { (try? await rooms["claimed"].post()) == 1 })
    await system.node.leave()
  }

  @Test func `a start that hangs is cancelled when its key moves`() async throws {
    let (system, log) = (try await member(), Log())
    let rooms = try await system.entities(Room.self, rules: RoleRules(handoverTimeout: .seconds(3_600))) {
      [ledger] in
      log.add("starting")
      try await Task.sleep(for: .seconds(3_600))
      return Room($0, $1, ledger, system)
    }
    let call = Task { try await rooms["a"].post() }
    #expect(await log.gets("starting", times: 1))
    await rooms.role.withdraw()
    #expect(await eventually { await system.statistics.entities == 0 })
    call.cancel()
    await system.node.leave()
  }

  @Test func `keys that differ only in their Unicode form are two entities`() async throws {
    let system = try await member()
    let rooms = try await host(on: system)
    #expect(try await [rooms["\u{e9}"].post(), rooms["e\u{301}"].post()] == [1, 1])
    await system.node.leave()
  }

  @Test func `errors name their cause: no host, a failed start, a long key, a second host`() async throws {
    let system = try await member()
    let room = try await system.entities(Room.self)["a"]
    let error = await failure {
      try await GossipActorSystem.withCallTimeout(.milliseconds(20)) { try await room.post() }
    }
    #expect(
      error?.reason == .timedOut && error?.didNotRun(on: room) == true
        && error?.detail.contains("\"Room\" has 0 hosts") == true)
    let rooms = try await host(on: system)
    await #expect(throws: Shortage(missing: 1)) { try await rooms["broken"].post() }
    #expect(
      await failure { try await rooms[String(repeating: "k", count: 1_025)].post() }?.reason == .badArguments)
    await #expect(throws: ConfigurationError.self) { try await host(on: system) }
    #expect(try await room.post() == 1)
    await system.node.leave()
    #expect(await failure { try await room.post() }?.reason == .notConnected)
  }
}
