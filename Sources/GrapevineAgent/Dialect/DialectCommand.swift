// `grapevine agent --dialect`: its options, and the thread that waits for signals.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Runs a peer of another system.
enum DialectCommand {
  private static let understood: Set<String> = [
    "--dialect", "--bind", "--advertise", "--join", "--join-timeout", "--exit-at-end", "--json", "--config",
  ]
  /// The default of --join-timeout with --exit-at-end. Chosen here: as long as the wait for an
  /// acknowledgement afterwards.
  private static let brief = Duration.seconds(5)

  static func main(_ dialect: AgentDialect, _ arguments: Arguments) throws(UsageError) -> Int32 {
    let options = try options(dialect, arguments)
    let manager = ServiceManager.ofThisProcess()
    Signals.block()
    let console: DialectConsole
    do {
      console = DialectConsole(try EventLoop(name: "console"), manager)
    } catch {
      Standard.error("grapevine agent: \(error)\n")
      return ExitCode.failure
    }
    let agent = dialect.makeAgent(options, console)
    Task(executorPreference: console.loop) { await agent.run() }
    if let pulse = manager.pulse {
      while Signals.wait(limit: pulse) == nil { manager.tell(.alive) }
    } else {
      _ = Signals.wait()
    }
    manager.tell(.leaving)
    Task(executorPreference: console.loop) { await agent.end(ExitCode.success) }
    // Leaving is immediate in these protocols; only an unread output can block it.
    _exit(Signals.waitForSecond(limit: .seconds(3)) == nil ? ExitCode.success : ExitCode.interrupted)
  }

  private static func options(
    _ dialect: AgentDialect, _ arguments: Arguments
  ) throws(UsageError) -> DialectOptions {
    for option in AgentCommand.table.options
    where !understood.contains(option.name) && arguments.has(option.name) {
      if DialectTuning.options.contains(where: { $0.dialect == dialect.name && $0.option.name == option.name }
      ) {
        continue
      }
      throw AgentCommand.table.failure("\(option.name) is not supported with --dialect \(dialect.name)")
    }
    var options = DialectOptions(
      dialect: dialect.name, bind: arguments.text("--bind"), contacts: arguments.list("--join"),
      exitsAtEnd: arguments.has("--exit-at-end"), isJSON: arguments.has("--json"))
    options.hasLengthPrefix = arguments.has("--length-prefix")
    options.tuning = DialectTuning(arguments)
    options.joinTimeout =
      options.exitsAtEnd && !arguments.has("--join-timeout") ? brief : arguments.time("--join-timeout")
    try AgentOptions.check("--bind", options.bind)
    for contact in options.contacts { try AgentOptions.check("--join", contact) }
    if arguments.has("--advertise") {
      do throws(AddressError) {
        options.advertised = try Endpoint(arguments.text("--advertise"))
      } catch {
        throw AgentCommand.table.failure("--advertise: \(error)")
      }
    }
    return options
  }
}

/// The thread that prints.
final class DialectConsole: Sendable {
  let loop: EventLoop
  let manager: ServiceManager

  init(_ loop: EventLoop, _ manager: ServiceManager = ServiceManager { _ in nil }) {
    (self.loop, self.manager) = (loop, manager)
  }
}
