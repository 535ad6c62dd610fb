// The limits of what a node sends.

/// The bandwidth limits for a node's outgoing traffic.
///
/// The limits count whole IP packets: each datagram plus `headers` bytes. Traffic above a limit is delayed,
/// which applies back pressure (`wouldBlock`) to senders.
public struct SendingRules: Sendable, Equatable {
  /// The limit for the whole node, in bytes a second; nil for no limit.
  ///
  /// Handshakes and failure detection are never delayed. Other traffic waits to make up for them.
  public var rate: Int?

  /// The limit for the link to each neighbour, in bytes a second; nil for no limit.
  ///
  /// Handshakes, failure detection and direct messages do not count towards this limit.
  public var linkRate: Int?

  /// The bytes counted for the headers of each datagram: 40 for IP and 8 for UDP (RFC 8200 §3, RFC 768). IPv4
  /// headers are actually 20 bytes shorter.
  public static let headers = 48

  /// The allowed rates, in bytes a second. At a lower rate, links could not prove within a second that they
  /// are alive.
  public static let allowed = 16_000...1_000_000_000_000

  /// Creates rules without limits.
  public init() {}

  /// Checks that both rates are within the allowed range.
  ///
  /// - Throws: `ConfigurationError`, which names the invalid rate.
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
