// Metrics from the answers of an agent.

import GrapevineCore

extension OpenMetrics {
  /// Adds the gauges in an answer to `info`.
  package mutating func addState(_ info: JSONValue) {
    addState(
      isUp: info["lifecycle"]?.text == "connected",
      isReady: info["ready"].map { _ in AgentHealth.fault(in: info) == nil },
      members: { info["counts"]?["\($0)"]?.count ?? 0 },
      number: { info[$0]?.count ?? info[$0]?.truth.map { $0 ? 1 : 0 } })
    for (path, value) in Self.numbers(of: info["waiting"] ?? .null) { addGauge(["waiting"] + path, value) }
    addFills(Self.numbers(of: info["fillPercent"] ?? .null).map { ($0.path.joined(), $0.value) })
  }

  /// Adds the numbers in an answer to `counters`.
  package mutating func addCounters(_ counters: JSONValue) {
    for (path, value) in Self.numbers(of: counters) { addCounter(path, value) }
  }

  /// Adds the histogram of the round trips sampled so far.
  package mutating func addRoundTrips(_ trips: RoundTrips) {
    var samples: [(suffix: String, value: String)] = trips.cumulative.map {
      ("_bucket{le=\"\($0.bound)\"}", "\($0.count)")
    }
    samples.append(("_bucket{le=\"+Inf\"}", "\(trips.count)"))
    samples += [("_sum", "\(trips.seconds)"), ("_count", "\(trips.count)")]
    add("round_trip_seconds", "histogram", samples)
  }

  /// Returns all numbers of an object and its nested objects, except times, with their paths and sorted by
  /// name.
  package static func numbers(of value: JSONValue) -> [(path: [String], value: UInt64)] {
    guard case .object(let fields) = value else { return [] }
    return fields.sorted { $0.key < $1.key }.flatMap { name, field -> [(path: [String], value: UInt64)] in
      if name == "at" || name == "time" { return [] }
      if let number = field.count { return [([name], number)] }
      return numbers(of: field).map { ([name] + $0.path, $0.value) }
    }
  }
}

/// A histogram of round-trip times.
package struct RoundTrips {
  /// Upper bounds in seconds. Chosen here: from processes of one machine to the other side of the earth.
  private static let bounds = [
    0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5,
  ]

  private var counts = [UInt64](repeating: 0, count: bounds.count)
  /// The latest one of each neighbour.
  private var latest: [String: UInt64] = [:]
  /// Neighbours that are remembered. Chosen here: far more than an agent has.
  private static let neighbourLimit = 1_000
  package private(set) var count: UInt64 = 0
  package private(set) var seconds = 0.0

  package init() {}

  /// The number of round trips at or below each bound.
  package var cumulative: [(bound: Double, count: UInt64)] {
    var sum: UInt64 = 0
    return zip(Self.bounds, counts).map { bound, count in
      sum += count
      return (bound, sum)
    }
  }

  /// Adds a neighbour's round trip unless it is unchanged, so that each counts once however often it is
  /// polled.
  package mutating func add(nanoseconds: UInt64, of neighbour: String) {
    guard latest[neighbour] != nanoseconds else { return }
    if latest.count >= Self.neighbourLimit { latest = [:] }
    latest[neighbour] = nanoseconds
    let time = Double(nanoseconds) / 1e9
    count += 1
    seconds += time
    if let index = Self.bounds.firstIndex(where: { time <= $0 }) { counts[index] += 1 }
  }
}
