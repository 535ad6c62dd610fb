// The interface between a driver and any carrier of datagrams.
//
// A driver must not know whether it talks to a socket or to a queue in the same process. It receives the
// datagrams that have arrived, sends its own, and watches one descriptor in between. Both directions move
// batches, because an event loop that wakes up usually finds more than one datagram.

import GrapevineCore

/// Carries datagrams between endpoints: unreliable, unordered, never blocking. One thread uses it.
///
/// Nothing a peer sends, and no address that fails, stops a transport: errors are counted in `counters`.
///
/// ## Topics
///
/// ### Transports
///
/// - ``UDPTransport``
///
/// ### Errors
///
/// - ``TransportError``
public protocol DatagramTransport: AnyObject {
  /// Where peers reach this transport; the port is the real one, also when port 0 was asked for.
  var localEndpoint: Endpoint { get }

  /// A descriptor that is readable while datagrams are queued. The transport owns it.
  var fileDescriptor: Int32 { get }

  /// The number of 1,200-byte datagrams that can be queued for receiving before more are lost; 16 to 8,192.
  var receiveWindow: Int { get }

  /// Counters since the transport was made; for UDP, reading them costs a system call.
  var counters: TransportCounters { get }

  /// The greatest number of bytes by which datagrams are longer on the wire than they were handed over.
  ///
  /// Default: 0. A node keeps its datagrams that much shorter.
  var overhead: Int { get }

  /// Receives up to 64 datagrams, and discards those of the previous call.
  ///
  /// - Returns: The number of datagrams received; 0 when none is available.
  func receive() -> Int

  /// Returns the bytes of a received datagram, valid until the next `receive`; empty when it was truncated.
  ///
  /// - Parameter index: Less than the count that `receive` returned.
  func datagram(_ index: Int) -> UnsafeRawBufferPointer

  /// Whether the datagram was longer than the transport receives, so that its bytes are gone. Every transport receives
  /// 2,048 bytes.
  ///
  /// - Parameter index: Less than the count that `receive` returned.
  func isTruncated(_ index: Int) -> Bool

  /// Returns the datagram's source address. A peer may have forged it.
  ///
  /// - Parameter index: Less than the count that `receive` returned.
  func source(_ index: Int) -> Endpoint

  /// Sends the datagrams of `buffer` from the one at `first` to the last, in order.
  ///
  /// When a destination fails, its datagram is dropped and counted in `sendFailures`, so that it never blocks
  /// later ones.
  ///
  /// - Returns: The number of datagrams sent or dropped: all of them, or fewer when the system's buffer is
  ///   full. Then send the rest once the descriptor is writable.
  func send(_ buffer: borrowing DatagramBuffer, from first: Int) -> Int
}

extension DatagramTransport {
  /// None: datagrams travel as they are.
  public var overhead: Int { 0 }
}

/// A transport that can receive a train of equal datagrams (`UDP_GRO`) in one piece.
package protocol TrainTransport: DatagramTransport {
  /// Enables receiving trains where the system supports it. Call it before the first `receive`.
  func takeTrains()

  /// Whether the next `receive` returns datagrams that were already read from the socket.
  var hasMore: Bool { get }

  /// Whether it sends trains.
  var sendsTrains: Bool { get }

  /// Lets datagrams of up to `HostFacts.longestDatagram` pass both ways, and returns whether it can. Call it after `takeTrains`.
  func takeLongDatagrams() -> Bool
}

/// Counters of a transport since it was made.
///
/// ## Topics
///
/// ### Parts
///
/// - ``StreamCounters``
/// - ``LayerCounters``
public struct TransportCounters: Equatable, Sendable {
  /// Datagrams that the operating system accepted for sending. The network may still lose them.
  public var datagramsSent = 0
  /// Total size of the datagrams that the operating system accepted, excluding UDP and IP headers.
  public var bytesSent = 0
  /// Datagrams read from the network, including truncated datagrams.
  public var datagramsReceived = 0
  /// Total size of the datagrams read from the network, excluding headers and truncated datagrams.
  public var bytesReceived = 0
  /// Datagrams that the operating system refused to send, because of a missing route, a forbidden or invalid
  /// address, or their size.
  public var sendFailures = 0
  /// The system's error number for the last of them; 0 when there was none, and for streams.
  public var lastSendError: Int32 = 0
  /// Times sending had to pause because the socket's send buffer was full.
  public var sendsBlocked = 0
  /// System calls made to send datagrams. One call can send several.
  public var systemCallsSend = 0
  /// System calls made to receive datagrams. One call can receive several.
  public var systemCallsReceive = 0
  /// Errors reported while receiving, such as an ICMP port unreachable from a peer. They do not stop the
  /// transport.
  public var receiveErrors = 0
  /// Datagrams that the kernel dropped because the socket's receive buffer was full. If this rises, raise
  /// `net.core.rmem_max`. Always 0 where the system does not report it, as before Linux 4.12.
  public var receiveDrops = 0
  /// Received datagrams that were larger than the transport's maximum size.
  public var truncated = 0
  /// Counters of a layer around the transport; nil without one.
  public var layer: LayerCounters?
  /// Counters of streams; nil when datagrams travel by UDP alone.
  public var streams: StreamCounters?

  /// Creates counters that are all 0.
  public init() {}
}

/// Sizes that every transport shares.
package enum TransportLimits {
  /// Datagrams in one batch. Chosen here: 64 amortise the system call and fit one `UDP_SEGMENT` train.
  static let batch = 64
  /// Bytes kept of one received datagram. Chosen here: above any path's usual 1,500, two to a page of memory.
  package static let datagramBytes: Int = 2_048
  /// The bytes that a datagram of 1,200 bytes uses in a socket's receive buffer on Linux: its data rounded up to
  /// 2,048 and the kernel's own record of 256.
  ///
  /// That is the `truesize` of packets on loopback and of most network cards. Some drivers charge a page for each
  /// packet, so that half as many fit. Senders then lose some of a long burst, and slow down; `receiveDrops` counts it.
  static let datagramCost = 2_304
  /// The datagrams that a receive window may claim. Chosen here: fewer than 16 would stall every sender; more
  /// than 8,192 is more than a node should have in flight.
  static let receiveWindow = 16...8_192

  /// Returns the receive window of a queue of `datagrams` datagrams.
  static func clampedWindow(_ datagrams: Int) -> Int {
    min(max(datagrams, receiveWindow.lowerBound), receiveWindow.upperBound)
  }
}
