// Numbers as text without a `String`, for output with many lines.

/// A short text that is built on the stack, from its end to its start.
package struct NumberText: ~Copyable {
  private let buffer: UnsafeMutableRawBufferPointer
  private var start: Int

  /// Enough for a tuple's version, which has two decimal numbers and a hexadecimal one.
  private static var capacity: Int { 64 }

  /// Builds a text, and passes its bytes to `body`.
  @inline(__always)
  static func build<Result>(
    _ write: (inout NumberText) -> Void, _ body: (UnsafeRawBufferPointer) -> Result
  ) -> Result {
    withUnsafeTemporaryAllocation(byteCount: capacity, alignment: 1) { buffer in
      var text = NumberText(buffer: buffer, start: buffer.count)
      write(&text)
      return body(UnsafeRawBufferPointer(rebasing: buffer[text.start...]))
    }
  }

  /// Passes the decimal digits of a number to `body`.
  package static func withDigits(of value: UInt64, _ body: (UnsafeRawBufferPointer) -> Void) {
    build({ $0.prepend(decimal: value) }, body)
  }

  mutating func prepend(_ byte: UInt8) {
    start -= 1
    buffer[start] = byte
  }

  mutating func prepend(decimal value: UInt64) {
    var rest: UInt64 = value
    repeat {
      prepend(UInt8(ascii: "0") + UInt8(rest % 10))
      rest /= 10
    } while rest > 0
  }

  /// Prepends all sixteen digits.
  mutating func prepend(hexadecimal value: UInt64) {
    for index in 0..<16 { prepend(Hexadecimal.digit(UInt8(truncatingIfNeeded: value >> (4 * index)))) }
  }
}
