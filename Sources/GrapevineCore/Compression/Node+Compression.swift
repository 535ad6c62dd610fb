// Compressed frames on the wire.
//
//   COMPRESSED   0x1d  a frame of Zstandard (RFC 8878) with all messages of this one, to the end of the datagram

extension MessageKind {
  /// All other messages of its frame, compressed. Only for members with `Extensions.compression` in their handshake.
  static let compressed: UInt8 = 0x1d
}

extension Extensions {
  /// `MessageKind.compressed`.
  static let compression = Extensions(rawValue: 16)
}

extension Node {
  /// Handles the messages of a compressed frame.
  ///
  /// - Returns: Whether one of them calls for an acknowledgement.
  mutating func onCompressed(
    _ slot: Int, from cursor: inout Cursor, now: Instant, into effects: inout Effects
  ) throws(DecodeError) -> Bool {
    let content = try compression.decompress(slot, from: &cursor)
    var messages = Cursor(RawSpan(_unsafeBytes: content))
    compression.isReading = true
    defer { compression.isReading = false }
    var (elicits, prefix) = (false, GossipPrefix())
    while messages.remaining > 0, links[slot].phase == .up {
      if try onMessage(slot, &prefix, from: &messages, now: now, into: &effects) { elicits = true }
    }
    return elicits
  }
}
