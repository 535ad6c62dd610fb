// Docs/metrics.md and the core's table of help texts, generated from the comments of the counters.

import GrapevineCore

/// All metrics, in the sections of their page.
struct MetricsPage {
  struct Metric {
    /// The name without `grapevine_` and `_total`.
    let name: String
    let type: String
    let help: String
    /// Whether the help text comes from the comment of a property.
    var isProperty: Bool = false
    /// The name in `grapevine info --counters`.
    var counter: String?
  }

  struct Section {
    let title: String
    var introduction: String?
    var metrics: [Metric]
  }

  private(set) var sections: [Section] = []

  var metrics: [Metric] { sections.flatMap(\.metrics) }

  init() throws {
    let gauges: ([(name: String, help: String)]) -> [Metric] = { list in
      list.map { Metric(name: $0.name, type: "gauge", help: $0.help) }
    }
    sections.append(Section(title: "State", metrics: gauges(MetricHelp.state)))
    sections.append(Section(title: "Queued work", metrics: gauges(MetricHelp.waiting)))
    for property in try Self.properties(of: "Counters", in: "GrapevineCore/Effects/Counters.swift") {
      let title: String = property.mark ?? "Protocol"
      if sections.last?.title != title { sections.append(Section(title: title, metrics: [])) }
      sections[sections.count - 1].metrics.append(Self.metric(property, prefix: []))
    }
    try add("Application and data directory", nil, [], "Statistics", "Grapevine/Node/GossipNode.swift")
    let counters: [String: String] = ["messages_sent": "messagesSent", "lines_dropped": "linesDropped"]
    let agent: [Metric] = MetricHelp.agent.map { name, help in
      Metric(
        name: name, type: counters[name] == nil ? "histogram" : "counter", help: help, counter: counters[name]
      )
    }
    sections.append(Section(title: "Agent", introduction: "Only agents report these.", metrics: agent))
    try add(
      "Tuple store", "Reported by members that save tuples to disk, such as an agent with `--data`.",
      ["tupleStore"], "TupleStoreStatistics", "Grapevine/Tuples/Storage/TupleStoreError.swift")
    try add(
      "Transport", nil, ["transport"], "TransportCounters", "GrapevineTransport/DatagramTransport.swift")
    try add(
      "TCP and Unix sockets",
      "Reported by members whose [transport](networks.md#transports) uses connections.",
      ["streams"], "StreamCounters", "GrapevineTransport/Streams/StreamCounters.swift")
    try add(
      "Encryption", "Reported by members with [cluster keys](security.md).", ["sealing"], "LayerCounters",
      "GrapevineTransport/DatagramLayer.swift")
    try add(
      "Redis clients", "Reported by agents with [`--redis`](redis.md).", ["redis"], "RedisCounters",
      "GrapevineRedis/Server/RedisRules.swift")
    try addActors()
  }

  private mutating func add(
    _ title: String, _ introduction: String?, _ prefix: [String], _ type: String, _ file: String
  ) throws {
    let metrics: [Metric] = try Self.properties(of: type, in: file).map { Self.metric($0, prefix: prefix) }
    sections.append(Section(title: title, introduction: introduction, metrics: metrics))
  }

  /// Adds the metrics of an actor system, in which each `UInt64` is a counter and each other number a gauge.
  private mutating func addActors() throws {
    let file: String = "GrapevineActors/GossipActorSystem+Statistics.swift"
    let renamed: [String: String] = ["actors": "local", "oldestAlarmAge": "oldestAlarmAgeSeconds"]
    func metric(_ property: CommentedDeclaration, _ prefix: [String], _ lead: String) -> Metric {
      let name: String = Self.name(of: property)
      return Metric(
        name: Self.family(prefix + [renamed[name] ?? name]).name,
        type: property.line.contains(": UInt64") ? "counter" : "gauge",
        help: lead + property.paragraphs.joined(separator: " "), isProperty: true)
    }
    var metrics: [Metric] = try Self.properties(of: "Statistics", in: file).map { metric($0, ["actors"], "") }
    for (direction, lead) in [("outgoing", "Outgoing: "), ("incoming", "Incoming: ")] {
      metrics += try Self.properties(of: "CallCounters", in: file).map {
        metric($0, ["actors", direction], lead)
      }
    }
    sections.append(
      Section(
        title: "Actors", introduction: "Reported by a `GossipNode` with an [actor system](actors.md).",
        metrics: metrics))
  }

