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

  /// Returns the command with a name.
  static func named(_ name: String) throws(UsageError) -> Command {
    if let command = all.first(where: { $0.name == name }) { return command }
    let names = all.map(\.name)
    let way =
      (others[name] ?? Suggestion.word(for: name, among: names)).map { "did you mean \($0)?" }
      ?? "allowed are \(names.dropLast().joined(separator: ", ")) and \(names.last ?? "")"
    throw UsageError(command: nil, message: "unknown command \(quoted(name)); \(way)")
  }

  /// Commands that people know from other programs, and ours for the same.
  private static let others = [
    "event": "send", "query": "ask", "monitor": "listen", "force-leave": "forget",
    "reachability": "send --count 3s", "version": "--version",
  ]

  static let all = [
    Command(
      "agent", "Run one member of a cluster: broadcast the lines of standard input, print deliveries",
      [AgentCommand.table], AgentCommand.main),
    Command("members", "Ask an agent who is in its cluster", [MembersCommand.table], MembersCommand.main),
    Command(
      "rtt", "Ask an agent how far two members are from each other", [RoundTripCommand.table],
      RoundTripCommand.main),
    Command("info", "Ask an agent who it is, and what it has counted", [InfoCommand.table], InfoCommand.main),
    Command("join", "Make an agent join another member", [JoinCommand.table], JoinCommand.main),
    Command("leave", "Make an agent leave its cluster and exit", [LeaveCommand.table], LeaveCommand.main),
    Command(
      "forget", "Remove members that are gone for good from all member lists", [ForgetCommand.table],
      ForgetCommand.main),
    Command("owner", "Ask an agent which member owns a key", [OwnerCommand.table], OwnerCommand.main),
    Command("tags", "Show and change an agent's tags", [TagsCommand.table], TagsCommand.main),
    Command(
      "health", "Report with the exit code whether an agent is ready", [HealthCommand.table],
      HealthCommand.main),
    Command(
      "tuples", "Read and write the key/value map that the agents of a cluster share",
      TuplesVerb.allCases.map(\.table), TuplesCommand.main),
    Command(
      "send", "Send a message to one member or to all, through an agent", [SendCommand.table],
      SendCommand.main),
    Command(
      "ask", "Ask other members through an agent, and print their answers", [AskCommand.table],
      AskCommand.main),
    Command(
      "listen", "Print the messages that an agent delivers, or run a command for each", [ListenCommand.table],
      ListenCommand.main),
    Command(
      "keygen", "Generate a key with which the agents of a cluster seal what they send",
      [KeygenCommand.table],
      KeygenCommand.main),
    Command("keys", "Show and change the keys of agents", [KeysCommand.table], KeysCommand.main),
    Command(
      "bridge", "Carry messages between clusters of different systems", [BridgeCommand.table],
      BridgeCommand.main),
    Command(
      "zgossip", "Run a node of zgossip: share tuples with CZMQ's nodes over ZeroMQ", [], ZGossipCommand.main),
    Command("top", "Show an agent's cluster in the terminal", [TopCommand.table], TopCommand.main),
    Command(
      "web", "Show an agent's cluster on a web page, and metrics to monitoring", [.web], WebCommand.main),
    Command(
      "demo", "Start a cluster of agents on this machine, broadcast, and report what arrived when",
      [DemoCommand.table], DemoCommand.main),
    Command(
      "simulate", "Run a cluster in virtual time on a network that loses, splits and crashes", [],
      SimulateCommand.main),
    Command("bench", "Measure Grapevine on this machine", [], BenchCommand.main),
    Command("help", "Print this help, or that of a command", [HelpCommand.table], HelpCommand.main),
  ]
}
