// `grapevine ask`: asks the members of a cluster something, and prints their answers as they arrive.

import GrapevineControl
import GrapevineConsole
import GrapevineCore

/// Asks members something.
package enum AskCommand {
  package static let table = CommandLineTable(
    name: "ask",
    summary: "Sends a request to members through the local agent, and prints their replies.",
    options: [
      Option(
        name: "--to", placeholder: "MEMBER", value: .list,
        help: "Ask only the member with this name or address, which may be the local agent. Repeatable",
        defaultText: "all other members"
      ),
      Option(
        name: "--tag", placeholder: "KEY=VALUE", value: .text(default: ""),
        help: "Ask only the other members with this tag. The value may be a pattern, such as role=w*"),
      Option(
        name: "--within", placeholder: "TIME", value: .time(0.001...86_400, default: 5),
        help: "How long to wait for replies"),
      .agent, .agentJSON,
    ],
    operands: [
      Operand(
        name: "QUESTION", help: "The request. If it is - or omitted, it is read from standard input",
        isRequired: false,
        takesBytes: true
      )
    ],
    notes: """
      Only agents started with --answer COMMAND reply. The command reads the request from standard input,
      and its output is the reply. The replying agent truncates that output to its --answer-limit, 1 MiB
      by default. A truncated reply is printed, and reported on standard error; with --json it also has
      "truncated": true. Agents before 0.9.0 truncate at one datagram by default, and do not report it.

      If a member's command fails, the reason is reported on standard error. The request does not wait for
      that member, nor for members that leave or fail. All members that did not reply are named.

      Each line of text output contains a member's name or address, a tab and the reply. Control
      characters are shown as \\xNN.
      """,
    exitCodes: [
      (ExitCode.success, "every member that was asked replied"),
      (ExitCode.failure, "no agent is running, the agent did not respond, or there is no such member"),
      (
        ExitCode.broken,
        "a member did not reply or its command failed, a reply was truncated, or there was no member to ask"
      ),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine agent --bind 127.0.0.1:0 --join 127.0.0.1:7946 --name web-1 --tag role=web --answer uptime
      grapevine ask --tag role=web "load?"
      """)

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    var words = DirectWords()
    words.members = arguments.list("--to")
    words.time = .milliseconds(Int(arguments.seconds("--within") * 1_000))
    if words.members.contains("") { throw table.failure("--to is empty; it must name a member") }
    if arguments.has("--tag") {
      guard words.members.isEmpty else { throw table.failure("--to and --tag cannot be combined") }
      let parts = arguments.text("--tag").split(
        separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      guard parts.count == 2, !parts[0].isEmpty else {
        throw table.failure("--tag is \(quoted(arguments.text("--tag"))); it must be KEY=VALUE")
      }
      words.tag = (String(parts[0]), String(parts[1]))
    }
    return run(words, arguments)
  }

  private static func run(_ words: DirectWords, _ arguments: Arguments) -> Int32 {
    func request() throws(ControlFailure) -> (line: String, value: [UInt8]) {
      let value = try DirectCall.payload(arguments.operand)
      var words = words
      words.length = value.count
      return (words.line("ask"), value)
    }
    let milliseconds = Int32(clamping: (words.time?.asNanoseconds ?? 0) / 1_000_000)
    let patience = SendCommand.patience &+ min(milliseconds, 1 << 30)
    var isAnyTruncated: Bool = false
    return DirectCall("ask", arguments).run(try request(), patience: patience) { line, isEnd in
      guard isEnd else {
        let name = line["name"]?.text ?? line["address"]?.text ?? line["member"]?.text ?? "?"
        let answer = Terminal.printable(line["payload"]?.text ?? "")
        if line["truncated"] == .bool(true) {
          isAnyTruncated = true
          Standard.error(
            "grapevine ask: the reply of \(Terminal.printable(name)) is truncated: it exceeds that agent's "
              + "--answer-limit, or this agent's --message-limit\n")
        }
        return ("\(Terminal.printable(name))\t\(answer)\n", ExitCode.success)
      }
      let (answers, expected) = (line["answers"]?.count ?? 0, line["expected"]?.count ?? 0)
      if expected == 0 {
        Standard.error("grapevine ask: there is no member to ask\n")
        return (nil, ExitCode.broken)
      }
      guard answers < expected || line["missing"] != nil else {
        return (nil, isAnyTruncated ? ExitCode.broken : ExitCode.success)
      }
      Standard.error(shortfall(line, "\(answers) of \(expected) members replied"))
      return (nil, ExitCode.broken)
    }
  }

  /// Returns the lines that name the members that did not reply, with the reasons of their failures.
  private static func shortfall(_ end: JSONValue, _ summary: String) -> String {
    // Agents of 0.9.0 name nobody.
    guard case .array(let list)? = end["missing"] else { return "grapevine ask: \(summary)\n" }
    let names: [String] = list.compactMap(\.text)
    let failures: [String] = names.compactMap { name in end["failures"]?[name]?.text.map { "\(name): \($0)" }
    }
    return (failures + ["\(summary), missing \(names.joined(separator: ", "))"])
      .map { "grapevine ask: \(Terminal.printable($0))\n" }.joined()
  }
}
