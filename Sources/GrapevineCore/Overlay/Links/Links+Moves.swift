// Neighbours with a new address: a laptop in another network, a lease that ended, a NAT that forgot its mapping.
// Their link continues, as connections of QUIC do (RFC 9000 §9).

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
    let link = links[slot]
    if link.nextEndpoint == source, Int16(bitPattern: link.sent.reportedHighest &- link.firstAtNext) >= 0 {
      links[slot].endpoint = source
      links[slot].nextEndpoint = Endpoint(high: 0, low: 0, port: 0)
      return true
    }
    if link.nextEndpoint != source { links[slot].firstAtNext = link.sent.nextNumber }
    links[slot].nextEndpoint = source
    send(on: slot, to: source, now: now, counters: &counters, into: &effects) { _, writer in
      writer.write(MessageKind.probe)
    }
    return false
  }
}
