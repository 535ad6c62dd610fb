// An agent of a playground: a process that can be killed, stopped and started again, and stays the same member.

import GrapevineAgent
import GrapevineControl
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform

/// One agent.
final class PlaygroundAgent {
  let name: String
  /// The member that it is in all of its runs.
  let id: String
  /// Its control socket.
  let control: String
  private let arguments: [String]
  private var process: ChildProcess?
  private(set) var address: String?
  /// Its run: the sender of its messages.
  private(set) var run: String?
  private(set) var isPaused = false
  /// Whether it is cut off from the agents that are not.
  var isAway = false

  /// Grapes that wine is made of, then numbers.
  private static let names = [
    "merlot", "riesling", "malbec", "syrah", "pinot", "gamay", "barbera", "chenin", "tannat", "albarino",
    "cinsault",
    "furmint", "grenache", "nebbiolo", "semillon", "verdejo",
  ]

  /// Plans the agent of a number, from 0.
  init(_ number: Int, directory: String, loss: Double) {
    name = number < Self.names.count ? Self.names[number] : "vine-\(number + 1)"
    id = StableID(name: name).description
    control = "\(directory)/\(number + 1).sock"
    // Probes are fast, so that users see soon what they have done. The view is small, so that they see a tree, not a mesh.
    arguments =
      ["agent", "--json", "--no-member-events", "--exit-at-end", "--bind", "127.0.0.1:0", "--name", name]
      + ["--control", control, "--probe-interval", "0.5", "--join-timeout", "forever", "--view", "5"]
      + (loss > 0 ? ["--loss", "\(loss)"] : [])
  }

  var isRunning: Bool { process != nil }
  /// The page's name for the state of its process.
  var state: String { isPaused ? "paused" : isRunning ? "running" : "ended" }
  /// Whether it can be asked something.
  var answers: Bool { isRunning && !isPaused && address != nil }
  /// The pipe from its standard output; -1 when it does not run.
  var output: Int32 { process?.output ?? -1 }

  /// Starts it; `contact` is nil for the first one.
  func start(_ path: String, join contact: String?) throws(DemoFailure) {
    // In a group of its own: the system wakes and ends it then, should it be stopped when this process dies (setpgid(2)).
    do {
      process = try .start(
        path: path, arguments: arguments + (contact.map { ["--join", $0] } ?? []), leadsGroup: true,
        environment: [PlaygroundMode.variable: "1"])
    } catch {
      throw .system(error)
    }
  }

  /// Reads its output: its address, once, and other lines for `take`.
  func read(_ take: ((JSONValue) -> Void)? = nil) {
    guard let process else { return }
    _ = process.readLines { line in
      guard address == nil || take != nil, let value = try? JSONReader.read(line) else { return }
      take?(value)
      guard address == nil, value["event"]?.text == "listening" else { return }
      (address, run) = (value["address"]?.text, value["member"]?.text)
    }
    if process.output < 0 { didEnd(process) }
  }

  private func didEnd(_ process: ChildProcess) {
    process.reap(waiting: true)
    (self.process, address, isPaused) = (nil, nil, false)
  }

  /// Broadcasts a message from it and returns the text, which is one line.
  @discardableResult
  func say(_ text: String) -> String {
    let line = text.utf8.map { $0 == 0x0a ? 0x20 : $0 }
    process?.send(line)
    return String(decoding: line, as: UTF8.self)
  }

  func kill() {
    guard let process else { return }
    process.signal(SIGKILL)
    didEnd(process)
  }

  func pause(_ isPaused: Bool) {
    self.isPaused = isPaused
    process?.signal(isPaused ? SIGSTOP : SIGCONT)
  }

  /// Asks it to leave.
  func leave() {
    if isPaused { pause(false) }
    process?.signal(SIGTERM)
    process?.closeInput()
  }

  /// Sends it a request; returns what is wrong, in a sentence.
  func ask(_ request: String, value: [UInt8] = []) -> String? {
    do throws(ControlFailure) {
      let connection = try ControlConnection(
        path: control, request: request, value: value, patience: Self.patience)
      guard let line = try connection.next(within: Self.patience) else { return "\(name) has ended." }
      return (try? JSONReader.read(line[...]))?["error"]?.text.map { "\(name) says: \($0)." }
    } catch {
      return "\(name) does not answer."
    }
  }

  /// How it sees all members: their states by id.
  func members() -> [String: String] {
    var states: [String: String] = [:]
    let connection = try? ControlConnection(path: control, request: "members", patience: Self.patience)
    guard let connection else { return states }
    while let line = try? connection.next(within: Self.patience),
      let member = try? JSONReader.read(line[...]),
      let id = member["id"]?.text
    {
      states[id] = member["status"]?.text
    }
    return states
  }

  /// Milliseconds for it to answer, in which the page's other requests wait. Chosen here.
  private static let patience: Int32 = 2_000
}
