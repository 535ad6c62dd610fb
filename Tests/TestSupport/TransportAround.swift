// Other transports, with a test in between.

import GrapevineCore
import GrapevineTransport

// Its members are documented in the protocol.
// swift-format-ignore: AllPublicDeclarationsHaveDocumentation
/// A transport that passes all calls to another one. Subclasses change the behaviour that they test.
open class TransportAround: DatagramTransport {
  public let inner: any DatagramTransport

  public init(_ inner: any DatagramTransport) { self.inner = inner }

  public var localEndpoint: Endpoint { inner.localEndpoint }
  public var fileDescriptor: Int32 { inner.fileDescriptor }
  public var receiveWindow: Int { inner.receiveWindow }
  public var counters: TransportCounters { inner.counters }
  public var overhead: Int { inner.overhead }

  open func receive() -> Int { inner.receive() }
  public func datagram(_ index: Int) -> UnsafeRawBufferPointer { inner.datagram(index) }
  open func isTruncated(_ index: Int) -> Bool { inner.isTruncated(index) }
  public func source(_ index: Int) -> Endpoint { inner.source(index) }

  open func send(_ buffer: borrowing DatagramBuffer, from first: Int) -> Int {
    inner.send(buffer, from: first)
  }
}
