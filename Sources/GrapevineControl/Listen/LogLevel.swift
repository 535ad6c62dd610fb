// The levels of an agent's log and events.

/// The importance of an event. Events below the log's level are dropped.
package enum LogLevel: Int, CaseIterable, Comparable, Sendable {
  case error, warning, info, debug

  /// Its number in syslog(3).
  package var priority: Int {
    switch self {
    case .error: 3
    case .warning: 4
    case .info: 6
    case .debug: 7
    }
  }

  package static func < (left: LogLevel, right: LogLevel) -> Bool { left.rawValue < right.rawValue }

  package init?(name: String) {
    guard let level = Self.allCases.first(where: { "\($0)" == name }) else { return nil }
    self = level
  }
}
