// The options of the agent that belong to one other system. Those of SCAMP also apply to `--overlay scamp`.

import ClojureGossip
import GrapevineConsole
import GrapevineCore
import Pittacus

/// The values of those options.
struct DialectTuning: Sendable {
  var pittacus = PittacusConfiguration()
  var clojure = ClojureGossipConfiguration()

  /// The longest datagram that a transport receives (`TransportLimits.datagramBytes`).
  static let datagramLimit = 2_048

  /// The options, each with the name of its system.
  static let options: [(dialect: String, option: Option)] = [
    option(
      "gossip-python", "--length-prefix", "", .flag,
      "prefix each message with its length in four digits, and strip the prefix on receipt. Use it "
        + "if the original peers' programs expect the prefix, as in the README of gossip_python"),
    option(
      "pittacus", "--message-max-size", "BYTES", messageSize,
      "the MESSAGE_MAX_SIZE that the cluster was built with. A line is limited to 26 bytes less. "
        + "Longer messages from other peers are received regardless"),
    option(
      "clojure-gossip", "--copies", "N", .integer(0...64, default: ClojureGossipConfiguration().copies),
      "SCAMP's design parameter c, the extra copies of a subscription; views have about (c+1) ln n members",
      defaultText: "\(ClojureGossipConfiguration().copies), or \(ScampRules().copies) with --overlay scamp"),
    option(
      "clojure-gossip", "--lease", "TIME", .time(10...65_535, default: 60),
      "Grapevine nodes drop this node from their views after this time, unless it renews its subscription",
      defaultText: "none"),
    option(
      "clojure-gossip", "--indirection", "STEPS", .integer(0...64, default: 0),
      "the number of hops that a subscription travels among Grapevine nodes before one of them acts as its seed",
      defaultText: "0, or \(ScampRules().walkLength) with --overlay scamp"),
    option(
      "clojure-gossip", "--heartbeat", "TIME", .time(0.1...86_400, default: 300),
      "the interval between heartbeats to original peers. Keep it below four times the interval of their schedule-heartbeat-dec"
    ),
  ]

  /// The options that `--overlay scamp` accepts too.
  static let scampOptions: Set<String> = ["--copies", "--lease", "--indirection"]

  /// Returns the rules of `--overlay scamp`, whose defaults differ from those of the dialect.
  static func scampRules(_ arguments: Arguments) throws(UsageError) -> ScampRules {
    var rules = ScampRules()
    if arguments.has("--copies") { rules.copies = arguments.integer("--copies") }
    if arguments.has("--lease") { rules.lease = arguments.time("--lease") }
    if arguments.has("--indirection") { rules.walkLength = arguments.integer("--indirection") }
    guard rules.copies <= ScampRules.copiesLimit else {
      throw AgentCommand.table.failure(
        "--copies is \(rules.copies); with --overlay scamp it must be from 0 to \(ScampRules.copiesLimit)")
    }
    return rules
  }

  /// The values of `--message-max-size`.
  static let messageSize = Option.Value.integer(64...datagramLimit, default: PittacusWire.datagramLimit)

  private static func option(
    _ dialect: String, _ name: String, _ placeholder: String, _ value: Option.Value, _ help: String,
    defaultText: String? = nil
  ) -> (String, Option) {
    let help = "With --dialect \(dialect)\(scampOptions.contains(name) ? " or --overlay scamp" : ""): \(help)"
    return (
      dialect,
      Option(name: name, placeholder: placeholder, value: value, help: help, defaultText: defaultText)
    )
  }

  /// Creates the defaults.
  init() { pittacus.receiveLimit = Self.datagramLimit }

  /// Reads the options of the agent.
  init(_ arguments: Arguments) {
    self.init()
    pittacus.datagramLimit = arguments.integer("--message-max-size")
    clojure.copies = arguments.integer("--copies")
    clojure.walkLength = arguments.integer("--indirection")
    if arguments.has("--lease") { clojure.lease = arguments.time("--lease") }
    if let interval = arguments.time("--heartbeat") { clojure.heartbeatInterval = interval }
  }
}
