// An agent's reports about large messages that do not arrive.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// A large message that ended incomplete, whether this member or another one sent it.
struct TransferReport {
  let id: TransferID
  /// Why it failed; nil when it was cancelled.
  let failure: TransferFailure?
  /// The report for people.
  let text: String

  /// Creates a report from an update; returns nil for a transfer that is in progress or complete.
  init?(_ update: TransferUpdate) {
    switch update {
    case .progress, .completed: return nil
    case .cancelled(let id): (self.id, failure) = (id, nil)
    case .failed(let id, let reason): (self.id, failure) = (id, reason)
    }
    text = update.logEntry?.message ?? ""
  }

  private var state: String { failure == nil ? "cancelled" : "failed" }

  func write(to output: inout JSONWriter) {
    output.event("transfer") { object in
      object.field("state", state)
      object.field("sender", id.origin.description)
      object.field("sequence", id.sequence)
      if let failure { object.field("reason", "\(failure)") }
    }
  }
}
