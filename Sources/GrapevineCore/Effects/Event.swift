// A node's events for its application, besides messages.

/// Why the link to a neighbour was closed.
@nonexhaustive
public enum LinkLoss: UInt8, Sendable {
  /// The neighbour sent nothing before the timeout.
  case timedOut
  /// The neighbour closed the link, because it left or chose other neighbours.
  case closedByPeer
  /// This node chose other neighbours.
  case closedHere
  /// The neighbour restarted, or reopened the link.
  case replaced
}

/// A change that your program may need to act on, such as a failed member or lost messages.
///
/// ## Topics
///
/// ### Event details
///
/// - ``Lifecycle``
/// - ``LinkLoss``
/// - ``GapCause``
@nonexhaustive
public enum Event: Equatable, Sendable {
  /// The lifecycle state changed.
  case lifecycle(Lifecycle)
  /// A member became a neighbour.
  case neighbourUp(MemberID, Endpoint)
  /// A neighbour was lost.
  case neighbourDown(MemberID, Endpoint, LinkLoss)
  /// No seed answered within `Configuration.joinTimeout`, so the node is disconnected.
  case joinFailed
  /// A seed uses a different protocol version.
  case versionMismatch(Endpoint)
  /// Messages from `origin` were lost, and can no longer be fetched. Their count is `missing`, and their
  /// sequence numbers lie between `first` and `last`.
  case gap(origin: MemberID, first: UInt64, last: UInt64, missing: UInt64, cause: GapCause = .unavailable)
  /// An ordered message was delivered out of order.
  ///
  /// Message `sequence` from `origin` was delivered, although message `missingSequence` from `missing` should
  /// have preceded it. The possible causes are:
  ///
  /// - The message timed out (see `OrderRules.patience`), or the hold-back buffer was full.
  /// - The message is causal, and the missing message was lost. Messages that preceded the lost message may
  ///   still arrive.
  /// - All neighbours had discarded the missing message before this node joined, and other history is still
  ///   arriving.
  /// - The event names the same large message twice: its content did not arrive in time, or never will. Later
  ///   messages are delivered without it.
  ///
  /// If the missing message arrives after this event, it is delivered late. A missing message in a topic that
  /// this node does not subscribe to is never delivered, but its predecessors may arrive late.
  ///
  /// The node reports one event for each sender with missing messages, naming that sender's newest missing
  /// message. If the delivered message depends on all earlier messages from `origin`, the event names the
  /// first missing message instead. A sender's discarded messages are reported once, by naming the last of
  /// them. After eight senders, one event that names the delivered message itself stands for the remaining
  /// senders.
  case orderGap(origin: MemberID, sequence: UInt64, missing: MemberID, missingSequence: UInt64)
  /// A member changed; `Members.member(_:)` returns its details.
  case member(MemberChange, StableID, MemberID, Endpoint)
  /// Another living member, at this address, uses this node's name.
  ///
  /// A node that is still joining disconnects. A node that has already joined disconnects if the other
  /// member's `MemberID` is greater than its own.
  case nameConflict(Endpoint)
}

extension Event {
  /// Why messages were lost.
  @nonexhaustive
  public enum GapCause: UInt8, Sendable {
    /// No reachable member has them, for example because their sender crashed, or a large message could not be received.
    case unavailable
    /// The neighbours no longer retain them. To cover longer outages, raise `keptBytes` on the other members.
    case evicted
    /// This program read its messages too slowly.
    case unread
  }
}
