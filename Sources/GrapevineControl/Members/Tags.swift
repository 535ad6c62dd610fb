// Tags as text: KEY=VALUE.

import GrapevineConsole
import GrapevineCore

/// Reading and showing tags.
package enum Tags {
  /// Reads a list of `KEY=VALUE`; a value may be empty and may hold more equals signs.
  ///
  /// - Throws: `ControlFailure` for the first that is not one, a key that is there twice, a region with control
  ///   characters, or too much of them.
  package static func parse(_ list: [String]) throws(ControlFailure) -> [String: String] {
    var tags: [String: String] = [:]
    for text in list {
      guard let sign = text.firstIndex(of: "="), sign != text.startIndex else {
        throw ControlFailure("invalid tag \(quoted(text)): expected KEY=VALUE")
      }
      var (key, value) = (String(text[..<sign]), text[text.index(after: sign)...])
      // As in `role = web`.
      if key.last?.isWhitespace == true, let last = key.lastIndex(where: { !$0.isWhitespace }) {
        (key, value) = (String(key[...last]), value.drop(while: \.isWhitespace))
      }
      guard tags.updateValue(String(value), forKey: key) == nil else {
        throw ControlFailure("the tag \(quoted(key)) is given twice")
      }
    }
    // Usually the line end of an environment file, which would put this member into a region of its own.
    if let region = tags["region"], region.utf8.contains(where: { $0 < 0x20 || $0 == 0x7f }) {
      throw ControlFailure("the region \(quoted(region)) contains control characters: remove them")
    }
    try check(tags)
    return tags
  }

  /// Refuses more tags than a member may have.
  package static func check(_ tags: [String: String]) throws(ControlFailure) {
    let size = tags.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count + 2 }
    guard size <= Member.tagLimit else {
      throw ControlFailure(
        "the tags need \(size) bytes, including two for each tag; a member has at most \(Member.tagLimit)"
      )
    }
  }

  /// The tags in the order of their keys, with control characters made visible.
  package static func text(_ tags: [String: String], separator: String) -> String {
    tags.sorted { $0.key < $1.key }.map { Terminal.printable("\($0.key)=\($0.value)") }
      .joined(separator: separator)
  }
}
