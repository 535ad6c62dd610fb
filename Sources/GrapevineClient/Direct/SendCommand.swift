// `grapevine send`: sends a message through an agent that runs on this machine.

import GrapevineControl
import GrapevineConsole
import GrapevineCore

/// Sends a message to one member or to all.
package enum SendCommand {
  package static let table = CommandLineTable(
    name: "send",
    summary: "Sends a message to one member or to all, through an agent on this machine.",
    options: [
      Option(
        name: "--to", placeholder: "MEMBER", value: .text(default: ""),
        help:
          "The member's name or address: only it receives the message, and the command waits for its confirmation",
        defaultText: "all members"),
      Option(
        name: "--count", placeholder: "TIME", value: .time(0.001...86_400, default: 5),
        help:
          "Print how many members have received the whole message, until all have or the time is over; then ask the others, and name "
          + "them; cannot be combined with --topic, --order and --urgent",
        defaultText: "do not count"),
      Option(
        name: "--topic", placeholder: "NAME", value: .text(default: ""),
        help: "Send it in this topic: only subscribers receive it, such as agents with --topic NAME",
        defaultText: "to all members"),
      Option(
        name: "--order", placeholder: "ORDER", value: .choice(["none", "fifo", "causal"], default: "none"),
        help:
          "fifo: after what the agent sent before in the topic with an order; causal: also after whatever causal message it "
          + "had delivered or sent; or none"),
      Option(
        name: "--urgent", value: .flag,
        help:
          "Overtake all queued messages, here and on the way; the message must fit into a datagram. Cannot be combined with "
          + "--to, --count and --order"),
      Option(
        name: "--file", placeholder: "PATH", value: .text(default: ""),
        help: "Send the content of this file", defaultText: "TEXT", takesBytes: true),
      .agent, .agentJSON,
    ],
    operands: [
      Operand(
        name: "TEXT", help: "The message; - or nothing: standard input, up to its end", isRequired: false,
        takesBytes: true)
    ],
    notes: """
      Agents print a message to all as any other, and one to themselves with "direct" before it. A message may be
      as long as the agent allows, 64 MiB by default, whatever its topic and order.
      """,
    exitCodes: [
      (
        ExitCode.success,
        "the agent accepted the message; with --to it was confirmed, with --count all members have it"
      ),
      (ExitCode.failure, "no agent, no answer, no such member, or nothing was confirmed"),
      (ExitCode.broken, "with --count: the timeout expired before all members had it"),
      (ExitCode.usage, "the command line cannot be understood"),
    ],
    example: """
      grapevine send "the database is read-only"
      grapevine send --to web-1 "reload"
      grapevine send --urgent "stop all writes"
      grapevine send --count 10 <news.txt
      grapevine send --topic news --order fifo --file report.pdf
      """)

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    guard !arguments.has("--to") || !arguments.has("--count") else {
      throw table.failure("found --to and --count; one is allowed, as a single member confirms what it gets")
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
    words.order = DirectWords.order(named: arguments.text("--order")) ?? .unordered
    let isPlain = words.topic.isEmpty && words.order == .unordered
    guard isPlain || !arguments.has("--to") else {
      throw table.failure("found --to beside --topic or --order, which apply only to messages to all")
    }
    guard isPlain || !arguments.has("--count") else {
      throw table.failure("found --count beside --topic or --order; only messages without both are counted")
    }
    if arguments.has("--urgent") {
      words.isUrgent = true
      for name in ["--to", "--count", "--order"] where arguments.has(name) {
        throw table.failure(
          "found --urgent and \(name); one is allowed, as urgent messages go to all, without order or count")
      }
    }
    if arguments.has("--file") {
      guard !arguments.text("--file").isEmpty else {
        throw table.failure("--file is empty; it must name a file")
      }
      guard arguments.operand == nil else {
        throw table.failure("found --file and \(quoted(arguments.operand ?? "")); one is allowed")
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
        Standard.error("grapevine send: not known to have it: \(list)\n")
      }
      guard members > 0 else { return ("no other member is there\n", ExitCode.success) }
      let text = isEnd ? nil : "\(count) of \(members) other members have it\n"
      return (text, count == members ? ExitCode.success : ExitCode.broken)
    }
  }
}
