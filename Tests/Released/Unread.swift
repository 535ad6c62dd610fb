// What only the library writes: members that leave messages unread. `make` in this folder builds this program.
//
// Its arguments are the data directories of the two members.

import Grapevine

@main
enum Unread {
  static func main() async throws {
    try await leaveOwnMessageUnread(in: CommandLine.arguments[1])
    try await leaveLargeMessageUnread(in: CommandLine.arguments[2])
  }

  /// Broadcasts two causal messages, and leaves before the reader asks for the second.
  static func leaveOwnMessageUnread(in directory: String) async throws {
    let node: GossipNode = try await GossipNode(
      .init(bind: "127.77.0.25:7946", name: "Wiedehopf", dataDirectory: directory))
    try await node.join()
    var reader = try await node.subscription("room", includesOwn: true).makeAsyncIterator()
    try await node.broadcast("read", topic: "room", order: .causal)
    _ = await reader.next()
    try await node.broadcast("unread", topic: "room", order: .causal)
    try await Task.sleep(for: .seconds(1))
    await node.leave()
    withExtendedLifetime(reader) {}
  }

  /// Receives three ordered messages from another member, and leaves before the reader asks for the second, which is large.
  static func leaveLargeMessageUnread(in directory: String) async throws {
    let sender: GossipNode = try await GossipNode(.init(bind: "127.77.0.31:7946", name: "Kranich"))
    try await sender.join()
    let node: GossipNode = try await GossipNode(
      .init(
        bind: "127.77.0.32:7946", name: "Reiher", dataDirectory: directory, contacts: ["127.77.0.31:7946"]))
    var reader = try await node.subscription("room").makeAsyncIterator()
    try await node.join()
    _ = await node.waitUntilReady()
    try await sender.broadcast("read", topic: "room", order: .fifo)
    _ = await reader.next()
    for text in [String(repeating: "x", count: 300_000), "unread"] {
      try await sender.broadcast(text, topic: "room", order: .fifo)
    }
    try await Task.sleep(for: .seconds(5))
    await node.leave()
    await sender.leave()
    withExtendedLifetime(reader) {}
  }
}
