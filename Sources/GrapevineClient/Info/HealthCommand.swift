// `grapevine health`: whether a running agent is ready, for probes.

import Grapevine
import GrapevineConsole
import GrapevineCore

/// Asks a running agent whether it is a member of a cluster and has its tuples.
package enum HealthCommand {
  package static let table = CommandLineTable(
    name: "health",
    summary:
      "Checks whether the local agent is ready, which means that it has received the cluster's "
      + "members and tuples. The exit code reports the result.",
    options: [
      Option(
        name: "--within", placeholder: "TIME", value: .time(0.01...3_600, default: 2),
        help: "Timeout for the agent's response"),
      Option(
        name: "--members", placeholder: "N", value: .integer(1...1_000_000, default: 1),
        help: "Also require at least this many live members, including this agent"),
      .agent, .agentJSON,
    ],
    notes: """
      Use this command for health checks of containers and services, and for rolling deploys. An agent is
      not ready while it is joining or receiving the cluster's tuples, so allow time for startup, for
      example with HEALTHCHECK --start-period or a startupProbe. A ready agent stays ready until its
      shutdown begins, even if it loses all other members. A rolling deploy should therefore pass --members.
      The command also lists roles that the agent has paused for lack of a majority, but still succeeds.
      For a liveness probe, use 'grapevine info', which succeeds whenever the agent responds.
      """,
    exitCodes: [
      (ExitCode.success, "the agent is ready"),
      (
        ExitCode.failure,
        "the agent is not ready, is shutting down, has a wrong clock, sees too few members, does not respond, or is not running"
      ),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine health
      grapevine health --members 3
      HEALTHCHECK --start-period=30s CMD ["grapevine", "health"]
      """)

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let time = Duration.seconds(arguments.seconds("--within"))
    let least: Int = arguments.integer("--members")
    // Only `info` has the members at agents of all releases.
    let request: String = least > 1 ? "info" : "health"
    return DirectCall("health", arguments).run((request, []), patience: time.wholeMilliseconds) {
      line, isEnd in
      isEnd ? verdict(line, least: UInt64(least)) : (nil, ExitCode.success)
    }
  }

  private static func verdict(_ line: JSONValue, least: UInt64) -> (String, Int32) {
    let lifecycle = line["lifecycle"]?.text ?? "unknown"
    var state = Terminal.printable(lifecycle) + (InfoText.progress(line).map { ", not ready: \($0)" } ?? "")
    let alive: UInt64 = line["counts"]?["alive"]?.count ?? 1
    if least > 1 {
      state += ", \(counted(alive, "member")) alive" + (alive < least ? " of at least \(least)" : "")
    }
    if let problem = line["problem"]?.text { state += "; \(Terminal.printable(problem))" }
    var text: String = "\(state); local health \(line["localHealth"]?.count ?? 0)\n"
    if case .array(let roles)? = line["paused"] {
      for role in roles.compactMap(\.text) {
        text += "\(Terminal.printable("\(Notice(.hostsUnreachable, name: role))"))\n"
      }
    }
    let passes: Bool = AgentHealth.fault(in: line) == nil && max(1, alive) >= least
    return (text, passes ? ExitCode.success : ExitCode.failure)
  }
}
