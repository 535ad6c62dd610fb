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
    /// With the time of day, on a terminal.
    case terminal
    /// With date, time and level, for files and pipes.
    case dated
    /// With the level as a numeric prefix, which systemd's journal removes. The journal adds the time.
    /// Source: sd-daemon(3).
    case journal
  }

  private let form: Form
  private let state: Mutex<LogLevel>

  init(_ level: LogLevel, hasTerminal: Bool = Standard.hasTerminal, hasJournal: Bool = Standard.hasJournal) {
    form = hasTerminal ? .terminal : hasJournal ? .journal : .dated
    state = Mutex(level)
  }

  /// Events below this level are dropped.
  var level: LogLevel {
    get { state.withLock { $0 } }
    set { state.withLock { $0 = newValue } }
  }

  /// Writes a line if its level is enabled.
  func write(_ level: LogLevel, _ text: String) {
    guard level <= self.level else { return }
    Standard.error(line(level, text, at: WallClock.milliseconds()))
  }

  /// Writes a line that a user has asked for.
  func tell(_ text: String) { Standard.error(line(.info, text, at: WallClock.milliseconds())) }

  /// Writes a warning.
  func complain(_ text: String) { write(.warning, text) }

  /// Formats an event as a line.
  func line(_ level: LogLevel, _ text: String, at time: UInt64) -> String {
    let text: String = Terminal.printable(text)
    return switch form {
    case .terminal: "\(WallClock.text(time))  \(level < .info ? "\(level): " : "")\(text)\n"
    case .dated: "\(WallClock.date(time)) \(level) \(text)\n"
    case .journal: "<\(level.priority)>\(text)\n"
    }
  }
}
