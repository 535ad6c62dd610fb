// The state and the counters of a member for programs that collect metrics.
//
// Sources: OpenMetrics 1.0, "Text Format"; Prometheus' "Exposition formats", text format 0.0.4. The formats
// declare counters differently: in the second, the family's name includes "_total".

/// Metrics in a text format.
package struct OpenMetrics: Sendable {
  /// How metrics are written.
  package enum Format {
    /// OpenMetrics 1.0.
    case openMetrics
    /// The text format of Prometheus.
    case prometheus

    /// Its content type in HTTP.
    package var contentType: String {
      switch self {
      case .openMetrics: "application/openmetrics-text; version=1.0.0; charset=utf-8"
      case .prometheus: "text/plain; version=0.0.4; charset=utf-8"
      }
    }
  }

  /// Samples of one name.
  package struct Family: Sendable {
    package var name: String
    package var type: String
    package var help: String
    /// Each sample's suffix, labels included, and its value.
    package var samples: [(suffix: String, value: String)]
  }

  package private(set) var families: [Family] = []
  /// The help texts of counters, by path, such as `transport.receiveDrops`.
  package var meanings: [String: String] = [:]

  package init() {}

  /// Returns the text, with the end mark by which readers detect truncation.
  package func text(_ format: Format = .openMetrics) -> String {
    var text = ""
    for family in families {
      let name = "grapevine_" + family.name
      let declared = name + (format == .prometheus && family.type == "counter" ? "_total" : "")
      text += "# TYPE \(declared) \(family.type)\n# HELP \(declared) \(family.help)\n"
      for sample in family.samples { text += "\(name)\(sample.suffix) \(sample.value)\n" }
    }
    return text + "# EOF\n"
  }

  /// Adds the gauges of a member's state.
  ///
  /// - Parameters:
  ///   - isUp: Whether it is a member of a cluster.
  ///   - isReady: Whether it has the tuples of its cluster; nil for a version that does not report it.
  ///   - members: Returns the number of members in a status.
  ///   - number: Returns a gauge by its name in `grapevine info --json`.
  package mutating func addState(
    isUp: Bool, isReady: Bool?, members: (MemberStatus) -> UInt64, number: (String) -> UInt64?
  ) {
    addGauge(["up"], isUp ? 1 : 0, help: "Whether the agent is a member of a cluster.")
    if let isReady {
      addGauge(
        ["ready"], isReady ? 1 : 0, help: "Whether the agent is a member and has the tuples of its cluster.")
    }
    add(
      "members", "gauge", "Members that the agent knows, by status.",
      MemberStatus.allCases.map { ("{status=\"\($0)\"}", "\(members($0))") })
    let others = [
      ("localHealth", "How much the agent doubts itself: 0, well, to 8."),
      ("neighbours", "Members that the agent has a link with."), ("tuples", "Tuples that the agent holds."),
      ("slowMembers", "Members that are too slow for the messages of the others."),
      ("cutOff", "Whether the agent has no neighbour, although the others have not all left in order."),
      ("keptBytes", "Bytes of messages that the agent keeps for absent members."),
      ("keptSeconds", "Seconds of absence that these messages cover."),
      ("unappliedKeys", "Keys whose last command of --on tuple: has failed."),
      ("seals", "Whether the agent seals what it sends."),
      ("acceptsPlain", "Whether the agent accepts datagrams of hosts without a key."),
    ]
    for (name, help) in others {
      if let value = number(name) { addGauge([name], value, help: help) }
    }
  }

  /// Adds the gauges of the tables that refuse when they are full.
  package mutating func addFills(_ fills: [(table: String, percent: UInt64)]) {
    guard !fills.isEmpty else { return }
    add(
      "fill_percent", "gauge", "How much of its limit a table uses that cannot make room.",
      fills.map { ("{table=\"\($0.table)\"}", "\($0.percent)") })
  }

  /// Adds a gauge.
  package mutating func addGauge(_ path: [String], _ value: UInt64, help: String? = nil) {
    add(Self.name(path), "gauge", help ?? Self.help(path), [("", "\(value)")])
  }

  /// Adds a counter. The few that hold a current amount become gauges.
  package mutating func addCounter(_ path: [String], _ value: UInt64) {
    let help = meanings[path.joined(separator: ".")] ?? Self.help(path)
    guard !Self.gauges.contains(path.last ?? "") else { return addGauge(path, value, help: help) }
    add(Self.name(path), "counter", help, [("_total", "\(value)")])
  }

  /// Adds a family of any type.
  package mutating func add(
    _ name: String, _ type: String, _ help: String, _ samples: [(suffix: String, value: String)]
  ) {
    families.append(Family(name: name, type: type, help: help, samples: samples))
  }

  private static var gauges: [String] {
    ["pending", "peersByStream", "connections", "subscriptions", "memoryBytes", "fillPercent"]
  }

  /// Returns a metric's name: `transport`, `datagramsSent` becomes `transport_datagrams_sent`.
  private static func name(_ path: [String]) -> String { words(path, separator: "_") }

  /// Returns the default help text for a path; Docs/troubleshooting.md explains the counters.
  private static func help(_ path: [String]) -> String {
    let text = path.map { words([$0], separator: " ") }.joined(separator: ": ")
    return text.prefix(1).uppercased() + text.dropFirst() + "."
  }

  private static func words(_ path: [String], separator: String) -> String {
    path.joined(separator: separator).reduce(into: "") { name, letter in
      name += letter.isUppercase ? "\(separator)\(letter.lowercased())" : "\(letter)"
    }
  }
}
