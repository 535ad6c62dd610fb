// The transport of a node that has left.

import GrapevineCore
import GrapevineTransport

/// Keeps the address and the last counters of a transport that is closed. It receives nothing and drops what is sent.
final class ClosedTransport: DatagramTransport {
  let localEndpoint: Endpoint
  let receiveWindow: Int
  let counters: TransportCounters
  var fileDescriptor: Int32 { -1 }

  init(after transport: any DatagramTransport) {
    localEndpoint = transport.localEndpoint
    receiveWindow = transport.receiveWindow
    counters = transport.counters
  }

  func receive() -> Int { 0 }
  func datagram(_ index: Int) -> UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: nil, count: 0) }
  func isTruncated(_ index: Int) -> Bool { false }
  func source(_ index: Int) -> Endpoint { localEndpoint }
  func send(_ buffer: borrowing DatagramBuffer, from first: Int) -> Int { buffer.count - first }
}
