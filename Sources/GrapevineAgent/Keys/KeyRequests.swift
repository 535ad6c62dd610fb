// The control socket's requests about keys. Keys themselves never pass through it.

import GrapevineControl
import GrapevineConsole
import GrapevineSecurity

extension ControlRequest {
  /// Shows or changes the agent's keys; fails when it has none.
  static func keys(_ keys: ClusterKeys?, _ kept: KeptPolicy) -> ControlRequest {
    ControlRequest(
      name: "keys", usage: "keys [install FILE | use KEY | retire KEY | keep KEY | policy STEP]"
    ) { words, answer in
      let change = try KeysChange(request: words)
      guard let keys else {
        throw ControlFailure("this agent runs without encryption: start it with --keys FILE")
      }
      let state = try await blocking("grapevine-keys") {
        Result {
          if case .policy(let step?) = change { try kept.write(step) }
          return try change.apply(to: keys)
        }
      }.get()
      let warning: String? = await blocking("grapevine-keys") { keys.fileWarning }
      try await answer.postEnd { object in
        state.write(to: &object)
        if let warning { object.field("warning", warning) }
      }
    }
  }
}
