// A report of messages that a reader will not receive.

import GrapevineCore

extension GossipNode {
  /// A report of messages that a reader has missed.
  public struct MessageLoss: Equatable, Sendable {
    /// The cause of a loss. Future releases may add more reasons.
    public struct Reason: Equatable, Sendable, CustomStringConvertible {
      /// The name of the reason.
      public let description: String

      package init(_ name: String) { description = name }

      /// No neighbour retains the messages any more, or a large message could not be received.
      public static let lost: Reason = Reason("lost")
      /// A large message was cancelled before this node had received all of it.
      public static let cancelled: Reason = Reason("cancelled")
      /// While this node was offline, its neighbours forgot some senders, so it is unknown which messages
      /// were missed.
      public static let sendersForgotten: Reason = Reason("sendersForgotten")
      /// Messages of unknown age were treated as history, although some of them may be new.
      public static let undated: Reason = Reason("undated")
      /// The queue overflowed because the reader started late or stopped reading.
      public static let unread: Reason = Reason("unread")
      /// The next ordered messages are delivered ahead of earlier messages. The earlier messages may still
      /// arrive, or may be reported as lost.
      public static let overtaken: Reason = Reason("overtaken")
    }

    /// Why the messages were missed.
    public let reason: Reason
    /// An upper bound on the number of missed messages; nil if it is unknown.
    public let count: UInt64?
    /// The process instance that sent the messages; nil if it is unknown, or if there were several senders.
    public let sender: MemberID?
    /// The range of the messages' sequence numbers; nil if it is unknown.
    public let sequences: ClosedRange<UInt64>?
    /// Their topic, which is empty for a message to all members; nil when it is not known.
    package var topic: [UInt8]?
    /// The latest time at which they can have been sent.
    package var sentBy: Instant = .never

    /// Creates a report, for example to test the code that handles losses.
    public init(
      reason: Reason, count: UInt64? = nil, sender: MemberID? = nil, sequences: ClosedRange<UInt64>? = nil
    ) {
      (self.reason, self.count, self.sender, self.sequences) = (reason, count, sender, sequences)
    }

    /// Creates the report of a single message.
    init(reason: Reason, _ sequence: UInt64, of sender: MemberID) {
      self.init(reason: reason, count: 1, sender: sender, sequences: sequence...sequence)
    }

    /// Returns one report for two, without their senders.
    package func merged(with other: MessageLoss) -> MessageLoss {
      MessageLoss(
        reason: reason == .unread && other.reason == .unread ? .unread : .lost,
        count: Self.sum(count, other.count))
    }

    /// Adds two counts, of which nil is an unknown one.
    package static func sum(_ one: UInt64?, _ other: UInt64?) -> UInt64? {
      guard let one, let other, one <= .max - other else { return nil }
      return one + other
    }

    /// The gap event that reports the same; nil when none does.
    var gap: Event? {
      guard reason == .lost, let sender, let sequences, let count else { return nil }
      return .gap(origin: sender, first: sequences.lowerBound, last: sequences.upperBound, missing: count)
    }
  }
}
