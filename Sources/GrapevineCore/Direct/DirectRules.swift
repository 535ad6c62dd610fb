// The limits and timeouts of direct messages.

/// The parameters of direct messages, questions and receipts.
public struct DirectRules: Sendable, Equatable {
  /// The maximum number of members in conversation at a time; 16 to 65,536. A new one replaces one that has
  /// been idle for twice `patience`; until then it waits.
  ///
  /// Default: 1,024, chosen here: as many as can answer one question at once.
  public var peers = 1_024

  /// The maximum number of queued or unconfirmed messages; 8 to 65,536.
  ///
  /// Default: 256, chosen here: 300 KB of the longest.
  public var outgoing = 256

  /// The timeout of a message, until which it is resent while it is unconfirmed.
  ///
  /// Default: 10 s, chosen here: a failed member is detected by then, with SWIM's and Lifeguard's times
  /// (arXiv 1707.00788 §V).
  public var patience = Duration.seconds(10)

  /// The maximum number of open questions, and of messages with receipts, of this node and of others; 8 to
  /// 4,096 of each. One member may use a quarter of them.
  ///
  /// Default: 256, chosen here: answers arrive within seconds.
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
