// The options of `grapevine tuples hold --check`.

import GrapevineConsole
import GrapevineCore

/// A command that tells whether a program serves.
struct HealthCheck: Sendable, Equatable {
  let command: String
  let interval: Nanoseconds
  let timeout: Nanoseconds
  let failures: Int
  let linger: Nanoseconds

  /// The defaults are `periodSeconds`, `timeoutSeconds` and `failureThreshold` of Kubernetes' probes
  /// (https://kubernetes.io/docs/tasks/configure-pod-container/configure-liveness-readiness-startup-probes/#configure-probes).
  static let options: [Option] = [
    Option(
      name: "--check", placeholder: "COMMAND", value: .text(default: ""),
      help: "Hold the tuple while this shell command succeeds, instead of running a program",
      defaultText: "none"),
    Option(
      name: "--interval", placeholder: "TIME", value: .time(0.01...86_400, default: 10),
      help: "The time from the start of one check to the next"),
    Option(
      name: "--timeout", placeholder: "TIME", value: .time(0.01...86_400, default: 1),
      help: "A check that takes longer is killed, and has failed"),
    Option(
      name: "--failures", placeholder: "N", value: .integer(1...1_000_000, default: 3),
      help: "The failed checks in a row that remove the tuple"),
    Option(
      name: "--linger", placeholder: "TIME", value: .time(0...86_400, default: 0),
      help: "At SIGTERM, remove the tuple, and exit after this time"),
  ]

  /// Returns nil for the form that runs a program.
  init?(_ arguments: Arguments, of table: CommandLineTable) throws(UsageError) {
    let given: String? = Self.options.map(\.name).first(where: arguments.has)
    if arguments.operands.count > 2 {
      if let given { throw table.failure("found \(given) and COMMAND; a check runs beside its program") }
      return nil
    }
    guard arguments.has("--check") else {
      throw table.failure("COMMAND is missing; give it after --, or use --check")
    }
    func time(_ name: String) -> Nanoseconds { Nanoseconds(arguments.seconds(name) * 1e9) }
    (command, failures) = (arguments.text("--check"), arguments.integer("--failures"))
    (interval, timeout, linger) = (time("--interval"), time("--timeout"), time("--linger"))
    // A script passes an empty command when its variable is not set, and the shell would call that a success.
    guard !command.allSatisfy(\.isWhitespace) else { throw table.failure("--check is empty") }
  }
}
