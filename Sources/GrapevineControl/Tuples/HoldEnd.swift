// Why a connection holds a tuple no longer, for both ends of the control socket.

import GrapevineConsole

/// The `reason` of the report `ended`, and of a refused `resume`.
package enum HoldEnd: String, Sendable {
  case removed, replaced

  package var text: String { "another writer has \(rawValue) the tuple, so it is not written again" }
  package var failure: ControlFailure { ControlFailure(text, reason: rawValue) }
}
