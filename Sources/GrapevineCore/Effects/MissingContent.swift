// What is known about a large message whose content has not arrived.

/// A large message that later ones have passed. Its announcement has named its topic.
package struct MissingContent: Sendable {
  package var id: MessageID
  /// Empty for a message to all members.
  package var topic: [UInt8]
  package var sentAt: CoarseTime
  /// Whether a gap event reports it. Otherwise the wait for it has ended, and it may still arrive.
  package var isLost: Bool
}
