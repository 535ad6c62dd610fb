// Text that was written for one width, for another one.

import GrapevinePlatform

extension Terminal {
  /// The columns for help: `COLUMNS`, or the width of the terminal of standard output; else 100.
  ///
  /// `COLUMNS` has priority, as in POSIX (Base Definitions, 8.3). Chosen here: no less than 40, no more than
  /// 100.
  package static var width: Int {
    var size = winsize()
    let isKnown = ioctl(1, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0
    let wanted = getenv("COLUMNS").flatMap { Int(String(cString: $0)) }.flatMap { $0 > 0 ? $0 : nil }
    return min(100, max(40, wanted ?? (isKnown ? Int(size.ws_col) : 100)))
  }
}

/// Paragraphs and lists of terms, wrapped anew.
package enum Paragraphs {
  /// A line of a text: the part before its words, and the words.
  private struct Item {
    var indent: Int
    /// A term and the spaces after it; empty in running text.
    var head = ""
    var words: [Substring]
  }

  /// Wraps a text to another width.
  ///
  /// Lines that follow each other are one paragraph. A line that has a gap of two spaces, or is indented, is an item of a
  /// list: its text stays in its column, with deeper lines that follow it. Indented lines without a gap stay apart.
  package static func wrapped(_ text: String, width: Int) -> String {
    var items: [Item?] = []
    for line in text.split(separator: "\n", omittingEmptySubsequences: false) {
      guard let item = Self.item(line) else {
        items.append(nil)
        continue
      }
      let isMore = item.head.isEmpty && (item.indent == 0) == (items.last??.head.isEmpty == true)
      if isMore, var last = items.last ?? nil, item.indent == last.indent + last.head.count {
        last.words += item.words
        items[items.count - 1] = last
      } else {
        items.append(item)
      }
    }
    return items.map { $0.map { Self.text(of: $0, width: width) } ?? "" }.joined(separator: "\n")
  }

  private static func item(_ line: Substring) -> Item? {
    let indent = line.prefix { $0 == " " }.count
    let rest = line.dropFirst(indent)
    guard !rest.isEmpty else { return nil }
    guard let gap = zip(rest.indices, zip(rest, rest.dropFirst())).first(where: { $1 == (" ", " ") })?.0
    else {
      return Item(indent: indent, words: rest.split(separator: " "))
    }
    let body = rest[gap...].drop { $0 == " " }
    return Item(indent: indent, head: String(rest[..<body.startIndex]), words: body.split(separator: " "))
  }

  private static func text(of item: Item, width: Int) -> String {
    let column = item.indent + item.head.count
    let lines = lines(of: item.words, width: max(20, width - column))
    let margin = String(repeating: " ", count: column)
    return String(repeating: " ", count: item.indent) + item.head + lines.joined(separator: "\n" + margin)
  }

  /// Wraps words into lines. A word that is too long has a line of its own.
  package static func lines(of words: [Substring], width: Int) -> [String] {
    var lines = [""]
    for word in words {
      let last = lines[lines.count - 1]
      if last.isEmpty {
        lines[lines.count - 1] = String(word)
      } else if last.count + 1 + word.count <= width {
        lines[lines.count - 1] += " \(word)"
      } else {
        lines.append(String(word))
      }
    }
    return lines
  }
}
