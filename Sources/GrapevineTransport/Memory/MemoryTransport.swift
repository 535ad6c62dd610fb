// One end of the network inside a process.

import GrapevineCore
import GrapevinePlatform

/// One port of a `MemoryNetwork` as a transport. One thread uses it; it frees the port when released.
package final class MemoryTransport: DatagramTransport {
  /// Where peers reach this transport, with the real port.
  package let localEndpoint: Endpoint
  private let network: MemoryNetwork
  private let mailbox: Mailbox
  private let entries: UnsafeMutablePointer<Mailbox.Entry> = zeroed(TransportLimits.batch)
  private var count = 0
  private var counted = TransportCounters()

  init(network: MemoryNetwork, mailbox: Mailbox, endpoint: Endpoint) {
    self.network = network
    self.mailbox = mailbox
    localEndpoint = endpoint
  }

  deinit {
    network.release(port: localEndpoint.port)
    free(entries)
  }

  /// A descriptor that is readable while datagrams wait; closed after the transport is released.
  package var fileDescriptor: Int32 { mailbox.descriptor }

  /// The datagrams that may wait: the network's `queueLimit`.
  package var receiveWindow: Int { mailbox.limit }

  /// Counters since the transport was made.
  package var counters: TransportCounters {
    var counters = counted
    counters.receiveDrops = mailbox.dropped
    return counters
  }

  /// Receives up to 64 datagrams and discards those of the previous call; returns their number.
  package func receive() -> Int {
    count = mailbox.exchange(entries, used: count)
    counted.datagramsReceived += count
    for index in 0..<count {
      counted.bytesReceived += max(0, Int(entries[index].length))
      if entries[index].length < 0 { counted.truncated += 1 }
    }
    return count
  }

  /// Returns the bytes of a received datagram, valid until the next `receive`; empty when it was truncated.
  package func datagram(_ index: Int) -> UnsafeRawBufferPointer { mailbox.bytes(of: entry(index)) }

  /// Whether a received datagram was longer than 2,048 bytes.
  package func isTruncated(_ index: Int) -> Bool { entry(index).length < 0 }

  /// Returns the source of a received datagram.
  package func source(_ index: Int) -> Endpoint { entry(index).source }

  private func entry(_ index: Int) -> Mailbox.Entry {
    precondition(index >= 0 && index < count, "datagram index out of range")
    return entries[index]
  }

  /// Puts the datagrams into the queues of their destinations; it never blocks. An endpoint outside the
  /// network counts as a failure, as a missing route does with UDP.
  package func send(_ buffer: borrowing DatagramBuffer, from first: Int) -> Int {
    guard first < buffer.count else { return 0 }
    var last = Endpoint(high: 0, low: 0, port: 0)
    var target: Mailbox?
    for index in first..<buffer.count {
      let record = buffer.record(index)
      if record.destination != last {
        last = record.destination
        target = network.mailbox(at: last, from: localEndpoint)
      }
      guard last.port != 0, last == MemoryNetwork.endpoint(port: last.port) else {
        counted.sendFailures += 1
        continue
      }
      target?.deliver(buffer.bytes(index), from: localEndpoint)
      counted.datagramsSent += 1
      counted.bytesSent += record.length
    }
    return buffer.count - first
  }
}
