// `grapevine listen`: its options, and how it receives an agent's messages.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Prints the messages of a running agent, or runs a command for each.
enum ListenCommand {
  static let table = CommandLineTable(
    name: "listen",
    summary: "Prints the messages that an agent on this machine delivers, from now on, until Ctrl-C.",
    options: [
      Option(
        name: "--topic", placeholder: "NAME", value: .list,
        help:
          "Only messages of this topic, which the agent subscribes to as well; may be given several times",
        defaultText: "all that the agent receives"),
      Option(
        name: "--exec", placeholder: "COMMAND", value: .text(default: ""),
        help:
          "Run this shell command for each message instead of printing it, one after the other; the message is its "
          + "standard input",
        defaultText: "print"),
      Option(
        name: "--history", placeholder: "WHAT", value: .choice(["deliver", "skip"], default: "deliver"),
        help: "What to do with messages that were sent before the agent joined: deliver or skip",
        defaultText: "deliver; with --exec skip"),
      Option(
        name: "--events", placeholder: "LEVEL",
        value: .choice(LogLevel.allCases.map { "\($0)" }, default: "info"),
        help:
          "Print what happens to the agent and its cluster instead of messages: error, warning, info or debug",
        defaultText: "messages"),
      .agent, .agentJSON,
    ],
    notes: """
      Text: the sender's name or address, the topic in brackets, and the message in one line; control characters are shown
      as \\xNN. "listening" on standard error says that nothing is missed from then on. Messages that are sent through the agent itself are printed too.

      JSON: {"event": "delivery", "sender": ..., "name": ..., "payload": ..., ...}, or "direct" for a message to this agent
      alone. An agent waits for no listener: one that reads too slowly misses messages, and gets {"event": "missed",
      "count": ...} in their place; as text, a line on standard error reports it.

      \(EventVariables.help(EventVariables.ofMessages))
      """,
    exitCodes: [
      (ExitCode.success, "SIGINT or SIGTERM was received, or nobody reads the output"),
      (ExitCode.failure, "no agent, several agents, no answer, or the agent went away"),
      (ExitCode.usage, "the command line cannot be understood"),
    ],
    example: """
      grapevine listen
      grapevine listen --topic deploy --exec 'deploy-web "$(cat)"'
      grapevine listen --json --agent 7946 | jq -r .payload
      grapevine listen --events warning
      """)

  static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    for topic in arguments.list("--topic") {
      if let fault = DirectWords.fault(ofTopic: topic) { throw table.failure("--topic \(fault)") }
    }
    guard !arguments.has("--exec") || !arguments.has("--json") else {
      throw table.failure("found --exec and --json; one is allowed, as a command gets the message itself")
    }
    guard !arguments.has("--exec") || !arguments.text("--exec").isEmpty else {
      throw table.failure("--exec is empty; it must be a shell command")
    }
    for name in ["--topic", "--exec", "--history"] where arguments.has("--events") && arguments.has(name) {
      throw table.failure("found --events and \(name), which applies to messages; one is allowed")
    }
    // Another thread reads and prints; this one waits for a signal.
    Signals.block()
    do {
      let loop = try EventLoop(name: "listen")
      Task.detached(executorPreference: loop) { _exit(Standard.exitCode(listen(arguments))) }
      _ = Signals.wait()
      _exit(ExitCode.success)
    } catch {
      Standard.error("grapevine listen: \(error)\n")
      return ExitCode.failure
    }
  }

  /// The timeout for the agent's first response, in milliseconds. Chosen here: a running agent needs far
  /// less.
  private static let patience: Int32 = 10_000
  /// The longest line: the longest message, with each byte in the longest way that JSON has.
  private static let lineLimit = 1 << 30

  private static func listen(_ arguments: Arguments) -> Int32 {
    let words =
      arguments.has("--events")
      ? ["events", arguments.text("--events")]
      : ["listen"] + arguments.list("--topic").map { ControlLine.escaped("topic=" + $0) }
    var output = ListenOutput(arguments)
    do throws(ControlFailure) {
      let path = try MembersCommand.path(of: arguments.text("--agent"))
      let connection = try ControlConnection(
        path: path, request: words.joined(separator: " "), lineLimit: lineLimit)
      while true {
        guard let line = try connection.next(within: output.hasBegun ? nil : patience) else {
          if connection.isUnread { return ExitCode.success }
          throw ControlFailure("the agent at \(path) has gone away")
        }
        guard try output.take(line) else { return ExitCode.success }
      }
    } catch {
      Standard.error("grapevine listen: \(error)\n")
      return ExitCode.failure
    }
  }
}
