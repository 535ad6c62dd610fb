// `grapevine health`: whether a running agent is ready, for probes.

import GrapevineConsole

/// Asks a running agent whether it is a member of a cluster and has its tuples.
enum HealthCommand {
  static let table = CommandLineTable(
    name: "health",
    summary:
      "Reports with its exit code whether an agent on this machine is ready: a member with the tuples of its cluster.",
    options: [
      Option(
        name: "--within", placeholder: "TIME", value: .time(0.01...3_600, default: 2),
        help: "Time for the agent to answer"),
      .agent, .agentJSON,
    ],
    notes: """
      For the health checks of containers and services, and for deploys that replace one agent after the other. An agent
      that still joins, or receives the tuples of its cluster, is not ready: allow time at the start, as with
      HEALTHCHECK --start-period or a startupProbe. Once it is ready, it stays so until it leaves.
      """,
    exitCodes: [
      (ExitCode.success, "the agent is ready"),
      (ExitCode.failure, "it is not, does not answer, or does not run"),
      (ExitCode.usage, "the command line cannot be understood"),
    ],
    example: """
      grapevine health
      HEALTHCHECK --start-period=30s CMD ["grapevine", "health"]
      """)

  static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let time = Duration.seconds(arguments.seconds("--within"))
    return DirectCall("health", arguments).run(("health", []), patience: time.wholeMilliseconds) { line, _ in
      let lifecycle = line["lifecycle"]?.text ?? "unknown"
      // Agents of earlier versions do not report whether they are ready.
      let isReady = line["ready"]?.truth ?? (lifecycle == "connected")
      let state = Terminal.printable(lifecycle) + (InfoText.progress(line).map { ", not ready: \($0)" } ?? "")
      let text = "\(state); local health \(line["localHealth"]?.count ?? 0)\n"
      return (text, isReady ? ExitCode.success : ExitCode.failure)
    }
  }
}
