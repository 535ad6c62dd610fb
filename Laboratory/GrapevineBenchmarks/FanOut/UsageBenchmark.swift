// Messages as programs send them, with topics, types, questions and steady rates, beside other systems in turn.

enum UsageBenchmark {
  /// A system, or a style of Grapevine.
  private struct Entrant: Hashable {
    let system: FanOutSystem
    var style: FanOut.Style = .bare
    var usesLongFrames: Bool = true
    /// The one length of its messages, where those of the others are mixed.
    var size: Int?

    var name: String {
      guard system == .grapevine else { return system.rawValue }
      return style.rawValue + (usesLongFrames ? "" : ".short") + (size.map { ".bytes\($0)" } ?? "")
    }
  }

  private typealias Runs = [String: [FanOutSystem.Outcome]]

  static var parts: [(name: String, run: @Sendable (inout Report) throws -> Void)] {
    [
      ("usage.mixed", mixed),
      ("usage.bytes64", { try flood(size: 64, count: 300_000, reach: 1.3, into: &$0) }),
      ("usage.bytes1024", { try flood(size: 1_024, count: 100_000, reach: 1.2, into: &$0) }),
      ("usage.steady", steady), ("usage.ask", ask),
    ]
  }

  /// Runs styles of Grapevine and the other systems that are installed in turn, five times.
  private static func measure(
    _ shape: FanOut, _ styles: [FanOut.Style], _ others: [Entrant] = [], beside systems: [FanOutSystem]
  )
    throws -> Runs
  {
    let entrants: [Entrant] =
      styles.map { Entrant(system: .grapevine, style: $0) } + others
      + systems.filter(\.isInstalled).map { Entrant(system: $0) }
    var runs: Runs = [:]
    for entrant in repeatElement(entrants, count: 5).joined() {
      var shape: FanOut = shape
      (shape.style, shape.usesLongFrames) = (entrant.style, entrant.usesLongFrames)
      if let size = entrant.size { (shape.shortest, shape.size) = (size, size) }
      runs[entrant.name, default: []].append(try entrant.system.run(shape))
    }
    return runs
  }

  /// Messages in a topic, in the frames that a network carries.
  private static let short: Entrant = Entrant(system: .grapevine, style: .topic, usesLongFrames: false)

  /// Cyclone DDS takes no part, since its program has types of fixed lengths.
  private static func mixed(into report: inout Report) throws {
    report.title("100,000 messages of 250 to 750 bytes to 8 processes; `short` has the frames of a network")
    let peers: [FanOutSystem] = [.nats, .zeromq, .zenoh]
    let shape: FanOut = FanOut(receivers: 8, size: 750, senders: 1, count: 100_000, shortest: 250)
    var equal: Entrant = short
    equal.size = 500
    let rates: [String: [Double]] = try measure(shape, [.topic], [short, equal], beside: peers)
      .mapValues { $0.map(\.deliveriesPerSecond) }
    add(rates, "usage.mixed", "deliveries/s", to: &report)
    let best: String = peers.map(\.rawValue).max { median(rates[$0]) < median(rates[$1]) } ?? ""
    compare("topic", with: best, in: rates, "usage.mixed", .atLeast(1), into: &report)
    compare(short.name, with: equal.name, in: rates, "usage.mixed", .atLeast(0.9), into: &report)
  }

  private static func flood(size: Int, count: Int, reach: Double, into report: inout Report) throws {
    report.title("\(count) messages of \(size) bytes to 8 processes, which read in Swift's pool")
    let peers: [FanOutSystem] = [.nats, .zeromq, .zenoh, .cyclone]
    let shape: FanOut = FanOut(receivers: 8, size: size, senders: 1, count: count)
    let rates: [String: [Double]] = try measure(shape, [.bare, .topic, .typed], [short], beside: peers)
      .mapValues { $0.map(\.deliveriesPerSecond) }
    let name: String = "usage.bytes\(size)"
    add(rates, name, "deliveries/s", to: &report)
    let best: String = peers.map(\.rawValue).max { median(rates[$0]) < median(rates[$1]) } ?? ""
    compare("topic", with: best, in: rates, name, .atLeast(reach), into: &report)
    compare(short.name, with: "topic", in: rates, name, size == 64 ? .none : .atMost(0.8), into: &report)
    compare("typed", with: "bare", in: rates, name, size == 64 ? .atLeast(0.33) : .none, into: &report)
  }

  private static func steady(into report: inout Report) throws {
    report.title("1,000 messages of 64 bytes a second to 8 processes; the median of their median delays")
    let shape: FanOut = FanOut(receivers: 8, size: 64, senders: 1, count: 1_500, pace: .steady)
    let runs: Runs = try measure(shape, [.topic, .inline], beside: [.nats, .zenoh, .cyclone])
    let delays: [String: [Double]] = runs.mapValues { $0.map(\.delayMicroseconds) }
    let shares: [String: [Double]] = runs.mapValues { $0.map { $0.cpuSeconds / 1.5 * 100 } }
    for (name, values, unit) in [
      ("usage.steady", delays, "µs"), ("usage.steady.cpu", shares, "% of a processor"),
    ] {
      add(values, name, unit, to: &report)
      compare("topic", with: "nats", in: values, name, .atMost(1), into: &report)
      compare("inline", with: "cyclone", in: values, name, .atMost(1.2), into: &report)
    }
  }

  private static func ask(into report: inout Report) throws {
    report.title("A question of 64 bytes and its answer, between two processes")
    let shape: FanOut = FanOut(receivers: 1, size: 64, senders: 2, count: 4_000, pace: .ask)
    let delays: [String: [Double]] = try measure(shape, [.bare, .inline], beside: [.nats, .zenoh, .cyclone])
      .mapValues { $0.map(\.delayMicroseconds) }
    add(delays, "usage.ask", "µs", to: &report)
    compare("bare", with: "zenoh", in: delays, "usage.ask", .atMost(1), into: &report)
    compare("inline", with: "cyclone", in: delays, "usage.ask", .atMost(1.1), into: &report)
  }

  private static func median(_ values: [Double]?) -> Double { values.map { Row("", $0, "").value } ?? 0 }

  private static func add(
    _ values: [String: [Double]], _ name: String, _ unit: String, to report: inout Report
  ) {
    for (entrant, values) in values.sorted(by: { $0.key < $1.key }) {
      report.add(Row("\(name).\(entrant)", values, unit))
    }
  }

  private static func compare(
    _ own: String, with other: String, in values: [String: [Double]], _ name: String, _ reach: Row.Reach,
    into report: inout Report
  ) {
    guard let ours = values[own], let theirs = values[other] else { return }
    report.add(.ratio("\(name).\(own).ratio", ours, theirs, reach: reach, note: "of \(other)"))
  }
}
