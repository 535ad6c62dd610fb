// The order that a sender can choose for its messages, and the limits of the hold-back buffer.

/// The ordering guarantee of a broadcast.
public enum MessageOrder: UInt8, Sendable, CaseIterable, BitwiseCopyable {
  /// No ordering: each message is delivered as soon as it arrives.
  case unordered = 0
  /// Per-sender order: the ordered messages that one member sends to one topic are delivered in the order in
  /// which it sent them.
  case fifo = 1
  /// Causal order: like `fifo`, but a message also waits for every causal message, in any topic, that its
  /// sender had already sent or delivered.
  ///
  /// For example, a reply is delivered after the message that it replies to. This is the "happened before"
  /// relation (Lamport, CACM 21(7), 1978).
  case causal = 2
}

/// The limits for ordered delivery and for topic subscriptions.
///
/// An ordered message that arrives before the messages that it depends on waits in a hold-back buffer.
public struct OrderRules: Sendable, Equatable {
  /// The maximum number of messages in the hold-back buffer; 1 to 2^20.
  ///
  /// If you set this property, the limit is strict. When the buffer overflows, the node picks the sender with
  /// the most held messages, delivers that sender's oldest message out of order, and reports an
  /// `Event.orderGap`. Every sender is therefore guaranteed an equal share.
  ///
  /// If you do not set it, a full buffer first grows to eight times `Configuration.sequenceWindow`, as far as
  /// `Configuration.memoryBudget` allows. It then applies back pressure for a fifth of
  /// `Configuration.stallLimit`. With `Configuration.keptBytes`, the back pressure lasts as long as a
  /// neighbour offers the missing messages.
  ///
  /// Default: 1,024, one second of traffic from a sender of 1,000 messages a second, which is enough time for
  /// several repairs.
  public var holdBackMessages = 1_024 { didSet { isMessageLimitSet = true } }

  /// The maximum size of the hold-back buffer, in bytes; 4 KiB to 1 GiB.
  ///
  /// Unless you set this property, a full buffer grows to four times `Configuration.logBytes`, as described
  /// for `holdBackMessages`.
  ///
  /// Default: 1 MiB, enough for 1,024 messages that each fill a datagram.
  public var holdBackBytes = 1 << 20 { didSet { isByteLimitSet = true } }

  /// Whether the program has set these limits.
  private(set) var isMessageLimitSet: Bool = false
  private(set) var isByteLimitSet: Bool = false
  private(set) var isPatienceSet: Bool = false

  /// How long an ordered message waits for the messages that it depends on, before it is delivered without
  /// them.
  ///
  /// With `Configuration.keptBytes`, this timeout applies only if you set it. Otherwise a message waits until
  /// its dependencies arrive or are reported as lost.
  ///
  /// If a dependency was sent before this node joined, and no neighbour is known to retain it, the wait ends
  /// at most five seconds after joining.
  ///
  /// Default: 30 s, six times `Configuration.gapPatience`.
  public var patience = Duration.seconds(30) { didSet { isPatienceSet = true } }

  /// The maximum number of subscribed topics; 1 to 65,536.
  ///
  /// Default: 1,024.
  public var topics = 1_024

  /// Creates the default rules.
  public init() {}
}

extension OrderRules {
  /// Checks every value against its limits.
  func validate() throws(ConfigurationError) {
    for (name, value, allowed) in [
      ("holdBackMessages", holdBackMessages, 1...1 << 20),
      ("holdBackBytes", holdBackBytes, 4 << 10...1 << 30),
      ("topics", topics, 1...65_536),
    ] where !allowed.contains(value) {
      throw ConfigurationError(
        description:
          "order.\(name) is \(value); it must be from \(allowed.lowerBound) to \(allowed.upperBound)")
    }
    guard patience >= .milliseconds(1), patience <= .seconds(1_000_000) else {
      throw ConfigurationError(
        description: "order.patience is \(patience); it must be between 1 ms and 10^6 s")
    }
  }
}

extension Configuration {
  /// Returns the maximum payload size, in bytes, of an ordered message or a message with a topic of
  /// `topicLength` bytes that fits into one datagram.
  ///
  /// Dependencies never reduce this size, because dependencies that do not fit are sent ahead of the message.
  public func orderedPayloadLimit(topicLength: Int) -> Int {
    payloadLimit - OrderedMessage.headLimit - topicLength
  }
}
