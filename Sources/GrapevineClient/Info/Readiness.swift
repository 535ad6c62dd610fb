// Commands that ask an agent which is not ready.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// The option `--wait-ready`, and the warning without it.
struct Readiness: Sendable, Equatable {
  /// Nil when the command does not wait.
  private let timeout: Duration?

  static let option = Option(
    name: "--wait-ready", placeholder: "TIME", value: .time(0...86_400, default: 0),
    help: "Wait up to this long for the agent to be running and ready, and fail otherwise",
    defaultText: "no wait")

  init(_ arguments: Arguments) {
    timeout = arguments.has("--wait-ready") ? .seconds(arguments.seconds("--wait-ready")) : nil
  }

  /// Returns the warning for a line that ends a partial answer; nil for any other line.
  static func warning(for line: JSONValue, of command: String) -> String? {
    if line["cutOff"]?.truth == true, line["ready"]?.truth == true {
      return
        "grapevine \(command): the agent has lost all other members, so the result may be incomplete or out of date: check its network\n"
    }
    guard line["ready"]?.truth == false else { return nil }
    return
      "grapevine \(command): the agent is not ready, so the result may be incomplete or out of date: add --wait-ready 30s to wait\n"
  }

  /// Waits for an agent, if the option asks for that.
  func wait(for agent: String) throws(ControlFailure) {
    guard let timeout else { return }
    let end: Instant = MonotonicClock.now() + timeout.asNanoseconds
    while true {
      do throws(ControlFailure) {
        let path: String = try MembersCommand.path(of: agent)
        let line: [UInt8] = try ControlConnection(path: path, request: "health").next(within: 2_000) ?? []
        if (try? JSONReader.read(line[...])).map(HealthCommand.isReady) == true { return }
        throw ControlFailure(
          "the agent at \(path) is not ready after --wait-ready: see its log for the reason")
      } catch {
        guard MonotonicClock.now() < end else { throw error }
      }
      usleep(50_000)
    }
  }
}
