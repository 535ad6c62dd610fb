// Which agent a command is to ask.

import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Finds the socket of the agent that is meant.
package struct AgentSearch {
  /// Where agents of this user may be.
  package var places: [ControlPlace]
  /// The agent to ask where the command line names none.
  package var usual: String?

  /// The variable of the environment that names an agent.
  package static let variable = "GRAPEVINE_AGENT"

  package init(
    places: [ControlPlace] = ControlPlace.searched,
    usual: String? = ControlPlace.variable(AgentSearch.variable)
  ) {
    (self.places, self.usual) = (places, usual)
  }

  /// Returns the socket of an agent that is named by path, port or `unix:DIRECTORY/NUMBER`. An empty name
  /// selects `usual`, or else the only agent that runs here.
  ///
  /// - Throws: `ControlFailure` when there is none or more than one; its text includes a remedy.
  package func path(of agent: String) throws(ControlFailure) -> String {
    guard agent.isEmpty else { return path(named: agent) }
    guard let usual else { return try onlySocket() }
    let path = path(named: usual)
    guard access(path, F_OK) == 0 else {
      throw ControlFailure(
        "\(Self.variable) is \(quoted(usual)), and there is no control socket \(path): start that agent, or choose "
          + "another one with --agent")
    }
    return path
  }

  /// The agents that run here, as the end of an error about another one; empty without any.
  var alternatives: String {
    let living = places.flatMap { (try? $0.livingSockets()) ?? [] }
    return living.isEmpty ? "" : "; agents run here:\n" + list(living)
  }

  /// Timeouts of the requests for names: of all together, and of each in milliseconds. Chosen here: people wait for the list.
  private static let patience: (all: Nanoseconds, each: Int32) = (1_000_000_000, 200)

  /// Returns a line for each agent: its option `--agent`, by port if possible, and its name.
  private func list(_ sockets: [String]) -> String {
    let end = MonotonicClock.now() + Self.patience.all
    let options = sockets.map { "  --agent \(shortest($0))" }
    let width = options.map(\.cells).max() ?? 0
    return zip(sockets, options).map { path, option in
      let name = MonotonicClock.now() < end ? Self.name(at: path) : nil
      return name.map { "\(padded(option, width))  \($0)" } ?? option
    }.joined(separator: "\n")
  }

  /// Returns the port of an agent if it leads to the socket, else the socket.
  private func shortest(_ socket: String) -> String {
    let file = socket.split(separator: "/").last ?? ""
    guard file.hasSuffix(".sock"), let port = UInt16(file.dropLast(5)) else { return socket }
    return path(named: "\(port)") == socket ? "\(port)" : socket
  }

  /// Asks the agent at a socket for its name; returns nil if it has none or does not answer.
  private static func name(at path: String) -> String? {
    guard let connection = try? ControlConnection(path: path, request: "info", patience: patience.each) else {
      return nil
    }
    while let line = try? connection.next(within: patience.each) {
      guard let value = try? JSONReader.read(line[...]), value["end"] == .bool(true) else { continue }
      return value["name"]?.text.map(Terminal.printable)
    }
    return nil
  }

  private func path(named agent: String) -> String {
    if let place = ControlPlace.among(agent), let number = try? UnixAddress(agent).number, number != 0 {
      return place.path(number: number)
    }
    guard let port = UInt16(agent) else { return agent }
    let paths = places.map { $0.path(port: port) }
    if let living = paths.first(where: { access($0, F_OK) == 0 && !UnixSocket.isDead($0) }) { return living }
    let started: [String] = places.flatMap { $0.startedSockets(port: port) }
    // A dead agent's socket makes a more helpful error than a missing one.
    let dead: String? = paths.first { access($0, F_OK) == 0 }
    return started.first ?? dead ?? paths.first ?? agent
  }

  /// Returns the socket of the only agent that runs here.
  private func onlySocket() throws(ControlFailure) -> String {
    var living: [String] = []
    var failures: [ControlFailure] = []
    for place in places {
      do throws(ControlFailure) {
        living += try place.livingSockets()
      } catch {
        failures.append(error)
      }
    }
    if living.isEmpty { living = places.flatMap { $0.startedSockets() } }
    guard let first = living.first else { throw nobody(failures) }
    guard living.count == 1 else {
      throw ControlFailure(
        "\(living.count) agents run here: choose one with --agent\n" + list(living))
    }
    return first
  }

  private func nobody(_ failures: [ControlFailure]) -> ControlFailure {
    let directories = places.map(\.directory).joined(separator: ", ")
    let reasons = failures.map { "\n\($0)" }.joined()
    return ControlFailure(
      "no agent of this user runs here (looked in \(directories)): "
        + "start one with 'grapevine agent', or name its socket with --agent\(reasons)")
  }
}

extension ControlPlace {
  /// Returns the sockets of running agents.
  func livingSockets() throws(ControlFailure) -> [String] { try sockets().filter { !UnixSocket.isDead($0) } }
}
