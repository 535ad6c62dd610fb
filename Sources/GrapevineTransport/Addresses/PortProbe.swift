// A machine's responses to a datagram and to a connection, which explain why no member answers there.

import GrapevineCore
import GrapevinePlatform

/// The responses received from one port.
package struct PortProbe: Sendable {
  /// An answer of a port.
  package enum Answer: Equatable, Sendable {
    /// No response: a datagram may have been received, or a firewall drops everything.
    case silence
    /// A connection was accepted.
    case taken
    /// An error of the system: `ECONNREFUSED` when nobody listens there.
    case error(Int32)
  }

  /// The port that was asked.
  package let endpoint: Endpoint
  /// The answer to a datagram.
  package private(set) var toDatagram = Answer.silence
  /// The answer to a connection.
  package private(set) var toConnection = Answer.silence

  /// The answer where nobody listens.
  package static let refused = Answer.error(ECONNREFUSED)

  /// The number of polls for responses, and their interval. Chosen here: half a second is longer than round
  /// trips to anywhere.
  private static let looks = 10
  private static let pause = Duration.milliseconds(50)
  /// Polls between two datagrams. Chosen here: one may be lost.
  private static let datagramPause = 5

  /// Probes several ports at once from an address of this machine, with a timeout of half a second. It sends
  /// empty datagrams, which mean nothing to a listener.
  package static func ask(_ endpoints: [Endpoint], from local: Endpoint) async -> [PortProbe] {
    var probes = endpoints.map { PortProbe(endpoint: $0) }
    let datagrams = endpoints.map { StreamSockets.open(from: local, to: $0, isStream: false) }
    let connections = endpoints.map { StreamSockets.open(from: local, to: $0) }
    defer { for socket in datagrams + connections where socket >= 0 { close(socket) } }
    for look in 0..<looks {
      for index in probes.indices {
        probes[index].look(datagrams[index], connections[index], asksAgain: look % datagramPause == 0)
      }
      if probes.allSatisfy({ $0.toDatagram != .silence && $0.toConnection != .silence }) { break }
      try? await Task.sleep(for: pause)
    }
    return probes
  }

  private mutating func look(_ datagrams: Int32, _ connection: Int32, asksAgain: Bool) {
    if toDatagram == .silence {
      // The error of an earlier datagram: udp(7), ECONNREFUSED.
      var error = datagrams < 0 ? -datagrams : StreamSockets.outcome(of: datagrams)
      if error == 0, asksAgain, send(datagrams, nil, 0, 0) < 0 { error = errno }
      if error != 0 { toDatagram = .error(error) }
    }
    if toConnection == .silence {
      let error = connection < 0 ? -connection : StreamSockets.outcome(of: connection)
      toConnection = error != 0 ? .error(error) : StreamSockets.isConnected(connection) ? .taken : .silence
    }
  }
}
