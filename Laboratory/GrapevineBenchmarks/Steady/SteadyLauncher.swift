// The command lines of the servers of one system.

import GrapevinePlatform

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
    if kind == .natsTLS { try writeTLSConfiguration() }
  }

  /// Encrypts the routes between NATS servers. Clients stay unencrypted, like the agents' Redis clients.
  ///
  /// Both ends of a route verify the certificate: see "TLS Authentication in clusters" at docs.nats.io.
  private func writeTLSConfiguration() throws {
    let certificate: String = folder.file("certificate.pem")
    let request: String =
      "req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=steady -addext subjectAltName=IP:127.0.0.1"
    try Child(
      "/usr/bin/openssl",
      request.split(separator: " ").map(String.init) + ["-keyout", keys, "-out", certificate]
    ).wait()
    guard let file = fopen(folder.file("nats.conf"), "w") else {
      throw BenchmarkError("cannot write the configuration of NATS")
    }
    defer { fclose(file) }
    fputs(
      """
      cluster {
        tls {
          cert_file: "\(certificate)"
          key_file: "\(keys)"
          ca_file: "\(certificate)"
        }
      }

      """, file)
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
    case .nats, .natsTLS:
      let routes: String = contacts.map { "nats://" + peers[$0] }.joined(separator: ",")
      let cluster: [String] = [
        "--cluster_name", "steady", "--cluster", "nats://" + peers[index], "--routes", routes,
      ]
      let tls: [String] = kind == .natsTLS ? ["-c", folder.file("nats.conf")] : []
      return try Child(
        System.path(of: ".build/brokers/usr/sbin/nats-server"),
        ["-a", "127.0.0.1", "-p", ports[index], "-l", "/dev/null"] + cluster + tls)
    case .floor: return try Child(System.path(of: "out/floor/sidecar"), ["\(index)"] + ports)
    }
  }
}
