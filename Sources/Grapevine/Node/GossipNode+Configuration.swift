// The options of a node.

import GrapevineCore
import GrapevineTransport

extension GossipNode {
  /// How a node is set up.
  public struct Configuration: Sendable {
    /// The address to bind to, `host:port` or a multiaddress; port 0 picks a free port. For Unix sockets
    /// `unix:DIRECTORY`, or `unix:DIRECTORY/NUMBER` for a number of one's own choice.
    ///
    /// Default: a free port on every IPv4 address, chosen here.
    public var bind: String
    /// The address others reach this node at, where it differs from the bound one: `host:port` or a multiaddress;
    /// port 0 stands for the bound port.
    ///
    /// Default: the bound address, and for a node bound to all addresses the one that its contacts see; chosen
    /// here.
    public var advertise: String?
    /// The directory in which the node keeps the members it knows, so that it finds them again after a restart
    /// without an address. It is created when only its last part is missing. Each node needs its own. From
    /// `leave` to the next start it has the log of messages too; see `Configuration.savesLog`.
    ///
    /// Default: none, so that nothing is kept; chosen here.
    public var dataDirectory: String?
    /// The storage that keeps the tuples over a restart, such as `SQLiteTupleStorage` of `GrapevineStore`. Each node
    /// needs its own.
    ///
    /// Default: none, so that they are in memory only; chosen here.
    public var tupleStorage: (any TupleStorage)?
    /// The limits and times of the protocol. Default: `GrapevineCore.Configuration()`, with its sources.
    public var core: GrapevineCore.Configuration
    /// Bytes of receive buffer to ask the system for. Default: 4 MiB, chosen here: as much as can arrive during one
    /// turn of the loop.
    public var receiveBufferBytes = 4 << 20
    /// The share of arriving datagrams to drop, for tests; 0 to 1. Default: 0, chosen here.
    public var injectedLoss = 0.0
    /// The endpoints whose datagrams are dropped, for demonstrations. Default: none, so that nothing is
    /// checked; chosen here.
    package var cut: NetworkCut?
    /// Whether a batch of datagrams to one peer is sent in one piece (UDP_SEGMENT) where the kernel supports
    /// it, and floods use frames that suit that, or long ones within one host. Default: yes, measured by `grapevine bench`.
    public var segmentOffload = true
    /// Whether floods between members of one host travel in long datagrams; benchmarks turn it off.
    package var usesLongFrames: Bool = true

    /// The transport for datagrams. When `bind` names a Unix socket, `.udp` means Unix sockets.
    ///
    /// Default: UDP, chosen here.
    public var transport = Transport.udp

    /// A layer that changes every datagram on its way. `ClusterKeys` of `GrapevineSecurity` encrypts them. Datagrams
    /// stay within `core.datagramLimit`, so messages have a little less room.
    ///
    /// Default: none, so that they travel in plain text; chosen here.
    public var layer: (any DatagramLayer)?

    /// Signs this node's statements about itself, and checks those of other members; `MemberSigner` of
    /// `GrapevineSecurity` does. Either all members of a cluster sign or none: signing members do not accept one that
    /// does not.
    ///
    /// Default: none, so that members believe all statements about themselves and others; chosen here.
    public var signer: (any FactAuthority)?

    /// The members that `join()` and `run()` contact, written as for `join`.
    ///
    /// Default: none, so that the node founds a cluster or returns to the members in its data directory; chosen here.
    public var contacts: [String] = []

    /// An in-memory network in place of sockets, for tests. Of `bind`, only the port counts there.
    ///
    /// Default: none, chosen here.
    public var network: MemoryNetwork?

    /// Receives the node's log.
    ///
    /// Default: none, so that nothing is logged; chosen here.
    public var logger: Logger?

    /// The transport of a node's datagrams. Members of one cluster may choose different ones, as long as any two that
    /// meet have one in common.
    public enum Transport: Sendable, Equatable {
      /// UDP alone.
      case udp
      /// TCP alone, for networks that block UDP.
      case tcp
      /// UDP, and TCP at the same port to and from those that UDP does not reach.
      case udpOrTCP
      /// Unix sockets in a directory, for the nodes of one host that share it, with or without a network: those of
      /// containers, for instance. `bind` names the directory.
      case unix
    }

    /// Creates a configuration.
    public init(bind: String = "0.0.0.0:0", core: GrapevineCore.Configuration = .init()) {
      self.bind = bind
      self.core = core
    }

    /// Creates a configuration of a member with a name, and with tags that all members see.
    ///
    /// - Parameters:
    ///   - bind: The address to bind to; see `bind`.
    ///   - name: Up to `Member.nameLimit` bytes; no two living members may have the same.
    ///   - tags: Up to `Member.tagLimit` bytes together.
    public init(bind: String = "0.0.0.0:0", name: String, tags: [String: String] = [:]) {
      self.init(bind: bind)
      core.membership?.name = name
      core.membership?.tags = tags
    }

    /// Creates a configuration with all that a service usually sets.
    ///
    /// - Parameters:
    ///   - bind: The address to bind to; see `bind`.
    ///   - advertise: The address at which others reach the node, where it differs from the bound one.
    ///   - name: Up to `Member.nameLimit` bytes; no two living members may have the same.
    ///   - tags: Up to `Member.tagLimit` bytes together.
    ///   - clusterName: Members with different cluster names ignore each other.
    ///   - keys: `ClusterKeys` of `GrapevineSecurity`, which encrypt all traffic. It becomes `layer`.
    ///   - dataDirectory: The directory for the known members and the handled messages.
    ///   - tupleStorage: The store for tuples, such as `SQLiteTupleStorage` of `GrapevineStore`.
    ///   - contacts: The members that `join()` and `run()` contact.
    ///   - joinTimeout: The time after which joining fails; `.seconds(Int64.max)` for never.
    ///   - network: An in-memory network in place of sockets.
    ///   - core: Limits and times. The other arguments replace their values in it.
    ///   - logger: Receives the node's log.
    @_disfavoredOverload
    public init(
      bind: String = "0.0.0.0:0", advertise: String? = nil, name: String? = nil,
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
      (self.tupleStorage, self.contacts, self.network, self.logger) = (
        tupleStorage, contacts, network, logger
      )
    }
  }
}
