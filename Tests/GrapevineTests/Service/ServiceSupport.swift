// Nodes and logs for the tests of services.

import Grapevine
import GrapevineTesting
import Synchronization

/// Collects the entries of a node's log.
final class CollectedLog: Sendable {
  private let state = Mutex<[GossipNode.LogEntry]>([])

  var entries: [GossipNode.LogEntry] { state.withLock { $0 } }
  var logger: GossipNode.Logger { { entry in self.state.withLock { $0.append(entry) } } }

  func first(_ text: String) -> GossipNode.LogEntry? { entries.first { $0.message.contains(text) } }
}

extension TestCluster {
  /// Returns a cluster with the product's default timeouts and one member, `founder`. Its nodes end when the
  /// test releases them.
  static func bootstrapped(logger: GossipNode.Logger? = nil) async throws -> TestCluster {
    let cluster = TestCluster(probeInterval: .seconds(1), patience: .seconds(60))
    try await cluster.start(.init(name: "founder", logger: logger))
    return cluster
  }

  /// Returns two members with the given settings, and otherwise the product's default timeouts.
  static func pair(_ first: Configuration = .init(), _ second: Configuration = .init()) async throws
    -> (GossipNode, GossipNode)
  {
    let cluster = TestCluster(probeInterval: .seconds(1), patience: .seconds(60))
    return (try await cluster.start(.init(core: first)), try await cluster.start(.init(core: second)))
  }

  var founder: GossipNode { nodes[0] }

  func status(of name: String) async -> MemberStatus? { await founder.members.member(named: name)?.status }
}
