// `grapevine owner`: which member owns a key.

import GrapevineConsole

/// Asks an agent for the owner of a key.
package enum OwnerCommand {
  package static let table: CommandLineTable = CommandLineTable(
    name: "owner",
    summary: "Prints the member that owns a key, and succeeds only on that member.",
    options: [
      Option(
        name: "--role", placeholder: "ROLE", value: .text(default: ""),
        help: "The role whose members share the keys", defaultText: "the one that the agent offers"),
      Option(
        name: "--count", placeholder: "N", value: .integer(1...1_024, default: 1),
        help: "Print so many members: the owner, and those that would follow it. It succeeds on each of them"),
      Option(
        name: "--least", placeholder: "N", value: .integer(1...16_384, default: 1),
        help:
          "Fail on the owner unless so many members of the role have answered in the last 1.5 s, this one included. Wait a few round trips for news of "
          + "a move, and answer for the moment of the question. Give more than half of the most that run at once",
        defaultText: "the agent answers by its own view"),
      .agent, .agentJSON,
    ],
    operands: [Operand(name: "KEY", help: "Any text, such as the name of a job")],
    notes: """
      Agents that were started with --offer ROLE share all keys evenly. A key moves only when its owner comes or goes. Without
      --least, two agents may both own a key while the news of a change travels, and in a partition each side has an owner.
      A key whose owner was killed has none until that is detected. An agent that was paused for over 3 s or declared failed
      names no owner for 5 s.
      """,
    exitCodes: [
      (ExitCode.success, "the agent is the owner"),
      (
        ExitCode.failure,
        "no agent answers, it is not ready or cannot vouch for the owner, or no member offers the role"
      ),
      (ExitCode.nothing, "another member is the owner"),
      (ExitCode.usage, "the command line cannot be understood"),
    ],
    example: """
      grapevine owner --role db --least 3 backup && ./backup.sh
      grapevine owner --role cache --count 2 user/7
      """)

  /// Milliseconds for the agent to answer. Chosen here: a running agent needs far less.
  private static let patience: Int32 = 10_000

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    guard let key = arguments.operands.first else { throw table.failure("KEY is missing") }
    let least: [String] = arguments.has("--least") ? ["\(arguments.integer("--least"))"] : []
    let role: [String] = arguments.has("--role") || !least.isEmpty ? [arguments.text("--role")] : []
    let request: String = ControlLine.line(["owner", key, "\(arguments.integer("--count"))"] + role + least)
    return DirectCall("owner", arguments).run((request, []), patience: patience) { line, _ in
      guard case .array(let names)? = line["owners"] else { return (nil, ExitCode.failure) }
      let text: String = names.compactMap(\.text).map { Terminal.printable($0) + "\n" }.joined()
      return (text, line["own"] == .bool(true) ? ExitCode.success : ExitCode.nothing)
    }
  }
}
