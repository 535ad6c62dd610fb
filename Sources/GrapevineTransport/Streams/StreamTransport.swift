// Datagrams over TCP, for networks that block UDP, and over Unix sockets, for nodes of one host.
//
// To the core nothing changes: datagrams are carried, or dropped and counted, and it paces and repairs as
// ever. A full queue drops datagrams of its own connection and blocks no other. A connection serves both
// directions, because each side first announces where it listens. So a node behind a firewall that allows
// outgoing connections is reached by those it has connected to, and the source of a datagram is the endpoint
// that others know.
//
// Timeouts are checked whenever the transport is used, ten times a second at most. The driver's own deadlines
// make that often enough.

import GrapevineCore
import GrapevinePlatform

/// One received datagram, where it lies in the memory of its connection.
struct StreamArrival: BitwiseCopyable {
  var bytes: UnsafeRawPointer?
  var length: Int
  var source: Endpoint
}

/// A transport that carries each datagram as a frame over a TCP connection, or over a Unix socket. One thread uses it.
///
/// `send` never stops early: a datagram that does not fit the queue of its connection is dropped, and counted
/// in `counters.streams`. It allocates when connections open and close, but not for a datagram.
package final class StreamTransport: DatagramTransport {
  /// Where peers reach this transport; the port is the real one.
  package let localEndpoint: Endpoint
  let configuration: StreamConfiguration
  let ready: ReadyQueue
  private(set) var listener: Int32
  /// The slot among Unix sockets; nil for a transport over TCP.
  package let seat: UnixSeat?
  /// Sent to peers, so that both sides of two connections choose the same one to keep.
  let run: UInt64

  /// By the lower half of a connection's tag, minus `firstTag`.
  var slots: [StreamConnection?]
  var freeSlots: [Int]
  var generation: UInt64 = 0
  var acceptedCount = 0
  /// The connection over which datagrams are sent to an endpoint.
  var senders: [Endpoint: StreamConnection] = [:]
  var backOffs: [Endpoint: BackOff] = [:]
  /// Connections with received frames, in the order in which they are read.
  var waiting: [StreamConnection] = []
  /// Connections with new datagrams from `send` in their queues.
  var touched: [StreamConnection] = []
  /// Closed connections; a batch may still refer to their memory.
  var closed: [StreamConnection] = []
  /// Marks received since they were last read; only kept where they are used.
  var marks: [(peer: Endpoint, heard: Bool)] = []
  var keepsMarks = false

  let arrivals: UnsafeMutablePointer<StreamArrival> = zeroed(TransportLimits.batch)
  var count = 0
  var counted = TransportCounters()
  var tally = StreamCounters()
  var nextSweep = Instant()
  var isListening = true
  /// Whether a connection was closed since the last sweep because the process may open no more files.
  var hasMadeWay = false
  /// Called once, when the process may open no more files.
  package var didRunOutOfFiles: (() -> Void)?
  private var leftovers: Readiness

  /// Added to a slot's number to make a tag.
  static let firstTag: UInt64 = 2
  static let listenerTag: UInt64 = 0
  private static let leftoverTag: UInt64 = 1

  /// The retry delay for a peer that could not be connected to.
  struct BackOff {
    var until: Instant
    var wait: Nanoseconds
  }

  /// Listens at `endpoint`.
  ///
  /// - Parameters:
  ///   - endpoint: An address of this machine, or all zeros for all of them; port 0 picks a free port.
  ///   - configuration: Limits and times.
  package convenience init(
    bind endpoint: Endpoint, configuration: StreamConfiguration = .init()
  ) throws(TransportError) {
    let socket = try BoundSocket(bind: endpoint, isStream: true)
    let bound = try socket.boundEndpoint()
    try self.init(socket, at: bound, seat: nil, configuration)
  }

  /// Listens at a Unix socket in a directory, for the nodes that share the directory.
  ///
  /// The directory is made, for this user alone, where just its last part is missing. Its owner and mode
  /// decide which users' processes can be members. The socket is removed when the transport is released; one
  /// that a crashed process left is replaced.
  ///
  /// - Parameters:
  ///   - directory: Its path, with room for a name of 10 bytes within the system's limit of 107 (103 on Darwin).
  ///   - number: The number by which the others know this node; 0 picks the lowest that is free.
  ///   - configuration: Limits and times.
  /// - Throws: `TransportError`, `.directoryUnusable` and `.addressInUse` above all.
  package convenience init(
    directory: String, number: UInt16 = 0, configuration: StreamConfiguration = .init()
  ) throws(TransportError) {
    let seat = try UnixSeat(UnixDirectory(directory), number: number)
    try self.init(seat.bind(), at: Endpoint(unix: seat.number), seat: seat, configuration)
  }

  /// Listens at a written address, as `Endpoint.resolve` reads it, or at a Unix address, as `UnixAddress`
  /// does; a host name may block.
  package convenience init(
    bind text: String, configuration: StreamConfiguration = .init()
  ) throws(TransportError) {
    guard UnixAddress.isWritten(text) else {
      try self.init(bind: BoundSocket.firstBindable(of: text), configuration: configuration)
      return
    }
    let address: UnixAddress
    do { address = try UnixAddress(text) } catch { throw .address(error) }
    guard let directory = address.directory else { throw .address(.unixInvalid(text: text)) }
    try self.init(directory: directory, number: address.number, configuration: configuration)
  }

  /// Listens at a socket that is bound.
  private init(
    _ socket: consuming BoundSocket, at endpoint: Endpoint, seat: UnixSeat?,
    _ configuration: StreamConfiguration
  ) throws(TransportError) {
    self.configuration = configuration
    self.seat = seat
    var entropy = SystemRandomNumberGenerator()
    run = entropy.next()
    ready = try ReadyQueue()
    leftovers = try Readiness()
    localEndpoint = endpoint
    let error = StreamSockets.startListening(socket.descriptor)
    guard error == 0 else {
      throw -error == EADDRINUSE ? .addressInUse(endpoint) : .system(call: "listen", error: -error)
    }
    guard ready.add(socket.descriptor, tag: Self.listenerTag, readable: true, writable: false),
      ready.add(leftovers.descriptor, tag: Self.leftoverTag, readable: true, writable: false)
    else { throw .system(call: "watching a listener", error: errno) }
    listener = socket.release()
    slots = Array(repeating: nil, count: configuration.limit)
    freeSlots = (0..<configuration.limit).reversed()
    waiting.reserveCapacity(configuration.limit + TransportLimits.batch)
    touched.reserveCapacity(TransportLimits.batch)
  }

  deinit {
    for case let connection? in slots where connection.state != .closed {
      StreamSockets.shut(connection.descriptor)
    }
    StreamSockets.shut(listener)
    free(arrivals)
  }

  /// Readable while datagrams are queued or connections need handling.
  package var fileDescriptor: Int32 { ready.descriptor }

  /// The datagrams that the queue of one connection holds.
  package var receiveWindow: Int { TransportLimits.clampedWindow(configuration.queueRoom / 1_202) }

  /// Counters since the transport was made.
  package var counters: TransportCounters {
    var counters = counted
    counters.streams = tally
    counters.streams?.connections = slots.count - freeSlots.count
    return counters
  }

  // MARK: Receiving

  /// Receives up to 64 datagrams and discards those of the previous call. It also handles connections and
  /// their timeouts.
  package func receive() -> Int {
    let now = MonotonicClock.now()
    count = 0
    closed.removeAll(keepingCapacity: true)
    sweep(now)
    look(now)
    collect(now)
    flushTouched(now)
    leftovers.set(!waiting.isEmpty)
    counted.datagramsReceived += count
    return count
  }

  /// Returns the bytes of a received datagram, valid until the next `receive`.
  package func datagram(_ index: Int) -> UnsafeRawBufferPointer {
    let arrival = arrival(index)
    return UnsafeRawBufferPointer(start: arrival.bytes, count: arrival.length)
  }

  /// Returns false: a stream with a longer frame is closed.
  package func isTruncated(_ index: Int) -> Bool { false }

  /// Returns the source of a received datagram: the connection's address, with the port from the peer's
  /// greeting.
  package func source(_ index: Int) -> Endpoint { arrival(index).source }

  private func arrival(_ index: Int) -> StreamArrival {
    precondition(index >= 0 && index < count, "datagram index out of range")
    return arrivals[index]
  }

  /// Sends the datagrams, or drops and counts them. It always handles all of them.
  package func send(_ buffer: borrowing DatagramBuffer, from first: Int) -> Int {
    guard first < buffer.count else { return 0 }
    let now = MonotonicClock.now()
    var last: StreamConnection?
    for index in first..<buffer.count {
      let destination = buffer.record(index).destination
      if last == nil || last?.remote != destination { last = sender(to: destination, now: now) }
      enqueue(buffer.bytes(index), over: last, now: now)
    }
    flushTouched(now)
    return buffer.count - first
  }
}

