// `grapevine rtt`: how far two members are from each other.

import GrapevineConsole

/// Asks an agent for the expected round trip between two members.
package enum RoundTripCommand {
  package static let table = CommandLineTable(
    name: "rtt",
    summary:
      "Asks an agent that runs on this machine for the round trip between two members. Nothing is sent for it.",
    options: [.agent, .agentJSON],
    operands: [
      Operand(name: "MEMBER", help: "Its name, address or id", isRequired: true),
      Operand(name: "MEMBER", help: "Another one; without it, the round trip from the agent"),
    ],
    notes: """
      Members estimate round trips from coordinates (Vivaldi), which they exchange. The error is the expected one, and
      large in the first minutes of a cluster. `grapevine members --near` sorts all members by distance.

      JSON: {"from": ..., "to": ..., "estimate": ..., "estimateError": ...}, the time in nanoseconds and the error as a share
      of it.
      """,
    exitCodes: [
      (ExitCode.success, "the round trip was printed"),
      (ExitCode.failure, "one of the members has no coordinate, or no agent answers"),
      (ExitCode.nothing, "there is no such member"),
      (ExitCode.usage, "the command line cannot be understood"),
    ],
    example: """
      grapevine rtt web-3
      grapevine rtt web-3 db-1
      """)

  /// The timeout for the agent's response, in milliseconds. Chosen here: a running agent needs far less.
  private static let patience: Int32 = 10_000

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let request = ControlLine.line(["rtt"] + arguments.operands)
    return DirectCall("rtt", arguments).run((request, []), patience: patience) { line, _ in
      let ends = [line["from"], line["to"]].map { Terminal.printable($0?.text ?? "?") }
      var gone: [JSONValue] = []
      if case .array(let list)? = line["gone"] { gone = list }
      let notes = gone.compactMap(\.text).map { "; " + Terminal.printable($0) }.joined()
      return ("\(ends[0]) to \(ends[1]): \(text(line) ?? "unknown")\(notes)\n", ExitCode.success)
    }
  }

  /// Formats an estimate, such as `83 ms ± 9 %`; returns nil without one.
  static func text(_ line: JSONValue) -> String? {
    line["estimate"]?.count.map { text($0, error: line["estimateError"]?.number ?? 0) }
  }

  static func text(_ estimate: UInt64, error: Double) -> String {
    "\(InfoText.roundTrip(estimate)) ± \(Fixed.text(error * 100, decimals: 0)) %"
  }
}
