// `grapevine join`, `leave` and `forget`: changes of the cluster of a running agent.

import GrapevineControl
import GrapevineConsole

/// Makes a running agent join another member.
package enum JoinCommand {
  package static let table = CommandLineTable(
    name: "join",
    summary:
      "Tells the local agent to join other members. Their cluster and the agent's cluster merge.",
    options: [.agent, .agentJSON],
    operands: [
      Operand(
        name: "CONTACT", help: "A seed: HOST:PORT, a multiaddress, srv:NAME or unix:DIRECTORY/NUMBER",
        isRequired: true,
        isRepeated: true)
    ],
    notes: """
      Both clusters must have the same --cluster name, and must share their encryption keys. One seed that
      responds is enough. Each cluster receives the other's tuples, and treats the other's earlier
      messages as history, which does not trigger --on commands.
      """,
    exitCodes: [
      (ExitCode.success, "a seed is now a member of the agent's cluster"),
      (ExitCode.failure, "no seed responded within 15 s, or no local agent is running"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: "grapevine join 10.0.0.4:7946")

  /// Milliseconds for the agent to answer. Chosen here: twice the longest time of joining.
  private static let patience: Int32 = 30_000

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let request = ControlLine.line(["join"] + arguments.operands)
    return DirectCall("join", arguments).run((request, []), patience: patience) { line, _ in
      let member = line["name"]?.text ?? line["address"]?.text ?? "?"
      return ("joined \(Terminal.printable(member))\n", ExitCode.success)
    }
  }
}

/// Makes a running agent leave its cluster and end.
package enum LeaveCommand {
  package static let table = CommandLineTable(
    name: "leave",
    summary: "Shuts down the local agent gracefully: it leaves its cluster and exits.",
    options: [.agent, .agentJSON],
    notes: """
      This has the same effect as SIGTERM, but you do not need the process id. A service manager may
      restart the agent. An agent with a rate limit first sends its queued messages, for up to a minute.
      """,
    exitCodes: [
      (ExitCode.success, "the agent has left"),
      (ExitCode.failure, "no agent or several agents are running, or the agent did not respond"),
      (
        ExitCode.broken,
        "the agent has left, but other members may be missing some of its tuples or messages"
      ),
      (ExitCode.usage, "invalid command line"),
    ],
    example: "grapevine leave --agent 7946")

  /// Milliseconds for the agent to leave. It may wait a minute for its rate limit, and another for its neighbours.
  private static let patience: Int32 = 150_000

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    return DirectCall("leave", arguments).run(("leave", []), patience: patience) { line, _ in
      let isBroken = line["handedOver"] == .bool(false)
      if let warning = line["warning"]?.text {
        Standard.error("grapevine leave: \(Terminal.printable(warning))\n")
      }
      return (nil, isBroken ? ExitCode.broken : ExitCode.success)
    }
  }
}