extension StreamTransport {
  /// Listens at a new socket when the file of the old one is gone, since new peers could not connect then.
  func keepPlace() {
    guard let socket = seat?.renew() else { return }
    guard StreamSockets.startListening(socket) == 0,
      ready.add(socket, tag: Self.listenerTag, readable: true, writable: false)
    else {
      StreamSockets.shut(socket)
      seat?.forgetSocket()
      return
    }
    ready.remove(listener)
    StreamSockets.shut(listener)
    listener = socket
    isListening = true
    tally.renewedSockets += 1
  }

  /// Queues one datagram on a connection; `flushTouched` sends it.
  func enqueue(_ datagram: UnsafeRawBufferPointer, over connection: StreamConnection?, now: Instant) {
    guard datagram.count <= StreamFrame.longest else {
      counted.sendFailures += 1
      return
    }
    guard let connection, connection.takesDatagrams else {
      tally.dropsUnreachable += 1
      return
    }
    if !connection.enqueue(datagram, now: now) {
      // A batch may be longer than the queue.
      flush(connection, now)
      guard connection.takesDatagrams, connection.enqueue(datagram, now: now) else {
        tally.dropsFull += 1
        return
      }
    }
    counted.datagramsSent += 1
    counted.bytesSent += datagram.count
    touch(connection)
  }

