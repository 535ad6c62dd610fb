// The limits and timeouts of direct messages.

/// The settings for direct messages, request/reply (questions) and delivery receipts.
public struct DirectRules: Sendable, Equatable {
  /// The maximum number of members with which the node exchanges direct messages at a time; 16 to 65,536.
  ///
  /// At the limit, a further member waits until it can replace a member that has been idle for twice
  /// `patience`. Default: 1,024, as many members as can reply to one request at once.
  public var peers = 1_024

  /// The maximum number of queued or unacknowledged direct messages; 8 to 65,536.
  ///
  /// Default: 256, about 300 KB if each message fills a datagram.
  public var outgoing = 256

  /// The timeout of a direct message. The node retransmits the message until it is acknowledged or this
  /// timeout expires.
  ///
  /// Default: 10 s, enough to detect a failed member with the timeouts of SWIM and Lifeguard (arXiv
  /// 1707.00788 §V).
  public var patience = Duration.seconds(10)

  /// The maximum number of open requests, and of broadcasts that are collecting receipts; 8 to 4,096.
  ///
  /// The limit applies separately to requests and to receipts, and separately to this node and to the other
  /// members. A single remote member may use a quarter of it. Default: 256, because replies arrive within
  /// seconds.
  public var openCalls = 256

  /// Creates the default rules.
  public init() {}

  /// Checks every value against its limits.
  func validate() throws(ConfigurationError) {
    for (name, value, allowed) in [
      ("peers", peers, 16...65_536), ("outgoing", outgoing, 8...65_536), ("openCalls", openCalls, 8...4_096),
    ] where !allowed.contains(value) {
      throw ConfigurationError(
        description:
          "direct.\(name) is \(value); it must be from \(allowed.lowerBound) to \(allowed.upperBound)")
    }
    guard patience >= .milliseconds(100), patience <= .seconds(3_600) else {
      throw ConfigurationError(
        description: "direct.patience is \(patience); it must be between 100 ms and an hour")
    }
  }
}
