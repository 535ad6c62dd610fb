// `grapevine demo`: its options.

import GrapevineAgent
import GrapevineControl
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineSecurity

/// Runs a cluster of agents on this machine and reports what arrived when.
enum DemoCommand {
  static let table = CommandLineTable(
    name: "demo",
    summary: """
      Starts a local cluster, with each agent in its own process on 127.0.0.1. Broadcasts messages, and
      reports their delivery and latency.
      """,
    options: [
      Option(
        name: "--nodes", placeholder: "N", value: .integer(2...512, default: 8), help: "Agents, 2 to 512"),
      Option(
        name: "--messages", placeholder: "N", value: .integer(1...1_000_000, default: 100),
        help: "Number of messages to broadcast"),
      Option(
        name: "--rate", placeholder: "N", value: .real(0.01...1_000_000, default: 100),
        help: "Messages per second"),
      Option(
        name: "--size", placeholder: "BYTES", value: .integer(8...Configuration().payloadLimit, default: 64),
        help: "Message size in bytes, 8 to \(Configuration().payloadLimit)"),
      Option(
        name: "--loss", placeholder: "P", value: .real(0...0.95, default: 0),
        help: "Simulated packet loss: the fraction of incoming datagrams that each agent drops, 0 to 0.95"),
      Option(
        name: "--senders", placeholder: "WHO", value: .choice(["one", "all"], default: "one"),
        help: "Which agents publish: one, or all in turn"),
      Option(
        name: "--kill", value: .flag,
        help: "Kill one agent that does not publish, after half of the messages. The report counts only the "
          + "survivors"),
      Option(name: "--sealed", value: .flag, help: "Encrypt all traffic with a temporary key"),
      Option(
        name: "--transport", placeholder: "KIND",
        value: .choice(["udp", "tcp", "auto", "unix"], default: "udp"),
        help:
          "The transport: udp, tcp, auto, or unix for Unix sockets in a temporary directory"),
      Option(
        name: "--timeout", placeholder: "TIME", value: .time(0.1...86_400, default: 60),
        help:
          "Timeout for all agents to connect, and again for delivery after the last message is sent"
      ),
      Option(
        name: "--http", placeholder: "[HOST:PORT]", value: .text(default: ""),
        help:
          "Run an interactive playground until Ctrl-C: a web page on which you kill, pause, isolate and "
          + "start agents. Without a value, it listens at \(WebCommand.address). The only other options "
          + "that apply are --nodes, up to \(playgroundLimit), --rate and --loss",
        defaultText: "none", alone: WebCommand.address),
      Option(name: "--json", value: .flag, help: "Print one JSON object instead of the table"),
    ],
    notes: """
      The publisher's own delivery counts too, so the demo expects messages x agents deliveries, or
      messages x survivors with --kill. Latency is measured from the moment that the publisher accepts a
      message until 50 %, 99 % and all of the agents have delivered it. Datagram and byte counts cover
      each agent's whole lifetime, including joining and leaving, without UDP and IP headers. A duplicate
      is a message that one agent delivered twice. Copies include the redundant transmissions that an
      agent received and discarded.

      The demo stops all of its agents when it exits, also after Ctrl-C.
      """,
    exitCodes: [
      (ExitCode.success, "every message was delivered exactly once"),
      (ExitCode.failure, "an agent failed to start, did not connect, or exited early"),
      (ExitCode.broken, "a message was late, duplicated or corrupted"),
      (ExitCode.usage, "invalid command line"),
      (ExitCode.interrupted, "interrupted by SIGINT (143 for SIGTERM)"),
    ],
    example: """
      grapevine demo --nodes 8 --messages 100
      grapevine demo --nodes 64 --loss 0.1 --kill --json
      grapevine demo --http
      """)

  /// Deliveries that one demo may watch. Chosen here: 256 MiB of memory for their times.
  private static let deliveriesLimit = 32 << 20

