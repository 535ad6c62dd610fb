// Agents with a key at the rates that people send, beside NATS clusters with and without TLS, and bare sidecars.

enum SteadyBenchmark {
  private typealias Runs = [SteadyCluster.Outcome]

  static let parts: [(name: String, run: @Sendable (inout Report) throws -> Void)] = [
    ("steady.3", { try report(&$0, servers: 3) }), ("steady.5", { try report(&$0, servers: 5) }),
    ("steady.10", { try report(&$0, servers: 10) }), ("steady.bystanders", BystanderBenchmark.report),
  ]

  private static func report(_ report: inout Report, servers: Int) throws {
    report.title(
      "Steady rates: \(servers) servers, each with a publisher and a subscriber; for one delivery of 400 bytes"
    )
    let clusters: [SteadyCluster] = try SteadyCluster.Kind.allCases.map {
      try SteadyCluster($0, count: servers)
    }
    // Links and subscriptions come first. The first messages then shape the tree, and fill the buffer of late listeners.
    System.sleep(nanoseconds: 3_000_000_000)
    for cluster in clusters {
      try cluster.run(rate: 40, seconds: 2)
      try cluster.run(rate: 1_000, seconds: 3)
    }
    for (rate, seconds) in [(10, 4), (300, 2), (3_000, 1)] {
      let rounds: [Runs] = try (1...5).map { seed in
        try clusters.map { try $0.run(rate: rate, seconds: seconds, seed: seed) }
      }
      let (id, isBounded): (String, Bool) = ("steady.\(servers).\(rate)", servers == 10 && rate == 300)
      add(
        id + ".time", rounds.map { $0.map(\.time) }, isBounded ? .atMost(0.85) : .none,
        "processor time of all servers", to: &report)
      add(
        id + ".median", rounds.map { $0.map(\.median) }, isBounded ? .atMost(1.05) : .none, "delay",
        to: &report)
      add(id + ".tail", rounds.map { $0.map(\.tail) }, .none, "99th percentile of the delay", to: &report)
      report.add(
        Row(
          id + ".datagrams", rounds.map { $0[0].datagrams }, "datagrams",
          note: "the floor sends \(Row.text(1 - 1 / Double(servers)))"))
    }
  }

  /// Adds a figure of each system, and the agents' ratios to NATS.
  private static func add(
    _ id: String, _ rounds: [[Double]], _ reach: Row.Reach, _ note: String, to report: inout Report
  ) {
    for (index, kind) in SteadyCluster.Kind.allCases.enumerated() {
      report.add(Row("\(id).\(kind)", rounds.map { $0[index] }, "µs", note: note))
    }
    report.add(
      .ratio(
        id + ".ratio", rounds.map { $0[0] }, rounds.map { $0[1] }, reach: reach, note: "of the NATS cluster's"
      ))
    report.add(
      .ratio(id + ".ratioTLS", rounds.map { $0[0] }, rounds.map { $0[2] }, note: "of NATS's with TLS"))
  }
}
