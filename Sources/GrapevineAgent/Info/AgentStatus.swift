// What `info` and `health` report about the agent's process, besides its node.

import Grapevine
import GrapevineCore

/// Reads the agent's state from any thread, since the agent's own thread may be blocked by its output.
struct AgentStatus: Sendable {
  /// Returns whether a graceful shutdown has begun.
  var isStopping: @Sendable () -> Bool = { false }
  /// Returns the URL that opens the web page; nil without a page.
  var pageURL: @Sendable () -> String? = { nil }

  /// Returns the agent's lifecycle. An agent is leaving from the start of its shutdown, while its node is still
  /// connected to finish commands and send queued messages.
  func lifecycle(of node: GossipNode) async -> Lifecycle {
    let lifecycle: Lifecycle = await node.lifecycle
    return isStopping() && [.joining, .connected].contains(lifecycle) ? .leaving : lifecycle
  }
}
