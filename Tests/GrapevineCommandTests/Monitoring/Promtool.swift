// Prometheus' own checker, and metrics that it plays back.

import Foundation
import TestSupport
import Testing

/// The program `promtool`: of the installed package, or unpacked from it by `make test-all`.
enum Promtool {
  static let path = [
    "/usr/bin/promtool", Repository.root.appending(path: ".build/prometheus/usr/bin/promtool").path,
  ].first { FileManager.default.isExecutableFile(atPath: $0) }

  /// Runs it, and expects that it finds no fault.
  static func run(_ arguments: String..., input: String = "") throws {
    let running = try RunningProgram(arguments, program: URL(filePath: try #require(path)))
    running.say(input)
    running.sayNoMore()
    let result = running.finish()
    #expect(result.code == 0, "\(result.output)\(result.error)")
  }
}

/// Metrics of agents, minute by minute, as Prometheus would keep them.
///
/// Source: prometheus.io, "Unit testing for rules": `_` is a missing sample, and `ALERTS` has the alerts.
struct RecordedMetrics {
  var job = "wine"
  private(set) var series: [String: [String]] = [:]
  private(set) var minutes = 0

  /// The names of all metrics.
  var names: Set<String> { Set(series.keys.map { String($0.prefix { $0 != "{" }) }) }

  /// The metrics of an agent, by their names with labels.
  static func samples(of control: String) throws -> [(name: String, value: String)] {
    let result = try RunningProgram(["info", "--openmetrics", "--agent", control]).finish()
    #expect(result.code == 0, "\(result.error)")
    return samples(in: result.output)
  }

  static func samples(in text: String) -> [(name: String, value: String)] {
    text.split(separator: "\n").filter { !$0.hasPrefix("#") }.compactMap { line in
      line.lastIndex(of: " ").map { (String(line[..<$0]), String(line[$0...].dropFirst())) }
    }
  }

  /// The metrics of an agent once it is ready and does not doubt itself. A moment of either must not last for minutes.
  private static func settledSamples(of control: String) throws -> [(name: String, value: String)] {
    var last: [(name: String, value: String)] = []
    _ = try blockUntil {
      last = try samples(of: control)
      let isUnready = last.contains { $0.name == "grapevine_ready" && $0.value == "0" }
      let isDoubting = last.contains { $0.name == "grapevine_local_health" && $0.value != "0" }
      return !isUnready && !isDoubting
    }
    return last
  }

  /// Reads the metrics of agents, by their control sockets, and repeats them for some minutes. An agent without a socket is
  /// down.
  mutating func record(_ agents: [String: String?], minutes count: Int) throws {
    for (instance, control) in agents {
      let samples = try control.map { try Self.settledSamples(of: $0) } ?? []
      for (name, value) in samples + [("up", control == nil ? "0" : "1")] {
        add(name, of: instance, [String](repeating: value, count: count))
      }
    }
    minutes += count
  }

  /// Adds values to a series, with gaps for the minutes that it lacks.
  private mutating func add(_ name: String, of instance: String, _ values: [String]) {
    let labels = name.hasSuffix("}") ? name.dropLast() + "," : name + "{"
    let key = labels + #"job="\#(job)",instance="\#(instance)"}"#
    let missing = max(0, minutes - series[key, default: []].count)
    series[key, default: []] += [String](repeating: "_", count: missing) + values
  }

  /// Replaces the values of a metric that agents have, or of one that `isNew`.
  mutating func replace(_ name: String, isNew: Bool = false, _ values: [Int]) {
    let keys = series.keys.filter { $0.hasPrefix(name + "{") }
    #expect(isNew || !keys.isEmpty, "no agent has \(name)")
    for key in isNew && keys.isEmpty ? [name + #"{job="\#(job)",instance="a"}"#] : keys {
      series[key] = values.map { "\($0)" }
    }
  }

  /// Creates metrics with one series for each instance. A value of `_` is a minute without a scrape.
  static func of(_ name: String, _ instances: [String: [String]]) -> RecordedMetrics {
    var metrics = RecordedMetrics()
    for (instance, values) in instances { metrics.add(name, of: instance, values) }
    metrics.minutes = instances.values.map(\.count).max() ?? 0
    return metrics
  }

  /// Expects exactly these alerts to fire at the last minute.
  func expect(_ alerts: Set<String>) throws {
    try expect(
      #"count by (alertname) (ALERTS{alertstate="firing"} > 0) > bool 0"#,
      alerts.sorted().map { (#"{alertname="\#($0)"}"#, 1) })
  }

  /// Expects the result of a query at the last minute.
  func expect(_ query: String, _ samples: [(labels: String, value: Int)]) throws {
    let directory = try TemporaryDirectory()
    var lines = [
      "rule_files: [\(Repository.root.appending(path: "Monitoring/alerts.yml").path)]", "tests:",
      "  - interval: 1m", "    input_series:",
    ]
    for (name, values) in series.sorted(by: { $0.key < $1.key }) {
      lines += ["      - series: '\(name)'", "        values: '\(values.joined(separator: " "))'"]
    }
    lines += [
      "    promql_expr_test:",
      "      - expr: '\(query)'",
      "        eval_time: \(minutes - 1)m", "        exp_samples:",
    ]
    for (labels, value) in samples {
      lines += ["          - labels: '\(labels)'", "            value: \(value)"]
    }
    let file = directory.file("test.yml")
    try (lines.joined(separator: "\n") + "\n").write(toFile: file, atomically: true, encoding: .utf8)
    try Promtool.run("test", "rules", file)
  }
}
