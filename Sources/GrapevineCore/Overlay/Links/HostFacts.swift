// What a driver knows about its socket and its host.

/// The ways in which a driver can send a flood with less work.
package struct HostFacts: Sendable, Equatable {
  /// Whether the system accepts datagrams of equal length in one piece.
  package var sendsTrains: Bool = false
  /// The addresses of this host, each with the socket's port; empty unless the socket takes datagrams of `longestDatagram`.
  package var endpoints: [Endpoint] = []

  /// The longest datagram between members of one host, with all that transports add.
  package static var longestDatagram: Int { 32_500 }

  package init() {}

  var port: UInt16 { endpoints.first?.port ?? 0 }

  /// Whether long frames can be exchanged with an endpoint, because they stay on this host.
  func has(_ other: Endpoint) -> Bool {
    endpoints.contains { other.isLoopback || $0.high == other.high && $0.low == other.low }
  }
}
