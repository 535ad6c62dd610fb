// A chat back end: one actor for each room, presence, and a nightly job. Each line of input is a room and a post.
//
// Usage: swift run Rooms NAME [ADDRESS OF A MEMBER]...
//
// All members share the file that ROOMS_FILE names, by default rooms.sqlite. The example Auctions also runs on PostgreSQL.

import Foundation
import Grapevine
import GrapevineActors
import GrapevineStore

/// What a room keeps when it moves, or when all members restart.
struct History: StoredValue {
  var posts: Int = 0
}

distributed actor Room {
  typealias ActorSystem = GossipActorSystem

  private let name: String
  private let history: StoredState<History>

  init(_ name: String, history: StoredState<History>, actorSystem: ActorSystem) {
    (self.name, self.history) = (name, history)
    self.actorSystem = actorSystem  // not in the tuple: Swift 6.3.1 never finishes compiling that
  }

  /// Numbers a post, and sends it to all members once its number is saved.
  distributed func post(_ text: String) async throws {
    let number: Int = try await history.update { history in
      history.posts += 1
      return history.posts
    }
    try await actorSystem.node.broadcast("\(name) #\(number) \(text)", topic: "posts", order: .causal)
  }
}

let arguments: [String] = Array(CommandLine.arguments.dropFirst())
guard let user = arguments.first else {
  print("Usage: Rooms NAME [ADDRESS]...")
  exit(64)
}
let node: GossipNode = try await GossipNode(.init(bind: "127.0.0.1:0", name: user))
let posts: TopicSubscription = try await node.subscription("posts", includesOwn: true)
try await node.join(Array(arguments.dropFirst()))

let system: GossipActorSystem = try await GossipActorSystem(node)
let rooms: Entities<Room>
do {
  rooms = try await system.entities(
    Room.self, as: "rooms", storing: History(),
    in: SQLiteStateStore(path: getenv("ROOMS_FILE").map { String(cString: $0) } ?? "rooms.sqlite"),
    idleAfter: .seconds(300), rules: RoleRules(startTimeout: .seconds(10))
  ) { [system] name, history in Room(name, history: history, actorSystem: system) }
} catch {
  print(error)
  await node.leave()
  exit(1)
}
print("Others join with: swift run Rooms NAME 127.0.0.1:\(node.localEndpoint.port)")

// A user who runs this program twice is online until both programs have exited.
let online: GossipNode.Presence = node.presence("online")
let connection: GossipNode.Presence.Connection = try await online.track(user)

try await withThrowingDiscardingTaskGroup { [node, rooms, online, connection] group in
  group.addTask { [posts] in
    for await post in posts where !post.isHistory { print(String(decoding: post.payload, as: UTF8.self)) }
  }
  group.addTask {
    for await change in await online.changes() {
      if case .joined(let user) = change { print(user.name, "is online") }
      if case .left(let user) = change { print(user.name, "has left") }
    }
  }
  group.addTask { for await notice in node.notices { print("notice:", notice) } }
  group.addTask {
    try await node.runAsOwner(of: "nightly", restartAfter: .seconds(1)) { _ in
      print("the nightly job runs here")
      while true {
        // Until midnight UTC, so that a takeover does not postpone the job.
        try await Task.sleep(for: .seconds(86_400 - time(nil) % 86_400))
        try await rooms["lobby"].post("good night")
      }
    }
  }
  while let words = readLine()?.split(separator: " ", maxSplits: 1).map(String.init) {
    guard words.count == 2 else { continue }
    // A post that throws may have been committed anyway; Docs/stored-state.md shows when a retry is safe.
    do { try await rooms[words[0]].post("\(user): \(words[1])") } catch { print("not confirmed: \(error)") }
  }
  await connection.untrack()
  await node.leave()  // hands over the rooms and the job
}
