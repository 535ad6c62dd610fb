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
    summary: "Prints the messages that the local agent delivers, until you press Ctrl-C.",
    options: [
      Option(
        name: "--topic", placeholder: "NAME", value: .list,
        help:
          "Subscribe the agent to this topic, and print only its messages. Repeatable",
        defaultText: "every message that the agent receives"),
      Option(
        name: "--exec", placeholder: "COMMAND", value: .text(default: ""),
        help:
          "Run this shell command for each message, one at a time, instead of printing it. The message "
          + "is on standard input. On SIGINT or SIGTERM, a running command has 5 s to finish before it is killed",
        defaultText: "print"),
      Option(
        name: "--history", placeholder: "WHAT", value: .choice(["deliver", "skip"], default: "deliver"),
        help:
          "Whether to deliver or skip messages that were sent before the agent joined. With --from or "
          + "after reconnecting, skip applies only to messages from before the member first joined",
        defaultText: "deliver, or skip with --exec"),
      Option(
        name: "--from", placeholder: "WHERE", value: .text(default: "now"),
        help:
          "Where to start: now, start (when the agent started), or the \"position\" of the last line "
          + "that you processed"
      ),
      Option(
        name: "--reconnect", value: .flag,
        help:
          "Reconnect when the agent restarts, and continue with the messages that it fetched in the meantime"
      ),
      Option(
        name: "--events", placeholder: "LEVEL",
        value: .choice(LogLevel.allCases.map { "\($0)" }, default: "info"),
        help:
          "Print the agent's log events instead of messages, from this level up: error, warning, info or "
          + "debug",
        defaultText: "messages"),
      .agent, .agentJSON,
    ],
    notes: """
      Text output has one line per message: the sender's name or address, the topic in brackets, and the
      message. Control characters are shown as \\xNN, and a message may be marked "(history)" or "(may be
      repeated)". Once "listening" appears on standard error, every later message is either printed or
      reported as missing. Messages sent through this agent are printed too.

      JSON: {"event": "delivery", "sender": ..., "name": ..., "payload": ..., ...}. The event is "direct"
      for a message that was sent only to this agent. The agent never waits for a slow listener: it drops
      messages and sends {"event": "missed", "count": ...} instead. {"event": "gap", "reason": ...,
      "text": ...} reports messages of any topic that the agent lost, or that arrived before you started
      listening. Text output reports both cases on standard error.

      For --from and --reconnect, the agent retains the messages since its start until they exceed 2,048
      messages or 1 MiB. It receives a topic only while it is subscribed, so start the agent with --topic
      too, or with --data to cover a restart.

      \(EventVariables.help(EventVariables.ofMessages))
      """,
    exitCodes: [
      (ExitCode.success, "SIGINT or SIGTERM was received, or the output was closed"),
      (
        ExitCode.failure,
        "no agent or several agents are running, the agent did not respond, or it exited and "
          + "--reconnect was not set"
      ),
      (ExitCode.usage, "invalid command line"),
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
      throw table.failure("--exec and --json cannot be combined: the command receives the raw message")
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
      throw table.failure("--events cannot be combined with \(name), which applies to messages")
    }
    let command: ExecCommand? = arguments.has("--exec") ? ExecCommand(arguments.text("--exec")) : nil
    // Another thread reads and prints; this one waits for a signal.
    Signals.block()
    do {
      let loop = try EventLoop(name: "listen")
      Task.detached(executorPreference: loop) { _exit(Standard.exitCode(listen(arguments, command))) }
      _ = Signals.wait()
      if let command { finish(command) }
      _exit(ExitCode.success)
    } catch {
      Standard.error("grapevine listen: \(error)\n")
      return ExitCode.failure
    }
  }

  /// Lets a running command finish, and kills it after a timeout or a second signal. The listening thread exits the
  /// process as soon as the command has ended, which cuts these waits short.
  private static func finish(_ command: ExecCommand) {
    guard command.stop() else { return }
    _ = Signals.waitForSecond(limit: ExecCommand.stopLimit)
    command.killRunning()
    sleep(1)
  }

  private static func listen(_ arguments: Arguments, _ command: ExecCommand?) -> Int32 {
    do throws(ControlFailure) {
      var client: ListenClient = ListenClient(
        arguments, path: try AgentSearch().path(of: arguments.text("--agent")), command: command)
      try client.run()
      return ExitCode.success
    } catch {
      ListenOutput.warn("\(error)")
      return ExitCode.failure
    }
  }
}
