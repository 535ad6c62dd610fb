// Presence: users, connections and rooms, also during faults.

import GrapevineCore
import GrapevineTesting
import GrapevineTransport
import Testing

@testable import Grapevine

@Suite("Presence", .timeLimit(.minutes(5)))
struct PresenceTests {
  private typealias Room = GossipNode.Presence
  private typealias Changes = AsyncStream<Room.Change>.Iterator

  private func names(in room: Room) async -> [String] { await room.list().map(\.name) }

  /// Returns the next change as its kind, its user, and the `tab` of each connection.
  private nonisolated(nonsending) func next(_ changes: inout Changes) async -> String {
    func text(_ user: Room.User) -> String {
      ([user.name] + user.metadata.compactMap { $0["tab"] }).joined(separator: " ")
    }
    switch await changes.next(isolation: #isolation) {
    case .joined(let user): return "joined \(text(user))"
    case .updated(let user): return "updated \(text(user))"
    case .left(let user): return "left \(text(user))"
    case nil: return "end"
    }
  }

  @Test func `a user is online until the last connection ends, and the leave carries the metadata`()
    async throws
  {
    try await withTestCluster { cluster in
      let here: Room = try await cluster.start("a").presence("lobby")
      let there: Room = try await cluster.start("b").presence("lobby")
      let first: Room.Connection = try await here.track("ann", metadata: ["tab": "1"])
      var changes: Changes = await here.changes().makeAsyncIterator()
      #expect(await next(&changes) == "joined ann 1")
      let second: Room.Connection = try await there.track("ann", metadata: ["tab": "2"])
      #expect(await next(&changes) == "updated ann 1 2")
      try await first.update(["tab": "1"])
      try await second.update(["tab": "3"])
      #expect(await next(&changes) == "updated ann 1 3")
      await first.untrack()
      #expect(await next(&changes) == "updated ann 3")
      await second.untrack()
      #expect(await next(&changes) == "left ann 3")
      try await second.update(["tab": "4"])
      #expect(await names(in: there).isEmpty)
    }
  }

  @Test func `rooms and users may have any name, and are told apart by their bytes`() async throws {
    let texts: [String] = [
      "", "/", "a", "a/", "a/b", "\0", "\u{e9}", "e\u{301}", "\u{301}", "1:a,",
      String(repeating: "x", count: 999),
    ]
    let sorted: [[UInt8]] = texts.map { Array($0.utf8) }.sorted { $0.lexicographicallyPrecedes($1) }
    try await withTestCluster { cluster in
      let node: GossipNode = try await cluster.start("a")
      var connections: [Room.Connection] = []
      for (index, room) in texts.enumerated() {
        for user in texts {
          connections.append(try await node.presence(room).track(user, metadata: ["room": "\(index)"]))
        }
      }
      for (index, room) in texts.enumerated() {
        let users: [Room.User] = await node.presence(room).list()
        #expect(users.map { Array($0.name.utf8) } == sorted)
        #expect(users.allSatisfy { $0.metadata == [["room": "\(index)"]] })
      }
      withExtendedLifetime(connections) {}
    }
  }

  @Test func `the tuples have the format that Python uses`() {
    let format: PresenceFormat = PresenceFormat(room: "lobby")
    #expect(format.prefix == "presence/1ccae3b6ef72f533/")
    #expect(format.makeKey().bytes.count == format.prefix.bytes.count + 32)
    let value: [UInt8] = format.encode(user: "zo\u{eb}", metadata: ["tab": "1", "status": "away"])
    #expect(value == Array("5:lobby,4:zo\u{eb},6:status,4:away,3:tab,1:1,".utf8))
  }

  @Test(arguments: [
    "", "5:lobby,", "5:other,1:a,", "5:lobby,1:a", "5:lobby,2:a,", "5:lobby,1:a,1:k,", "5:lobby,:,",
    "5:lobby,+1:a,", "5:lobby,99999999999999999999:a,", "5",
  ])
  func `a malformed value, or that of another room, is ignored`(value: String) {
    #expect(PresenceFormat(room: "lobby").decode(Array(value.utf8)) == nil)
  }

  @Test func `a slow follower sees no leave for a user whose connections overlapped`() async throws {
    try await withTestCluster { cluster in
      let room: Room = try await cluster.start("a").presence("lobby")
      let old: Room.Connection = try await room.track("ann", metadata: ["tab": "1"])
      var changes: Changes = await room.changes().makeAsyncIterator()
      #expect(await next(&changes) == "joined ann 1")
      try await old.update(["tab": "2"])
      let new: Room.Connection = try await room.track("ann", metadata: ["tab": "3"])
      await old.untrack()
      try await room.track("bob").untrack()
      #expect(await next(&changes) == "updated ann 3")
      await new.untrack()
      #expect(await next(&changes) == "left ann 3")
    }
  }

  @Test func `released connections end, and so does the connection of a cancelled task`() async throws {
    try await withTestCluster { cluster in
      let room: Room = try await cluster.start("a").presence("lobby")
      var connections: [Room.Connection] = []
      for number in 0..<2_000 { connections.append(try await room.track("user \(number)")) }
      let task: Task<Void, any Error> = Task {
        let connection: Room.Connection = try await room.track("ann")
        try? await Task.sleep(for: .seconds(600))
        await connection.untrack()
      }
      try await waitFor(2_001) { await room.list().count }
      task.cancel()
      connections.removeAll()
      try await waitFor(0, timeout: .seconds(60)) { await room.list().count }
    }
  }

  @Test func `ended connections do not fill the map, and a full map is an error`() async throws {
    try await withTestCluster { cluster in
      var configuration: GossipNode.Configuration = GossipNode.Configuration(name: "a")
      configuration.core.tuples?.capacity = 100
      let room: Room = try await cluster.start(configuration).presence("lobby")
      for _ in 0..<500 { try await room.track("ann").untrack() }
      var connections: [Room.Connection] = []
      for _ in 0..<100 { connections.append(try await room.track("ann")) }
      await #expect(throws: TupleError.full) { _ = try await room.track("ann") }
      for connection in connections { await connection.untrack() }
      try await waitFor([]) { await names(in: room) }
    }
  }

  @Test func `lists and followers are right after a partition and a crash`() async throws {
    try await withTestCluster { cluster in
      let here: Room = try await cluster.start("a").presence("lobby")
      let other: GossipNode = try await cluster.start("b")
      let there: Room = other.presence("lobby")
      var changes: Changes = await here.changes().makeAsyncIterator()
      let bob: Room.Connection = try await there.track("bob", metadata: ["tab": "1"])
      #expect(await next(&changes) == "joined bob 1")
      let eve: Room.Connection = try await there.track("eve")
      #expect(await next(&changes) == "joined eve")

      cluster.partition([other])
      #expect(await [next(&changes), next(&changes)].sorted() == ["left bob 1", "left eve"])
      await eve.untrack()
      try await bob.update(["tab": "2"])
      #expect(await names(in: there) == ["bob"])

      cluster.heal()
      try await waitFor([[["tab": "2"]]], timeout: .seconds(60)) { await here.list().map(\.metadata) }
      #expect(await next(&changes) == "joined bob 2")

      await cluster.crash(other)
      #expect(await next(&changes) == "left bob 2")
      await bob.untrack()
    }
  }
}
