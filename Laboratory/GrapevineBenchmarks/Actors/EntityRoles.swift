// The processes of the benchmarks of entities: hosts of chat rooms, and a client that also keeps the rooms' store.

import Grapevine
import GrapevineActors
import GrapevinePlatform
import Synchronization

/// Stands for a database, with the two statements of Docs/stored-state.md.
distributed actor FencedStore {
  typealias ActorSystem = GossipActorSystem

  private var rows: [String: (term: OwnerTerm, posts: Int)] = [:]

  distributed func claim(_ room: String, _ term: OwnerTerm) -> Int? {
    guard rows[room]?.term ?? term <= term else { return nil }
    rows[room] = (term, rows[room]?.posts ?? 0)
    return rows[room]?.posts
  }

  distributed func save(_ posts: Int, in room: String, _ term: OwnerTerm) -> Bool {
    guard let row = rows[room], row.term == term else { return false }
    rows[room] = (term, max(posts, row.posts))
    return true
  }
}

/// Numbers posts.
distributed actor ChatRoom {
  typealias ActorSystem = GossipActorSystem

  private let name: String
  private let term: OwnerTerm
  private let store: FencedStore
  private var posts: Int

  init(_ name: String, _ term: OwnerTerm, posts: Int, store: FencedStore, actorSystem: ActorSystem) {
    (self.name, self.term, self.posts, self.store) = (name, term, posts, store)
    self.actorSystem = actorSystem
  }

  /// Returns the number of a post, which it also passes through other rooms.
  distributed func post(via others: [String]) async throws -> Int {
    if let next = others.first {
      _ = try await actorSystem.entities(ChatRoom.self)[next].post(via: Array(others.dropFirst()))
    }
    posts += 1
    let number: Int = posts
    guard try await store.save(number, in: name, term) else {
      actorSystem.stopEntity(self)
      throw BenchmarkError("the store has refused the term")
    }
    return number
  }
}

enum EntityRoles {
  /// What the client has seen.
  private struct Tally {
    var posts: Int = 0
    var twice: Int = 0
    var failed: Int = 0
    var pause: (length: Nanoseconds, end: Instant) = (0, Instant())
  }

  private static let rooms: Int = 12

  /// Plays a role; returns false when the words name none.
  static func play(_ role: String, _ words: [String]) async throws -> Bool {
    switch (role, words.count) {
    case ("role-entities-host", 1): try await host(system(joining: words))
    case ("role-entities-client", 0): try await client(system(joining: []))
    case ("role-entities-callee", 0): try await serve(system(joining: []))
    case ("role-entities-caller", 1): try await call(system(joining: words))
    case ("role-entities-memory", 0): try await measureMemory(system(joining: []))
    default: return false
    }
    return true
  }

  private static func system(joining contacts: [String]) async throws -> GossipActorSystem {
    let node: GossipNode = try await GossipNode(.init(bind: "127.0.0.1:0"))
    try await node.join(contacts)
    return try await GossipActorSystem(node)
  }

  /// Says that this process is ready, and waits for a line, outside of Swift's pool.
  @MainActor private static func listen(_ system: GossipActorSystem) {
    System.print("listening \(system.node.localEndpoint.text)")
    _ = readLine()
  }

  private static func first<Act: DistributedActor>(_ type: Act.Type, on system: GossipActorSystem)
    async throws -> Act
  where Act.ActorSystem == GossipActorSystem {
    for await actor in system.actors(type, as: "\(type)") { return actor }
    throw BenchmarkError("no actor was published")
  }
}

// Rooms under faults.
extension EntityRoles {
  private static func host(_ system: GossipActorSystem) async throws {
    let store: FencedStore = try await first(FencedStore.self, on: system)
    _ = try await system.entities(ChatRoom.self) { name, term in
      guard let posts = try await store.claim(name, term) else {
        throw BenchmarkError("the store has refused the term")
      }
      return ChatRoom(name, term, posts: posts, store: store, actorSystem: system)
    }
    await listen(system)
    await system.node.leave()
  }

