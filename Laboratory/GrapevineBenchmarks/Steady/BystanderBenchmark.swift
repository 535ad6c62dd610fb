// How one server's pause or crash delays the messages between the others, beside a NATS cluster.

enum BystanderBenchmark {
  /// The delays of each server's turn.
  private typealias Turns = [[Double]]

  private static let servers: Int = 5
  private static let rate: Int = 300

  static func report(_ report: inout Report) throws {
    report.title(
      "Bystanders: each of \(servers) servers in turn pauses for 0.5 s, or is killed and restarts; "
        + "the others send \(rate) messages a second")
    let clusters: [SteadyCluster] = try [.agents, .nats].map { try SteadyCluster($0, count: servers) }
    // Links and subscriptions come first. The first messages then shape the tree.
    System.sleep(nanoseconds: 3_000_000_000)
    for cluster in clusters { try cluster.run(rate: 40, seconds: 2) }
    for disturbance in SteadyCluster.Disturbance.allCases {
      // One cluster recovers during the other's turn.
      let rounds: [[[Double]]] = try (0..<servers).map { index in
        try clusters.map { cluster in
          // This fails unless the server of the previous turn sends and receives again.
          try cluster.run(rate: rate, seconds: 1)
          return try cluster.delays(during: disturbance, of: index, rate: rate)
        }
      }
      add(
        "steady.bystanders.\(disturbance)", agents: rounds.map { $0[0] }, nats: rounds.map { $0[1] },
        to: &report)
    }
  }

  private static func add(_ id: String, agents: Turns, nats: Turns, to report: inout Report) {
    let own: Row = row(id + ".agents", agents, reach: .atMost(50_000))
    let other: Row = row(id + ".nats", nats, reach: .none)
    var ratio: Row = .ratio(
      id + ".ratio", agents.map(tail), nats.map(tail), reach: .atMost(2), note: "of the NATS cluster's")
    ratio.value = own.value / other.value
    for row in [own, other, ratio] { report.add(row) }
  }

  /// Pools all turns. Their median would hide the few servers that forward for the others.
  private static func row(_ id: String, _ turns: Turns, reach: Row.Reach) -> Row {
    var row: Row = Row(
      id, turns.map(tail), "µs", reach: reach, note: "99th percentile of the delay; range: of single turns")
    row.value = tail(of: turns.flatMap { $0 })
    return row
  }

  private static func tail(of delays: [Double]) -> Double { delays.sorted()[delays.count * 99 / 100] }
}
