// The cluster of Grapevine that a node of zgossip is a bridge to.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineSecurity
import GrapevineTransport
import ZGossipNode

/// Where the cluster is, as options say.
struct ClusterOptions: Sendable {
  var node: GossipNode.Configuration
  /// The file of the cluster's keys; nil when nothing is sealed.
  var keyFile: String?
  var contacts: [String]

  /// Reads the options; nil when there is no cluster.
  init?(_ arguments: Arguments, _ table: CommandLineTable) throws(UsageError) {
    contacts = arguments.list("--join")
    guard !contacts.isEmpty || arguments.has("--cluster-bind") else { return nil }
    var core = Configuration()
    core.clusterName = arguments.text("--cluster")
    core.isInsecure = arguments.isInsecure
    node = .init(bind: arguments.has("--cluster-bind") ? arguments.text("--cluster-bind") : nil, core: core)
    if arguments.has("--cluster-keys") { keyFile = arguments.text("--cluster-keys") }
    try Self.check(table, "--cluster-bind", node.bind)
    for contact in contacts { try Self.check(table, "--join", contact) }
    do {
      if keyFile == nil { try node.checkKeyless(seeds: contacts) }
    } catch {
      throw table.failure(error.text(keyOption: "--cluster-keys"))
    }
    guard !node.isInsecure, !arguments.has("--curve-allow"),
      let open = arguments.list("--bind").first(where: Self.isOnNetwork)
    else { return }
    throw table.failure(
      "--bind \(open) is reachable from other machines, so anyone there could read and write the Grapevine "
        + "cluster's tuples. Admit known clients with --curve-keys and --curve-allow. On a trusted network, add --insecure"
    )
  }

  /// Whether other machines may reach an endpoint of ZeroMQ.
  private static func isOnNetwork(_ endpoint: String) -> Bool {
    guard endpoint.hasPrefix("tcp://"), let colon = endpoint.lastIndex(of: ":") else { return false }
    let host: Substring = endpoint[..<colon].dropFirst("tcp://".count)
    return host != "lo" && host != "localhost" && (try? Endpoint(host + ":1"))?.isLoopback != true
  }

  private static func check(
    _ table: CommandLineTable, _ name: String, _ address: String
  ) throws(UsageError) {
    do throws(AddressError) {
      _ = try Endpoint(address)
    } catch {
      throw table.failure("\(name) is \(quoted(address)): \(error)")
    }
  }

  static let options = [
    Option(
      name: "--join", placeholder: "ADDR", value: .list,
      help:
        "A seed of a Grapevine cluster, HOST:PORT or a multiaddress. Tuples are then replicated "
        + "between that cluster and zgossip. Repeatable"),
    Option(
      name: "--cluster-bind", placeholder: "HOST:PORT", value: .text(default: "0.0.0.0:0"),
      help: "This node's UDP address in the Grapevine cluster. Without --join, bootstraps a new cluster",
      defaultText: "127.0.0.1:0, or 0.0.0.0:0 with --cluster-keys or --insecure"),
    Option(
      name: "--cluster", placeholder: "NAME", value: .text(default: ""),
      help: "The name of the Grapevine cluster, which must be the same on all members"),
    Option(
      name: "--cluster-keys", placeholder: "FILE", value: .text(default: ""),
      help: "The key file of the Grapevine cluster, which is read at startup",
      defaultText: "no encryption"),
    .insecure,
  ]
}

/// A member of that cluster, and the bridge to it.
struct ClusterSide: Sendable {
  let node: GossipNode
  let bridge: TupleBridge
  private let task: Task<Void, Never>

  /// Joins the cluster and begins to carry tuples.
  init(
    _ options: ClusterOptions, _ zgossip: ZGossipNode,
    onEvent: @escaping @Sendable (TupleBridge.Event) -> Void
  ) async throws {
    var configuration = options.node
    configuration.layer = try options.keyFile.map { try ClusterKeys(file: $0) }
    node = try await GossipNode(configuration)
    do {
      try await node.join(options.contacts)
    } catch {
      await node.leave()
      throw error
    }
    let bridge = TupleBridge(node, zgossip, onEvent: onEvent)
    self.bridge = bridge
    task = Task { await bridge.run() }
  }

  /// Leaves the cluster.
  func leave() async {
    await node.leave()
    await task.value
  }
}
