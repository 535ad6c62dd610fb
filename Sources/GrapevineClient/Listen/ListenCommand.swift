// `grapevine listen` and its options.

import GrapevineControl
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Prints the messages of a running agent, or runs a command for each.
package enum ListenCommand {
  package static let table = CommandLineTable(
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
        help:
          "What to do with messages that were sent before the agent joined: deliver or skip. After --from or a "
          + "reconnection, only those from before it first joined are skipped",
        defaultText: "deliver; with --exec skip"),
      Option(
        name: "--from", placeholder: "WHERE", value: .text(default: "now"),
        help:
          "Where to begin: now, start for the agent's start, or the \"position\" of the last line that was handled"
      ),
      Option(
        name: "--reconnect", value: .flag,
        help:
          "Wait for an agent that has gone away, and continue with the messages that it has fetched meanwhile"
      ),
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
      as \\xNN. "(history)" and "(may be repeated)" mark a message. "listening" on standard error says that every message from
      then on is printed or reported. Messages that are sent through the agent itself are printed too.

      JSON: {"event": "delivery", "sender": ..., "name": ..., "payload": ..., ...}, or "direct" for a message to this agent
      alone. An agent waits for no listener: one that reads too slowly misses messages, and gets {"event": "missed",
      "count": ...} in their place. {"event": "gap", "reason": ..., "text": ...} reports messages that the agent has lost, or
      that came before listening began; they may be of any topic. As text, a line on standard error reports both.

      An agent keeps the messages since its start for --from and --reconnect until they exceed 1 MiB, some 1,800 short ones.
      It has those of a topic only while it is subscribed: give it --topic too, or --data for a restart.

      \(EventVariables.help(EventVariables.ofMessages))
      """,
    exitCodes: [
      (ExitCode.success, "SIGINT or SIGTERM was received, or nobody reads the output"),
      (ExitCode.failure, "no agent, several agents, no answer, or the agent went away without --reconnect"),
      (ExitCode.usage, "the command line cannot be understood"),
    ],
    example: """
      grapevine listen
      grapevine listen --topic deploy --exec 'deploy-web "$(cat)"'
      grapevine listen --topic invalidate --reconnect --json
      grapevine listen --json --agent 7946 | jq -r .payload
      grapevine listen --events warning
      """)

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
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
    guard ListenWords.From(arguments.text("--from")) != nil else {
      throw table.failure(
        "--from is \(quoted(arguments.text("--from"))); it must be now, start or the \"position\" of a line of --json"
      )
    }
    for name in ["--topic", "--exec", "--history", "--from", "--reconnect"]
    where arguments.has("--events") && arguments.has(name) {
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

  private static func listen(_ arguments: Arguments) -> Int32 {
    do throws(ControlFailure) {
      var client: ListenClient = ListenClient(
        arguments, path: try MembersCommand.path(of: arguments.text("--agent")))
      try client.run()
      return ExitCode.success
    } catch {
      ListenOutput.warn("\(error)")
      return ExitCode.failure
    }
  }
}
