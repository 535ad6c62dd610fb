// A report of messages that a reader will not receive.

import GrapevineCore

extension GossipNode {
  /// Messages that a reader will not receive.
  public struct MessageLoss: Equatable, Sendable {
    /// The cause of a loss. Later releases may add others.
    public struct Reason: Equatable, Sendable, CustomStringConvertible {
      /// Its name.
      public let description: String

      package init(_ name: String) { description = name }

      /// No neighbour has the messages any more, or a large message has failed.
      public static let lost: Reason = Reason("lost")
      /// A large message was cancelled before it was complete here.
      public static let cancelled: Reason = Reason("cancelled")
      /// Neighbours have forgotten senders while this node was away, so nobody knows their messages.
      public static let sendersForgotten: Reason = Reason("sendersForgotten")
      /// Messages of unknown age come as history, although some may be new.
      package static let undated: Reason = Reason("undated")
      /// The reader began late or had stopped reading, and the queue was full.
      public static let unread: Reason = Reason("unread")
      /// The next ordered messages come without earlier ones, which may still arrive or be reported as lost.
      public static let overtaken: Reason = Reason("overtaken")
    }

    /// The cause.
    public let reason: Reason
    /// The most messages that are missing; nil when nobody knows.
    public let count: UInt64?
    /// The run that sent them; nil when it is not known, or there are several.
    public let sender: MemberID?
    /// The first and the last of their numbers; nil when they are not known.
    public let sequences: ClosedRange<UInt64>?
    /// Their topic, which is empty for a message to all members; nil when it is not known.
    package var topic: [UInt8]?
    /// The latest time at which they can have been sent.
    package var sentBy: Instant = .never

    package init(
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
