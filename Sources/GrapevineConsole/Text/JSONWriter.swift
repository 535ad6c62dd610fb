// JSON objects, one a line, written into a buffer that is used again.

import GrapevineCore

/// Appends JSON objects to a buffer.
package struct JSONWriter {
  /// The bytes written since the last `removeAll`.
  package private(set) var bytes: [UInt8] = []
  private var needsComma = false

  /// Receives the bytes between the pieces of a long payload, so that its text is never in memory as a whole.
  private let drain: (@Sendable ([UInt8]) -> Void)?

  /// The length of those pieces. Chosen here: their text fits into the capacity that is kept.
  private var pieceLength: Int { drain == nil ? .max / 2 : 64 << 10 }

  /// The first capacity. Chosen here: the line of a short message.
  private static var usualLine: Int { 480 }

  package init(drain: (@Sendable ([UInt8]) -> Void)? = nil) { self.drain = drain }

  /// Removes the bytes and keeps the capacity, unless a large message has grown it. Chosen here: to more than
  /// 1 MiB.
  package mutating func removeAll() { bytes.removeAll(keepingCapacity: bytes.capacity <= 1 << 20) }

  /// Appends a line that is not JSON.
  package mutating func line(_ text: String) {
    bytes += text.utf8
    bytes.append(UInt8(ascii: "\n"))
  }

  /// Appends a line that ends with a payload, as text that is safe for a terminal.
  package mutating func line(_ start: String, payload: UnsafeRawBufferPointer) {
    bytes += Terminal.printable(start).utf8
    var offset: Int = 0
    while offset < payload.count {
      if offset > 0 { drainBytes() }
      let piece: UnsafeRawBufferPointer = Self.piece(of: payload, from: &offset, length: pieceLength)
      bytes += Terminal.printable(String(decoding: piece, as: UTF8.self)).utf8
    }
    bytes.append(UInt8(ascii: "\n"))
  }

  /// Writes one object and ends its line.
  package mutating func object(_ body: (inout JSONWriter) -> Void) {
    beginObject()
    body(&self)
    endObject()
  }

  /// Begins the line of an object.
  package mutating func beginObject() {
    if bytes.isEmpty { bytes.reserveCapacity(Self.usualLine) }
    bytes.append(UInt8(ascii: "{"))
    needsComma = false
  }

  package mutating func endObject() {
    bytes.append(UInt8(ascii: "}"))
    bytes.append(UInt8(ascii: "\n"))
    needsComma = false
  }

  /// Appends the lines of another writer.
  package mutating func append(lines: [UInt8]) { bytes += lines }

  /// Writes a field that is an object.
  package mutating func field(_ name: JSONKey, _ body: (inout JSONWriter) -> Void) {
    key(name)
    braces(body)
    needsComma = true
  }

  package mutating func field(_ name: JSONKey, _ value: String) {
    key(name)
    quote(value)
  }

  /// Writes bytes as a text if they are UTF-8, and returns whether they are.
  package mutating func field(_ name: JSONKey, ifText text: [UInt8]) -> Bool {
    guard text.withUnsafeBytes(Self.isPlain) else {
      return String(validating: text, as: UTF8.self).map { field(name, $0) } != nil
    }
    text.withUnsafeBytes { field(name, plain: $0) }
    return true
  }

  package mutating func field(_ name: JSONKey, _ version: TupleVersion) {
    version.withText { field(name, plain: $0) }
  }

  /// Writes a text that needs no escapes.
  private mutating func field(_ name: JSONKey, plain text: UnsafeRawBufferPointer) {
    key(name)
    bytes.append(UInt8(ascii: "\""))
    bytes.append(contentsOf: text)
    bytes.append(UInt8(ascii: "\""))
  }

  /// Writes a field that is an object of texts, sorted by name. Names and texts may hold any characters.
  package mutating func field(_ name: JSONKey, _ texts: [String: String]) {
    field(name) { object in
      for (key, value) in texts.sorted(by: { $0.key < $1.key }) { object.field(.escaping(key), value) }
    }
  }

  /// Writes a field that is a list of texts.
  package mutating func field(_ name: JSONKey, list texts: [String]) {
    key(name)
    bytes.append(UInt8(ascii: "["))
    for (index, text) in texts.enumerated() {
      if index > 0 { bytes.append(UInt8(ascii: ",")) }
      quote(text)
    }
    bytes.append(UInt8(ascii: "]"))
  }

  /// Writes a field whose value is JSON already.
  package mutating func field(_ name: JSONKey, json: String) {
    key(name)
    bytes += json.utf8
  }

  /// Writes an integer of up to 64 bits.
  @inlinable
  package mutating func field(_ name: JSONKey, _ value: some BinaryInteger) {
    field(name, magnitude: UInt64(value.magnitude), isNegative: value < 0)
  }

  @usableFromInline
  mutating func field(_ name: JSONKey, magnitude: UInt64, isNegative: Bool) {
    key(name)
    if isNegative { bytes.append(UInt8(ascii: "-")) }
    NumberText.withDigits(of: magnitude) { bytes.append(contentsOf: $0) }
  }

  /// Writes a number, rounded to six decimals; null when it is missing or not finite.
  package mutating func field(_ name: JSONKey, _ value: Double?) {
    key(name)
    guard let value, value.isFinite else {
      bytes += "null".utf8
      return
    }
    let rounded = abs(value) < 1e9 ? (value * 1e6).rounded() / 1e6 : value
    bytes += Fixed.short(rounded).utf8
  }

  /// Writes a number with all its digits; null when it is missing or not finite.
  package mutating func field(_ name: JSONKey, exact value: Double?) {
    key(name)
    bytes += (value.flatMap { $0.isFinite ? Fixed.short($0) : nil } ?? "null").utf8
  }

  package mutating func field(_ name: JSONKey, _ value: Bool) {
    key(name)
    append(literal: value ? "true" : "false")
  }

  /// Writes bytes as text. Bytes that are not UTF-8 are also written in hexadecimal, as the field `bytes`.
  package mutating func field(_ name: JSONKey, payload: UnsafeRawBufferPointer) {
    var progress: PayloadProgress? = beginPayload(name)
    while true {
      continuePayload(payload, &progress, by: pieceLength)
      guard progress != nil else { return }
      drainBytes()
    }
  }

  /// How far a payload is written.
  package struct PayloadProgress {
    fileprivate var offset: Int = 0
    fileprivate var isText: Bool = true
    fileprivate var isInHexadecimal: Bool = false
  }

  /// Begins the same fields, which any writer can continue.
  package mutating func beginPayload(_ name: JSONKey) -> PayloadProgress {
    key(name)
    bytes.append(UInt8(ascii: "\""))
    return PayloadProgress()
  }

  /// Writes the next piece of a payload, and sets the progress to nil after the last.
  package mutating func continuePayload(
    _ payload: UnsafeRawBufferPointer, _ progress: inout PayloadProgress?, by length: Int
  ) {
    guard var next = progress.take() else { return }
    let piece: UnsafeRawBufferPointer = Self.piece(of: payload, from: &next.offset, length: length)
    if next.isInHexadecimal {
      for byte in piece {
        bytes.append(Hexadecimal.digit(byte >> 4))
        bytes.append(Hexadecimal.digit(byte))
      }
    } else if !append(text: piece) {
      next.isText = false
    }
    guard next.offset == payload.count else {
      progress = next
      return
    }
    bytes.append(UInt8(ascii: "\""))
    needsComma = true
    guard !next.isText else { return }
    progress = beginPayload("bytes")
    progress?.isInHexadecimal = true
    continuePayload(payload, &progress, by: length)
  }

  /// Appends bytes as the inside of a string, and returns whether they are UTF-8.
  private mutating func append(text: UnsafeRawBufferPointer) -> Bool {
    if Self.isPlain(text) {
      bytes.append(contentsOf: text)
      return true
    }
    var decoded: String = String(decoding: text, as: UTF8.self)
    return decoded.withUTF8 {
      escape(UnsafeRawBufferPointer($0))
      return $0.elementsEqual(text)
    }
  }

  /// Whether a text needs no escapes. The loop has no early exit, so that the compiler can vectorize it.
  private static func isPlain(_ text: UnsafeRawBufferPointer) -> Bool {
    var special: UInt8 = 0
    for index in 0..<text.count {
      let byte: UInt8 = text[index]
      special |= byte &- 0x20 >= 0x5f ? 1 : 0
      special |= byte == UInt8(ascii: "\"") ? 1 : 0
      special |= byte == UInt8(ascii: "\\") ? 1 : 0
    }
    return special == 0
  }

  /// Returns the next piece of a payload. None ends inside a character, which has at most three bytes of the form 10xxxxxx after
  /// its first (RFC 3629 §3).
  private static func piece(of payload: UnsafeRawBufferPointer, from start: inout Int, length: Int)
    -> UnsafeRawBufferPointer
  {
    let latest: Int = start + length
    let end: Int =
      latest >= payload.count
      ? payload.count : (latest - 3...latest).last { payload[$0] & 0xc0 != 0x80 } ?? latest
    return UnsafeRawBufferPointer(rebasing: payload[exchange(&start, with: end)..<end])
  }

  private mutating func drainBytes() {
    guard let drain else { return }
    drain(bytes)
    removeAll()
  }

  private mutating func braces(_ body: (inout JSONWriter) -> Void) {
    bytes.append(UInt8(ascii: "{"))
    needsComma = false
    body(&self)
    bytes.append(UInt8(ascii: "}"))
  }

  private mutating func key(_ name: JSONKey) {
    if needsComma { bytes.append(UInt8(ascii: ",")) }
    needsComma = true
    switch name {
    case .literal(let literal):
      bytes.append(UInt8(ascii: "\""))
      append(literal: literal)
      bytes.append(UInt8(ascii: "\""))
    case .escaping(let text): quote(text)
    }
    bytes.append(UInt8(ascii: ":"))
  }

  private mutating func append(literal: StaticString) {
    bytes.append(
      contentsOf: UnsafeRawBufferPointer(start: literal.utf8Start, count: literal.utf8CodeUnitCount))
  }

  private mutating func quote(_ text: String) {
    var text = text
    bytes.append(UInt8(ascii: "\""))
    text.withUTF8 { escape(UnsafeRawBufferPointer($0)) }
    bytes.append(UInt8(ascii: "\""))
  }

  /// Writes UTF-8 with everything escaped that JSON or a terminal would misread.
  private mutating func escape(_ text: UnsafeRawBufferPointer) {
    guard !Self.isPlain(text) else { return bytes.append(contentsOf: text) }
    var last: UInt8 = 0
    for byte in text {
      switch byte {
      case UInt8(ascii: "\""), UInt8(ascii: "\\"):
        bytes.append(UInt8(ascii: "\\"))
        bytes.append(byte)
      case UInt8(ascii: "\n"): bytes += "\\n".utf8
      case UInt8(ascii: "\t"): bytes += "\\t".utf8
      case 0..<0x20, 0x7f: escape(byte)
      case 0x80..<0xa0 where last == 0xc2:
        // U+0080 to U+009F, which some terminals obey as they do the controls of ASCII.
        bytes.removeLast()
        escape(byte)
      default: bytes.append(byte)
      }
      last = byte
    }
  }

  private mutating func escape(_ byte: UInt8) {
    bytes += "\\u00".utf8
    bytes.append(Hexadecimal.digit(byte >> 4))
    bytes.append(Hexadecimal.digit(byte))
  }
}
