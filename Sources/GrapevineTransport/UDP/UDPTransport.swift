// Datagrams over the network: one UDP socket.
//
// The socket never blocks. It asks for large buffers, because a node's peers may all send at once. The size granted
// is read back: a sender that knows the receiver's window loses nothing.

import GrapevineCore
import GrapevinePlatform

/// A UDP socket of IPv4 or IPv6 as a transport. One thread uses it; it closes the socket when released.
///
/// A socket bound to an IPv6 address reaches IPv4 peers too when that address is `::` (dual stack).
public final class UDPTransport: TrainTransport {
  /// Where peers reach this transport, with the real port.
  public private(set) var localEndpoint: Endpoint
  /// The socket, readable while datagrams wait; closed when the transport is released.
  public let fileDescriptor: Int32
  /// The datagrams of 1,200 bytes that the granted receive buffer holds, 16 to 8,192.
  public let receiveWindow: Int

  /// The receive buffer that the system granted, in bytes as it counts them: Linux doubles the size asked for and
  /// charges its own records to it.
  public let receiveBufferBytes: Int
  /// The send buffer that the system granted, in bytes as it counts them.
  public let sendBufferBytes: Int
  /// Whether the system can send trains of equal datagrams in one piece (`UDP_SEGMENT`, Linux 4.18).
  public let supportsSegmentOffload: Bool

  @exclusivity(unchecked) private var receiver: ReceiveBatch
  @exclusivity(unchecked) private var sender: SendBatch
  @exclusivity(unchecked) private var counted = TransportCounters()
  private var takesTrains = false
  /// Whether the system has reclaimed the socket, and no new one is bound yet.
  @exclusivity(unchecked) private var isReclaimed: Bool = false
  /// Called after a reclaimed socket was replaced: the descriptor must be watched anew.
  package var onReopen: (() -> Void)?

  /// Opens a socket bound to `endpoint`.
  ///
  /// - Parameters:
  ///   - endpoint: An address of this machine, or all zeros for all of them; port 0 picks a free port.
  ///   - receiveBufferBytes: The receive buffer to ask for, in bytes. Default: 4 MiB, which holds more than
  ///     3,000 datagrams: those of a few hundred peers while the node waits for its turn on a busy machine.
  ///     The system may grant less (`net.core.rmem_max` on Linux).
  ///   - sendBufferBytes: The send buffer to ask for, in bytes. Default: the same as for the receive buffer,
  ///     so that a burst of one full receive window can leave at once.
  public convenience init(
    bind endpoint: Endpoint, receiveBufferBytes: Int = 4 << 20, sendBufferBytes: Int = 4 << 20
  ) throws(TransportError) {
    try self.init(
      bind: endpoint, receiveBufferBytes: receiveBufferBytes, sendBufferBytes: sendBufferBytes,
      sendCall: SystemCalls.sendMessages, receiveCall: SystemCalls.receiveMessages)
  }

  /// Opens a socket bound to a written address, as `Endpoint.resolve` reads it; a host name may block.
  ///
  /// The first of a name's endpoints that can be bound is used. The buffers are those of the other
  /// initialiser.
  public convenience init(
    bind text: String, receiveBufferBytes: Int = 4 << 20, sendBufferBytes: Int = 4 << 20
  ) throws(TransportError) {
    let endpoint: Endpoint = try BoundSocket.firstBindable(of: text)
    try self.init(bind: endpoint, receiveBufferBytes: receiveBufferBytes, sendBufferBytes: sendBufferBytes)
  }

  /// Opens a socket. Tests can replace its system calls.
  init(
    bind endpoint: Endpoint, receiveBufferBytes: Int, sendBufferBytes: Int,
    sendCall: @escaping MessageCall, receiveCall: @escaping MessageCall
  ) throws(TransportError) {
    let socket = try BoundSocket(bind: endpoint)
    self.receiveBufferBytes = socket.setBuffer(SO_RCVBUF, bytes: receiveBufferBytes)
    self.sendBufferBytes = socket.setBuffer(SO_SNDBUF, bytes: sendBufferBytes)
    localEndpoint = try socket.boundEndpoint()
    receiveWindow = TransportLimits.clampedWindow(self.receiveBufferBytes / TransportLimits.datagramCost)
    supportsSegmentOffload = SystemCalls.supportsSegments(socket.descriptor)
    receiver = ReceiveBatch(call: receiveCall)
    sender = SendBatch(family: socket.family, segments: supportsSegmentOffload, call: sendCall)
    fileDescriptor = socket.release()
  }

  deinit {
    close(fileDescriptor)
  }

