// The lifecycle states of a node, the same for every wire protocol.

/// The lifecycle state of a node.
public enum Lifecycle: UInt8, Sendable, CaseIterable {
  /// Created; it has not joined yet.
  case initialized
  /// Looking for a contact that accepts it.
  case joining
  /// A member.
  case connected
  /// Sending neighbours the messages that they lack, before it disconnects.
  case leaving
  /// No longer a member; it may join again.
  case disconnected
  /// Its resources are freed.
  case destroyed
}
