// `grapevine bridge`: its options, and the thread that waits for signals.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport
import Pittacus

/// Carries messages between clusters of different systems.
package enum BridgeCommand {
  package static let table = CommandLineTable(
    name: "bridge",
    summary: """
      Joins clusters of two or more gossip systems, and forwards each message to the other clusters once.
      """,
    options: dialectOptions + [
      Option(
        name: "--pittacus-message-max-size", placeholder: "BYTES", value: DialectTuning.messageSize,
        help: "The MESSAGE_MAX_SIZE that the pittacus cluster was built with"),
      Option(
        name: "--join", placeholder: "ADDR", value: .list,
        help: "A seed of the Grapevine cluster: HOST:PORT or a multiaddress. Repeatable"),
      Option(
        name: "--bind", placeholder: "HOST:PORT", value: .text(default: "0.0.0.0:0"),
        help: "The UDP address to bind in the Grapevine cluster. Without --join, bootstraps a new cluster",
        defaultText: "127.0.0.1:0, or 0.0.0.0:0 with --keys or --insecure"),
      Option(
        name: "--cluster", placeholder: "NAME", value: .text(default: ""),
        help: "The name of the Grapevine cluster", defaultText: "none"),
      Option(
        name: "--keys", placeholder: "FILE", value: .text(default: ""),
        help: "The key file of the Grapevine cluster, which is read at startup",
        defaultText: "no encryption"),
      .insecure,
      Option(
        name: "--settle", placeholder: "TIME", value: .time(0...3_600, default: 3),
        help: "Forward nothing for this long after startup, because clusters replay earlier messages to a "
          + "new peer"),
      Option(
        name: "--join-timeout", placeholder: "TIME", value: .time(0.1...3_600, default: 15, isEndless: true),
        help: "Fail if no peer of a cluster responds within this time. 'forever' keeps trying"),
      Option(name: "--json", value: .flag, help: "Print one JSON object per line"),
    ],
    notes: """
      In text mode, each forwarded message goes to standard output as "FROM -> TO", its originator and its
      text. Everything else goes to standard error. With --json, everything goes to standard output as
      {"event": ...}. The events are connected (for each side), carries (the settling time is over),
      carried (a message was forwarded), refused (with the reason), duty (whether this bridge is active or
      on standby for a cluster) and, at exit, traffic (for each side).

      If a message is too long for one system, or is binary where only text is supported, the bridge
      reports it as refused and still forwards it to the other clusters. From a Grapevine cluster, only
      plain messages of the reliable level are forwarded.

      Bridges can connect clusters in any topology, including rings, and each message arrives once in
      every cluster. To detect duplicates, a sender's first message is delayed by 0.3 to 0.7 s, in case
      another bridge forwards it. The same text from another sender within 5 s is treated as a duplicate.
      Redundant bridges between a Grapevine cluster and the same other cluster find each other by their
      tags, and only one of them forwards.
      """,
    exitCodes: [
      (ExitCode.success, "graceful shutdown after a signal, or because the output was closed"),
      (ExitCode.failure, "an address cannot be bound, or no seed of a cluster responded"),
      (ExitCode.usage, "invalid command line"),
      (ExitCode.interrupted, "interrupted by a second signal"),
    ],
    example: """
      grapevine bridge --gossip-python 127.0.0.1:7070 --join 127.0.0.1:7946
      grapevine bridge --gossip-python 127.0.0.1:7070 --clojure-gossip 127.0.0.1:5000
      """)

  private static let dialectOptions = AgentDialect.all.flatMap { dialect in
    [
      Option(
        name: "--\(dialect.name)", placeholder: "ADDR", value: .list,
        help: "A peer of the \(dialect.name) cluster. Repeatable"),
      Option(
        name: "--\(dialect.name)-bind", placeholder: "HOST:PORT", value: .text(default: ""),
        help:
          "The address to bind in that cluster: a specific one that its peers can reach. Without a peer, "
          + "bootstraps a new cluster",
        defaultText: "127.0.0.1:0, when its peers are on this machine"),
    ]
      + (dialect.hasLengthPrefix
        ? [
          Option(
            name: "--\(dialect.name)-length-prefix", value: .flag,
            help: "Messages in that cluster begin with their length, as with the agent's --length-prefix")
        ] : [])
  }

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    Standard.allowClosedOutput()
    let options = try BridgeOptions(arguments)
    Signals.block()
    let console: DialectConsole
    do {
      console = DialectConsole(try EventLoop(name: "console"))
    } catch {
      Standard.error("grapevine bridge: \(error)\n")
      return ExitCode.failure
    }
    let runner = BridgeRunner(options, console: console)
    Task(executorPreference: console.loop) { await runner.run() }
    _ = Signals.wait()
    Task(executorPreference: console.loop) { await runner.end(ExitCode.success) }
    let limit = Configuration().leaveTimeout * 2 + .seconds(3)
    _exit(Signals.waitForSecond(limit: limit) == nil ? ExitCode.success : ExitCode.interrupted)
  }
}

