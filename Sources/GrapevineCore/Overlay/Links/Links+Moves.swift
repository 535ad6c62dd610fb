// Neighbours with a new address: a laptop in another network, a lease that ended, a NAT that forgot its mapping.
// Their link continues, as connections of QUIC do (RFC 9000 §9).

/// The other end's new address, until it is proven.
struct LinkMove: BitwiseCopyable {
  /// The port is 0 when it has not moved.
  private var endpoint: Endpoint = Endpoint(high: 0, low: 0, port: 0)
  /// The first frame that was sent there.
  private var firstFrame: UInt16 = 0

  /// Records a frame from `source`, and returns whether a frame that was sent there has been acknowledged.
  fileprivate mutating func proves(_ source: Endpoint, _ sent: SentFrames) -> Bool {
    guard endpoint != source else { return Int16(bitPattern: sent.reportedHighest &- firstFrame) >= 0 }
    (endpoint, firstFrame) = (source, sent.nextNumber)
    return false
  }
}

extension Links {
  /// Datagrams from unknown addresses that are compared with all links. Chosen here: enough when all neighbours of a
  /// large node move at once.
  private static var strayInterval: Nanoseconds { 20_000_000 }
  private static var strayBurst: UInt64 { 64 }

  /// The link that a datagram from an unknown address belongs to. It must match the link's key, and be newer than all
  /// earlier datagrams of the link.
  mutating func strayLink(_ datagram: RawSpan, from source: Endpoint, now: Instant) -> Int? {
    guard source.isUsable, datagram.byteCount >= Frame.linkHeader,
      strays.pay(interval: Self.strayInterval, burst: Self.strayBurst, now: now)
    else { return nil }
    let number = UInt16(
      bigEndian: datagram.unsafeLoadUnaligned(fromUncheckedByteOffset: Frame.openHeader, as: UInt16.self))
    return up.first { slot in
      Int16(bitPattern: number &- links[slot].received.highest) > 0
        && Frame.isIntact(datagram, key: links[slot].receiveKey)
    }
  }

  /// Handles a frame from another address: sends a probe there, and moves the link when the other end
  /// has answered.
  ///
  /// - Returns: Whether it has.
  mutating func follow(
    _ slot: Int, to source: Endpoint, now: Instant, counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    let sent: SentFrames = links[slot].sent
    if links[slot].move.proves(source, sent) {
      (links[slot].endpoint, links[slot].move) = (source, LinkMove())
      return true
    }
    send(on: slot, to: source, now: now, counters: &counters, into: &effects) { _, writer in
      writer.write(MessageKind.probe)
    }
    return false
  }
}
