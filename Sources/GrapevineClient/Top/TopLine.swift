// Lines of the screen of `grapevine top`, with their colours.

import GrapevineConsole

/// The meaning of a part of a line, which decides its colour.
enum TopStyle {
  case plain, title, faint, good, warning, failed

  /// Chooses the style of a member in this status.
  init(status: String) {
    switch status {
    case "alive": self = .good
    case "suspect": self = .warning
    case "left": self = .faint
    default: self = .failed
    }
  }

  /// Parameters of SGR: bold 1, faint 2, the eight colours from 30 on. Source: ECMA-48, 8.3.117; console_codes(4).
  fileprivate func codes(hasColours: Bool) -> [Int] {
    switch self {
    case .plain: []
    case .title: [1]
    case .faint: [2]
    case .good: hasColours ? [32] : []
    case .warning: hasColours ? [33] : []
    case .failed: hasColours ? [1, 31] : [1]
    }
  }
}

/// A line of styled parts. The text must be printable: see `Terminal.printable`.
struct TopLine: Equatable {
  struct Part: Equatable {
    var text: String
    var style = TopStyle.plain
    /// The cell where it starts; nil to follow the previous part.
    var column: Int?
  }

  var parts: [Part]
  /// Whether it is selected.
  var isChosen = false

  init(_ parts: [Part] = []) { self.parts = parts }
  init(_ text: String, _ style: TopStyle = .plain) { parts = [Part(text: text, style: style)] }

  /// Makes it faint, for outdated content.
  mutating func fade() { for index in parts.indices { parts[index].style = .faint } }

  /// Returns the parts that fit, with spaces between columns.
  private func fitting(_ width: Int) -> [Part] {
    var (end, shown): (Int, [Part]) = (0, [])
    for part in parts where end < width {
      let start = max(end, part.column ?? end)
      guard start < width else { break }
      if start > end { shown.append(Part(text: String(repeating: " ", count: start - end))) }
      shown.append(Part(text: part.text.shortened(to: width - start), style: part.style, column: part.column))
      end = start + shown[shown.count - 1].text.cells
    }
    return shown
  }

  /// The line without colours, for pipes.
  var text: String {
    let line = fitting(.max).map(\.text).joined()
    return String(line.reversed().drop { $0 == " " }.reversed())
  }

  /// Returns the line for a terminal of this width.
  ///
  /// Terminals disagree about the width of some characters, so the cursor is moved to each column (CHA, ECMA-48, 8.3.9)
  /// after the old line is erased (EL, 8.3.41).
  func commands(width: Int, hasColours: Bool) -> String {
    let shown = fitting(width)
    let isASCII = shown.allSatisfy { $0.text.utf8.allSatisfy { $0 < 0x80 } }
    var line = isASCII ? "" : "\u{1b}[K"
    for part in shown {
      if !isASCII, let column = part.column { line += "\u{1b}[\(column + 1)G" }
      let codes = part.style.codes(hasColours: hasColours) + (isChosen ? [7] : [])
      let isStyled = !codes.isEmpty
      if isStyled { line += "\u{1b}[" + codes.map { "\($0)" }.joined(separator: ";") + "m" }
      line += part.text + (isStyled ? "\u{1b}[0m" : "")
    }
    return line
  }
}