  static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    if arguments.has("--http") { return try playground(arguments) }
    let options = DemoOptions(arguments)
    guard options.nodes * options.messages <= deliveriesLimit else {
      throw table.failure(
        "--messages is \(options.messages); with \(options.nodes) agents it must be at most "
          + "\(deliveriesLimit / options.nodes)")
    }
    guard !options.kills || options.nodes >= 3 else {
      throw table.failure(
        "--nodes is 2; with --kill it must be at least 3, so that a receiver is left")
    }
    let sizeLimit = Configuration().payloadLimit - SealedFrame.overhead
    guard !options.isSealed || options.size <= sizeLimit else {
      throw table.failure("--size is \(options.size); with --sealed it must be at most \(sizeLimit)")
    }
    Signals.block()
    let demo = Demo(options)
    do throws(DemoFailure) {
      return try demo.run()
    } catch {
      if let text = error.text { Standard.error("grapevine demo: \(text)\n") }
      return error.exitCode
    }
  }
}

extension DemoCommand {
  /// Agents of a playground at most. Chosen here: a request names half of them (`ControlLine.lineLimit`).
  static let playgroundLimit = 64

  private static func playground(_ arguments: Arguments) throws(UsageError) -> Int32 {
    for option in table.options
    where arguments.has(option.name) && !["--http", "--nodes", "--rate", "--loss"].contains(option.name) {
      throw table.failure("\(option.name) has no effect with --http")
    }
    let nodes = arguments.integer("--nodes")
    guard nodes <= playgroundLimit else {
      throw table.failure("--nodes is \(nodes); with --http it must be at most \(playgroundLimit)")
    }
    let address = try table.pageAddress(arguments.text("--http"), .demo)
    Signals.block()
    do throws(DemoFailure) {
      let playground = try Playground(
        address: address.text, rate: arguments.has("--rate") ? arguments.real("--rate") : 0.5,
        loss: arguments.real("--loss"), directory: try .create(agents: playgroundLimit))
      return try playground.run(agents: nodes)
    } catch {
      if let text = error.text { Standard.error("grapevine demo: \(text)\n") }
      return error.exitCode
    }
  }
}

/// The options of a demo.
struct DemoOptions: Sendable {
  var nodes: Int
  var messages: Int
  var rate: Double
  var size: Int
  var loss: Double
  var sendersAreAll: Bool
  var kills: Bool
  var isSealed: Bool
  var transport: String
  var timeout: Double
  var isJSON: Bool

  init(_ arguments: Arguments) {
    nodes = arguments.integer("--nodes")
    messages = arguments.integer("--messages")
    rate = arguments.real("--rate")
    size = arguments.integer("--size")
    loss = arguments.real("--loss")
    sendersAreAll = arguments.text("--senders") == "all"
    kills = arguments.has("--kill")
    isSealed = arguments.has("--sealed")
    transport = arguments.text("--transport")
    timeout = arguments.seconds("--timeout")
    isJSON = arguments.has("--json")
  }
}

/// Why a demo failed.
enum DemoFailure: Error {
  case interrupted(Int32)
  case notConnected(connected: Int, of: Int, seconds: Double)
  case agentEnded(Int, status: String)
  case agentOutput(Int, reason: String)
  case system(SystemFailure)
  case descriptors(needed: Int, limit: Int)
  case keys(SecurityError)
  case page(ControlFailure)

  static func system(call: String, error: Int32) -> DemoFailure {
    .system(SystemFailure(call: call, error: error))
  }

  var exitCode: Int32 {
    guard case .interrupted(let signal) = self else { return ExitCode.failure }
    return 128 + signal
  }

  /// The cause and the way out; nil when the user knows.
  var text: String? {
    switch self {
    case .interrupted: nil
    case .notConnected(let connected, let nodes, let seconds):
      "only \(connected) of \(nodes) agents were connected after \(Fixed.short(seconds)) s; "
        + "allow more with --timeout, or start fewer with --nodes"
    case .keys(let error): "\(error)"
    case .page(let error): "\(error)"
    case .agentEnded(let index, let status): "agent \(index) exited early: \(status)"
    case .agentOutput(let index, let reason): "agent \(index) printed invalid output: \(reason)"
    case .system(let failure): failure.description
    case .descriptors(let needed, let limit):
      "\(needed) open files are needed and \(limit) are allowed: raise the limit with ulimit -n, or use fewer --nodes"
    }
  }
}
