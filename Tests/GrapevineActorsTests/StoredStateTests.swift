// Entities with stored state.

import Foundation
import Grapevine
import GrapevineActors
import GrapevineStore
import TestSupport
import Testing

struct Posts: Codable {
  var posts = 0
  var friend: Tally?
  var rating: Double?
}

distributed actor Tally {
  typealias ActorSystem = GossipActorSystem

  private let state: StoredState<Posts>
  private var count = 0

  init(_ state: StoredState<Posts>, _ system: GossipActorSystem) {
    actorSystem = system
    self.state = state
  }

  distributed func post() async throws -> Int {
    try await state.update {
      count += 1
      $0.posts += 1
      return $0.posts
    }
  }

  distributed func updates() -> Int { count }
  distributed func read() -> Int { state.value.posts }
  distributed func befriend(_ other: Tally) async throws { try await state.update { $0.friend = other } }
  distributed func askFriend() async throws -> Int? { try await state.value.friend?.read() }
  distributed func close() { actorSystem.stopEntity(self) }

  distributed func rate(_ rating: Double) async throws { try await state.update { $0.rating = rating } }
  distributed func confirm() async throws -> Int { try await state.confirmedValue().posts }
  distributed func delete(above: Int) async throws -> Bool { try await state.delete { $0.posts > above } }
  distributed func setAlarm() async throws { try await state.update { $1 = .now } }

  /// Posts to each entity in turn; nil stands for this one.
  distributed func post(to all: [Tally?]) async throws {
    for tally in all { _ = try await (tally ?? self).post() }
  }

  distributed func postAndFail() async throws {
    try await state.update {
      $0.posts += 100
      throw Shortage(missing: $0.posts)
    }
  }
}

extension GossipActorSystem {
  @discardableResult
  func tallies(
    in store: any StateStore, as name: String = "rooms", rules: RoleRules = .patient
  ) async throws -> Entities<Tally> {
    try await entities(Tally.self, as: name, storing: Posts(), in: store, rules: rules) { Tally($1, self) }
  }
}

extension RoleRules {
  /// Timeouts that a busy machine does not reach.
  static var patient: RoleRules {
    var rules = RoleRules(handoverTimeout: .seconds(200))
    rules.storeTimeout = .seconds(200)
    return rules
  }
}

/// Returns the numbers of posts that are made at once, sorted.
func posts(_ count: Int, to tally: Tally) async throws -> [Int] {
  try await withThrowingTaskGroup(of: Int.self) { group in
    for _ in 0..<count { group.addTask { try await tally.post() } }
    return try await group.reduce(into: []) { $0.append($1) }.sorted()
  }
}

@Suite(.timeLimit(.minutes(5)))
struct StoredStateTests {
  private let store = FaultyStateStore()

  private func stateError(_ task: Task<Int, any Error>) async -> StateError? {
    if case .failure(let error) = await task.result { error as? StateError } else { nil }
  }

  /// Starts a post, and returns when its save has begun, which then stalls.
  private func stalledPost(to tally: Tally) async throws -> Task<Int, any Error> {
    let before = store.saves
    store.mode = .stalled
    let post = Task { try await tally.post() }
    try #require(await eventually { store.saves > before })
    return post
  }

