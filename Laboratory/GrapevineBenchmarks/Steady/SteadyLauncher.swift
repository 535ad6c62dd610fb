// The command lines of the servers of one system.

/// Starts servers. Each keeps its ports when it restarts.
struct SteadyLauncher {
  /// The ports for clients.
  let ports: [String]
  private let peers: [String]
  private let kind: SteadyCluster.Kind
  private let folder: TemporaryFolder
  private let keys: String
  private let agent: String = System.executableFolder + "grapevine"

  init(_ kind: SteadyCluster.Kind, count: Int) throws {
    var free: Set<UInt16> = []
    while free.count < 2 * count { free.insert(try RedisBenchmark.freePort()) }
    ports = free.prefix(count).map { "\($0)" }
    peers = free.dropFirst(count).map { "127.0.0.1:\($0)" }
    self.kind = kind
    folder = try TemporaryFolder()
    keys = folder.file("keys")
    if kind == .agents { try Child(agent, ["keygen", keys]).wait() }
  }

  /// Starts a server. An agent joins the first of the contacts, and a NATS server has routes to all of them.
  func start(_ index: Int, contacts: [Int]) throws -> Child {
    switch kind {
    case .agents:
      let addresses: [String] = [
        "--bind", peers[index], "--redis", ports[index], "--join", peers[contacts[0]],
      ]
      return try Child(
        agent,
        ["agent", "--keys", keys, "--control", "none", "--log-level", "error", "--no-deliveries"] + addresses)
    case .nats:
      let routes: String = contacts.map { "nats://" + peers[$0] }.joined(separator: ",")
      let cluster: [String] = [
        "--cluster_name", "steady", "--cluster", "nats://" + peers[index], "--routes", routes,
      ]
      return try Child(
        System.path(of: ".build/brokers/usr/sbin/nats-server"),
        ["-a", "127.0.0.1", "-p", ports[index], "-l", "/dev/null"] + cluster)
    case .floor: return try Child(System.path(of: "out/floor/sidecar"), ["\(index)"] + ports)
    }
  }
}
