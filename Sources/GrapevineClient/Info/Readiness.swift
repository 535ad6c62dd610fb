// Commands that ask an agent which is not ready.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// The options `--wait-ready` and `--stale`.
struct Readiness: Sendable, Equatable {
  /// What a command does with the agent's state.
  enum Use { case write, read, watch }

  /// The value of `--wait-ready`; nil without that option.
  private let timeout: Duration?
  private let acceptsStale: Bool

  static let option = Option(
    name: "--wait-ready", placeholder: "TIME", value: .time(0...86_400, default: 0),
    help: "Wait up to this long for the agent to be running and ready, and fail otherwise",
    defaultText: "reads and conditions wait 3 s for a running agent, and a watch waits without a limit")
  static let staleOption: Option = Option(
    name: "--stale", value: .flag,
    help: "Read even if the agent is not ready, and may lack some of the cluster's members and tuples")

  /// How long a read waits without `--wait-ready`. Chosen here: as long as the agent lets a conditional write wait.
  private static let usualTimeout: Duration = .seconds(3)

  init(_ arguments: Arguments) {
    timeout = arguments.has("--wait-ready") ? .seconds(arguments.seconds("--wait-ready")) : nil
    acceptsStale = arguments.has("--stale")
  }

  /// Returns the warning for a line that ends the answer of an isolated agent; nil for any other line.
  static func warning(for line: JSONValue, of command: String) -> String? {
    guard line["cutOff"]?.truth == true else { return nil }
    return
      "grapevine \(command): the agent has lost all other members, so the result may be incomplete or out of date: check its network\n"
  }

  /// Waits until the agent is ready, if the command or its options ask for that.
  func wait(for agent: String, to use: Use = .write) throws(ControlFailure) {
    guard timeout != nil || use != .write && !acceptsStale else { return }
    let limit: Duration? = timeout ?? (use == .read ? Self.usualTimeout : nil)
    let start: Instant = MonotonicClock.now()
    var noteAt: Instant = limit == nil ? start + Self.usualTimeout.asNanoseconds : .never
    while true {
      let isOver: Bool = limit.map { MonotonicClock.now() >= start + $0.asNanoseconds } ?? false
      do throws(ControlFailure) {
        if try Self.isReady(agent) { return }
      } catch {
        guard timeout != nil, !isOver else { throw error }
      }
      guard !isOver else {
        throw ControlFailure(
          "the agent is not ready: it has not received the cluster's members and tuples. See its log for the reason"
            + (timeout == nil ? ", wait longer with --wait-ready 30s, or read anyway with --stale" : ""))
      }
      if MonotonicClock.now() >= noteAt {
        Standard.error("grapevine: waiting until the agent is ready; --stale starts at once\n")
        noteAt = .never
      }
      usleep(20_000)
    }
  }

  private static func isReady(_ agent: String) throws(ControlFailure) -> Bool {
    let path: String = try AgentSearch().path(of: agent)
    guard let line = try ControlConnection(path: path, request: "health").next(within: 10_000) else {
      throw ControlFailure("the agent at \(path) has disconnected")
    }
    return try JSONValue(response: line).unlessError()["ready"] == .bool(true)
  }
}
