// `grapevine serve` and its options.

import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Serves the requests to a role with a shell command.
package enum ServeCommand {
  package static let table: CommandLineTable = CommandLineTable(
    name: "serve",
    summary: "Serves a role through the local agent: runs a shell command for each request.",
    options: [
      Option(
        name: "--limit", placeholder: "N", value: .integer(1...64, default: 1),
        help: "The maximum number of concurrent commands. Further requests wait in the agent"),
      Option(
        name: "--timeout", placeholder: "TIME", value: .time(0.1...86_400, default: 60),
        help: "Kill a command and its child processes after TIME, which fails its request"),
      .agent,
    ],
    operands: [
      Operand(name: "ROLE", help: "The role that callers name in 'grapevine request'", isRequired: true),
      Operand(name: "COMMAND", help: "The shell command, in quotes", isRequired: true),
    ],
    notes: """
      The command reads the request from standard input, and its output of up to 1 MiB is the reply, byte
      for byte. If it exits with a code other than 0, the request fails with that code and the last line of
      the command's standard error.

      Once "serving" appears on standard error, the role is offered. The agent offers it until its last
      server exits, and several servers at one agent share the requests. If the agent restarts, the server
      reconnects.

      On SIGINT or SIGTERM, new requests go to other servers, and running commands finish. A second signal
      kills them.

      \(EventVariables.help([
        ("GRAPEVINE_EVENT", "request"),
        ("GRAPEVINE_KEY", "the request's key; empty if it has none, or if the key contains a NUL byte"),
        ("GRAPEVINE_SENDER", "the process instance of the caller's member"),
      ]))
      """,
    exitCodes: [
      (ExitCode.success, "SIGINT or SIGTERM was received, and all running commands have finished"),
      (ExitCode.failure, "no agent or several agents are running, or the agent cannot offer the role"),
      (ExitCode.usage, "invalid command line"),
      (ExitCode.interrupted, "running commands were killed"),
    ],
    example: """
      grapevine serve shout 'tr a-z A-Z'
      grapevine serve thumbnails --limit 4 'convert - -resize 200 -'
      """)

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let words: ServeWords = ServeWords(
      role: try table.role(in: arguments), limit: arguments.integer("--limit"))
    guard let command = arguments.operands.dropFirst().first, !command.isEmpty else {
      throw table.failure("COMMAND is empty; it must be a shell command")
    }
    let timeout: Duration = .seconds(arguments.seconds("--timeout"))
    // Another thread serves, and exits the process when it has finished; this one waits for signals.
    Signals.block()
    do {
      let server: CommandServer = CommandServer(
        words, command: command, timeout: timeout, path: try AgentSearch().path(of: arguments.text("--agent"))
      )
      let loop: EventLoop = try EventLoop(name: "serve")
      Task.detached(executorPreference: loop) { _exit(server.run()) }
      _ = Signals.wait()
      server.stop()
      _ = Signals.waitForSecond(limit: timeout + .seconds(5))
      server.killRunning()
      _exit(ExitCode.interrupted)
    } catch {
      CommandServer.warn("\(error)")
      return ExitCode.failure
    }
  }
}
