// Tables with columns of words, wrapped where a cell is too long.

import GrapevineCore

/// A table with a header, for a terminal.
package struct TextColumns {
  package var header: [String]
  /// The greatest width of each column, in cells of a terminal; columns are no wider than their longest cell.
  package var widths: [Int]

  package init(header: [String], widths: [Int]) {
    self.header = header
    self.widths = widths
  }

  /// Formats the header and the rows. Missing cells are empty.
  package func text(_ rows: [[String]]) -> String {
    let cells = ([header] + rows).map { row in
      widths.indices.map { column in
        Self.wrapped(column < row.count ? row[column] : "", widths[column])
      }
    }
    let actual = widths.indices.map { column in cells.flatMap { $0[column] }.map(\.cells).max() ?? 0 }
    var text = ""
    for (index, row) in cells.enumerated() {
      for line in 0..<(row.map(\.count).max() ?? 1) {
        let parts = row.enumerated().map { padded(line < $1.count ? $1[line] : "", actual[$0] + 2) }
        var whole = "  " + parts.joined()
        while whole.last == " " { whole.removeLast() }
        text += whole + "\n"
      }
      if index == 0 {
        text += "  " + actual.map { String(repeating: "-", count: $0) }.joined(separator: "  ") + "\n"
      }
    }
    return text
  }

  /// Wraps a text into lines of at most `width` cells, at spaces if possible. Control characters become
  /// spaces.
  package static func wrapped(_ text: String, _ width: Int) -> [String] {
    var clean = ""
    for scalar in text.unicodeScalars { clean.unicodeScalars.append(scalar.isControl ? " " : scalar) }
    var lines: [String] = []
    var line = ""
    for word in clean.split(separator: " ") {
      var word = word
      if !line.isEmpty, line.cells + 1 + word.cells > width {
        lines.append(line)
        line = ""
      }
      while word.cells > width {
        // At least one character, also where that is wider than the column.
        let part = word.prefix(max(1, word.prefix(cells: width).count))
        lines.append(String(part))
        word = word.dropFirst(part.count)
      }
      line += line.isEmpty ? String(word) : " \(word)"
    }
    return line.isEmpty && !lines.isEmpty ? lines : lines + [line]
  }
}
