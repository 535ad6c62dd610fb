// Text as editors and spreadsheets save it, read as UTF-8 with a line feed at the end of each line.
//
// Sources: RFC 3629, §6, and RFC 2781, §3.2, for byte-order marks; RFC 4627, §3, for UTF-16 without one, which the zero
// bytes of ASCII characters show.

/// How a text was saved, as its beginning shows.
package struct TextFormat: Equatable, Sendable {
  package enum Encoding: Sendable { case utf8, utf16LittleEndian, utf16BigEndian, utf32 }

  package private(set) var encoding = Encoding.utf8
  /// The length of the byte-order mark.
  package private(set) var markBytes = 0
  /// Whether carriage returns alone end the lines, as in files of old Macs.
  package private(set) var endsLinesWithReturns = false

  /// UTF-8 without a mark, and line feeds.
  package static let plain = TextFormat()

  private init() {}

  /// Detects the format of a text, or of its beginning up to the first line feed.
  package init(of start: UnsafeRawBufferPointer) {
    (encoding, markBytes) = Self.encoding(start.prefix(4).map { $0 })
    // A single return may belong to a value.
    endsLinesWithReturns = start.count { $0 == 0x0d } > 1 && !start.contains(0x0a)
  }

  private static func encoding(_ start: [UInt8]) -> (Encoding, markBytes: Int) {
    if start.starts(with: [0xef, 0xbb, 0xbf]) { return (.utf8, 3) }
    if start == [0xff, 0xfe, 0, 0] || start == [0, 0, 0xfe, 0xff] { return (.utf32, 4) }
    if start.starts(with: [0xff, 0xfe]) { return (.utf16LittleEndian, 2) }
    if start.starts(with: [0xfe, 0xff]) { return (.utf16BigEndian, 2) }
    switch start.map({ $0 == 0 }) {
    case [false, true, false, true]: return (.utf16LittleEndian, 0)
    case [true, false, true, false]: return (.utf16BigEndian, 0)
    case [false, true, true, true], [true, true, true, false]: return (.utf32, 0)
    default: return (.utf8, 0)
    }
  }

  /// Passes whole characters to `put` as UTF-8, with a line feed for a return that ends a line.
  ///
  /// - Parameter bytes: Some of the text, without its byte-order mark.
  /// - Returns: False for invalid UTF-16, which is replaced by U+FFFD.
  package func decode(_ bytes: UnsafeRawBufferPointer, into put: (UInt8) -> Void) -> Bool {
    func take(_ byte: UInt8) { put(byte == 0x0d && endsLinesWithReturns ? 0x0a : byte) }
    guard encoding != .utf8 else {
      bytes.forEach(take)
      return true
    }
    let (low, high) = encoding == .utf16LittleEndian ? (0, 1) : (1, 0)
    let units = stride(from: 0, to: bytes.count - 1, by: 2).lazy.map {
      UInt16(bytes[$0 + low]) | UInt16(bytes[$0 + high]) << 8
    }
    let isBroken = transcode(
      units.makeIterator(), from: UTF16.self, to: UTF8.self, stoppingOnError: false, into: take)
    return !isBroken && bytes.count % 2 == 0
  }

  /// Returns how many of the bytes are complete characters; the rest needs further bytes.
  package func wholeCharacters(_ bytes: [UInt8]) -> Int {
    guard encoding != .utf8 else { return bytes.count }
    let whole = bytes.count - bytes.count % 2
    guard whole > 0 else { return 0 }
    let last = bytes[encoding == .utf16LittleEndian ? whole - 1 : whole - 2]
    // The first half of a pair of surrogates.
    return (0xd8...0xdb).contains(last) ? whole - 2 : whole
  }
}

/// Why bytes cannot be read as text.
package struct TextFault: Error, Equatable, Sendable {
  /// The fault and the remedy.
  package var text: String
}

/// Converts a text to UTF-8 without a mark and with a line feed at the end of each line; a return before a line feed
/// stays. Input in UTF-8 is not checked.
///
/// - Throws: `TextFault` for UTF-32 and damaged UTF-16.
package func plainText(_ bytes: [UInt8]) throws(TextFault) -> [UInt8] {
  let format = bytes.withUnsafeBytes { TextFormat(of: $0) }
  guard format != .plain else { return bytes }
  guard format.encoding != .utf32 else { throw TextFault(text: "the text is in UTF-32; save it as UTF-8") }
  var text: [UInt8] = []
  text.reserveCapacity(bytes.count)
  let isWhole = bytes.withUnsafeBytes { all in
    format.decode(UnsafeRawBufferPointer(rebasing: all[format.markBytes...])) { text.append($0) }
  }
  guard isWhole else { throw TextFault(text: "the text is in UTF-16 and damaged; save it as UTF-8") }
  return text
}

/// Describes the first byte of a line that is not UTF-8, as `0xfc as byte 7`; returns nil when there is none.
///
/// - Parameter start: Where the line begins, when `bytes` are only some of it.
package func firstStrangeByte(_ bytes: ArraySlice<UInt8>, inLineFrom start: Int? = nil) -> String? {
  var (parser, input, index) = (UTF8.ForwardParser(), bytes.makeIterator(), bytes.startIndex)
  while case .valid(let scalar) = parser.parseScalar(from: &input) { index += scalar.count }
  guard index < bytes.endIndex else { return nil }
  return "0x\(String(bytes[index], radix: 16)) as byte \(index - (start ?? bytes.startIndex) + 1)"
}