  /// Returns the stored numbers of a structure.
  private static func properties(of type: String, in file: String) throws -> [CommentedDeclaration] {
    let structures: [CommentedDeclaration] = CommentedDeclaration.all(
      in: try CommentedDeclaration.lines(of: "Sources/" + file),
      prefixes: ["public struct \(type):", "package struct \(type):"])
    return CommentedDeclaration.all(
      in: structures.flatMap(\.body), prefixes: ["public var ", "package var "]
    )
    .filter { $0.line.wholeMatch(of: #/\w+ var \w+(: (UInt64|Int|Duration)( = \S+)?| = 0)/#) != nil }
  }

  private static func name(of property: CommentedDeclaration) -> String {
    String(property.line.split(separator: " ")[2].prefix { $0 != ":" })
  }

  /// Returns the name and the type under which a counter is exported.
  private static func family(_ path: [String]) -> OpenMetrics.Family {
    var writer = OpenMetrics()
    writer.addCounter(path, 0)
    return writer.families[0]
  }

  private static func metric(_ property: CommentedDeclaration, prefix: [String]) -> Metric {
    let path: [String] = prefix + [name(of: property)]
    let family: OpenMetrics.Family = family(path)
    return Metric(
      name: family.name, type: family.type, help: property.paragraphs.joined(separator: " "),
      isProperty: true, counter: path.joined(separator: "."))
  }

  /// The content of MetricHelp+Generated.swift.
  var source: String {
    let lines: [String] = metrics.filter(\.isProperty).map { metric in
      "    \(metric.name) \(metric.help.filter { $0 != "`" })"
    }
    return """
      // Generated by `make reference` from the comments of the counters. Edit those comments, not this file.

      extension MetricHelp {
        /// One line for each metric: its name, a space and its help text.
        static let generated: String = \"""
      \(lines.joined(separator: "\n"))
          \"""
      }

      """
  }

  /// The content of Docs/metrics.md.
  var text: String {
    var blocks: [String] = [Self.introduction]
    for section in sections {
      let hasCounters: Bool = section.metrics.contains { $0.counter != nil }
      let header: [String] = ["name", "type", "meaning"] + (hasCounters ? ["short name"] : [])
      var rows: [[String]] = [header, header.map { _ in "---" }]
      for metric in section.metrics {
        let name: String = "`grapevine_\(metric.name)\(metric.type == "counter" ? "_total" : "")`"
        let short: String = metric.counter.map { "`\($0)`" } ?? ""
        rows.append([name, metric.type, metric.help] + (hasCounters ? [short] : []))
      }
      blocks.append("## " + section.title)
      if let introduction = section.introduction { blocks.append(introduction) }
      blocks.append(rows.map { "| \($0.joined(separator: " | ")) |" }.joined(separator: "\n"))
    }
    return blocks.joined(separator: "\n\n") + "\n"
  }

  private static let introduction: String = """
    # Metrics

    This page lists every metric that a member reports. To read the metrics of an agent, run `grapevine info --prometheus`
    or scrape `/metrics`. In Swift, read `GossipNode.metrics`. [Monitoring](monitoring.md) covers Prometheus, alerts and the
    dashboard, and the [glossary](glossary.md) defines the terms.

    A counter starts at 0 when the process starts, and a gauge is a current value. `grapevine info --counters` and
    `GossipNode.statistics` use the short names in the last column, such as `transport.receiveDrops`.

    This page is generated from comments in the source code. Run `make reference` to regenerate it.
    """
}
