// What a member understands, stated in its handshake.

/// A level of the protocol, which includes all lower ones. It follows the extensions and never depends on the configuration.
struct ProtocolLevel: Comparable, BitwiseCopyable {
  private let number: UInt8

  /// The releases up to 0.4.0, which state no level.
  static var release4: ProtocolLevel { ProtocolLevel(0) }
  /// 0.5.0: flags in digests, DROPPED, LEAVING, WINDOW, PADDING, slices of short messages, and long frames on one host.
  static var release5: ProtocolLevel { ProtocolLevel(2) }
  /// 0.6.0: cuts in digests, copies of the history, the numbers of a meeting, polls before a gap, and detours.
  static var release6: ProtocolLevel { ProtocolLevel(3) }
  /// 0.8.0: ONE_HOP, and CLAIMED names the run of a member that has failed or left.
  static var release8: ProtocolLevel { ProtocolLevel(4) }
  /// The level of this program.
  static var current: ProtocolLevel { .release8 }

  private init(_ number: UInt8) { self.number = number }

  /// Reads the level at the end of a handshake message.
  init(atEndOf cursor: inout Cursor) throws(DecodeError) {
    number = cursor.remaining > 0 ? try cursor.read(UInt8.self) : 0
  }

  /// Writes the level, unless it is 0.
  func write(to writer: inout Writer) { if number > 0 { writer.write(number) } }

  static func < (left: ProtocolLevel, right: ProtocolLevel) -> Bool { left.number < right.number }
}
