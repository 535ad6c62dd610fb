// `grapevine owner`: which member owns a key.

import GrapevineConsole

/// Asks an agent for the owner of a key.
package enum OwnerCommand {
  package static let table: CommandLineTable = CommandLineTable(
    name: "owner",
    summary: "Prints the member that owns a key, and exits with 0 only if the local agent is the owner.",
    options: [
      Option(
        name: "--role", placeholder: "ROLE", value: .text(default: ""),
        help: "The role whose members share the keys", defaultText: "the role that the agent offers"),
      Option(
        name: "--count", placeholder: "N", value: .integer(1...1_024, default: 1),
        help: "Print this many members: the owner and its successors. The command succeeds on each of them"),
      Option(
        name: "--least", placeholder: "N", value: .integer(1...16_384, default: 1),
        help:
          "Require a fixed quorum instead of a majority: fail on the owner unless this many members of the "
          + "role, including this agent, responded in the last 1.5 s. With 1, each side of a partition has "
          + "its own owner",
        defaultText: "a majority of the role's members"),
      .agent, .agentJSON,
    ],
    operands: [Operand(name: "KEY", help: "Any text, such as the name of a job")],
    notes: """
      Keys are distributed evenly among the agents started with --offer ROLE. A key moves only when its
      owner leaves or fails, or a new agent takes it over. The command waits a few round trips for ownership
      changes, and its result applies to the moment of the request. During a partition, it fails on the
      minority side. If an owner is killed, its keys have no owner until the failure is detected. An agent
      that was paused or cut off for over 3 s reports no owner for 5 s. If half of the agents crash at
      once, the command may fail until they return or you run 'grapevine forget --failed'.
      """,
    exitCodes: [
      (ExitCode.success, "the agent is the owner"),
      (
        ExitCode.failure,
        "no agent responds, the agent is not ready or cannot confirm the owner, or no member offers "
          + "the role"
      ),
      (ExitCode.nothing, "another member is the owner"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine owner --role db backup && ./backup.sh
      grapevine owner --role cache --count 2 user/7
      """)

  /// Milliseconds for the agent to answer. Chosen here: a running agent needs far less.
  private static let patience: Int32 = 10_000

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    guard let key = arguments.operands.first else { throw table.failure("KEY is missing") }
    let least: Int = arguments.has("--least") ? arguments.integer("--least") : 0
    let request: String = ControlLine.line([
      "owner", key, "\(arguments.integer("--count"))", arguments.text("--role"), "\(least)",
    ])
    return DirectCall("owner", arguments).run((request, []), patience: patience) { line, _ in
      guard case .array(let names)? = line["owners"] else { return (nil, ExitCode.failure) }
      let text: String = names.compactMap(\.text).map { Terminal.printable($0) + "\n" }.joined()
      return (text, line["own"] == .bool(true) ? ExitCode.success : ExitCode.nothing)
    }
  }
}
