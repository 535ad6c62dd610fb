// Reports of a handler for the log.

import GrapevineControl
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// A line of a handler for the log.
struct HandlerReport: Sendable {
  enum What: Sendable {
    /// A line that its command printed.
    case output(String)
    /// How its command ended.
    case end(ShellRun.End)
    /// Events for which it was not run.
    case missed(Int, Reason)
    /// Messages from the time of the agent's restart, for which it is not to run.
    case skipped(Int)
    /// Events for which it runs after the next start.
    case kept(Int)
    /// Runs whose reports were dropped.
    case unlogged(Int)
  }

  /// Why a command was not run: a name for programs, and a text for people.
  enum Reason: String, Sendable {
    case queueFull = "the command takes too long, or its backlog needs more --memory"
    case stopped = "the agent stopped first; with --data, such events are handled after the next start"
    case unwritten = "the agent stopped first, and could not write all of them to the data directory"
    case interrupted = "the agent stopped each time while the command ran"
    case unhandled =
      "their command is no longer in any --on: restore it, or remove `commands` from the data directory"
  }

  /// The event as the user wrote it.
  let handler: String
  let what: What

  /// Its importance.
  var level: LogLevel {
    switch what {
    case .output, .kept: .info
    case .end(let end): end.fault == nil ? .info : .warning
    case .missed, .skipped, .unlogged: .warning
    }
  }

  /// The report for people.
  var text: String {
    switch what {
    case .output(let line): "on \(handler): \(Terminal.printable(line))"
    case .end(let end):
      "on \(handler): \(end.fault ?? "done") after \(Fixed.text(Double(end.time) / 1e9, decimals: 2)) s"
    case .missed(let count, let reason):
      "on \(handler): \(counted(count, "event")) \(count == 1 ? "was" : "were") not handled: \(reason.rawValue)"
    case .skipped(let count):
      "on \(handler): the command was skipped for \(counted(count, "message")) sent while the agent "
        + "was restarting, because of --on-missed skip"
    case .kept(let count): "on \(handler): \(counted(count, "event")) will be handled after the next start"
    case .unlogged(let count):
      "on \(handler): the log omits \(counted(count, "run")) of the command, because the log's reader was too slow"
    }
  }

  /// Writes the report as JSON.
  func write(to output: inout JSONWriter) {
    output.object { object in
      if case .skipped = what { object.field("event", "notice") } else { object.field("event", "handler") }
      object.field("on", handler)
      switch what {
      case .output(let line): object.field("output", line)
      case .end(let end):
        object.field("seconds", Double(end.time) / 1e9)
        if let fault = end.fault { object.field("fault", fault) }
      case .missed(let count, let reason):
        object.field("missed", count)
        object.field("reason", "\(reason)")
      case .skipped(let count):
        object.field("kind", "commandsSkipped")
        object.field("count", count)
        object.field("text", text)
      case .kept(let count): object.field("kept", count)
      case .unlogged(let count): object.field("unlogged", count)
      }
      object.moment()
    }
  }
}
