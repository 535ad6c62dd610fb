// The options of `grapevine tuples hold --check`.

import GrapevineConsole
import GrapevineCore

/// A command that tells whether a program serves.
struct HealthCheck: Sendable, Equatable {
  let command: String
  let interval: Nanoseconds
  let timeout: Nanoseconds
  let failures: Int
  let successes: Int
  let linger: Nanoseconds

  /// The defaults are `periodSeconds`, `timeoutSeconds`, `failureThreshold` and `successThreshold` of
  /// Kubernetes' probes
  /// (https://kubernetes.io/docs/tasks/configure-pod-container/configure-liveness-readiness-startup-probes/#configure-probes).
  static let options: [Option] = [
    Option(
      name: "--check", placeholder: "COMMAND", value: .text(default: ""),
      help: "Hold the tuple while this health check (a shell command) succeeds, instead of running a program",
      defaultText: "none"),
    Option(
      name: "--interval", placeholder: "TIME", value: .time(0.01...86_400, default: 10),
      help: "Interval between the starts of two checks"),
    Option(
      name: "--timeout", placeholder: "TIME", value: .time(0.01...86_400, default: 1),
      help: "Kill a check after this time, and count it as failed"),
    Option(
      name: "--failures", placeholder: "N", value: .integer(1...1_000_000, default: 3),
      help: "Remove the tuple after this many consecutive failed checks"),
    Option(
      name: "--successes", placeholder: "N", value: .integer(1...1_000_000, default: 1),
      help: "Write the tuple after this many consecutive successful checks"),
    Option(
      name: "--linger", placeholder: "TIME", value: .time(0...86_400, default: 0),
      help: "On SIGTERM, remove the tuple, then wait this long before exiting"),
  ]

  /// Returns nil for the form that runs a program.
  init?(_ arguments: Arguments, of table: CommandLineTable) throws(UsageError) {
    let given: String? = Self.options.map(\.name).first(where: arguments.has)
    if arguments.operands.count > 2 {
      if let given {
        throw table.failure(
          "\(given) cannot be combined with COMMAND: with --check, start the program separately")
      }
      return nil
    }
    guard arguments.has("--check") else {
      throw table.failure("COMMAND is missing; give it after --, or use --check")
    }
    func time(_ name: String) -> Nanoseconds { Nanoseconds(arguments.seconds(name) * 1e9) }
    command = arguments.text("--check")
    (failures, successes) = (arguments.integer("--failures"), arguments.integer("--successes"))
    (interval, timeout, linger) = (time("--interval"), time("--timeout"), time("--linger"))
    // A script passes an empty command when its variable is not set, and the shell would call that a success.
    guard !command.allSatisfy(\.isWhitespace) else { throw table.failure("--check is empty") }
  }
}
