// The resource limits and timeouts of streams.

import GrapevineCore

/// Limits and timeouts of a `StreamTransport`. They bound the memory and the descriptors that peers and
/// strangers can use.
package struct StreamConfiguration: Sendable {
  /// The most connections; a quarter of them is reserved for those that this side opens.
  ///
  /// Default: 256, several times the neighbours of a node, and a quarter of the files that a process may
  /// usually open.
  package var connectionLimit = 256
  /// The most connections without a greeting from the peer; beyond that, the oldest is closed.
  ///
  /// Default: 32. Peers greet within one round trip.
  package var strangerLimit = 32
  /// The size of one connection's send queue, in bytes. Datagrams beyond it are dropped and counted.
  ///
  /// Default: 512 KiB, more than 400 datagrams, as many as fit a peer's receive window.
  package var queueBytes = 512 << 10
  /// The size of one connection's receive buffer, in bytes.
  ///
  /// Default: 32 KiB, half a batch of datagrams of 1,200 bytes, so that one peer cannot fill it alone.
  let readBytes = 32 << 10
  /// The timeout for establishing a connection.
  ///
  /// Default: 3 s. It survives a loss of the first packet, which Linux sends again after 1 and 3 s, and since
  /// version 6.5 two losses: it sends after 1, 2 and 3 s (ip-sysctl, `tcp_syn_linear_timeouts`).
  let connectTimeout = Duration.seconds(3)
  /// The timeout for a peer's greeting.
  ///
  /// Default: 3 s, the same as `connectTimeout`.
  let helloTimeout = Duration.seconds(3)
  /// The timeout after which a connection is closed when it makes no progress while bytes are queued, here or
  /// in the system.
  ///
  /// Default: 3 s. TCP has then resent the same bytes four times, and connections recover soon after a
  /// partition ends.
  package var stallTimeout = Duration.seconds(3)
  /// How long a connection may carry nothing in either direction before it is closed.
  ///
  /// Default: 60 s, several times the longest pause between two datagrams of neighbours.
  package var idleTimeout = Duration.seconds(60)
  /// The timeout for a peer to close its side of a connection that ends.
  ///
  /// Default: 3 s, the same as `connectTimeout`.
  let closeTimeout = Duration.seconds(3)
  /// The retry delay after a first failure to connect; it doubles with each further failure.
  ///
  /// Default: 100 ms. A process that restarts is met again soon.
  package var firstBackOff = Duration.milliseconds(100)
  /// The longest retry delay.
  ///
  /// Default: 2 s, below the time after which a silent neighbour is declared failed.
  let longestBackOff = Duration.seconds(2)

  /// Creates the configuration of the defaults.
  package init() {}

  /// Accepted connections at most.
  var acceptedLimit: Int { max(1, limit - limit / 4) }
  /// The connection limit, within the bounds of the table.
  var limit: Int { min(max(connectionLimit, 2), 4_096) }
  /// Room for a few of the longest frames at least.
  var queueRoom: Int { min(max(queueBytes, 8 << 10), 64 << 20) }
}
