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

  package init?(_ line: JSONValue) {
    if let text = line["key"]?.text {
      key = Array(text.utf8)
    } else if let bytes = line["keyHex"]?.text.flatMap({ Hexadecimal.bytes($0) }) {
      key = bytes
    } else {
      return nil
    }
    value =
      line["value"]?.text.map { Array($0.utf8) }
      ?? line["valueBase64"]?.text.flatMap { Base64.decode($0) }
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
    text.split(separator: "\t", omittingEmptySubsequences: false).map { Terminal.printable(String($0)) }
      .joined(separator: "\\x09")
  }
}
