// The reply to a stranger whose datagrams cannot be read.
//
//   STRANGER  reason(1)
//
// It is the one message whose checksum has the same key in all clusters. It is sent only for datagrams that
// seem to request a link, and is shorter than these. Only a node that sent such a request accepts it, and it
// changes nothing but the notices for people.

/// The difference that keeps a stranger out.
package enum StrangerReason: UInt8, Sendable {
  /// Another cluster name.
  case name = 1
  /// Keys, where the stranger uses none.
  case keys = 2
  /// Other keys.
  case otherKeys = 3
  /// No keys, where the stranger uses some.
  case noKeys = 4
}

/// The frame of STRANGER.
package enum Stranger {
  /// The length of the frame.
  package static var length: Int { Frame.openHeader + 2 }
  private static var key: UInt64 {
    var hash = SipHash(key: SecretKey(first: 0x6772_6170_6576_696e, second: 2))
    return hash.finish()
  }

  /// Writes the frame.
  ///
  /// - Returns: Its length.
  package static func write(_ reason: StrangerReason, to datagram: UnsafeMutableRawBufferPointer) -> Int {
    var writer = Writer(datagram)
    Frame.begin(Frame.open, in: &writer)
    writer.write(MessageKind.stranger)
    writer.write(reason.rawValue)
    Frame.finish(&writer, key: key)
    return writer.count
  }

  /// Returns the reason in a datagram, if it is such a frame.
  package static func reason(in datagram: RawSpan) -> StrangerReason? {
    guard datagram.byteCount == length,
      datagram.unsafeLoadUnaligned(fromUncheckedByteOffset: 0, as: UInt8.self) == Frame.open,
      datagram.unsafeLoadUnaligned(fromUncheckedByteOffset: Frame.openHeader, as: UInt8.self)
        == MessageKind.stranger,
      Frame.isIntact(datagram, key: key)
    else { return nil }
    return StrangerReason(
      rawValue: datagram.unsafeLoadUnaligned(fromUncheckedByteOffset: Frame.openHeader + 1, as: UInt8.self))
  }

  /// Whether a datagram seems to be a sealed request for a link: by its first byte and its length, which the
  /// envelope of GrapevineSecurity makes 27 to 30 bytes longer.
  package static func isSealedQuestion(_ datagram: RawSpan) -> Bool {
    let envelope = datagram.byteCount - Frame.openHeader - Hello.length
    return (27...30).contains(envelope)
      && datagram.unsafeLoadUnaligned(fromUncheckedByteOffset: 0, as: UInt8.self) & 0xfc == 0xb0
  }

  /// Whether a datagram that cannot be read seems to request a link.
  package static func isQuestion(_ datagram: RawSpan) -> Bool {
    datagram.byteCount == Frame.openHeader + Hello.length
      && datagram.unsafeLoadUnaligned(fromUncheckedByteOffset: 0, as: UInt8.self) == Frame.open
      && datagram.unsafeLoadUnaligned(fromUncheckedByteOffset: Frame.openHeader, as: UInt8.self)
        == MessageKind.hello
  }
}
