// An agent's notices: problems that people should solve.

import GrapevineControl
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension Notice {
  /// Writes it as an event for programs.
  func write(to output: inout JSONWriter) {
    output.event("notice") { object in
      object.field("kind", "\(kind)")
      if let member { object.field("member", member.description) }
      if let name { object.field("name", name) }
      if let amount { object.field("seconds", amount.components.seconds) }
      object.field("text", description)
    }
  }
}