/// The clusters that a bridge connects, as its options name them.
struct BridgeOptions: Sendable {
  /// The other systems, each with the address to bind and the peers to join.
  var dialects: [(dialect: AgentDialect, options: DialectOptions)] = []
  /// The cluster of ours; nil when none is bridged.
  var native: GossipNode.Configuration?
  /// The file of its keys; nil when nothing is sealed.
  var keyFile: String?
  var contacts: [String]
  var settling: Duration
  var isJSON: Bool

  init(_ arguments: Arguments) throws(UsageError) {
    isJSON = arguments.has("--json")
    contacts = arguments.list("--join")
    settling = .milliseconds(Int(arguments.seconds("--settle") * 1_000))
    let joinTimeout = arguments.time("--join-timeout")
    for dialect in AgentDialect.all {
      let name = "--\(dialect.name)"
      guard arguments.has(name) || arguments.has("\(name)-bind") else { continue }
      var options = DialectOptions(
        dialect: dialect.name, bind: arguments.text("\(name)-bind"), contacts: arguments.list(name),
        exitsAtEnd: false,
        isJSON: isJSON)
      options.joinTimeout = joinTimeout
      options.hasLengthPrefix = arguments.has("\(name)-length-prefix")
      options.tuning.pittacus.datagramLimit = arguments.integer("--pittacus-message-max-size")
      for contact in options.contacts { try Self.check(name, contact) }
      if options.bind.isEmpty { options.bind = try Self.usualBind(name, options.contacts) }
      try Self.check("\(name)-bind", options.bind)
      dialects.append((dialect, options))
    }
    if !contacts.isEmpty || arguments.has("--bind") {
      var core = Configuration()
      core.joinTimeout = joinTimeout ?? .seconds(Int64.max)
      core.clusterName = arguments.text("--cluster")
      core.isInsecure = arguments.isInsecure
      native = .init(bind: arguments.has("--bind") ? arguments.text("--bind") : nil, core: core)
      if arguments.has("--keys") { keyFile = arguments.text("--keys") }
      try Self.check("--bind", arguments.text("--bind"))
      for contact in contacts { try Self.check("--join", contact) }
      if !arguments.isInsecure { try checkExposure() }
    }
    guard native != nil || !arguments.has("--keys") else {
      throw BridgeCommand.table.failure(
        "--keys requires a Grapevine cluster: add --join or --bind")
    }
    guard dialects.count + (native == nil ? 0 : 1) >= 2 else {
      let names = AgentDialect.all.map { "--\($0.name)" }.joined(separator: ", ")
      throw BridgeCommand.table.failure("a bridge has two sides; specify two of \(names) and --join")
    }
  }

  /// Refuses addresses at which other machines could read and send the Grapevine cluster's messages without a key.
  private func checkExposure() throws(UsageError) {
    do {
      if keyFile == nil { try native?.checkKeyless(seeds: contacts) }
    } catch {
      throw BridgeCommand.table.failure(error.text(keyOption: "--keys"))
    }
    for (dialect, options) in dialects
    where (try? NetworkExposure.check(options.bind, as: .bind, resolvesNames: true)) == nil {
      throw BridgeCommand.table.failure(
        "--\(dialect.name)-bind \(options.bind) is reachable from other machines, and \(dialect.name) has no keys, "
          + "so anyone there could read and send the Grapevine cluster's messages. On a trusted network, add --insecure"
      )
    }
  }

  /// Returns the default bind address for peers on this machine. Remote peers need a reachable address, which
  /// only the user knows.
  private static func usualBind(_ name: String, _ contacts: [String]) throws(UsageError) -> String {
    let isLocal = contacts.allSatisfy { contact in
      guard let address = (try? Endpoint(contact))?.ipv4 else { return false }
      return address >> 24 == 127
    }
    guard isLocal else {
      throw BridgeCommand.table.failure(
        "\(name)-bind is missing: its peers must reach the bridge at one address, such as 192.0.2.7:7070")
    }
    return "127.0.0.1:0"
  }

  private static func check(_ name: String, _ text: String) throws(UsageError) {
    do throws(UsageError) {
      try AgentOptions.check(name, text)
    } catch {
      throw BridgeCommand.table.failure(
        error.message.hasPrefix(name) ? error.message : "\(name): \(error.message)")
    }
  }
}
