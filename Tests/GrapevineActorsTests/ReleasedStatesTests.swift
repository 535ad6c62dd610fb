// The stored state that a released library wrote, in Tests/Released.

import Foundation
import Grapevine
import GrapevineActors
import GrapevineStore
import TestSupport
import Testing

/// As in Tests/Released/States.swift.
struct ReleasedTally: Codable, Equatable {
  var posts = 0
  var last: String?
}

distributed actor ReleasedCounter {
  typealias ActorSystem = GossipActorSystem
  let state: StoredState<ReleasedTally>

  init(_ state: StoredState<ReleasedTally>, actorSystem: ActorSystem) {
    self.state = state
    self.actorSystem = actorSystem
  }

  distributed func read() -> ReleasedTally { state.value }
}

@Suite("Stored state of 0.5.0 opens completely", .timeLimit(.minutes(5)))
struct ReleasedStatesTests {
  private static let released = Repository.root.appending(path: "Tests/Released/da3d6380")
  private let directory: TemporaryDirectory
  private let store: SQLiteStateStore

  init() throws {
    directory = try TemporaryDirectory()
    let bytes = try Data(contentsOf: Self.released.appending(path: "states.sqlite"))
    store = try SQLiteStateStore(path: try directory.write(Array(bytes), to: "states.sqlite"))
  }

  @Test func `entities start with their values, and the claims of a job continue`() async throws {
    let system = try await Pair.system()
    let counters = try await system.entities(
      ReleasedCounter.self, as: "counters", storing: ReleasedTally(), in: store
    ) {
      _, state in ReleasedCounter(state, actorSystem: system)
    }
    #expect(try await counters["lobby"].read() == ReleasedTally(posts: 2, last: "größe"))
    #expect(try await counters["küche"].read() == ReleasedTally(posts: 1, last: "soup"))
    #expect(try await counters["unsaved"].read() == ReleasedTally())
    await system.node.leave()
    let job = try await store.claim(StateKey(role: "jobs/import", name: "import"), as: Int.self)
    #expect(job.claim == 2 && job.value == 4_711)
  }

  @Test func `an error of stored state has the same bytes`() throws {
    let text = try String(contentsOf: Self.released.appending(path: "records"), encoding: .utf8)
    let encoded = try #require(text.firstMatch(of: #/error\t(.*)/#)).1
    let bytes = Array(try #require(Data(base64Encoded: String(encoded))))
    let error = StateError(mayHaveCounted: true, cause: "the disk is full")
    #expect(try BinaryCoding.decode(StateError.self, from: bytes) == error)
    #expect(try BinaryCoding.encode(error) == bytes)
  }

  @Test func `the manual's table and statements for PostgreSQL are the released ones`() throws {
    let text = try String(contentsOf: Self.released.appending(path: "postgres.sql"), encoding: .utf8)
    #expect(text.contains("CREATE TABLE states"))
    #expect(Repository.blocks("sql", in: "faults.md").starts(with: text.split(separator: "\n")))
  }
}
