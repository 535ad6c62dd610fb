// The limits of what a node sends.

/// Bytes that a node may send in each second.
///
/// Whole IP packets count: each datagram with `headers` bytes in addition. Bytes over the limit wait, so that senders
/// get `wouldBlock`.
public struct SendingRules: Sendable, Equatable {
  /// Bytes a second for the node as a whole; nil for no limit.
  ///
  /// Handshakes, and the questions and answers by which members find the dead, never wait; others wait for them.
  public var rate: Int?

  /// Bytes a second for the link to each neighbour; nil for no limit.
  ///
  /// Handshakes, questions whether members live, and direct messages are not part of a link.
  public var linkRate: Int?

  /// Bytes of IP and UDP headers that are counted for a datagram: 40 and 8 (RFC 8200 §3, RFC 768). IPv4 needs 20 fewer.
  public static let headers = 48

  /// The rates that are allowed. Chosen here: with less, links could not show within a second that they live.
  public static let allowed = 16_000...1_000_000_000_000

  /// Creates rules without limits.
  public init() {}

  /// Checks both rates.
  ///
  /// - Throws: `ConfigurationError` naming the one that is out of its limits.
  public func validate() throws(ConfigurationError) {
    for case (let name, let value?) in [("rate", rate), ("linkRate", linkRate)]
    where !Self.allowed.contains(value) {
      throw ConfigurationError(
        description:
          "sending.\(name) is \(value); it must be from \(Self.allowed.lowerBound) to \(Self.allowed.upperBound)"
      )
    }
  }
}
