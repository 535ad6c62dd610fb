// An agent's log for people: one event a line, on standard error.

import GrapevineControl
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// The log of an agent.
final class AgentLog: Sendable {
  /// The form of a line.
  enum Form: Sendable {
    /// The text alone, for scripts.
    case bare
    /// The text with its level in the format of `journal`.
    case bareJournal
    /// With the time of day, on a terminal.
    case terminal
    /// With date, time and level, for files.
    case dated
    /// With the level as a numeric prefix, which systemd's journal removes. The journal adds the time.
    /// Source: sd-daemon(3).
    case journal
  }

  let form: Form
  private let state: Mutex<LogLevel>

  /// Creates a log. Without a level it prints the lines that scripts expect.
  init(
    _ level: LogLevel?, hasTerminal: Bool = Standard.hasTerminal, hasJournal: Bool = Standard.hasJournal
  ) {
    form =
      switch (hasTerminal, hasJournal, level) {
      case (true, _, _): .terminal
      case (_, true, nil): .bareJournal
      case (_, true, _): .journal
      case (_, _, nil): .bare
      default: .dated
      }
    state = Mutex(level ?? .info)
  }

  /// Events below this level are dropped.
  var level: LogLevel {
    get { state.withLock { $0 } }
    set { state.withLock { $0 = newValue } }
  }

  /// Whether members are called by their names, not by the digits of their runs.
  var hasNames: Bool { form != .bare && form != .bareJournal }

  /// The beginning of complaints in lines that show no level.
  static let prefix = "grapevine agent: "

  /// Writes a line if its level is enabled.
  func write(_ level: LogLevel, _ text: String) {
    guard level <= self.level else { return }
    Standard.error(line(level, text, at: WallClock.milliseconds()))
  }

  /// Writes a line that a user has asked for.
  func tell(_ text: String) { Standard.error(line(.info, text, at: WallClock.milliseconds())) }

  /// Writes a complaint if its level is enabled.
  func complain(_ level: LogLevel, _ text: String) { write(level, Self.prefix + text) }

  /// Writes a complaint that is a warning.
  func complain(_ text: String) { complain(.warning, text) }

  /// Formats an event as a line.
  func line(_ level: LogLevel, _ text: String, at time: UInt64) -> String {
    if form == .bare { return text + "\n" }
    if form == .bareJournal { return "<\(level.priority)>\(text)\n" }
    let text = Terminal.printable(
      text.hasPrefix(Self.prefix) ? String(text.dropFirst(Self.prefix.count)) : text)
    if form == .journal { return "<\(level.priority)>\(text)\n" }
    guard form == .dated else {
      return "\(WallClock.text())  \(level < .info ? "\(level): " : "")\(text)\n"
    }
    return "\(WallClock.date(time)) \(level) \(text)\n"
  }
}
