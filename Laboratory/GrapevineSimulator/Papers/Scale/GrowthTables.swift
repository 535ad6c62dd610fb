// Clusters of 100 to 10,000 members with default settings: idle traffic, broadcasts, failures and restarts.

import GrapevineCore

/// The tables of growing clusters.
enum GrowthTables {
  static let all = [
    table(id: "growth", title: "100 and 1,000 members with default settings", sizes: [100, 1_000]),
    table(id: "growth-large", title: "10,000 members with default settings, in 18 GiB", sizes: [10_000]),
  ]

  private static func table(id: String, title: String, sizes: [Int]) -> PaperTable {
    PaperTable(
      id: id, title: title, source: "no paper: the cost for one member must not grow with the cluster",
      setup: """
        Whole nodes that are linked and list each other from the start; links delay by 5 to 50 ms. After 60 s, the traffic \
        of 30 idle seconds is counted. Ten members then broadcast, a second apart. One member is killed. For 30 s, 1 % of \
        the datagrams are lost. A tenth of the members are killed and restarted at once, and one more message is sent.
        """,
      experiments: sizes.map(experiment), rows: sizes.flatMap(rows))
  }

  private static func experiment(_ size: Int) -> PaperExperiment {
    PaperExperiment(
      id: "growth-\(size)", title: "\(size) members", seeds: size > 5_000 ? 1 : 3, isHeavy: size > 5_000
    ) { seed, progress in try GrowthRun(members: size, seed: seed).measure(progress: progress) }
  }

  private static func rows(_ size: Int) -> [PaperRow] {
    let figures: [(title: String, value: String, reach: PaperReach)] = [
      ("idle datagrams per member and second", "datagrams", .atMost(2)),
      ("idle bytes per member and second", "bytes", .atMost(100)),
      ("delivered, %", "delivered", .atLeast(100)),
      ("a message reaches all, median, s", "spread", .shown),
      ("a killed member is suspected, s", "suspected", .shown),
      ("all list it as failed, s", "failed", .shown),
      ("false suspicions with 1 % loss", "suspicions", .shown),
      ("false failures", "failures", .atMost(0)),
      ("a tenth restarted: all know all, s", "restarted", .shown),
      ("processor time of the run, s", "processor", .shown),
    ]
    return figures.map {
      PaperRow("n = \(size): \($0.title)", experiment: "growth-\(size)", value: $0.value, reach: $0.reach)
    }
  }
}

/// One cluster of the table.
final class GrowthRun {
  private static let second: Nanoseconds = 1_000_000_000
  private let began = ResourceUse.processorSeconds
  private let simulation: Simulation
  private let count: Int
  private var sample = PaperSample()
  /// The deliveries that are due, those that took place, and the time of the last one of each sender.
  private var (due, delivered) = (0, 0)
  private var lastDeliveries: [MemberID: Instant] = [:]
  /// The runs that were killed, and the reports of failures of other runs.
  private var killed: Set<MemberID> = []
  private var falseFailures = 0

  init(members: Int, seed: UInt64) throws {
    var model = NetworkModel()
    (model.latency, model.jitter) = (.uniform(low: .milliseconds(5), high: .milliseconds(50)), 0.2)
    (simulation, count) = (try Simulation(seed: seed, model: model), members)
    var generator = Generator(seed: seed)
    try simulation.startAll(.regular(count: members, degree: 5, using: &generator))
    simulation.assumeMembers()
    simulation.observer = { [unowned self] observation, _ in observe(observation) }
  }

  private func observe(_ observation: Simulation.Observation) {
    switch observation {
    case .delivery(_, let origin, _, _, _) where lastDeliveries[origin] != nil:
      (delivered, lastDeliveries[origin]) = (delivered + 1, simulation.now)
    case .event(_, .member(.failed, _, let run, _)) where !killed.contains(run): falseFailures += 1
    default: break
    }
  }

  /// Runs all phases.
  func measure(progress: (Double) -> Void) -> PaperSample {
    let phases = [measureIdle, measureSpread, measureDetection, measureLoss, measureRestart]
    for (index, phase) in phases.enumerated() {
      phase()
      progress(Double(index + 1) / Double(phases.count))
    }
    sample.values["delivered"] = 100 * Double(delivered) / Double(due)
    sample.values["failures"] = Double(falseFailures)
    sample.values["processor"] = ResourceUse.processorSeconds - began
    return sample
  }

  private func run(seconds: UInt64) { simulation.run(until: simulation.now + seconds * Self.second) }

  /// Runs until a condition holds, and returns the seconds since `start`; infinity after ten minutes.
  private func seconds(since start: Instant, until condition: () -> Bool) -> Double {
    while !condition() {
      guard simulation.now < start + 600 * Self.second else { return .infinity }
      simulation.run(until: simulation.now + Self.second / 4)
    }
    return Double(simulation.now.since(start)) / 1e9
  }

  private func measureIdle() {
    run(seconds: 60)
    let before = simulation.traffic
    run(seconds: 30)
    sample.values["datagrams"] = Double(simulation.traffic.sent - before.sent) / Double(30 * count)
    sample.values["bytes"] = Double(simulation.traffic.bytesSent - before.bytesSent) / Double(30 * count)
  }

  private func measureSpread() {
    let sent = (1...10).map { sender in
      defer { run(seconds: 1) }
      return (start: simulation.now, origin: broadcast(from: sender))
    }
    run(seconds: 5)
    let times = sent.map { (lastDeliveries[$0.origin] ?? .never).since($0.start) }.sorted()
    sample.values["spread"] = Double(times[times.count / 2]) / 1e9
    lastDeliveries = [:]
  }

  private func broadcast(from sender: Int) -> MemberID {
    let origin = simulation.identity(of: sender) ?? MemberID(0)
    (due, lastDeliveries[origin]) = (due + simulation.running.count - 1, .never)
    _ = simulation.broadcast([UInt8](repeating: 1, count: 64), from: sender)
    return origin
  }

  private func kill(_ process: Int) {
    if let run = simulation.identity(of: process) { killed.insert(run) }
    simulation.crash(process)
  }

  private func measureDetection() {
    let (victim, start) = (count - 1, simulation.now)
    kill(victim)
    func status(at observer: Int) -> MemberStatus? { simulation.member(of: victim, seenBy: observer)?.status }
    sample.values["suspected"] = seconds(since: start) { status(at: 0) != .alive }
    sample.values["failed"] = seconds(since: start) { (0..<victim).allSatisfy { status(at: $0) == .failed } }
  }

  private func measureLoss() {
    let before = simulation.sum(\.suspicions)
    simulation.model.loss = 0.01
    run(seconds: 30)
    simulation.model.loss = 0
    sample.values["suspicions"] = Double(simulation.sum(\.suspicions) - before)
  }

  private func measureRestart() {
    let (victims, start) = (count - count / 10..<count, simulation.now)
    victims.forEach(kill)
    for victim in victims { simulation.restart(victim, contacts: [victim % 20, 20 + victim % 30]) }
    sample.values["restarted"] = seconds(since: start) { simulation.isMembershipComplete() }
    _ = broadcast(from: 11)
    run(seconds: 10)
  }
}
