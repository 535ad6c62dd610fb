// The options of a node.

import GrapevineCore
import GrapevineTransport

extension GossipNode {
  /// The settings of a node: its address, seeds, storage and encryption.
  ///
  /// The defaults create a node on a free UDP port of loopback that stores nothing on disk. A cluster across
  /// machines needs a key. A production service usually sets ``bind``, ``contacts``, ``layer`` and ``dataDirectory``. Protocol limits and
  /// timeouts are in ``core``.
  public struct Configuration: Sendable {
    /// The address to listen on, as `host:port` or a multiaddress. Port 0 picks a free port.
    ///
    /// For Unix sockets, use `unix:DIRECTORY`, or `unix:DIRECTORY/NUMBER` to choose the node's number
    /// yourself.
    ///
    /// An address that other machines can reach requires a key in ``layer``, or ``isInsecure``.
    ///
    /// Default: `127.0.0.1:0`, a free port on loopback. With a key or ``isInsecure``, the default is
    /// `0.0.0.0:0`, a free port on every IPv4 address.
    public var bind: String {
      get { chosenBind ?? (layer == nil && !isInsecure ? "127.0.0.1:0" : "0.0.0.0:0") }
      set { chosenBind = newValue }
    }
    /// The value of `bind` if the program has set one.
    private(set) var chosenBind: String?
    /// Whether a node without a key may listen on a network. Anyone who reaches it can then join the cluster,
    /// read all data and change it, so use it only on a network that you trust.
    ///
    /// Default: `false`, so a node without a key listens only on loopback or on Unix sockets.
    public var isInsecure: Bool {
      get { core.isInsecure }
      set { core.isInsecure = newValue }
    }
    /// The address at which other members reach this node, as `host:port` or a multiaddress.
    ///
    /// Set it if that address differs from ``bind``, for example behind NAT or in a container with a
    /// published port. Port 0 stands for the bound port.
    ///
    /// Default: the bound address. A node that is bound to all addresses advertises the address that its
    /// seeds see.
    public var advertise: String?
    /// The directory in which the node saves the known members, so that it can rejoin after a restart without
    /// a seed.
    ///
    /// Each node needs its own directory. The node creates the directory if its parent exists. Between
    /// `leave` and the next start, the directory also contains the retained messages; see
    /// `Configuration.savesLog`. Tuples need a ``tupleStorage``: without one, `publish` throws rather than
    /// confirm a tuple that a restart would lose.
    ///
    /// Default: nil, so nothing is saved.
    public var dataDirectory: String?
    /// The store that persists tuples across restarts, such as `SQLiteTupleStorage` from `GrapevineStore`.
    ///
    /// Each node needs its own store. Default: nil, so tuples are held only in memory.
    public var tupleStorage: (any TupleStorage)?
    /// The protocol's limits and timeouts. `GrapevineCore.Configuration` documents their defaults.
    public var core: GrapevineCore.Configuration
    /// The size of the socket receive buffer to request from the operating system, in bytes.
    ///
    /// Default: 4 MiB, as much as can arrive during one iteration of the event loop.
    public var receiveBufferBytes = 4 << 20
    /// The fraction of incoming datagrams to drop, to simulate packet loss in tests; 0 to 1. Default: 0.
    public var injectedLoss = 0.0
    /// The endpoints whose datagrams are dropped, for demonstrations. Default: none, so that nothing is
    /// checked; chosen here.
    package var cut: NetworkCut?
    /// Whether the node uses UDP segmentation offload (UDP_SEGMENT), where the kernel supports it.
    ///
    /// The node then sends a batch of datagrams to one peer in one piece. Under sustained load it chooses
    /// frame sizes that suit offloading, and uses large frames between members on the same host.
    ///
    /// Default: `true`, based on measurements with `grapevine bench`.
    public var segmentOffload = true
    /// Whether floods between members of one host travel in long datagrams; benchmarks turn it off.
    package var usesLongFrames: Bool = true

    /// The network transport. If `bind` names a Unix socket, `.udp` selects Unix sockets.
    ///
    /// Default: UDP.
    public var transport = Transport.udp

    /// A layer that transforms every datagram. To encrypt traffic, use `ClusterKeys` from
    /// `GrapevineSecurity`.
    ///
    /// Datagrams still fit into `core.datagramLimit`, so a layer slightly reduces the space for messages.
    ///
    /// Default: nil, so traffic is not encrypted, and the node stays on loopback.
    public var layer: (any DatagramLayer)?

