// `grapevine info`: the state of a running agent.

import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// Asks a running agent for its identity, state and counters.
package enum InfoCommand {
  package static let table = CommandLineTable(
    name: "info",
    summary: "Shows the identity, state and neighbours of the local agent.",
    options: [
      Option(name: "--counters", value: .flag, help: "Print the agent's counters since it started"),
      Option(
        name: "--openmetrics", value: .flag,
        help: "Print the state and counters in the OpenMetrics text format, which Prometheus reads"),
      Option(
        name: "--prometheus", value: .flag,
        help: "Print the state and counters in the older Prometheus text format, for node_exporter's "
          + "textfile collector"),
      .agent, .agentJSON,
    ],
    notes: """
      "waiting" is the work that the agent has accepted but not yet finished. If these numbers stay high,
      a neighbour, the disk or a subscriber is not keeping up. Docs/troubleshooting.md explains which
      counters to watch.

      JSON: a line {"neighbour": ..., "address": ..., "roundTrip": ...} for each neighbour, with the time
      in nanoseconds, then {"end": true, "name": ..., ...}. With --counters, the only line is {"end":
      true, "datagramsSent": ..., ...}.
      """,
    exitCodes: [
      (ExitCode.success, "the agent responded"),
      (ExitCode.failure, "no agent or several agents are running, or the agent did not respond"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine info
      grapevine info --counters --json | jq .repairs
      grapevine info --prometheus >/var/lib/node_exporter/grapevine.prom
      """)

  /// The timeout for the agent's response, in milliseconds. Chosen here: a running agent needs far less.
  private static let patience: Int32 = 10_000

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let call = DirectCall("info", arguments)
    let forms = ["--openmetrics", "--prometheus"].filter(arguments.has)
    guard let form = forms.first else { return arguments.has("--counters") ? counters(call) : state(call) }
    guard forms.count == 1, !arguments.has("--counters"), !arguments.has("--json") else {
      throw table.failure("\(form) cannot be combined with another output format")
    }
    return metrics(call, form == "--prometheus" ? .prometheus : .openMetrics)
  }

  private static func state(_ call: DirectCall) -> Int32 {
    var neighbours: [JSONValue] = []
    return call.run(("info", []), patience: patience) { line, isEnd in
      guard isEnd else {
        neighbours.append(line)
        return (nil, ExitCode.success)
      }
      return (InfoText.state(line, neighbours, now: MonotonicClock.now().nanoseconds), ExitCode.success)
    }
  }

  private static func counters(_ call: DirectCall) -> Int32 {
    call.run(("counters", []), patience: patience) { line, _ in (InfoText.counters(line), ExitCode.success) }
  }

  /// Requests state and counters, and prints nothing unless both are received.
  private static func metrics(_ call: DirectCall, _ format: OpenMetrics.Format) -> Int32 {
    var metrics = OpenMetrics()
    for request in ["info", "counters"] {
      let code = call.run((request, []), patience: patience) { line, isEnd in
        if isEnd, request == "info" { metrics.addState(line) }
        if isEnd, request == "counters" { metrics.addCounters(line) }
        return (nil, ExitCode.success)
      }
      guard code == ExitCode.success else { return code }
    }
    return Standard.output(metrics.text(format))
  }
}
