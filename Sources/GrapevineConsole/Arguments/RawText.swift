// Arguments with all of their bytes, also where these are not UTF-8.
//
// A String holds Unicode alone, and `CommandLine.arguments` puts U+FFFD in the place of other bytes. Here a byte 0xNN that
// is no UTF-8 becomes the private character U+10FFNN, as Python does it with surrogates (PEP 383). The bytes of such a
// character in the argument itself are treated alike, so each text stands for one sequence of bytes.

import GrapevinePlatform

/// Texts that stand for any bytes.
package enum RawText {
  /// The scalar of byte 0. Only bytes from 0x80 on can be no UTF-8.
  private static let base: UInt32 = 0x10_ff00

  /// The arguments of this process without its name.
  package static var arguments: [String] {
    (1..<max(1, Int(CommandLine.argc))).compactMap { index in
      CommandLine.unsafeArgv[index].map {
        text(UnsafeBufferPointer(start: $0, count: strlen($0)).map(UInt8.init(bitPattern:)))
      }
    }
  }

  /// Returns the text that stands for the bytes; valid UTF-8 is unchanged.
  package static func text(_ bytes: [UInt8]) -> String {
    if let text = String(validating: bytes, as: UTF8.self), !isRaw(text) { return text }
    var (text, place, rest, parser) = (
      String.UnicodeScalarView(), 0, bytes.makeIterator(), UTF8.ForwardParser()
    )
    while place < bytes.count {
      let length: Int
      switch parser.parseScalar(from: &rest) {
      case .valid(let scalar) where !isRaw(UTF8.decode(scalar)):
        text.append(UTF8.decode(scalar))
        place += scalar.count
        continue
      case .valid(let scalar): length = scalar.count
      case .error(let count): length = count
      case .emptyInput: length = bytes.count - place
      }
      text.append(contentsOf: bytes[place..<place + length].compactMap { Unicode.Scalar(base + UInt32($0)) })
      place += length
    }
    return String(text)
  }

  /// Returns the bytes that a text stands for.
  package static func bytes(of text: String) -> [UInt8] {
    guard isRaw(text) else { return Array(text.utf8) }
    return text.unicodeScalars.flatMap { scalar in
      isRaw(scalar) ? [UInt8(truncatingIfNeeded: scalar.value)] : Array(String(scalar).utf8)
    }
  }

  /// Calls `body` with the bytes and a terminating zero.
  package static func withCString<Result>(_ text: String, _ body: (UnsafePointer<CChar>) -> Result) -> Result
  {
    (bytes(of: text).map(CChar.init(bitPattern:)) + [0]).withUnsafeBufferPointer { buffer in
      // Never empty.
      buffer.baseAddress.map(body) ?? "".withCString(body)
    }
  }

  /// Whether a text stands for bytes that are not UTF-8.
  package static func isRaw(_ text: String) -> Bool { text.unicodeScalars.contains(where: isRaw) }

  /// Whether a character stands for a byte.
  static func isRaw(_ scalar: Unicode.Scalar) -> Bool { scalar.value >= base + 0x80 }
}
