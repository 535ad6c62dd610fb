// A terminal for tests: a program runs in it, keys are typed, and its screen is read.

import Foundation
import Synchronization
import TestSupport
import Testing

/// Functions of the system's library that Swift's module of it leaves out.
private enum Library {
  private static func find<Function>(_ name: String) -> Function {
    unsafeBitCast(dlsym(dlopen(nil, RTLD_NOW), name), to: Function.self)
  }

  static let width: @convention(c) (wchar_t) -> Int32 = find("wcwidth")
  static let open: @convention(c) (Int32) -> Int32 = find("posix_openpt")
  static let grant: @convention(c) (Int32) -> Int32 = find("grantpt")
  static let unlock: @convention(c) (Int32) -> Int32 = find("unlockpt")
  static let name: @convention(c) (Int32) -> UnsafePointer<CChar>? = find("ptsname")
}

/// The screen of a terminal, as far as `grapevine top` uses one. Sources: ECMA-48; xterm's ctlseqs.
struct TestScreen {
  struct Cell {
    /// A character; empty behind a wide one.
    var text = " "
    /// Parameters of SGR.
    var style: Set<Int> = []
  }

  private(set) var cells: [[Cell]]
  private(set) var isOther = false
  /// Whether a frame has arrived only in part.
  private(set) var isDrawing = false
  private var (row, column, style) = (0, 0, Set<Int>())

  init(columns: Int, rows: Int) {
    cells = Array(repeating: Array(repeating: Cell(), count: columns), count: rows)
  }

  /// Takes whole sequences and characters; returns how many scalars of the text that were.
  mutating func take(_ text: [Unicode.Scalar]) -> Int {
    var index = 0
    while index < text.count {
      if text[index] == "\u{1b}" {
        guard let end = text[index...].dropFirst(2).firstIndex(where: { ("@"..."~").contains($0) }) else {
          return index
        }
        obey(text[end], text[(index + 2)..<end].map { String($0) }.joined())
        index = end
      } else {
        put(text[index])
      }
      index += 1
    }
    return index
  }

  private mutating func put(_ scalar: Unicode.Scalar) {
    switch scalar {
    case "\r": column = 0
    case "\n": row = min(row + 1, cells.count - 1)
    default:
      // As the system's library has it, which knows nothing of characters of several scalars.
      let width = Int(Library.width(wchar_t(scalar.value)))
      guard width > 0 else { return cells[row][max(0, column - 1)].text.unicodeScalars.append(scalar) }
      guard column + width <= cells[row].count else { return }
      cells[row][column] = Cell(text: String(scalar), style: style)
      if width > 1 { cells[row][column + 1] = Cell(text: "", style: style) }
      column += width
    }
  }

  private mutating func obey(_ command: Unicode.Scalar, _ parameters: String) {
    let numbers = parameters.split(separator: ";").compactMap { Int($0) }
    switch command {
    case "H": (row, column, isDrawing) = (0, 0, true)
    case "G": column = (numbers.first ?? 1) - 1
    case "K": erase(row, from: column)
    case "J":
      isDrawing = false
      erase(row, from: column)
      for row in (row + 1)..<max(row + 1, cells.count) { erase(row, from: 0) }
    case "m": style = numbers == [0] ? [] : style.union(numbers)
    case "h" where parameters == "?1049": isOther = true
    case "l" where parameters == "?1049": isOther = false
    default: break
    }
  }

  private mutating func erase(_ row: Int, from column: Int) {
    for column in column..<max(column, cells[row].count) { cells[row][column] = Cell() }
  }

  var lines: [String] { cells.map { $0.map(\.text).joined() } }

  /// The first cell of each text like this one: its line, its column and its style.
  func places(of text: String) -> [(line: Int, column: Int, style: Set<Int>)] {
    cells.indices.flatMap { line in
      cells[line].indices.compactMap { column in
        let rest = cells[line][column...].map(\.text).joined()
        return cells[line][column].text.isEmpty || !rest.hasPrefix(text)
          ? nil : (line, column, cells[line][column].style)
      }
    }
  }
}

/// A program in a terminal.
final class TestTerminal: @unchecked Sendable {
  private let master: FileHandle
  let process: SpawnedProcess
  private let changed = NSCondition()
  private var screen: TestScreen
  private var bytes: [UInt8] = []
  /// Everything that it wrote.
  private(set) var written = Data()

  /// Runs `grapevine` with the arguments. Source: posix_openpt(3), ioctl_tty(2).
  init(_ arguments: [String], term: String = "xterm-256color", columns: Int = 80, rows: Int = 24) throws {
    let number = Library.open(O_RDWR | O_NOCTTY)
    try #require(number >= 0 && Library.grant(number) == 0 && Library.unlock(number) == 0)
    master = FileHandle(fileDescriptor: number, closeOnDealloc: true)
    screen = TestScreen(columns: columns, rows: rows)
    var size = winsize(ws_row: UInt16(rows), ws_col: UInt16(columns), ws_xpixel: 0, ws_ypixel: 0)
    try #require(ioctl(number, UInt(TIOCSWINSZ), &size) == 0)
    let name = try #require(Library.name(number).map { String(cString: $0) })
    let other = open(name, O_RDWR | O_NOCTTY)
    try #require(other >= 0)
    let terminal = FileHandle(fileDescriptor: other, closeOnDealloc: true)
    var environment = ProcessInfo.processInfo.environment
    environment["TERM"] = term
    environment["NO_COLOR"] = nil
    process = try SpawnedProcess(
      RunningProgram.grapevine, arguments, environment: environment, input: terminal, output: terminal,
      error: terminal)
    Thread { [weak self] in
      // The widths of characters depend on the thread's locale.
      uselocale(newlocale(LC_CTYPE_MASK, "C.UTF-8", nil))
      var buffer = [UInt8](repeating: 0, count: 1 << 16)
      // Reading fails when the program has ended.
      while case let count = read(number, &buffer, buffer.count), count > 0 {
        guard let self else { return }
        self.take(buffer[..<count])
      }
    }.start()
  }

  private func take(_ new: ArraySlice<UInt8>) {
    changed.withLock {
      written += new
      bytes += new
      // An incomplete character waits for its rest.
      let tail = bytes.reversed().prefix(3).firstIndex { $0 & 0xc0 != 0x80 }?.base ?? bytes.endIndex
      let start = tail - 1
      let isWhole = bytes[start] < 0x80 || String(validating: bytes[start...], as: UTF8.self) != nil
      let end = isWhole ? bytes.endIndex : start
      let text = Array(String(decoding: bytes[..<end], as: UTF8.self).unicodeScalars)
      let rest = text[screen.take(text)...].map { String($0) }.joined()
      bytes = Array(rest.utf8) + bytes[end...]
      changed.broadcast()
    }
  }

  func type(_ keys: String) { master.write(Data(keys.utf8)) }

  /// Waits for a whole screen; returns the last one.
  @discardableResult
  func screen(seconds: Double = 60, until isThere: (TestScreen) -> Bool) -> TestScreen {
    let limit = Date(timeIntervalSinceNow: seconds)
    return changed.withLock {
      while screen.isDrawing || !isThere(screen), changed.wait(until: limit) {}
      return screen
    }
  }

  /// Waits until a line of the screen holds the text.
  @discardableResult
  func screen(with text: String) -> TestScreen {
    let screen = screen { $0.lines.contains { $0.contains(text) } }
    #expect(
      screen.lines.contains { $0.contains(text) }, "no \(text) in\n\(screen.lines.joined(separator: "\n"))")
    return screen
  }
}
