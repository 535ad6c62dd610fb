// `grapevine rtt`: how far two members are from each other.

import GrapevineConsole

/// Asks an agent for the expected round trip between two members.
package enum RoundTripCommand {
  package static let table = CommandLineTable(
    name: "rtt",
    summary:
      "Estimates the round-trip time between two members. The local agent computes the estimate "
      + "without sending probes.",
    options: [.agent, .agentJSON],
    operands: [
      Operand(name: "MEMBER", help: "A member's name, address or id", isRequired: true),
      Operand(name: "MEMBER", help: "The second member. Without it, the local agent"),
    ],
    notes: """
      Members estimate round-trip times from the network coordinates (Vivaldi) that they exchange. The
      output includes the expected error, which is large during a cluster's first minutes. `grapevine
      members --near` sorts all members by latency.

      JSON: {"from": ..., "to": ..., "estimate": ..., "estimateError": ...}. The estimate is in
      nanoseconds, and the error is a fraction of the estimate.
      """,
    exitCodes: [
      (ExitCode.success, "the estimate was printed"),
      (ExitCode.failure, "one of the members has no coordinate, or no agent responds"),
      (ExitCode.nothing, "there is no such member"),
      (ExitCode.usage, "invalid command line"),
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
