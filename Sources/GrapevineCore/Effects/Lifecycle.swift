// The lifecycle states of a node, the same for every wire protocol.

/// The lifecycle state of a node.
public enum Lifecycle: UInt8, Sendable, CaseIterable {
  /// The node was created, but has not joined yet.
  case initialized
  /// The node is looking for a seed that accepts it.
  case joining
  /// The node is a member of a cluster.
  case connected
  /// The node is shutting down gracefully, and sends its neighbours the messages that they are missing.
  case leaving
  /// The node is no longer a member, but may join again.
  case disconnected
  /// The node's resources have been freed.
  case destroyed
}
