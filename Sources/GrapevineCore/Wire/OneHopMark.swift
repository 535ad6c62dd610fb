// The mark of messages that nobody forwards.
//
//   ONE_HOP  0x27  last(v)  count(v)
//
// The sender pushes its own reliable messages with these numbers to every member. The mark precedes their pushes, and digests until they
// are confirmed. It names earlier messages too, so a receiver can tell a lost push from a message that is still in the tree.

extension MessageKind {
  static let oneHop: UInt8 = 0x27
}

/// Consecutive messages that their origin pushes to every member.
struct OneHopMark: BitwiseCopyable, Equatable {
  private(set) var last: UInt64 = 0
  private var count: UInt64 = 0

  /// Creates a mark without messages, which is not written.
  init() {}

  /// Names as many of the last numbers as two bytes count. The mark then fits into the room of the origin, which a first hop omits.
  init(_ numbers: Range<UInt64>) {
    if let highest = numbers.last { (last, count) = (highest, min(UInt64(numbers.count), 1 << 14 - 1)) }
  }

  init(from cursor: inout Cursor) throws(DecodeError) {
    last = try cursor.readVariable(in: 1...UInt64.max / 2)
    count = try cursor.readVariable(in: 1...last)
  }

  @inline(__always)
  func contains(_ sequence: UInt64) -> Bool { last &- sequence < count }

  func extended(through end: UInt64) -> OneHopMark {
    var mark: OneHopMark = self
    if end > last { (mark.last, mark.count) = (end, count + (end - last)) }
    return mark
  }

  @inline(__always)
  var length: Int { count == 0 ? 0 : 1 + variableLength(last) + variableLength(count) }

  @inline(__always)
  func write(to writer: inout Writer) {
    guard count > 0 else { return }
    writer.write(MessageKind.oneHop)
    writer.writeVariable(last)
    writer.writeVariable(count)
  }
}