  func touch(_ connection: StreamConnection) {
    guard !connection.isTouched else { return }
    connection.isTouched = true
    touched.append(connection)
  }

  /// Sends the frames that were queued.
  func flushTouched(_ now: Instant) {
    var index = 0
    // A connection that ends may move its frames to another one, which is added to the list.
    while index < touched.count {
      let connection = touched[index]
      index += 1
      connection.isTouched = false
      flush(connection, now)
    }
    touched.removeAll(keepingCapacity: true)
  }

  /// Fills the batch from the connections that have something, a few of each in turn.
  private func collect(_ now: Instant) {
    var position = 0
    while count < TransportLimits.batch, position < waiting.count {
      let connection = waiting[position]
      position += 1
      take(of: connection, now)
      if connection.hasItem {
        waiting.append(connection)
      } else {
        connection.isWaiting = false
        // Its memory is that of the batch.
        if connection.state == .closed { closed.append(connection) }
      }
    }
    waiting.removeFirst(position)
  }

  /// Reads the complete frames of one connection, within the batch and its turn.
  private func take(of connection: StreamConnection, _ now: Instant) {
    for _ in 0..<Self.turn {
      guard count < TransportLimits.batch else { return }
      switch connection.takeItem() {
      case .none:
        return
      case .datagram(let bytes):
        arrivals[count] = StreamArrival(
          bytes: bytes.baseAddress, length: bytes.count, source: connection.remote)
        count += 1
        counted.bytesReceived += bytes.count
      case .mark(let heard):
        if keepsMarks, marks.count < TransportLimits.batch { marks.append((connection.remote, heard)) }
      case .malformed:
        tally.refusedFrames += 1
        connection.forgetInput()
        drop(connection, now)
        return
      }
    }
  }

  /// Datagrams of one connection before those of the next. Chosen here: a quarter of a batch.
  private static var turn: Int { TransportLimits.batch / 4 }
}
