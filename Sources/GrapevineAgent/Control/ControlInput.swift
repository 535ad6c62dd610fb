// The bytes that a client of the control socket has sent, split into lines and values.

/// Bytes that were received and not handled yet.
struct ControlInput {
  private var bytes: [UInt8] = []
  /// The index of the first byte that was not handled.
  private var start: Int = 0
  /// Bytes of a refused request's value that have not arrived yet.
  private var unwanted: Int = 0

  /// The number of bytes that wait.
  var count: Int { bytes.count - start }

  /// The next line with its end; nil until it is complete.
  var line: ArraySlice<UInt8>? {
    bytes[start...].firstIndex(of: UInt8(ascii: "\n")).map { bytes[start...$0] }
  }

  mutating func append(_ more: ArraySlice<UInt8>) {
    let skipped: Int = min(unwanted, more.count)
    unwanted -= skipped
    bytes.removeFirst(start)
    start = 0
    bytes += more.dropFirst(skipped)
  }

  /// Removes and returns the next bytes, which must be there.
  mutating func take(_ length: Int) -> [UInt8] {
    defer { skip(length) }
    // A long value is not copied.
    return length == bytes.count ? bytes : Array(bytes[start..<start + length])
  }

  /// Discards the next bytes, including those that have not arrived yet.
  mutating func skip(_ length: Int) {
    let present: Int = min(length, count)
    unwanted += length - present
    start += present
    if count == 0 { (bytes, start) = ([], 0) }
  }
}
