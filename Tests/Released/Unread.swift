// What only the library writes: a member that leaves one of its own messages unread. `make` in this folder builds this program.
//
// Its argument is the data directory. It broadcasts two causal messages, and leaves before its reader asks for the second.

import Grapevine

@main
enum Unread {
  static func main() async throws {
    let node: GossipNode = try await GossipNode(
      .init(bind: "127.77.0.25:7946", name: "Wiedehopf", dataDirectory: CommandLine.arguments[1]))
    try await node.join()
    var reader = try await node.subscription("room", includesOwn: true).makeAsyncIterator()
    try await node.broadcast("read", topic: "room", order: .causal)
    _ = await reader.next()
    try await node.broadcast("unread", topic: "room", order: .causal)
    try await Task.sleep(for: .seconds(1))
    await node.leave()
    withExtendedLifetime(reader) {}
  }
}
