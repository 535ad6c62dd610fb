// The servers of one system, with a publisher and a subscriber at each.

import GrapevinePlatform

/// Running servers, and the process of their clients.
final class SteadyCluster {
  enum Kind: String, CaseIterable { case agents, nats, floor }

  /// The cost of one delivery. Times are microseconds.
  struct Outcome {
    let time: Double
    let median: Double
    let tail: Double
    let datagrams: Double
  }

  private let folder: TemporaryFolder
  private let servers: [Child]
  private let clients: Child

  init(_ kind: Kind, count: Int) throws {
    var free: Set<UInt16> = []
    while free.count < 2 * count { free.insert(try RedisBenchmark.freePort()) }
    let ports: [String] = free.prefix(count).map { "\($0)" }
    let peers: [String] = free.dropFirst(count).map { "127.0.0.1:\($0)" }
    folder = try TemporaryFolder()
    let (agent, keys): (String, String) = (System.executableFolder + "grapevine", folder.file("keys"))
    if kind == .agents { try Child(agent, ["keygen", keys]).wait() }
    servers = try (0..<count).map { index in
      defer { System.sleep(nanoseconds: 50_000_000) }
      switch kind {
      case .agents:
        let addresses: [String] = ["--bind", peers[index], "--redis", ports[index], "--join", peers[0]]
        return try Child(
          agent,
          ["agent", "--keys", keys, "--control", "none", "--log-level", "error", "--no-deliveries"]
            + addresses)
      case .nats:
        let routes: String = peers.prefix(max(1, index)).map { "nats://" + $0 }.joined(separator: ",")
        let cluster: [String] = [
          "--cluster_name", "steady", "--cluster", "nats://" + peers[index], "--routes", routes,
        ]
        return try Child(
          System.path(of: ".build/brokers/usr/sbin/nats-server"),
          ["-a", "127.0.0.1", "-p", ports[index], "-l", "/dev/null"] + cluster)
      case .floor: return try Child(System.path(of: "out/floor/sidecar"), ["\(index)"] + ports)
      }
    }
    clients = try Child(System.path(of: "out/floor/steady"), [kind.rawValue] + ports)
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

  /// The datagrams that all programs of this network namespace have received: `InDatagrams` in /proc/net/snmp (proc_net(5)).
  private static var datagrams: Double {
    let line: Substring? = System.contents(of: "/proc/net/snmp")?.split(separator: "\n").last {
      $0.hasPrefix("Udp: ")
    }
    return line.flatMap { Fields.number("Udp", in: String($0)) } ?? .nan
  }
}
