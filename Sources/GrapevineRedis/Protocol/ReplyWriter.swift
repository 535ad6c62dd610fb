// The values of replies. Source: "Redis serialization protocol specification".

/// Writes values of RESP2 or RESP3.
///
/// A message takes nine appends, so the buffer is not an array, which would check its uniqueness for each.
struct ReplyWriter: ~Copyable {
  private var buffer: UnsafeMutableRawBufferPointer = .allocate(byteCount: Self.leastBytes, alignment: 1)
  private var count: Int = 0
  private var isVersion3: Bool = false

  /// The first size of the buffer, and the greatest that it keeps. Chosen here.
  private static var leastBytes: Int { 1_024 }
  private static var keptBytes: Int { 128 << 10 }

  deinit { buffer.deallocate() }

  /// The reply, valid until the next change.
  var bytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: buffer.baseAddress, count: count) }

  /// Begins another reply.
  mutating func begin(isVersion3: Bool) {
    self.isVersion3 = isVersion3
    release()
  }

  /// Drops the reply, and the memory of a long one.
  mutating func release() {
    count = 0
    if buffer.count > Self.keptBytes { resize(to: Self.leastBytes) }
  }

  mutating func status(_ text: String) { line("+", text) }

  /// Writes an error. Its first word is its code.
  mutating func error(_ text: String) { line("-", text) }

  mutating func integer(_ value: Int) { head(":", value) }

  mutating func array(_ count: Int) { head("*", count) }

  /// Begins a confirmation, which no request need precede.
  mutating func push(_ count: Int) { head(isVersion3 ? ">" : "*", count) }

  /// Begins a message: a push, and its first word.
  mutating func beginMessage(_ kind: SubscriptionKind) {
    let text: StaticString =
      switch kind {
      case .channel: isVersion3 ? ">3\r\n$7\r\nmessage\r\n" : "*3\r\n$7\r\nmessage\r\n"
      case .pattern: isVersion3 ? ">4\r\n$8\r\npmessage\r\n" : "*4\r\n$8\r\npmessage\r\n"
      case .shard: isVersion3 ? ">3\r\n$8\r\nsmessage\r\n" : "*3\r\n$8\r\nsmessage\r\n"
      }
    append(UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
  }

  mutating func map(_ count: Int) { isVersion3 ? head("%", count) : head("*", 2 * count) }

  mutating func null() { isVersion3 ? line("_", "") : line("$", "-1") }

  mutating func bulk(_ value: UnsafeRawBufferPointer) {
    beginBulk(value.count)
    append(value)
    endLine()
  }

  mutating func bulk(_ value: [UInt8]) { value.withUnsafeBytes { bulk($0) } }

  mutating func bulk(_ text: String) {
    var text: String = text
    text.withUTF8 { bulk(UnsafeRawBufferPointer($0)) }
  }

  /// Writes the header of a string, whose bytes and line end the caller sends.
  mutating func beginBulk(_ count: Int) { head("$", count) }

  /// Writes text for people.
  mutating func verbatim(_ text: String) {
    guard isVersion3 else { return bulk(text) }
    head("=", text.utf8.count + 4)
    for byte in ("txt:" + text).utf8 { append(byte) }
    endLine()
  }

  /// Writes a line. A control character would end it, or reach a terminal.
  private mutating func line(_ type: Unicode.Scalar, _ text: String) {
    append(UInt8(ascii: type))
    for byte in text.utf8 { append(byte < 32 || byte == 127 ? UInt8(ascii: "?") : byte) }
    endLine()
  }

  /// Writes a type and a number, which is not negative.
  @inline(__always)
  private mutating func head(_ type: Unicode.Scalar, _ value: Int) {
    var (digits, rest): (Int, UInt) = (1, UInt(truncatingIfNeeded: value) / 10)
    while rest > 0 { (digits, rest) = (digits + 1, rest / 10) }
    append(UInt8(ascii: type))
    reserve(digits)
    rest = UInt(truncatingIfNeeded: value)
    for place in (count..<count + digits).reversed() {
      (buffer[place], rest) = (UInt8(truncatingIfNeeded: 48 + rest % 10), rest / 10)
    }
    count += digits
    endLine()
  }

  @inline(__always)
  private mutating func endLine() {
    reserve(2)
    (buffer[count], buffer[count + 1], count) = (13, 10, count + 2)
  }

  @inline(__always)
  private mutating func append(_ byte: UInt8) {
    reserve(1)
    buffer[count] = byte
    count += 1
  }

  @inline(__always)
  private mutating func append(_ value: UnsafeRawBufferPointer) {
    guard let source = value.baseAddress else { return }
    reserve(value.count)
    buffer.baseAddress?.advanced(by: count).copyMemory(from: source, byteCount: value.count)
    count += value.count
  }

  @inline(__always)
  private mutating func reserve(_ length: Int) {
    if count + length > buffer.count { resize(to: max(count + length, 2 * buffer.count)) }
  }

  @inline(never)
  private mutating func resize(to size: Int) {
    let resized: UnsafeMutableRawBufferPointer = .allocate(byteCount: size, alignment: 1)
    resized.copyMemory(from: bytes)
    exchange(&buffer, with: resized).deallocate()
  }
}
