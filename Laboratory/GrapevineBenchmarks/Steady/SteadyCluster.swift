// The servers of one system, with a publisher and a subscriber at each.

import GrapevinePlatform

/// Running servers, and the process of their clients.
final class SteadyCluster {
  enum Kind: String, CaseIterable { case agents, nats, natsTLS, floor }

  /// What happens to one server: it stops for 0.5 s, or is killed and restarts after 1 s.
  enum Disturbance: String, CaseIterable { case pause, kill }

  /// The cost of one delivery. Times are microseconds.
  struct Outcome {
    let time: Double
    let median: Double
    let tail: Double
    let datagrams: Double
  }

  private let launcher: SteadyLauncher
  private var servers: [Child]
  private let clients: Child

  init(_ kind: Kind, count: Int) throws {
    let launcher: SteadyLauncher = try SteadyLauncher(kind, count: count)
    self.launcher = launcher
    servers = try (0..<count).map { index in
      defer { System.sleep(nanoseconds: 50_000_000) }
      return try launcher.start(index, contacts: Array(0..<max(1, index)))
    }
    let clientKind: Kind = kind == .natsTLS ? .nats : kind
    clients = try Child(System.path(of: "out/floor/steady"), [clientKind.rawValue] + launcher.ports)
    _ = try clients.answer("ready")
  }

  deinit { clients.end(SIGKILL) }

  /// Sends messages at the random times of a seed, and waits until every subscriber has them all.
  @discardableResult
  func run(rate: Int, seconds: Int, seed: Int = 0) throws -> Outcome {
    let (time, datagrams): (Double, Double) = (FanOutSystem.cpuSeconds(of: servers), Self.datagrams)
    try clients.say("\(rate * seconds) \(seconds * 1_000) \(seed)")
    let line: String = try clients.answer("done ")
    // The last digests and acknowledgements count too.
    System.sleep(nanoseconds: 300_000_000)
    let deliveries = Double(rate * seconds * servers.count)
    return Outcome(
      time: (FanOutSystem.cpuSeconds(of: servers) - time) * 1e6 / deliveries,
      median: try Fields.needed("median", in: line) / 1e3, tail: try Fields.needed("tail", in: line) / 1e3,
      datagrams: (Self.datagrams - datagrams) / deliveries)
  }

  /// Disturbs a server while the others send for 2 s, and returns all delays between those, in microseconds.
  ///
  /// Throws if one of them misses a message.
  func delays(during disturbance: Disturbance, of index: Int, rate: Int) throws -> [Double] {
    try clients.say("\(rate * 2) 2000 \(index) \(index)")
    System.sleep(nanoseconds: 200_000_000)
    switch disturbance {
    case .pause:
      kill(servers[index].process, SIGSTOP)
      System.sleep(nanoseconds: 500_000_000)
      kill(servers[index].process, SIGCONT)
    case .kill:
      servers[index].end(SIGKILL)
      System.sleep(nanoseconds: 1_000_000_000)
      servers[index] = try launcher.start(index, contacts: servers.indices.filter { $0 != index })
    }
    return try clients.answer("delays ").split(separator: " ").compactMap { Double($0) }.map { $0 / 1e3 }
  }

  /// The datagrams that all programs of this network namespace have received: `InDatagrams` in /proc/net/snmp (proc_net(5)).
  private static var datagrams: Double {
    let line: Substring? = System.contents(of: "/proc/net/snmp")?.split(separator: "\n").last {
      $0.hasPrefix("Udp: ")
    }
    return line.flatMap { Fields.number("Udp", in: String($0)) } ?? .nan
  }
}
