// A line of an agent's answer, as far as `grapevine tuples` needs it.

import GrapevineCore
import GrapevineConsole

/// A line of the control protocol about tuples, read.
package enum TupleLine {
  case tuple(TupleRecord)
  /// The end of the answer; in a watch, the end of the present tuples.
  case end(TuplesEnd)
  /// A tuple changed.
  case change(String, TupleRecord)
  /// A condition that does not hold.
  case condition(String)
  /// A damaged record, left out, with the key that it seems to have.
  case damaged(TupleRecord)
  case error(String)

  /// Reads a line; nil for one of another kind.
  package init?(_ value: JSONValue) {
    if let error = value["error"]?.text {
      self = value["reason"]?.text == "condition" ? .condition(error) : .error(error)
    } else if value["end"] == .bool(true) {
      self = .end(
        TuplesEnd(
          isFound: value["found"] != .bool(false), version: value["version"]?.text,
          count: value["count"]?.count ?? 0, file: value["file"]?.text, restored: TuplesRestored(value)))
    } else if let tuple = TupleRecord(value) {
      switch (value["event"]?.text, value["change"]?.text) {
      case (nil, _): self = .tuple(tuple)
      case ("tuple", let change?): self = .change(change, tuple)
      case ("damagedTuple", _): self = .damaged(tuple)
      default: return nil
      }
    } else {
      return nil
    }
  }
}

/// The content of the last line.
package struct TuplesEnd: Equatable {
  /// Whether there was such a tuple.
  package var isFound: Bool
  /// Which write it was.
  package var version: String?
  /// How many there are.
  package var count: UInt64
  /// Where a backup is.
  package var file: String?
  package var restored: TuplesRestored?
}

/// The result of restoring a backup.
package struct TuplesRestored: Equatable {
  package var written: UInt64
  package var unchanged: UInt64
  package var leftOut: UInt64
  package var damaged: UInt64
  /// The damage of the file; nil when it is intact.
  package var damage: String?

  package init?(_ line: JSONValue) {
    guard let written = line["written"]?.count else { return nil }
    self.written = written
    unchanged = line["unchanged"]?.count ?? 0
    leftOut = line["leftOut"]?.count ?? 0
    damaged = line["damaged"]?.count ?? 0
    damage = line["damage"]?.text
  }
}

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