  /// Exchanges the socket for one at another address of the same family. The descriptor keeps its number, but must be
  /// watched anew; datagrams that wait are lost.
  ///
  /// - Throws: `TransportError` when that address cannot be used; nothing changed.
  package func move(to endpoint: Endpoint) throws(TransportError) {
    guard (endpoint.ipv4 == nil) == (localEndpoint.ipv4 == nil) else { throw .familyNotSupported(endpoint) }
    let socket = try BoundSocket(bind: endpoint)
    // Linux grants twice of what it is asked for, up to its limit: socket(7), SO_RCVBUF.
    _ = socket.setBuffer(SO_RCVBUF, bytes: receiveBufferBytes / 2)
    _ = socket.setBuffer(SO_SNDBUF, bytes: sendBufferBytes / 2)
    let bound = try socket.boundEndpoint()
    let error = OpenDescriptor.replace(fileDescriptor, with: socket.descriptor)
    guard error == 0 else { throw .system(call: "dup", error: -error) }
    localEndpoint = bound
    if takesTrains { _ = SystemCalls.takeTrains(fileDescriptor) }
  }

  /// Enables receiving trains of equal datagrams in one piece, where the system supports it (`UDP_GRO`, Linux
  /// 5.0). Call it before the first `receive`.
  ///
  /// From then on `receive` returns up to 16 trains, which may be more than 64 datagrams, and `receiveDrops`
  /// counts a train as one. So it is for drivers that handle a long batch in parts.
  package func takeTrains() {
    guard !takesTrains, SystemCalls.takeTrains(fileDescriptor) else { return }
    takesTrains = true
    receiver = ReceiveBatch(takesTrains: true)
  }

  package var sendsTrains: Bool { sender.segments }

  package func takeLongDatagrams() -> Bool {
    if takesTrains { receiver.longest = HostFacts.longestDatagram }
    return takesTrains
  }

  /// False: `receive` returns all that it reads.
  package var hasMore: Bool { false }

  /// Whether trains of equal datagrams to one destination are sent in one piece.
  ///
  /// It starts true where the system supports it, and can be set false to compare. Setting it true where the
  /// system does not support it has no effect. Destinations with a route that refuses trains receive single
  /// datagrams in any case.
  public var segmentOffload: Bool {
    get { sender.segments }
    set { sender.segments = newValue && supportsSegmentOffload }
  }

  /// Counters since the transport was made.
  public var counters: TransportCounters {
    var counters = counted
    counters.receiveDrops = SystemCalls.receiveDrops(fileDescriptor)
    return counters
  }

  /// Receives up to 64 datagrams and discards those of the previous call; returns their number.
  public func receive() -> Int {
    let count: Int = receiver.receive(from: fileDescriptor, counters: &counted)
    if count == 0, receiver.takeDisconnection() { reopen() }
    return count
  }

  /// Replaces a socket that iOS has reclaimed from a suspended app (Apple's Technical Note TN2277). Sending on it fails with
  /// EPIPE, and receiving with ENOTCONN (XNU, `sosendcheck` and `soreceive`).
  @inline(never)
  private func reopen() {
    // An unbound socket frees the port, and keeps the descriptor's number.
    let unbound: Int32 = OpenDescriptor.socket(AF_INET, SystemCalls.datagramSocketType)
    if unbound >= 0 {
      if SystemCalls.prepare(unbound) { _ = OpenDescriptor.replace(fileDescriptor, with: unbound) }
      close(unbound)
    }
    isReclaimed = (try? move(to: localEndpoint)) == nil
    onReopen?()
  }

  /// Returns the bytes of a received datagram, valid until the next `receive`; empty when it was truncated.
  public func datagram(_ index: Int) -> UnsafeRawBufferPointer { receiver.datagram(index) }

  /// Whether a received datagram was longer than 2,048 bytes, or than the long frames of one host where a node has allowed those.
  public func isTruncated(_ index: Int) -> Bool { receiver.isTruncated(index) }

  /// Returns the source of a received datagram.
  public func source(_ index: Int) -> Endpoint { receiver.source(index) }

  /// Sends datagrams in order. Returns how many were handled: fewer than all when the system's buffer is
  /// full.
  ///
  /// A datagram that the system refuses permanently is dropped, and counted in `sendFailures`.
  public func send(_ buffer: borrowing DatagramBuffer, from first: Int) -> Int {
    if isReclaimed { reopen() }
    guard !isReclaimed else {
      counted.sendFailures += buffer.count - first
      return buffer.count - first
    }
    let failures: Int = counted.sendFailures
    defer { if counted.sendFailures != failures, counted.lastSendError == EPIPE { reopen() } }
    return sender.send(buffer, from: first, to: fileDescriptor, counters: &counted)
  }
}
