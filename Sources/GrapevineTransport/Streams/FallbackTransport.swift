// UDP, and streams to those that UDP does not reach.
//
// A node cannot know beforehand which peers a firewall allows UDP to, and that may change. So it listens for
// both at the same port and sends by UDP. If a peer stays silent while datagrams are sent to it, they are
// sent by stream instead. One a second is also sent by UDP, until UDP works again (`PeerPath`).

import GrapevineCore
import GrapevinePlatform

/// A transport that sends by UDP, and by stream to peers that UDP does not reach. One thread uses it.
package final class FallbackTransport: DatagramTransport {
  /// Where peers reach this transport, by UDP and by stream.
  package let localEndpoint: Endpoint
  private let udp: any DatagramTransport
  package let streams: StreamTransport
  /// Nests the descriptors of both.
  private let ready: ReadyQueue
  private var paths: [Endpoint: PeerPath] = [:]
  private var counted = StreamCounters()
  private var nextSweep = Instant()
  private var isFromStreams = false
  private var turnsToStreams = false
  private var watchesWritable = false
  /// Datagrams for UDP, where some of a batch are sent by stream.
  @exclusivity(unchecked) private var outgoing = DatagramBuffer(
    datagrams: TransportLimits.batch, datagramLimit: TransportLimits.datagramBytes)
  private var outgoingSent = 0

  /// Chosen here: few ports are in use for streams alone.
  private static let bindAttempts = 16
  /// Peers to remember; datagrams to further ones are sent by UDP. Chosen here: more than a node writes to in
  /// a minute.
  private static let pathLimit = 4_096
  /// How long a path is remembered after the last datagram. Chosen here, as for connections.
  private static let pathMemory: Nanoseconds = 60_000_000_000
  private static let sweepInterval: Nanoseconds = 10_000_000_000

  /// Listens for UDP and for connections at the same port.
  ///
  /// - Parameters:
  ///   - text: A written address of this machine, as `Endpoint.resolve` reads it; a host name may block. Port 0
  ///     picks a port that is free for both.
  ///   - receiveBufferBytes: As of `UDPTransport`. The queues of the streams hold at least a full receive window.
  package convenience init(bind text: String, receiveBufferBytes: Int = 4 << 20, segmentOffload: Bool = true)
    throws(TransportError)
  {
    let (udp, streams) = try Self.open(BoundSocket.firstBindable(of: text), receiveBufferBytes)
    if !segmentOffload { udp.segmentOffload = false }
    try self.init(udp, streams: streams)
  }

  private static func open(
    _ endpoint: Endpoint, _ receiveBufferBytes: Int
  ) throws(TransportError) -> (UDPTransport, StreamTransport) {
    // The port that is free for UDP may be in use for streams.
    var attempts = endpoint.port == 0 ? bindAttempts : 1
    while true {
      let udp = try UDPTransport(bind: endpoint, receiveBufferBytes: receiveBufferBytes)
      var configuration = StreamConfiguration()
      configuration.queueBytes = max(configuration.queueBytes, udp.receiveWindow * 1_202)
      attempts -= 1
      do throws(TransportError) {
        return (udp, try StreamTransport(bind: udp.localEndpoint, configuration: configuration))
      } catch {
        guard case .addressInUse = error, attempts > 0 else { throw error }
      }
    }
  }

  /// Puts two transports together that are bound to the same port.
  ///
  /// - Throws: `TransportError.system` when the process may have no more descriptors.
  package init(_ udp: any DatagramTransport, streams: StreamTransport) throws(TransportError) {
    self.udp = udp
    self.streams = streams
    localEndpoint = udp.localEndpoint
    streams.keepsMarks = true
    ready = try ReadyQueue()
    guard ready.add(udp.fileDescriptor, tag: 0, readable: true, writable: false),
      ready.add(streams.fileDescriptor, tag: 1, readable: true, writable: false)
    else { throw .system(call: "watching a transport", error: errno) }
  }

  /// Readable while datagrams are queued, connections need handling, or the UDP socket has become writable
  /// again.
  package var fileDescriptor: Int32 { ready.descriptor }

  /// That of UDP.
  package var receiveWindow: Int { udp.receiveWindow }

  /// That of UDP.
  package var overhead: Int { udp.overhead }

  /// The sum of both transports' counters; a datagram that was sent both ways counts twice.
  package var counters: TransportCounters {
    var counters = udp.counters
    let others = streams.counters
    counters.datagramsSent += others.datagramsSent
    counters.bytesSent += others.bytesSent
    counters.datagramsReceived += others.datagramsReceived
    counters.bytesReceived += others.bytesReceived
    counters.sendFailures += others.sendFailures
    counters.sendsBlocked += others.sendsBlocked
    counters.systemCallsSend += others.systemCallsSend
    counters.systemCallsReceive += others.systemCallsReceive
    counters.receiveErrors += others.receiveErrors
    counters.streams = others.streams
    counters.streams?.peersByStream = counted.peersByStream
    counters.streams?.changesToStream = counted.changesToStream
    counters.streams?.changesToUDP = counted.changesToUDP
    return counters
  }

  // MARK: Receiving

  /// Receives up to 64 datagrams from one of the two transports, which alternate in being first.
  package func receive() -> Int {
    let now = MonotonicClock.now()
    watchWritable(false)
    _ = sendOutgoing()
    sweep(now)
    turnsToStreams.toggle()
    isFromStreams = turnsToStreams
    var count = take(now)
    if count == 0 {
      isFromStreams.toggle()
      count = take(now)
    }
    streams.flushTouched(now)
    return count
  }

  private func take(_ now: Instant) -> Int {
    guard !isFromStreams else {
      let count = streams.receive()
      for (peer, heard) in streams.marks {
        update(peer, now, mayAdd: !heard) { path in path.learn(peerHears: heard, now: now) }
      }
      streams.marks.removeAll(keepingCapacity: true)
      return count
    }
    let count = udp.receive()
    var last: Endpoint?
    for index in 0..<count {
      let source = udp.source(index)
      guard source != last else { continue }
      last = source
      let hasStream = counted.peersByStream > 0 && streams.isOpen(to: source)
      update(source, now, mayAdd: false) { path in path.hear(hasStream: hasStream, now: now) }
    }
    return count
  }

  /// Updates the state of a peer's path. When `change` returns true, notifies the peer that its UDP is
  /// received.
  private func update(_ peer: Endpoint, _ now: Instant, mayAdd: Bool, _ change: (inout PeerPath) -> Bool) {
    guard var path = paths[peer] ?? (mayAdd && paths.count < Self.pathLimit ? PeerPath(now: now) : nil)
    else { return }
    let usedStream = path.usesStream
    let mustTell = change(&path)
    paths[peer] = path
    note(usedStream, path.usesStream)
    if mustTell { tell(peer, heard: true, now) }
  }

  private func note(_ usedStream: Bool, _ usesStream: Bool) {
    guard usedStream != usesStream else { return }
    counted.peersByStream += usesStream ? 1 : -1
    if usesStream { counted.changesToStream += 1 } else { counted.changesToUDP += 1 }
  }

  private func tell(_ peer: Endpoint, heard: Bool, _ now: Instant) {
    guard streams.isOpen(to: peer), let connection = streams.sender(to: peer, now: now) else { return }
    connection.enqueue(mark: heard, now: now)
    streams.touch(connection)
  }

  /// Returns the bytes of a received datagram, valid until the next `receive`; empty when it was truncated.
  package func datagram(_ index: Int) -> UnsafeRawBufferPointer {
    isFromStreams ? streams.datagram(index) : udp.datagram(index)
  }

  /// Whether a received datagram was longer than its transport receives.
  package func isTruncated(_ index: Int) -> Bool { !isFromStreams && udp.isTruncated(index) }

  /// Returns the source of a received datagram.
  package func source(_ index: Int) -> Endpoint {
    isFromStreams ? streams.source(index) : udp.source(index)
  }

  // MARK: Sending

  /// Sends each datagram by the path of its destination. Returns how many were handled: fewer than all when
  /// the system's buffer for UDP is full.
  ///
  /// The descriptor becomes readable, not writable, when more can be sent.
  package func send(_ buffer: borrowing DatagramBuffer, from first: Int) -> Int {
    guard first < buffer.count else { return 0 }
    guard sendOutgoing() else { return 0 }
    let now = MonotonicClock.now()
    guard !allByUDP(buffer, from: first, now) else {
      let sent = udp.send(buffer, from: first)
      watchWritable(sent < buffer.count - first)
      return sent
    }
    var index = first
    while index < buffer.count {
      if !outgoing.hasRoom, !sendOutgoing() { break }
      send(buffer.bytes(index), to: buffer.record(index).destination, now)
      index += 1
    }
    streams.flushTouched(now)
    _ = sendOutgoing()
    return index - first
  }

  /// Chooses the path of each destination; returns whether all are reached by UDP.
  private func allByUDP(_ buffer: borrowing DatagramBuffer, from first: Int, _ now: Instant) -> Bool {
    var isAll = true
    var last: Endpoint?
    for index in first..<buffer.count {
      let destination = buffer.record(index).destination
      guard destination != last else { continue }
      last = destination
      if decide(destination, now) == .stream { isAll = false }
    }
    return isAll
  }

  private func decide(_ peer: Endpoint, _ now: Instant) -> PeerPath.Decision {
    guard var path = paths[peer] ?? (paths.count < Self.pathLimit ? PeerPath(now: now) : nil) else {
      return .udp
    }
    let usedStream = path.usesStream
    let decision = path.decide(hasStream: path.lastHeard == nil && streams.isOpen(to: peer), now: now)
    paths[peer] = path
    note(usedStream, path.usesStream)
    return decision
  }

  /// Queues one datagram for UDP, a stream, or both. There must be room in `outgoing`.
  private func send(_ datagram: UnsafeRawBufferPointer, to peer: Endpoint, _ now: Instant) {
    guard paths[peer]?.usesStream == true else {
      outgoing.append(datagram, to: peer)
      return
    }
    let connection = streams.sender(to: peer, now: now)
    guard let connection, connection.state == .open else {
      // Without a stream yet, the datagram is also sent by UDP. The protocol recognises the second copy.
      outgoing.append(datagram, to: peer)
      if let connection, paths[peer]?.lastHeard == nil {
        streams.enqueue(datagram, over: connection, now: now)
      }
      return
    }
    if paths[peer]?.takeProbe(now: now) == true {
      outgoing.append(datagram, to: peer)
      connection.enqueue(mark: paths[peer]?.hears(now: now) == true, now: now)
    }
    streams.enqueue(datagram, over: connection, now: now)
  }

  /// Sends the datagrams collected for UDP; returns false when the system's buffer is full.
  private func sendOutgoing() -> Bool {
    guard outgoing.count > 0 else { return true }
    outgoingSent += udp.send(outgoing, from: outgoingSent)
    guard outgoingSent >= outgoing.count else {
      watchWritable(true)
      return false
    }
    outgoing.removeAll()
    outgoingSent = 0
    return true
  }

  private func watchWritable(_ isWanted: Bool) {
    guard isWanted != watchesWritable else { return }
    watchesWritable = isWanted
    ready.change(udp.fileDescriptor, tag: 0, readable: true, writable: isWanted)
  }

  /// Removes the paths to peers that nothing was sent to for long.
  private func sweep(_ now: Instant) {
    guard now >= nextSweep else { return }
    nextSweep = now + Self.sweepInterval
    for (peer, path) in paths where now.since(path.lastSent) >= Self.pathMemory {
      if path.usesStream { counted.peersByStream -= 1 }
      paths[peer] = nil
    }
  }
}