  @Test func `posts that overlap are all there after a deploy`() async throws {
    let old = try await Pair.system()
    let (rooms, keys) = (try await old.tallies(in: store), (0..<20).map { "k\($0)" })
    for key in keys { #expect(try await posts(8, to: rooms[key]) == Array(1...8)) }
    let new = try await Pair.system(joining: old)
    let moved = try await new.tallies(in: store)
    await old.node.leave()
    for key in keys { #expect(try await moved[key].read() == 8) }
    await new.node.leave()
  }

  @Test func `one save takes all updates that wait, and reads show none of them before`() async throws {
    let system = try await Pair.system()
    let tally = try await system.tallies(in: store)["a"]
    let first = try await stalledPost(to: tally)
    let others = Task { try await posts(1_000, to: tally) }
    #expect(try await eventually { try await tally.updates() == 1_001 })
    #expect(try await tally.read() == 0)
    store.mode = .working
    #expect(try await [first.value] + others.value == Array(1...1_001))
    #expect(try await tally.read() == 1_001 && store.saves == 2)
    await system.node.leave()
  }

  @Test func `a refused save has not counted, and the next call starts from the store`() async throws {
    let system = try await Pair.system()
    let tally = try await system.tallies(in: store)["a"]
    #expect(try await tally.post() == 1)
    let key = StateKey(role: "entities/rooms", name: "a")
    _ = try store.rows.save(Posts(posts: 40), at: key, claim: store.rows.claim(key, as: Posts.self).claim)
    #expect(await stateError(Task { try await tally.post() })?.mayHaveCounted == false)
    #expect(try await tally.post() == 41)
    _ = try store.rows.claim(key, as: Posts.self)
    // Its own error would rest on a value that may be out of date.
    await #expect(throws: StateError.refused) { try await tally.postAndFail() }
    #expect(await system.node.notices.first { $0.kind == .saveFailed }?.name == "rooms/a")
    await system.node.leave()
  }

  @Test func `after a failed save, only its own updates may have counted`() async throws {
    let system = try await Pair.system()
    let tally = try await system.tallies(in: store)["a"]
    let first = try await stalledPost(to: tally)
    let second = Task { try await tally.post() }
    #expect(try await eventually { try await tally.updates() == 2 })
    store.mode = .down
    #expect(await stateError(first)?.mayHaveCounted == true)
    #expect(await stateError(second)?.mayHaveCounted == false)
    #expect(await failure { try await tally.post() }?.didNotRun(on: tally) == true)
    #expect(await system.node.notices.first { $0.kind == .claimFailed }?.name == "rooms/a")
    store.mode = .working
    #expect(try await tally.post() == 1)
    await system.node.leave()
  }

  @Test func `a save that hangs fails, and cannot undo later ones when it lands`() async throws {
    var rules = RoleRules.patient
    rules.storeTimeout = .seconds(2)
    let system = try await Pair.system()
    let tally = try await system.tallies(in: store, rules: rules)["a"]
    let error = await stateError(try await stalledPost(to: tally))
    #expect(error?.mayHaveCounted == true && error?.cause.contains("storeTimeout") == true)
    #expect(try await tally.read() == 0)
    store.mode = .working
    #expect(try await posts(3, to: tally) == [1, 2, 3])
    try await tally.close()
    #expect(try await tally.read() == 3)
    await system.node.leave()
  }

  @Test func `an update that throws changes nothing, and state may refer to actors`() async throws {
    let system = try await Pair.system()
    let rooms = try await system.tallies(in: store)
    await #expect(throws: Shortage(missing: 100)) { try await rooms["a"].postAndFail() }
    #expect(try await rooms["a"].post() == 1)
    try await rooms["b"].befriend(rooms["a"])
    try await rooms["b"].close()
    #expect(try await rooms["b"].askFriend() == 1)
    await system.node.leave()
  }

  @Test func `hosts share a file of SQLite, and one with another file or a copy is refused`() async throws {
    let folder = try TemporaryDirectory()
    defer { folder.remove() }
    let first = try await Pair.system()
    let rooms = try await first.tallies(in: SQLiteStateStore(path: folder.file("state")))
    let keys = ["", "a", "a\0b", "a\0c", "\u{e9}", "e\u{301}", "'; --"]
    for key in keys { #expect(try await posts(5, to: rooms[key]) == Array(1...5)) }
    try folder.write(folder.read("state"), to: "copy")
    let second = try await Pair.system(joining: first)
    for name in ["other", "copy"] {
      let error = await #expect(throws: ConfigurationError.self) {
        try await second.tallies(in: SQLiteStateStore(path: folder.file(name)))
      }
      #expect(error?.description.contains("another store") == true)
    }
    let moved = try await second.tallies(in: SQLiteStateStore(path: folder.file("state")))
    await first.node.leave()
    for key in keys { #expect(try await moved[key].post() == 6) }
    await second.node.leave()
  }

  @Test func `errors name a value of another type, and a file that was deleted`() async throws {
    let folder = try TemporaryDirectory()
    let (system, file) = (try await Pair.system(), try SQLiteStateStore(path: folder.file("state")))
    let key = StateKey(role: "entities/rooms", name: "old")
    #expect(try await file.save("text", at: key, claim: file.claim(key, as: String.self).claim))
    let rooms = try await system.tallies(in: file)
    let error = await failure { try await rooms["old"].post() }
    #expect(error?.description.contains("\"entities/rooms/old\" is no Posts") == true)
    folder.remove()
    #expect(
      await failure { try await rooms["new"].post() }?.description.contains("deleted or replaced") == true)
    await system.node.leave()
  }

  @Test func `a file that is no store of states is named, and stays as it is`() throws {
    let folder = try TemporaryDirectory()
    defer { folder.remove() }
    let text = String(repeating: "a letter ", count: 100)
    for path in [try folder.write(text, to: "letter"), folder.file("missing/state"), folder.path] {
      let error = #expect(throws: SQLiteStateStore.Failure.self) { try SQLiteStateStore(path: path) }
      #expect(error?.description.contains(path) == true)
    }
    #expect(try folder.text("letter") == text)
  }
}
