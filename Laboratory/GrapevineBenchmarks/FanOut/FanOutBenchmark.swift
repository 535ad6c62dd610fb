// Messages to many processes: Grapevine with default settings beside ZeroMQ, NATS and Redis, in turn.

enum FanOutBenchmark {
  private static let systems: [FanOutSystem] = [.grapevine, .zeromq, .nats, .redis]

  /// One part for each shape, such as `fanout.to8.bytes64.one`.
  static var parts: [(name: String, run: @Sendable (inout Report) throws -> Void)] {
    shapes.map { shape in (name(of: shape), { try measure(shape, into: &$0) }) }
  }

  /// About 4 million deliveries of 64 bytes, or 400 MB of longer messages. A process receives at most 50 MB: NATS drops a
  /// subscriber that is 64 MiB behind (`max_pending`).
  private static var shapes: [FanOut] {
    let short = [2, 8, 32].flatMap { receivers in
      [(64, 500_000), (1_024, 48_000)].flatMap { size, most in
        [1, receivers + 1].map { senders in
          FanOut(
            receivers: receivers, size: size, senders: senders, count: most * 8 / max(8, receivers) / senders)
        }
      }
    }
    let long = [1_500, 4_096, 16_384, 262_144].flatMap { size in
      [1, 9].map { FanOut(receivers: 8, size: size, senders: $0, count: 48_000 * 1_024 / size / $0) }
    }
    return short + long
  }

  private static func name(of shape: FanOut) -> String {
    "fanout.to\(shape.receivers).bytes\(shape.size).\(shape.senders == 1 ? "one" : "all")"
  }

  private static func measure(_ shape: FanOut, into report: inout Report) throws {
    report.title(
      "\(shape.senders) x \(shape.count) messages of \(shape.size) bytes to \(shape.receivers) processes")
    var runs: [FanOutSystem: [FanOutSystem.Outcome]] = [:]
    for _ in 0..<(shape.isHeadline ? 10 : 3) {
      for system in systems { runs[system, default: []].append(try system.run(shape)) }
    }
    for system in systems {
      add(runs[system] ?? [], "\(name(of: shape)).\(system)", size: shape.size, to: &report)
    }
    compare(runs, shape, into: &report)
  }

  private static func add(_ runs: [FanOutSystem.Outcome], _ name: String, size: Int, to report: inout Report)
  {
    let (cpu, idle) = (Row("", runs.map(\.cpuSeconds), "").value, Row("", runs.map(\.idleShare), "").value)
    let megabytes = Row("", runs.map(\.deliveriesPerSecond), "").value * Double(size) / 1e6
    let note = "\(Int(megabytes)) MB/s, \(Row.text(cpu)) s of processor time, \(Int(idle * 100)) % idle"
    report.add(Row(name, runs.map(\.deliveriesPerSecond), "deliveries/s", note: note))
  }

  private static func compare(
    _ runs: [FanOutSystem: [FanOutSystem.Outcome]], _ shape: FanOut, into report: inout Report
  ) {
    func rates(_ system: FanOutSystem) -> [Double] { runs[system, default: []].map(\.deliveriesPerSecond) }
    func times(_ system: FanOutSystem) -> [Double] { runs[system, default: []].map(\.cpuSeconds) }
    let peers = systems.dropFirst()
    let best = peers.max { Row("", rates($0), "").value < Row("", rates($1), "").value } ?? .zeromq
    let name = name(of: shape)
    report.add(
      .ratio("\(name).ofBest", rates(.grapevine), rates(best), reach: shape.reach, note: "of \(best)"))
    report.add(
      .ratio(
        "\(name).cpu", times(.grapevine), times(.zeromq), reach: shape.isHeadline ? .atMost(0.5) : .none,
        note: "of zeromq"))
  }
}

extension FanOut {
  fileprivate var isHeadline: Bool { (receivers, size, senders) == (8, 64, 1) }

  /// The least ratio to the best other system.
  fileprivate var reach: Row.Reach {
    switch (receivers, size, senders) {
    case (8, 64, 1): .atLeast(1.7)
    case (32, 64, 1), (8, 1_024, 1): .atLeast(1.3)
    case (8, 1_500..., 1): .atLeast(1)
    default: .none
    }
  }
}
