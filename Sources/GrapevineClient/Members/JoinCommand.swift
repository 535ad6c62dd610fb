// `grapevine join`, `leave` and `forget`: changes of the cluster of a running agent.

import GrapevineControl
import GrapevineConsole

/// Makes a running agent join another member.
package enum JoinCommand {
  package static let table = CommandLineTable(
    name: "join",
    summary:
      "Makes an agent that runs on this machine join other members. Their cluster and its own become one.",
    options: [.agent, .agentJSON],
    operands: [
      Operand(
        name: "CONTACT", help: "A member: HOST:PORT, a multiaddress, srv:NAME or unix:DIRECTORY/NUMBER",
        isRequired: true,
        isRepeated: true)
    ],
    notes: """
      The clusters must have the same --cluster, and keys in common. One contact that answers is enough. Each cluster gets
      the other's tuples. Its earlier messages are history, and run no commands, except beside agents of 0.5.0 and earlier.
      """,
    exitCodes: [
      (ExitCode.success, "a contact is a member of the agent's cluster"),
      (ExitCode.failure, "no contact answered within 15 s, or no agent is there to join it"),
      (ExitCode.usage, "the command line cannot be understood"),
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
    summary: "Makes an agent that runs on this machine leave its cluster and exit.",
    options: [.agent, .agentJSON],
    notes: """
      As SIGTERM does, without the need to know its process. A service manager may start it again. An agent with limits
      first sends what waits for them, for up to a minute.
      """,
    exitCodes: [
      (ExitCode.success, "the agent has left"),
      (ExitCode.failure, "no agent, several agents, or no answer"),
      (
        ExitCode.broken,
        "the agent has left, and other members may lack some of its tuples or messages"
      ),
      (ExitCode.usage, "the command line cannot be understood"),
    ],
    example: "grapevine leave --agent 7946")

  /// Milliseconds for the agent to leave. Chosen here: beyond its own limits, which are a minute for messages that wait.
  private static let patience: Int32 = 90_000

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    return DirectCall("leave", arguments).run(("leave", []), patience: patience) { line, _ in
      let isBroken = line["handedOver"] == .bool(false)
      // Agents of 0.2.0 send no text.
      let warning = line["warning"]?.text ?? (isBroken ? LeaveWarning.lackOfMessages : nil)
      if let warning { Standard.error("grapevine leave: \(Terminal.printable(warning))\n") }
      return (nil, isBroken ? ExitCode.broken : ExitCode.success)
    }
  }
}
