// The order that a sender can choose for its messages, and the limits of the hold-back buffer.

/// The order in which members deliver messages.
public enum MessageOrder: UInt8, Sendable, CaseIterable, BitwiseCopyable {
  /// No order: each message is delivered as soon as it is received.
  case unordered = 0
  /// The ordered messages that one member sends in one topic are delivered in the order in which it sent them.
  case fifo = 1
  /// As `fifo`, and a message is delivered after every causal message, of any topic, that its sender had sent or
  /// delivered before it sent this one (Lamport, CACM 21(7), 1978: "happened before").
  case causal = 2
}

/// The parameters of order and topics.
public struct OrderRules: Sendable, Equatable {
  /// The maximum number of messages held back for their dependencies; 1 to 2^20.
  ///
  /// Once a program has set it, one more message has the oldest held message of the origin with the most delivered, with an
  /// `Event.orderGap`. So every origin is guaranteed an equal share. Otherwise the buffer first grows to eight times
  /// `Configuration.sequenceWindow`, as far as `Configuration.memoryBudget` allows, and then makes senders wait for a fifth of
  /// `Configuration.stallLimit`; with `Configuration.keptBytes`, for as long as a neighbour offers the missing messages.
  ///
  /// Default: 1,024, chosen here: a second's messages of an origin that sends 1,000 a second, which is time for several
  /// repairs.
  public var holdBackMessages = 1_024 { didSet { isMessageLimitSet = true } }

  /// The maximum bytes of held-back messages; 4 KiB to 1 GiB.
  ///
  /// Unless a program has set it, the buffer grows in the same way, to four times `Configuration.logBytes`.
  ///
  /// Default: 1 MiB, chosen here: 1,024 messages of the longest.
  public var holdBackBytes = 1 << 20 { didSet { isByteLimitSet = true } }

  /// Whether the program has set these limits.
  private(set) var isMessageLimitSet: Bool = false
  private(set) var isByteLimitSet: Bool = false
  private(set) var isPatienceSet: Bool = false

  /// The timeout for a message that is held back for its dependencies.
  ///
  /// With `Configuration.keptBytes`, it applies only once a program has set it. Until then, a message waits until repair has
  /// fetched its dependencies or given them up. Dependencies from before this node joined that no neighbour is known to have
  /// are waited for until five seconds after joining at most.
  ///
  /// Default: 30 s, chosen here: six times `Configuration.gapPatience`.
  public var patience = Duration.seconds(30) { didSet { isPatienceSet = true } }

  /// The maximum number of subscribed topics; 1 to 65,536.
  ///
  /// Default: 1,024, chosen here.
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
  /// Returns the maximum payload length in bytes of a message with an order, or with a topic of `topicLength`
  /// bytes.
  ///
  /// Dependencies never reduce it: those that do not fit are sent ahead.
  public func orderedPayloadLimit(topicLength: Int) -> Int {
    payloadLimit - OrderedMessage.headLimit - topicLength
  }
}