    /// Signs the membership updates that this node sends about itself, and verifies the updates of other
    /// members.
    ///
    /// Use `MemberSigner` from `GrapevineSecurity`. Configure a signer on all members or on none, because
    /// members that sign reject a member that does not.
    ///
    /// Default: nil, so the node trusts any member's updates about any member.
    public var signer: (any FactAuthority)?

    /// The seeds: addresses of members through which `join()` and `run()` join the cluster.
    ///
    /// ``GossipNode/join(_:)`` lists the address formats. Default: empty, so the node bootstraps a new
    /// cluster, or rejoins the members saved in its data directory.
    public var contacts: [String] = []

    /// An in-memory network to use instead of sockets, for tests. The node then uses only the port of `bind`.
    ///
    /// Default: nil.
    public var network: MemoryNetwork?

    /// A closure that receives the node's log entries.
    ///
    /// Default: a closure that prints warnings and errors to standard error. Set it to `{ _ in }` to print
    /// nothing.
    public var logger: Logger? = { $0.printIfWarning() }

    /// Whether `join`, reads and conditional writes wait until the node is ready.
    ///
    /// Default: `true`. An agent instead tells each client whether an answer is complete.
    package var waitsUntilReady: Bool = true

    /// The network transport of a node. Members of a cluster may use different transports, as long as any two
    /// members that connect have one in common.
    public enum Transport: Sendable, Equatable {
      /// UDP only.
      case udp
      /// TCP only, for networks that block UDP.
      case tcp
      /// UDP, with a fallback to TCP on the same port for members that UDP cannot reach.
      case udpOrTCP
      /// Unix sockets in the directory that `bind` names. Use it for nodes on one host that share the
      /// directory, such as containers. It needs no network.
      case unix
    }

    /// Creates a configuration.
    public init(bind: String? = nil, core: GrapevineCore.Configuration = .init()) {
      chosenBind = bind
      self.core = core
    }

    /// Creates a configuration for a member with a name and tags.
    ///
    /// - Parameters:
    ///   - bind: The address to listen on; see `bind`.
    ///   - name: The member's name, up to `Member.nameLimit` bytes. It must be unique among living members.
    ///   - tags: Metadata that all members can read, up to `Member.tagLimit` bytes in total.
    public init(bind: String? = nil, name: String, tags: [String: String] = [:]) {
      self.init(bind: bind)
      core.membership?.name = name
      core.membership?.tags = tags
    }

    /// Creates a configuration with the settings that a service usually needs.
    ///
    /// - Parameters:
    ///   - bind: The address to listen on; see `bind`.
    ///   - advertise: The address at which other members reach the node, if it differs from `bind`.
    ///   - name: The member's name, up to `Member.nameLimit` bytes. It must be unique among living members.
    ///   - tags: Metadata that all members can read, up to `Member.tagLimit` bytes in total.
    ///   - clusterName: The name of the cluster. Members with different cluster names ignore each other.
    ///   - keys: `ClusterKeys` from `GrapevineSecurity`, to encrypt all traffic. Sets `layer`.
    ///   - dataDirectory: The directory in which the node saves the known members, and records which messages
    ///     it has handled.
    ///   - tupleStorage: The store that persists tuples, such as `SQLiteTupleStorage` from `GrapevineStore`.
    ///   - contacts: The seeds through which `join()` and `run()` join the cluster.
    ///   - joinTimeout: How long to try to join; `.seconds(Int64.max)` retries forever.
    ///   - network: An in-memory network to use instead of sockets.
    ///   - core: The protocol's limits and timeouts. The other arguments override the matching values in it.
    ///   - logger: A closure that receives the node's log entries. By default, warnings go to standard error.
    @_disfavoredOverload
    public init(
      bind: String? = nil, advertise: String? = nil, name: String? = nil,
      tags: [String: String]? = nil,
      clusterName: String? = nil, keys: (any DatagramLayer)? = nil, dataDirectory: String? = nil,
      tupleStorage: (any TupleStorage)? = nil, contacts: [String] = [], joinTimeout: Duration? = nil,
      network: MemoryNetwork? = nil, core: GrapevineCore.Configuration = .init(), logger: Logger? = nil
    ) {
      self.init(bind: bind, core: core)
      if let name { self.core.membership?.name = name }
      if let tags { self.core.membership?.tags = tags }
      if let clusterName { self.core.clusterName = clusterName }
      if let joinTimeout { self.core.joinTimeout = joinTimeout }
      (self.advertise, layer, self.dataDirectory) = (advertise, keys, dataDirectory)
      (self.tupleStorage, self.contacts, self.network) = (tupleStorage, contacts, network)
      if let logger { self.logger = logger }
    }
  }
}
