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
    addGauge(["up"], isUp ? 1 : 0)
    if let isReady { addGauge(["ready"], isReady ? 1 : 0) }
    add("members", "gauge", MemberStatus.allCases.map { ("{status=\"\($0)\"}", "\(members($0))") })
    let others: [String] = [
      "localHealth", "neighbours", "tuples", "slowMembers", "cutOff", "keptBytes", "keptSeconds",
      "unappliedKeys", "pausedRoles", "seals", "acceptsPlain", "openToNetwork",
    ]
    for name in others {
      if let value = number(name) { addGauge([name], value) }
    }
  }

  /// Adds the gauges of the tables that refuse when they are full.
  package mutating func addFills(_ fills: [(table: String, percent: UInt64)]) {
    guard !fills.isEmpty else { return }
    add("fill_percent", "gauge", fills.map { ("{table=\"\($0.table)\"}", "\($0.percent)") })
  }

  /// Adds a gauge.
  package mutating func addGauge(_ path: [String], _ value: UInt64) {
    add(Self.name(path), "gauge", [("", "\(value)")])
  }

  /// Adds a counter. The few that hold a current amount become gauges.
  package mutating func addCounter(_ path: [String], _ value: UInt64) {
    guard !Self.gauges.contains(path.last ?? "") else { return addGauge(path, value) }
    add(Self.name(path), "counter", [("_total", "\(value)")])
  }

  /// Adds a family of any type, with its help text.
  package mutating func add(_ name: String, _ type: String, _ samples: [(suffix: String, value: String)]) {
    families.append(Family(name: name, type: type, help: MetricHelp.text(of: name), samples: samples))
  }

  private static var gauges: [String] {
    ["pending", "peersByStream", "connections", "subscriptions", "memoryBytes", "fillPercent"]
  }

  /// Returns a metric's name: `transport`, `datagramsSent` becomes `transport_datagrams_sent`.
  private static func name(_ path: [String]) -> String {
    let letters: String = path.joined(separator: "_")
    // An acronym, such as UDP, is one word.
    return zip(" " + letters, letters).map { !$0.isUppercase && $1.isUppercase ? "_\($1)" : "\($1)" }.joined()
      .lowercased()
  }
}
