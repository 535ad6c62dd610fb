// Losing datagrams on purpose.

import GrapevineCore

/// A transport that drops a share of the arriving datagrams, to test a cluster of real processes on a bad network.
package final class LossyTransport: DatagramTransport {
  private let inner: any DatagramTransport
  private let loss: Double
  private let cut: NetworkCut?
  private var generator = Generator(seed: .random(in: 0 ... .max))
  private var kept: [Int] = []

  /// Wraps a transport.
  ///
  /// - Parameters:
  ///   - loss: The probability that an arriving datagram is dropped.
  ///   - cut: The endpoints whose datagrams are dropped; nil when no partition is simulated.
  package init(_ inner: any DatagramTransport, loss: Double, cut: NetworkCut?) {
    (self.inner, self.loss, self.cut) = (inner, loss, cut)
    kept.reserveCapacity(TransportLimits.batch)
  }

  /// The inner transport's endpoint.
  package var localEndpoint: Endpoint { inner.localEndpoint }

  /// The inner transport's descriptor.
  package var fileDescriptor: Int32 { inner.fileDescriptor }

  /// The inner transport's window.
  package var receiveWindow: Int { inner.receiveWindow }

  /// The inner transport's counters, dropped datagrams included.
  package var counters: TransportCounters { inner.counters }

  /// The inner transport's overhead.
  package var overhead: Int { inner.overhead }

  /// Receives until a batch has something left after the losses, or nothing waits.
  package func receive() -> Int {
    while true {
      let count = inner.receive()
      guard count > 0 else { return 0 }
      kept.removeAll(keepingCapacity: true)
      let deaf = cut?.endpoints ?? []
      for index in 0..<count where !deaf.contains(inner.source(index)) && !generator.chance(loss) {
        kept.append(index)
      }
      if !kept.isEmpty { return kept.count }
    }
  }

  /// Returns the bytes of a datagram that was kept.
  package func datagram(_ index: Int) -> UnsafeRawBufferPointer { inner.datagram(kept[index]) }

  /// Whether a datagram that was kept is truncated.
  package func isTruncated(_ index: Int) -> Bool { inner.isTruncated(kept[index]) }

  /// Returns the source of a datagram that was kept.
  package func source(_ index: Int) -> Endpoint { inner.source(kept[index]) }

  /// Sends without loss.
  package func send(_ buffer: borrowing DatagramBuffer, from first: Int) -> Int {
    inner.send(buffer, from: first)
  }
}
