// A request that only agents of a playground know: to hear nothing of some others.

import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// The mode of the agents that a playground starts.
package enum PlaygroundMode {
  /// The variable that makes agents accept the requests that only a playground has.
  package static let variable = "GRAPEVINE_PLAYGROUND"
}

extension ControlRequest {
  /// Drops all that the agent receives from these addresses, which replace the earlier ones.
  static func deaf(_ cut: NetworkCut) -> ControlRequest {
    ControlRequest(name: "deaf", usage: "deaf [ADDRESS]...") { words, answer in
      cut.endpoints = Set(try words.map { try Endpoint($0) })
      try await answer.postEnd { _ in }
    }
  }
}
