// All commands, in the order in which the help lists them.

import GrapevineClient
import GrapevineAgent
import GrapevineConsole

/// One command of `grapevine`.
struct Command: Sendable {
  let name: String
  /// Its purpose, in a line.
  let summary: String
  /// Its options; those of each verb where it has verbs; none for a program of the laboratory or a dialect, which knows
  /// them itself.
  let tables: [CommandLineTable]
  let run: @Sendable (_ arguments: [String]) throws(UsageError) -> Int32

  init(
    _ name: String, _ summary: String, _ tables: [CommandLineTable],
    _ run: @escaping @Sendable (_ arguments: [String]) throws(UsageError) -> Int32
  ) {
    (self.name, self.summary, self.tables, self.run) = (name, summary, tables, run)
  }

  /// Creates a command that executes the program `grapevine-NAME`, so that agents do not load its libraries.
  init(separate name: String, _ summary: String, remedy: String) {
    self.init(name, summary, []) { SiblingProgram(command: name, remedy: remedy).run($0) }
  }

  /// Returns the command with a name.
  static func named(_ name: String) throws(UsageError) -> Command {
    if let command = all.first(where: { $0.name == name }) { return command }
    let names = all.map(\.name)
    let way =
      (others[name] ?? Suggestion.word(for: name, among: names)).map { "did you mean \($0)?" }
      ?? "the commands are \(names.dropLast().joined(separator: ", ")) and \(names.last ?? "")"
    throw UsageError(command: nil, message: "unknown command \(quoted(name)); \(way)")
  }

  /// Commands that people know from other programs, and ours for the same.
  private static let others = [
    "event": "send", "query": "ask", "monitor": "listen", "force-leave": "forget",
    "reachability": "send --count 3s", "version": "--version",
  ]

  static let all = [
    Command(
      "agent", "Run a cluster member: broadcast lines from standard input, and print received messages",
      [AgentCommand.table], AgentCommand.main),
    Command("members", "List the members of the cluster", [MembersCommand.table], MembersCommand.main),
    Command(
      "rtt", "Estimate the round-trip time between two members", [RoundTripCommand.table],
      RoundTripCommand.main),
    Command("info", "Show an agent's state, neighbours and counters", [InfoCommand.table], InfoCommand.main),
    Command(
      "join", "Tell a running agent to join another member's cluster", [JoinCommand.table], JoinCommand.main),
    Command("leave", "Shut down an agent gracefully", [LeaveCommand.table], LeaveCommand.main),
    Command(
      "forget", "Remove failed or departed members from all member lists", [ForgetCommand.table],
      ForgetCommand.main),
    Command("owner", "Show which member owns a key", [OwnerCommand.table], OwnerCommand.main),
    Command("tags", "Show and change an agent's tags", [TagsCommand.table], TagsCommand.main),
    Command(
      "health", "Check whether an agent is ready, for health checks", [HealthCommand.table],
      HealthCommand.main),
    Command(
      "tuples", "Read and write the replicated key-value map",
      TuplesVerb.allCases.map(\.table), TuplesCommand.main),
    Command(
      "send", "Send a message to all members, or to one", [SendCommand.table],
      SendCommand.main),
    Command(
      "ask", "Send a request to other members, and print their replies", [AskCommand.table],
      AskCommand.main),
    Command(
      "request", "Send a request to one host of a role, and print its reply", [RequestCommand.table],
      RequestCommand.main),
    Command("serve", "Serve a role: run a command for each request", [ServeCommand.table], ServeCommand.main),
    Command(
      "listen", "Subscribe to messages: print them, or run a command for each", [ListenCommand.table],
      ListenCommand.main),
    Command(
      "keygen", "Generate an encryption key, or a member's identity",
      [KeygenCommand.table],
      KeygenCommand.main),
    Command("keys", "List and rotate encryption keys", [KeysCommand.table], KeysCommand.main),
    Command(
      "bridge", "Forward messages between clusters of different gossip systems", [BridgeCommand.table],
      BridgeCommand.main),
    Command(
      separate: "zgossip", "Run a zgossip node, which shares tuples with CZMQ nodes over ZeroMQ",
      remedy:
        "build it with 'swift build -c release --product grapevine-zgossip', or install it with 'make install'"
    ),
    Command("top", "Show a live view of the cluster in the terminal", [TopCommand.table], TopCommand.main),
    Command(
      "web", "Serve a web page of the cluster, and Prometheus metrics", [.web], { WebCommand.program.run($0) }
    ),
    Command(
      "demo", "Start a local cluster, broadcast messages, and report delivery and latency",
      [DemoCommand.table], DemoCommand.main),
    Command(
      separate: "simulate", "Simulate a cluster in virtual time, with packet loss, partitions and crashes",
      remedy:
        "build it with 'swift build -c release --product grapevine-simulate', or install it with 'make install' or as the package grapevine-simulate"
    ),
    Command(
      separate: "bench", "Benchmark Grapevine on this machine",
      remedy: "on Linux, run 'make bench' or 'make install PARTS=grapevine-bench'; other systems have none"),
    Command("help", "Print this help, or the help of a command", [HelpCommand.table], HelpCommand.main),
  ]
}
