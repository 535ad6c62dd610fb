// What is known about a message that has not arrived.

/// A lost large message, or any ordered message that a later one has overtaken.
package struct MissingContent: Sendable {
  package var id: MessageID
  /// Empty for a message to all members; nil when it is not known.
  package var topic: [UInt8]?
  package var sentAt: CoarseTime
  /// Whether a gap event reports it. Otherwise the wait for it has ended, and it may still arrive.
  package var isLost: Bool
}
