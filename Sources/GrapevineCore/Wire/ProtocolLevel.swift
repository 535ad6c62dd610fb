// What a member understands, stated in its handshake.

/// A level of the protocol, which includes all lower ones. It follows the extensions and never depends on the configuration.
struct ProtocolLevel: Comparable, BitwiseCopyable {
  private let number: UInt8

  /// The releases up to 0.4.0, which state no level.
  static var released: ProtocolLevel { ProtocolLevel(0) }
  /// Starts, ages and skipped numbers in digests; DROPPED, LEAVING and their answers.
  static var floors: ProtocolLevel { ProtocolLevel(1) }
  /// WINDOW, PADDING, slices of short messages, and long frames on one host.
  static var trains: ProtocolLevel { ProtocolLevel(2) }
  /// Cuts in digests, copies of the history, the numbers of a meeting, polls before a gap, and detours.
  static var archives: ProtocolLevel { ProtocolLevel(3) }
  /// The level of this program.
  static var current: ProtocolLevel { .archives }

  private init(_ number: UInt8) { self.number = number }

  /// Reads the level at the end of a handshake message.
  init(atEndOf cursor: inout Cursor) throws(DecodeError) {
    number = cursor.remaining > 0 ? try cursor.read(UInt8.self) : 0
  }

  /// Writes the level, unless it is that of the releases.
  func write(to writer: inout Writer) { if number > 0 { writer.write(number) } }

  static func < (left: ProtocolLevel, right: ProtocolLevel) -> Bool { left.number < right.number }
}
