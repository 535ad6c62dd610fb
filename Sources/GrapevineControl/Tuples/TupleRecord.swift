// A tuple in a line of an agent's response, and its text for people.

import GrapevineCore
import GrapevineConsole

/// A tuple as an agent reports it.
package struct TupleRecord: Equatable {
  package var key: [UInt8]
  /// Nil where only the key was asked for, or the tuple was removed.
  package var value: [UInt8]?

  /// The longest part of a value that is shown in text. Chosen here: three lines of a terminal.
  static let shownLimit = 256

  /// The fields of a line that describe a tuple.
  private struct Fields: Decodable {
    var key: String?
    var keyHex: String?
    var value: String?
    var valueBase64: String?
  }

  package init?(_ line: JSONValue) {
    self.init(
      Fields(
        key: line["key"]?.text, keyHex: line["keyHex"]?.text, value: line["value"]?.text,
        valueBase64: line["valueBase64"]?.text))
  }

  /// Reads a line of a list. It skips the other fields, which is several times as fast as reading a `JSONValue`.
  package init?(listed line: [UInt8]) {
    guard let fields = try? JSONReader.read(line[...], as: Fields.self) else { return nil }
    self.init(fields)
  }

  private init?(_ fields: Fields) {
    guard let key = fields.key.map({ Array($0.utf8) }) ?? fields.keyHex.flatMap({ Hexadecimal.bytes($0) })
    else { return nil }
    self.key = key
    value = fields.value.map { Array($0.utf8) } ?? fields.valueBase64.flatMap { Base64.decode($0) }
  }

  /// Key and value as text.
  package func text(isHex: Bool) -> String {
    let shownKey = Self.shown(key: key, isHex: isHex)
    guard let value else { return shownKey }
    return shownKey + "\t" + Self.shown(value: value)
  }

  /// A key in one word, unless it has spaces.
  package static func shown(key: [UInt8], isHex: Bool) -> String {
    guard !isHex, let text = String(validating: key, as: UTF8.self) else { return Hexadecimal.text(key) }
    return printable(text)
  }

  package static func shown(value: [UInt8]) -> String {
    guard let text = String(validating: value, as: UTF8.self) else {
      return "(\(value.count) bytes, not UTF-8)"
    }
    guard value.count > shownLimit else { return printable(text) }
    var (start, length) = ("", 0)
    for scalar in text.unicodeScalars {
      length += UTF8.width(scalar)
      guard length <= shownLimit else { break }
      start.unicodeScalars.append(scalar)
    }
    return printable(start) + "… (\(value.count) bytes)"
  }

  /// As of messages, but with tabs, which stand between key and value.
  private static func printable(_ text: String) -> String {
    // Most text is printable ASCII, and splitting it by `Character` is slow.
    if text.utf8.allSatisfy({ (0x20..<0x7f).contains($0) }) { return text }
    return text.split(separator: "\t", omittingEmptySubsequences: false).map {
      Terminal.printable(String($0))
    }
    .joined(separator: "\\x09")
  }
}