  /// Posts to all rooms between two lines of input, and reports the outcome.
  private static func client(_ system: GossipActorSystem) async throws {
    try await system.publish(FencedStore(actorSystem: system), as: "FencedStore")
    let entities: Entities<ChatRoom> = try await system.entities(ChatRoom.self)
    await listen(system)
    let isOver: Flag = Flag()
    let posters: [Task<Tally, Never>] = (0..<rooms).map { room in
      Task { await post(to: room, entities, until: isOver) }
    }
    await listen(system)
    isOver.value.store(true, ordering: .relaxed)
    var total: Tally = Tally()
    for poster in posters {
      let one: Tally = await poster.value
      total = Tally(
        posts: total.posts + one.posts, twice: total.twice + one.twice, failed: total.failed + one.failed,
        pause: one.pause.length > total.pause.length ? one.pause : total.pause)
    }
    let detected: Instant? = await system.node.members.all.first { $0.status == .failed }?.since
    System.print(
      "result posts \(total.posts) twice \(total.twice) failed \(total.failed) pause \(total.pause.length) "
        + "afterDetection \(total.pause.end.since(detected ?? .never))")
  }

  private final class Flag: Sendable { let value: Atomic<Bool> = Atomic(false) }

  /// Posts to one room. Each post passes through the next room and back, so all rooms call each other in cycles.
  private static func post(to room: Int, _ entities: Entities<ChatRoom>, until isOver: Flag) async -> Tally {
    var (tally, numbers, last): (Tally, Set<Int>, Instant?) = (Tally(), [], nil)
    while !isOver.value.load(ordering: .relaxed) {
      if let number = try? await entities["\(room)"].post(via: ["\((room + 1) % rooms)", "\(room)"]) {
        let now: Instant = MonotonicClock.now()
        if now.since(last ?? now) > tally.pause.length { tally.pause = (now.since(last ?? now), now) }
        if !numbers.insert(number).inserted { tally.twice += 1 }
        (tally.posts, last) = (tally.posts + 1, now)
      } else {
        tally.failed += 1
      }
      try? await Task.sleep(for: .milliseconds(10))
    }
    // A room that has not recovered is still pausing.
    let now: Instant = MonotonicClock.now()
    if now.since(last ?? Instant()) > tally.pause.length { tally.pause = (now.since(last ?? Instant()), now) }
    return tally
  }
}

// Costs.
extension EntityRoles {
  private static func serve(_ system: GossipActorSystem) async throws {
    try await system.publish(Measured(actorSystem: system), as: "Measured")
    _ = try await system.entities(Measured.self) { _, _ in Measured(actorSystem: system) }
    await listen(system)
  }

  /// Reports the median times of plain calls and of calls by key, which take turns.
  private static func call(_ system: GossipActorSystem) async throws {
    let plain: Measured = try await first(Measured.self, on: system)
    let entities: Entities<Measured> = try await system.entities(Measured.self)
    let argument: [UInt8] = [UInt8](repeating: 7, count: 64)
    var times: [[Nanoseconds]] = [[], []]
    for round in 0..<10_000 {
      let start: Instant = MonotonicClock.now()
      _ = try await (round % 2 == 0 ? plain : entities["lobby"]).count(argument)
      times[round % 2].append(MonotonicClock.now().since(start))
    }
    System.print("result plain \(times[0].sorted()[2_500]) byKey \(times[1].sorted()[2_500])")
  }

  /// Reports the growth of memory for each entity, with its actor.
  private static func measureMemory(_ system: GossipActorSystem) async throws {
    func resident() -> Double { 1_024 * (System.residentKiB(of: getpid())?.anonymous ?? .nan) }
    let entities: Entities<Measured> = try await system.entities(Measured.self) { _, _ in
      Measured(actorSystem: system)
    }
    _ = try await entities["first"].count([])
    let (count, before): (Int, Double) = (100_000, resident())
    for key in 0..<count { _ = try await entities["user/\(key)"].count([]) }
    guard await system.statistics.entities == count + 1 else { throw BenchmarkError("entities have ended") }
    System.print("result bytes \((resident() - before) / Double(count))")
  }
}
