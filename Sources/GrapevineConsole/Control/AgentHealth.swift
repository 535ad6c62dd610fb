// The one rule behind `grapevine health`, `/ready` and the metric `grapevine_ready`.

/// Whether an agent should receive traffic, according to its response to `health` or `info`.
package enum AgentHealth {
  /// Returns why the agent fails a readiness probe, in a few words; nil if it passes.
  package static func fault(in state: JSONValue) -> String? {
    let lifecycle: String = state["lifecycle"]?.text ?? "unknown"
    // A leaving agent's map is still complete, so it reports `ready` to the commands that it waits for.
    guard lifecycle != "leaving" else { return lifecycle }
    if let problem = state["problem"]?.text { return problem }
    guard state["ready"] != .bool(true) else { return nil }
    return lifecycle == "connected" ? "tuples are missing" : lifecycle
  }
}
