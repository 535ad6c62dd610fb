// Nodes and logs for the tests of services.

import Grapevine
import Synchronization

/// Collects the entries of a node's log.
final class CollectedLog: Sendable {
  private let state = Mutex<[GossipNode.LogEntry]>([])

  var entries: [GossipNode.LogEntry] { state.withLock { $0 } }
  var logger: GossipNode.Logger { { entry in self.state.withLock { $0.append(entry) } } }

  func first(_ text: String) -> GossipNode.LogEntry? { entries.first { $0.message.contains(text) } }
}

/// A cluster in memory with one member, `founder`.
struct SmallCluster {
  let network = MemoryNetwork()
  let founder: GossipNode

  init(logger: GossipNode.Logger? = nil) async throws {
    founder = try await GossipNode(.init(name: "founder", network: network, logger: logger))
    try await founder.join()
  }

  /// A node that has the founder as its contact and has not joined.
  func node(_ name: String, data: String? = nil, logger: GossipNode.Logger? = nil) async throws -> GossipNode
  {
    try await GossipNode(
      .init(
        name: name, dataDirectory: data, contacts: [founder.localEndpoint.text], network: network,
        logger: logger))
  }

  func member(_ name: String, data: String? = nil) async throws -> GossipNode {
    let node = try await node(name, data: data)
    try await node.join()
    return node
  }

  func status(of name: String) async -> MemberStatus? { await founder.members.member(named: name)?.status }
}
