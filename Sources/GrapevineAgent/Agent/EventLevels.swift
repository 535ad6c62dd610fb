// The log levels of a node's events.

import GrapevineControl
import Grapevine
import GrapevineCore

extension Event {
  /// The level at which an agent logs it.
  var level: LogLevel { isWarning ? .warning : .info }
}
