// A chat back end: one actor for each room, presence, and a nightly job. Each line of input is a room and a post.
//
// Usage: swift run Rooms NAME [ADDRESS OF A MEMBER]...

import Foundation
import Grapevine
import GrapevineActors

/// Stands for a database. Tuples cannot check `term`, so a partition could number a post twice. A real store
/// refuses an old term, with the two statements of Docs/actors.md.
struct Store {
  let tuples: Tuples

  func posts(in room: String) async -> Int { await tuples.text("rooms/\(room)").flatMap { Int($0) } ?? 0 }

  func save(_ posts: Int, in room: String, term: OwnerTerm) async throws {
    try await tuples.publish("rooms/\(room)", "\(posts)")
  }
}

distributed actor Room {
  typealias ActorSystem = GossipActorSystem

  private let name: String
  private let term: OwnerTerm
  private let store: Store
  private var posts: Int

  init(_ name: String, term: OwnerTerm, store: Store, actorSystem: ActorSystem) async {
    (self.name, self.term, self.store) = (name, term, store)
    self.actorSystem = actorSystem  // not in the tuple: Swift 6.3.1 never finishes compiling that
    posts = await store.posts(in: name)
  }

  /// Numbers a post, and sends it to all members.
  distributed func post(_ text: String) async throws {
    posts += 1
    let line: String = "\(name) #\(posts) \(text)"
    try await store.save(posts, in: name, term: term)
    try await actorSystem.node.broadcast(line, topic: "posts", order: .causal)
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
let rooms: Entities<Room> = try await system.entities(Room.self, idleAfter: .seconds(300)) {
  [node, system] name, term in
  await Room(name, term: term, store: Store(tuples: node.tuples), actorSystem: system)
}
print("Others join with: swift run Rooms NAME 127.0.0.1:\(node.localEndpoint.port)")

// Presence: an ephemeral tuple vanishes with its member.
try await node.tuples.publish("online/\(user)", "", lifetime: .ephemeral)

try await withThrowingDiscardingTaskGroup { [node] group in
  group.addTask { [posts] in
    for await post in posts where !post.isHistory { print(String(decoding: post.payload, as: UTF8.self)) }
  }
  group.addTask {
    for await case .changed(let change) in await node.tuples.watch(.prefix("online/")) {
      print(change.key, change.isPresent ? "came" : "went")
    }
  }
  group.addTask {
    try await node.runAsOwner(of: "nightly") { _ in
      print("the nightly job runs here")
      while true {
        // Until midnight UTC, so that a takeover does not postpone the job.
        try await Task.sleep(for: .seconds(86_400 - time(nil) % 86_400))
        print("\(await node.tuples.all(prefix: "rooms/").count) rooms tonight")
      }
    }
  }
  while let words = readLine()?.split(separator: " ", maxSplits: 1).map(String.init) {
    guard words.count == 2 else { continue }
    do { try await rooms[words[0]].post("\(user): \(words[1])") } catch { print("not posted: \(error)") }
  }
  await node.leave()  // hands over the rooms and the job
}
