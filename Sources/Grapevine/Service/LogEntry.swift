// The log of a node, as applications receive it.

import GrapevineCore
import GrapevinePlatform

extension GossipNode {
  /// Receives the entries of a node's log, one at a time and in order.
  ///
  /// It does not run on the node's thread, so a slow logger does not hold up the cluster. A logger that falls 1,024 entries
  /// behind loses the oldest, which `Statistics.eventsLost` counts. `leave` returns after the last entry.
  public typealias Logger = @Sendable (LogEntry) -> Void

  /// One entry of a node's log.
  public struct LogEntry: Sendable, Equatable, CustomStringConvertible {
    /// The importance of an entry. Source: names and order are those of `Logger.Level` in swift-log 1.
    public enum Level: String, Sendable, CaseIterable, Comparable {
      /// Not used.
      case trace
      /// Neighbours come and go.
      case debug
      /// The node starts, joins and leaves; members come and go.
      case info
      /// Not used.
      case notice
      /// Members fail, messages are lost, or a person should solve a problem.
      case warning
      /// `run` ends with an error.
      case error
      /// Not used.
      case critical

      /// Whether the left level is less important.
      public static func < (left: Level, right: Level) -> Bool {
        allCases.prefix { $0 != right }.contains(left)
      }
    }

    /// Its importance.
    public var level: Level
    /// One sentence. Control characters in the texts of other members appear as `\xNN`.
    public var message: String
    /// Its facts: always `event`, and `member`, `name`, `address`, `change`, `state` or `kind` where they apply.
    public var metadata: [String: String]

    package init(_ level: Level, _ message: String, _ metadata: [String: String?]) {
      (self.level, self.message) = (level, message.printable)
      self.metadata = metadata.compactMapValues { $0?.printable }
    }

    /// The level and the message, such as `warning: member failed: web-1 at 10.0.0.4:7946`.
    public var description: String { "\(level): \(message)" }

    /// Prints a warning or an error to standard error, for programs that have set no logger.
    func printIfWarning() {
      guard level >= .warning else { return }
      let line: String = "grapevine: \(self)\n"
      _ = write(STDERR_FILENO, line, line.utf8.count)
    }
  }
}
