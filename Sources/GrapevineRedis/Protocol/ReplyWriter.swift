// The values of replies. Source: "Redis serialization protocol specification".

/// Writes values of RESP2 or RESP3.
struct ReplyWriter {
  private(set) var bytes: [UInt8] = []
  private var isVersion3: Bool = false

  /// Begins another reply.
  mutating func begin(isVersion3: Bool) {
    self.isVersion3 = isVersion3
    release()
  }

  /// Drops the reply, and the memory of a long one.
  mutating func release() { bytes.removeAll(keepingCapacity: bytes.capacity <= 128 << 10) }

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
    text.withUTF8Buffer { bytes.append(contentsOf: $0) }
  }

  mutating func map(_ count: Int) { isVersion3 ? head("%", count) : head("*", 2 * count) }

  mutating func null() { isVersion3 ? line("_", "") : line("$", "-1") }

  mutating func bulk(_ value: some Collection<UInt8>) {
    beginBulk(value.count)
    bytes.append(contentsOf: value)
    endLine()
  }

  mutating func bulk(_ text: String) {
    var text: String = text
    text.withUTF8 { bulk($0) }
  }

  /// Writes the header of a string, whose bytes and line end the caller sends.
  mutating func beginBulk(_ count: Int) { head("$", count) }

  /// Writes text for people.
  mutating func verbatim(_ text: String) {
    guard isVersion3 else { return bulk(text) }
    head("=", text.utf8.count + 4)
    bytes.append(contentsOf: ("txt:" + text).utf8)
    endLine()
  }

  /// Writes a line. A control character would end it, or reach a terminal.
  private mutating func line(_ type: Unicode.Scalar, _ text: String) {
    bytes.append(UInt8(ascii: type))
    bytes.append(contentsOf: text.utf8.lazy.map { $0 < 32 || $0 == 127 ? UInt8(ascii: "?") : $0 })
    endLine()
  }

  /// Writes a type and a number, which is not negative.
  @inline(__always)
  private mutating func head(_ type: Unicode.Scalar, _ value: Int) {
    withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 24) { line in
      var (first, rest): (Int, UInt) = (22, UInt(truncatingIfNeeded: value))
      (line[22], line[23]) = (13, 10)
      repeat {
        first -= 1
        (line[first], rest) = (UInt8(truncatingIfNeeded: 48 + rest % 10), rest / 10)
      } while rest > 0
      line[first - 1] = UInt8(ascii: type)
      bytes.append(contentsOf: UnsafeBufferPointer(rebasing: line[(first - 1)...]))
    }
  }

  private mutating func endLine() {
    bytes.append(13)
    bytes.append(10)
  }
}
