// A node's events for its application, besides messages.

/// Why a neighbour was lost.
public enum LinkLoss: UInt8, Sendable {
  /// Nothing was received from it for the configured time.
  case timedOut
  /// It closed the link: it left, or chose other neighbours.
  case closedByPeer
  /// This node chose other neighbours.
  case closedHere
  /// It restarted, or opened the link anew.
  case replaced
}

/// An event.
///
/// ## Topics
///
/// ### What events name
///
/// - ``Lifecycle``
/// - ``LinkLoss``
/// - ``RefusalReason``
public enum Event: Equatable, Sendable {
  /// The lifecycle state changed.
  case lifecycle(Lifecycle)
  /// A member became a neighbour.
  case neighbourUp(MemberID, Endpoint)
  /// A neighbour was lost.
  case neighbourDown(MemberID, Endpoint, LinkLoss)
  /// No contact answered in the configured time; the node is disconnected.
  case joinFailed
  /// A contact uses another version of the protocol.
  case versionMismatch(Endpoint)
  /// Messages of `origin` from `first` to `last`, `missing` of them, passed the repair horizon undelivered.
  case gap(origin: MemberID, first: UInt64, last: UInt64, missing: UInt64)
  /// Message `sequence` of `origin` was delivered without message `missingSequence` of `missing`, which belongs
  /// before it.
  ///
  /// Causes:
  /// - Its wait had ended, see `OrderRules.patience`, or the hold-back buffer was full.
  /// - It is causal, and the missing message was lost: messages that came before that one may still arrive.
  /// - All neighbours had discarded the missing message before this node joined, and other history is still on its way.
  /// - Both are the same message, a large one: its content did not arrive in time, or never will. Later
  ///   messages are delivered.
  ///
  /// A missing message that arrives after this is delivered late. One of a topic without a subscription here
  /// is never delivered; then messages that belong before it may arrive late.
  ///
  /// Each origin with missing messages has one event, for its newest missing message. Where all earlier
  /// messages of `origin` belong before this one, the event names the first missing one. Discarded messages
  /// of an origin are reported once, by the last of them. After eight origins, an event that names the
  /// message itself stands for all others.
  case orderGap(origin: MemberID, sequence: UInt64, missing: MemberID, missingSequence: UInt64)
  /// A member changed; `Node.member` returns its details.
  case member(MemberChange, StableID, MemberID, Endpoint)
  /// Another living member, at this address, has the node's name. A joining node is disconnected. A node that
  /// has joined is disconnected if the other member's run is the greater.
  case nameConflict(Endpoint)
}
