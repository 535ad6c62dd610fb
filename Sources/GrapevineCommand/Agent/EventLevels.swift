// How much the events of a node matter to people.

import Grapevine
import GrapevineCore

extension Event {
  /// The level at which an agent logs it.
  var level: LogLevel { isWarning ? .warning : .info }
}
