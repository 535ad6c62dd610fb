// Bytes as hexadecimal digits.

/// Hexadecimal digits, written in lower case and read in either.
package enum Hexadecimal {
  /// Returns the digit of the low four bits, by arithmetic: a table lookup would leak a key's digits through
  /// the cache.
  package static func digit(_ value: UInt8) -> UInt8 {
    let nibble = value & 15
    let letter: UInt8 = (9 &- nibble) >> 7
    return UInt8(ascii: "0") &+ nibble &+ letter &* 39
  }

  /// Returns the value of a digit; nil for other characters.
  package static func value(of digit: UInt8) -> UInt8? {
    switch digit {
    case UInt8(ascii: "0")...UInt8(ascii: "9"): digit - UInt8(ascii: "0")
    case UInt8(ascii: "a")...UInt8(ascii: "f"): digit - UInt8(ascii: "a") + 10
    case UInt8(ascii: "A")...UInt8(ascii: "F"): digit - UInt8(ascii: "A") + 10
    default: nil
    }
  }

  /// Returns the bytes as text, two digits each.
  package static func text(_ bytes: some Sequence<UInt8>) -> String {
    var text: [UInt8] = []
    for byte in bytes { text += [digit(byte >> 4), digit(byte)] }
    return String(decoding: text, as: UTF8.self)
  }

  /// Parses pairs of digits; returns nil for any other text.
  package static func bytes(_ text: String) -> [UInt8]? {
    let digits = text.utf8.compactMap(value)
    guard digits.count == text.utf8.count, digits.count % 2 == 0 else { return nil }
    return stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] }
  }
}
