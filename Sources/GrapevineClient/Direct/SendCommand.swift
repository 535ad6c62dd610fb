// `grapevine send`: sends a message through an agent that runs on this machine.

import GrapevineControl
import GrapevineConsole
import GrapevineCore

/// Sends a message to one member or to all.
package enum SendCommand {
  package static let table = CommandLineTable(
    name: "send",
    summary: "Sends a message to all members, or to one member, through the local agent.",
    options: [
      Option(
        name: "--to", placeholder: "MEMBER", value: .text(default: ""),
        help:
          "Send only to the member with this name or address, which may be the local agent, and wait for its acknowledgement",
        defaultText: "all members"),
      Option(
        name: "--count", placeholder: "TIME", value: .time(0.001...86_400, default: 5),
        help:
          "Wait up to TIME for delivery receipts and print their count, then query the remaining members "
          + "and list any that did not confirm. Cannot be combined with --topic or --urgent",
        defaultText: "no receipts"),
      Option(
        name: "--topic", placeholder: "NAME", value: .text(default: ""),
        help: "Publish to this topic. Only subscribers receive the message, such as agents with --topic NAME",
        defaultText: "no topic, so all members receive it"),
      Option(
        name: "--order", placeholder: "ORDER", value: .choice(["fifo", "causal", "none"], default: "fifo"),
        help:
          "The delivery order. fifo: after this agent's earlier ordered messages in the topic. causal: "
          + "also after every causal message that this agent has delivered or sent. none: unordered"),
      Option(
        name: "--urgent", value: .flag,
        help:
          "Bypass all queued messages, at this agent and at forwarding members. The message must fit in "
          + "one datagram. Cannot be combined with --to, --count or --order"),
      Option(
        name: "--file", placeholder: "PATH", value: .text(default: ""),
        help: "Send the content of this file", defaultText: "TEXT", takesBytes: true),
      .agent, .agentJSON,
    ],
    operands: [
      Operand(
        name: "TEXT", help: "The message. If it is - or omitted, it is read from standard input",
        isRequired: false,
        takesBytes: true)
    ],
    notes: """
      Receiving agents print the message, marked "direct" if it was sent with --to. The size limit is the
      agent's --message-limit, 64 MiB by default, for any topic and order.
      """,
    exitCodes: [
      (
        ExitCode.success,
        "the agent accepted the message; with --to, the receiver acknowledged it; with --count, all "
          + "members received it"
      ),
      (
        ExitCode.failure,
        "no agent is running, the agent did not respond, there is no such member, or the receiver did "
          + "not acknowledge"
      ),
      (ExitCode.broken, "with --count: the timeout expired before all members confirmed"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine send "the database is read-only"
      grapevine send --to web-1 "reload"
      grapevine send --urgent "stop all writes"
      grapevine send --count 10 <news.txt
      grapevine send --topic news --order none --file report.pdf
      """)

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    guard !arguments.has("--to") || !arguments.has("--count") else {
      throw table.failure("--to and --count cannot be combined: --to already waits for an acknowledgement")
    }
    var words = DirectWords()
    if arguments.has("--to") {
      guard !arguments.text("--to").isEmpty else {
        throw table.failure("--to is empty; it must name a member")
      }
      words.members = [arguments.text("--to")]
    }
    if arguments.has("--topic") {
      words.topic = arguments.text("--topic")
      if let fault = DirectWords.fault(ofTopic: words.topic) { throw table.failure("--topic \(fault)") }
    }
    if arguments.has("--order") { words.order = DirectWords.order(named: arguments.text("--order")) }
    let isOrdered: Bool = words.order == .fifo || words.order == .causal
    guard words.topic.isEmpty && !isOrdered || !arguments.has("--to") else {
      throw table.failure("--to cannot be combined with --topic or --order, which apply only to broadcasts")
    }
    guard words.topic.isEmpty || !arguments.has("--count") else {
      throw table.failure("--count cannot be combined with --topic")
    }
    if arguments.has("--urgent") {
      words.isUrgent = true
      for name in ["--to", "--count", "--order"] where arguments.has(name) {
        throw table.failure(
          "--urgent and \(name) cannot be combined: urgent messages are broadcast without ordering or receipts"
        )
      }
    }
    if arguments.has("--file") {
      guard !arguments.text("--file").isEmpty else {
        throw table.failure("--file is empty; it must name a file")
      }
      guard arguments.operand == nil else {
        throw table.failure("--file cannot be combined with the text \(quoted(arguments.operand ?? ""))")
      }
    }
    if arguments.has("--count") { words.time = .milliseconds(Int(arguments.seconds("--count") * 1_000)) }
    return run(words, arguments)
  }

  /// The timeout for an agent's response in milliseconds, added to the user's time. Chosen here: twice the
  /// longest timeout of a direct message.
  static let patience: Int32 = 20_000

  private static func run(_ words: DirectWords, _ arguments: Arguments) -> Int32 {
    func request() throws(ControlFailure) -> (line: String, value: [UInt8]) {
      let file = arguments.has("--file") ? arguments.text("--file") : nil
      let value = try DirectCall.payload(arguments.operand, file: file)
      var words = words
      words.length = value.count
      return (words.line(words.members.isEmpty ? "broadcast" : "send"), value)
    }
    let milliseconds = Int32(clamping: (words.time?.asNanoseconds ?? 0) / 1_000_000)
    var call: DirectCall = DirectCall("send", arguments)
    call.nextLine = { connection, timeout throws(ControlFailure) in
      try SendTimeout.nextLine(of: connection, within: timeout, words)
    }
    return call.run(try request(), patience: patience &+ min(milliseconds, 1 << 30)) { line, isEnd in
      guard let count = line["count"]?.count, let members = line["members"]?.count else {
        return (nil, ExitCode.success)
      }
      if case .array(let names)? = line["missing"] {
        let list = names.compactMap(\.text).map(Terminal.printable).joined(separator: ", ")
        Standard.error("grapevine send: not confirmed by: \(list)\n")
      }
      guard members > 0 else { return ("there are no other members\n", ExitCode.success) }
      let text = isEnd ? nil : "\(count) of \(members) other members received it\n"
      return (text, count == members ? ExitCode.success : ExitCode.broken)
    }
  }
}
