// The terminal of `grapevine top`.

import GrapevineConsole
import GrapevinePlatform

/// A terminal in full-screen mode; `restore` ends that.
final class TopTerminal {
  private var before = termios()
  private let isInput: Bool
  private var keys = TopKeys()
  private var drawn = ""
  /// Whether colours are allowed: see https://no-color.org
  private let hasColours = ControlPlace.variable("NO_COLOR") == nil

  /// Whether standard output is a terminal that can move its cursor. A dumb one cannot (terminfo, `dumb`).
  static var isThere: Bool {
    Standard.isOutputTerminal && !["dumb", nil].contains(ControlPlace.variable("TERM"))
  }

  /// Switches to full-screen mode. Sources: termios(3); console_codes(4) and xterm's ctlseqs for the other screen (1049), the cursor
  /// (25) and lines that do not wrap (7).
  init() {
    isInput = tcgetattr(0, &before) == 0
    if isInput {
      var now = before
      now.c_lflag &= ~tcflag_t(ICANON | ECHO)
      tcsetattr(0, TCSANOW, &now)
    }
    Standard.output("\u{1b}[?1049h\u{1b}[?25l\u{1b}[?7l")
  }

  func restore() {
    Standard.output("\u{1b}[?7h\u{1b}[?25h\u{1b}[?1049l")
    if isInput { tcsetattr(0, TCSANOW, &before) }
  }

  /// The size of the terminal; 80x24, that of a VT100, if it is unknown.
  static var size: (columns: Int, rows: Int) {
    var size = winsize()
    guard ioctl(1, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0, size.ws_row > 0 else { return (80, 24) }
    return (Int(size.ws_col), Int(size.ws_row))
  }

  /// Overwrites the screen, without clearing it first, if the lines have changed.
  func draw(_ lines: [TopLine], width: Int) {
    let text = lines.map { $0.commands(width: width, hasColours: hasColours) }
      .joined(separator: "\u{1b}[K\r\n")
    guard text != drawn else { return }
    drawn = text
    Standard.output("\u{1b}[H" + text + "\u{1b}[K\u{1b}[J")
  }

  /// Forces the next `draw`, since a terminal may rearrange its content when it is resized.
  func forget() { drawn = "" }

  /// Waits for keys; returns nil after a signal or when the terminal is closed.
  ///
  /// - Parameter others: Descriptors that also end the wait when they are readable.
  func keys(within milliseconds: Int32, or others: [Int32]) -> [TopKey]? {
    var waits = ([isInput ? 0 : -1] + others).map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
    _ = poll(&waits, nfds_t(waits.count), milliseconds)
    if Signals.pending() != nil || Standard.isOutputLost { return nil }
    guard waits[0].revents != 0 else { return keys.settle() }
    var bytes = [UInt8](repeating: 0, count: 256)
    let count = read(0, &bytes, bytes.count)
    return count > 0 ? keys.take(bytes.prefix(count)) : nil
  }
}
