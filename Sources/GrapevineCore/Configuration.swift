// All limits and timeouts of a node.

/// The protocol settings of a node: limits, timeouts and algorithms.
///
/// The defaults suit most clusters. With a `GossipNode`, you change these settings through the `core`
/// property of its configuration. The settings limit the size of every table, and `memoryBound` computes the
/// resulting memory limit.
///
/// ## Topics
///
/// ### Settings by feature
///
/// - ``MembershipRules``
/// - ``TupleRules``
/// - ``DirectRules``
/// - ``OrderRules``
/// - ``TransferRules``
/// - ``FrameCompression``
///
/// ### Neighbours and broadcasts
///
/// - ``OverlayKind``
/// - ``ScampRules``
/// - ``BroadcastStrategy``
/// - ``RumourRules``
///
/// ### Errors
///
/// - ``ConfigurationError``
public struct Configuration: Sendable, Equatable {
  /// The name of the cluster. Nodes with different cluster names ignore each other.
  ///
  /// Set it to keep clusters on the same network apart, such as staging and production. The name is not a
  /// secret. Default: empty.
  public var clusterName = ""

  /// A second cluster name that the node accepts from other members, for renaming a running cluster.
  ///
  /// The node always sends `clusterName`. Default: nil.
  public var otherClusterName: String?

  /// A shared memory limit, in bytes, for tuples and for large messages from other members; at least 1 MiB.
  ///
  /// It applies in addition to the separate limits for tuples and large messages. When the limit is reached,
  /// new tuples are refused and large messages wait. A tuple store is always loaded in full. Ordered messages
  /// that exceed the default limits of `OrderRules` may use half of the free memory.
  ///
  /// Default: nil (no shared limit), because the library cannot know how much memory your program needs.
  public var memoryBudget: Int?

  /// Whether the driver has a store of tuples, with which they count twice towards `memoryBudget`.
  package var hasStore: Bool = false

  /// Whether the driver takes removed keys with `takeRemovedKeys`, or has no use for them. Otherwise they are among the changes
  /// of tuples, where every store gets them.
  package var pagesRemovedKeys: Bool = false

  /// What the driver knows about its socket.
  package var host: HostFacts = HostFacts()

  /// The maximum size of a datagram that leaves the host, in bytes; 512 to 2,048.
  ///
  /// Transports support at most 2,048 bytes. Default: 1,200, the size that QUIC requires every path to carry
  /// (RFC 9000 §14).
  public var datagramLimit = 1_200

  /// The maximum number of messages batched into one datagram; 1 disables batching.
  ///
  /// Default: as many as fit, because full datagrams are the most efficient.
  package var messagesPerDatagram = Int.max

  /// The algorithm that selects the node's neighbours.
  ///
  /// Default: HyParView, which needs few links and survives most failures (Leitão et al., DSN 2007 §5).
  public var overlay = OverlayKind.hyParView

  /// Whether the node prefers nearby neighbours, so that a message is sent to each region only once.
  ///
  /// Enable it for a cluster that spans regions. The tag `region` stores a member's location, and setting
  /// `region` sets both the tag and this option. The option requires `membership`, Plumtree, and either
  /// HyParView or a full view.
  ///
  /// Default: `false`, because a cluster in one location gains nothing.
  public var prefersNear = false

  /// The algorithm that spreads broadcasts through the cluster.
  ///
  /// Default: Plumtree, which sends one copy to each member (Leitão et al., SRDS 2007 §5).
  public var broadcast = BroadcastStrategy.plumtree

  /// The maximum number of neighbours to which the `.eager` strategy pushes a message.
  ///
  /// Pushing to every neighbour except the sender is HyParView's flooding (Leitão et al., DSN 2007 §4.1). A
  /// lower value results in random rumour mongering (Demers et al., PODC 1987 §1.4), and members that the
  /// push skipped fetch the message through repair.
  ///
  /// Default: 8, which exceeds the default number of neighbours.
  public var fanout = 8

  /// The maximum number of hops over which the `.eager` strategy pushes a message; 1 to 15.
  ///
  /// Repair has no hop limit. Default: 15, the highest value that the wire format allows. With 5 neighbours
  /// each, a message reaches 10^6 members in 10 hops.
  public var rounds = 15

  /// The number of neighbours that the node aims for (HyParView's active view size); 1 to 56.
  ///
  /// Default: 5, which is log10(n) + 1 for the 10,000 nodes in the HyParView paper (Leitão et al., DSN 2007
  /// §5.1). Unless the program sets this or `viewCapacity`, the members of a small cluster all link to each
  /// other instead.
  public var viewTarget: Int {
    get { chosenViewTarget ?? 5 }
    set { chosenViewTarget = newValue }
  }

  /// The maximum number of neighbours; from `viewTarget` to 56.
  ///
  /// Two extra links may stay open while they drain, or while no other path connects their ends.
  ///
  /// Default: 15, so that up to 16 members link to each other. Above 20 members, each keeps only `viewTarget`
  /// neighbours. If the program sets `viewTarget`, chooses another `broadcast` strategy or disables
  /// `membership`, the default is 5, or `viewTarget` if that is higher. With SCAMP and the full overlay it is
  /// 56, because their views grow with the cluster.
  public var viewCapacity: Int {
    get {
      if let chosenViewCapacity { return chosenViewCapacity }
      guard case .hyParView = overlay else { return 56 }
      return formsMesh ? Reach.meshMembers - 1 : max(5, viewTarget)
    }
    set { chosenViewCapacity = newValue }
  }

  /// The values that the program assigned; nil if it assigned none.
  private var chosenViewTarget: Int?
  private var chosenViewCapacity: Int?

  /// Whether the members of a small cluster link to each other, beyond `viewTarget`.
  var formsMesh: Bool {
    chosenViewTarget == nil && chosenViewCapacity == nil && overlay == .hyParView && broadcast == .plumtree
      && membership != nil
  }

  /// The number of members that the node remembers as replacements for lost neighbours (HyParView's passive
  /// view size).
  ///
  /// Default: 30, as in HyParView (Leitão et al., DSN 2007 §5.1).
  package var passiveCapacity = 30

  /// The maximum number of message streams that the node tracks; at least 8.
  ///
  /// A stream consists of the messages of one sender at one delivery level. When the table is full, the node
  /// evicts the stream that has been idle longest, but remembers its position so that its messages are not
  /// delivered again. Beyond 8,192 streams, or a quarter of a larger capacity, the table grows only for
  /// members and active senders.
  ///
  /// Default: 32,768, two for each member that `membership.capacity` allows. Memory is allocated on demand:
  /// 1.4 KiB for each active stream.
  public var streamCapacity = 32_768

  /// How many sequence numbers a sender's messages may be ahead of its oldest missing message; a power of two
  /// from 64 to 65,536.
  ///
  /// Default: 8,192, about 450 full datagrams of small messages, which is more than one round trip carries.
  public var sequenceWindow = 8_192

  /// The retention limit: how many bytes of messages the node retains so that offline members can catch up;
  /// at most 2^40.
  ///
  /// Size it for the whole cluster's traffic during an outage. For example, 64 MiB covers two minutes at 500
  /// kB a second. Messages of every size count, each with 32 bytes of overhead. Members may use different
  /// limits.
  ///
  /// Within this limit, the node retains messages beyond `logBytes`, `logMessages` and
  /// `TransferRules.linger`. These extra messages are discarded after five minutes, or earlier if anything
  /// else needs their share of `memoryBudget`.
  ///
  /// A new member fetches at most 4 MiB of history, at a lower priority than new messages, and does not wait
  /// for history that it skips.
  ///
  /// Default: nil, for which `GossipNode` and `DrivenNode` use 64 MiB. On a small device, set a lower limit.
  public var keptBytes: Int?

  /// The retention of nodes and agents that set none. Chosen here: a minute of 1 MB/s.
  package static var usualKeptBytes: Int { 64 << 20 }

  /// Whether the node saves its retained messages to its data directory when it leaves.
  ///
  /// The messages are saved unencrypted, and only the directory's owner can read them. The node loads and
  /// deletes them at its next start. Without a data directory, nothing is saved.
  ///
  /// Default: `true`, because a rolling deploy would otherwise erase messages that an offline member needs.
  public var savesLog: Bool = true

  /// Whether ordered messages wait for the history before them. Otherwise a node with `keptBytes` skips all history that has an order.
  package var waitsForHistory: Bool = true

  /// The payload capacity of the message log, in bytes; a power of two from 1 KiB to 2 GiB, and at least one
  /// datagram.
  ///
  /// The message log stores recent messages for retransmission, and applies back pressure to senders. This
  /// node's own messages that a neighbour is still missing may fill a third of `logBytes` and of
  /// `logMessages`; the rest is reserved for messages from other members. Beyond that third, `Node.broadcast`
  /// throws `BroadcastError.wouldBlock`, and `GossipNode.broadcast` waits.
  ///
  /// A message larger than a sixteenth of the log, or larger than 256 KiB, is sent as a transfer instead.
  ///
  /// Default: 4 MiB, enough for 30 s at 1,000 messages of 100 bytes a second.
  public var logBytes = 4 << 20

  /// The maximum number of messages in the message log; a power of two from 16 to 2^24.
  ///
  /// Default: 32,768, which matches 4 MiB of 128-byte messages.
  public var logMessages = 32_768

  /// How many hops shorter a lazy neighbour's path must be for Plumtree to replace the eager neighbour; 1 to
  /// 15.
  ///
  /// Default: 7, as in Plumtree (Leitão et al., SRDS 2007 §4).
  package var optimisationThreshold = 7

  /// How long the node waits after a change before it sends its neighbours a digest.
  ///
  /// A digest summarizes which messages the node has received, and serves as Plumtree's IHAVE. Default:
  /// 40 ms, like TCP's usual delayed acknowledgement. Pushed messages have arrived by then.
  package var digestDelay = Duration.milliseconds(40)

  /// How long the node waits before it requests a missing message, in case the message is only delayed.
  ///
  /// Default: 5 ms, because networks rarely reorder packets by more.
  package var reorderGrace = Duration.milliseconds(5)

  /// The timeout after which the node requests a missing message from another neighbour.
  ///
  /// The timeout doubles with each retry, up to one second. Default: 60 ms, longer than most round trips. If
  /// the measured round trip is longer, the node uses the measurement instead.
  package var repairTimeout = Duration.milliseconds(60)

  /// The timeout after which the node reports a gap for a missing message that no neighbour can supply.
  ///
  /// If a neighbour is still fetching the message, the node waits up to six times as long. Default: 5 s,
  /// enough to find another neighbour.
  public var gapPatience = Duration.seconds(5)

  /// Whether the node delivers history: messages that were sent before this member first joined.
  ///
  /// History is limited to the messages that neighbours still retain, and is marked with
  /// `DeliveryTraits.history`. If `false`, the node forwards history but does not deliver it.
  ///
  /// Default: `true`, so that a new member sees the cluster's latest messages.
  public var deliversHistory = true

  /// How long a slow neighbour may stall the other members.
  ///
  /// A member that forwards a message waits an eighth less for each hop that the message has travelled, but
  /// at least half of this time. Every wait is extended by six round trips to the neighbour.
  ///
  /// Default: 5 s, the same as `linkTimeout`.
  public var stallLimit = Duration.seconds(5)

  /// How long a slow consumer may apply back pressure before senders stop waiting for it.
  ///
  /// A member is slow while it lags by two seconds, or by half a second with a large backlog. Once senders
  /// stop waiting, the slow member reports gaps for messages that are no longer retained. Use the same value
  /// on all members.
  ///
  /// Default: nil, so senders wait for as long as the slow member makes progress.
  public var slowMemberLimit: Duration?

  /// How long a link may be idle before the node sends a keepalive. The two neighbours take turns sending
  /// them.
  ///
  /// Default: 1 s, the protocol period of SWIM implementations (Lifeguard, arXiv 1707.00788 §V).
  package var keepaliveInterval = Duration.seconds(1)

  /// How long after the first unanswered keepalive the node closes a link.
  ///
  /// A neighbour that answers no probe is dropped earlier, after timeouts derived from the measured round
  /// trip and packet loss. Default: 5 s, or five keepalives.
  public var linkTimeout = Duration.seconds(5)

  /// The interval between shuffles, in which members exchange parts of their passive views (HyParView's
  /// cycle).
  ///
  /// Default: 10 s. HyParView (Leitão et al., DSN 2007) does not specify a value.
  package var shuffleInterval = Duration.seconds(10)

  /// The interval between attempts to reach lost members, or to find a better mix of neighbours.
  ///
  /// Default: 5 s, so that the two sides of a healed partition reconnect within seconds.
  package var exploreInterval = Duration.seconds(5)

  /// The initial timeout for the reply to a handshake. It doubles with each attempt.
  ///
  /// Default: 200 ms, longer than most round trips.
  package var handshakeTimeout = Duration.milliseconds(200)

  /// The number of attempts for each step of a handshake.
  ///
  /// Default: 6. With 30 % packet loss in each direction, fewer than one in fifty fail.
  package var handshakeAttempts = 6

  /// How long the node tries to join while no seed answers.
  ///
  /// Use `.seconds(Int64.max)` to retry forever. Default: 15 s, enough for two rounds of attempts at every
  /// seed.
  public var joinTimeout = Duration.seconds(15)

  /// Whether a node without a key may listen on a network. Anyone who reaches it can then join the cluster,
  /// read all data and change it.
  ///
  /// Default: `false`, so a node without a key listens only on loopback or on Unix sockets.
  public var isInsecure: Bool = false

  /// Has no effect: a new cluster always waits for all seeds.
  @available(*, deprecated, message: "a new cluster always waits for all seeds, so remove this setting")
  public var waitsForContacts: Bool {
    get { true }
    set {}
  }

  /// How long a node that bootstraps a cluster stays unready, so that members who knew its address can bring it their tuples.
  ///
  /// Default: none, chosen here: the drivers set it if the node has a fixed address.
  package var bootstrapWait: Duration = .zero

  /// The time after which a node begins without contacts that have neither answered nor refused its keys; nil for never. A node
  /// whose store lacks the cluster's tuples never does. It continues to ask its contacts, and `joinTimeout` does not end its wait sooner.
  package var servesAloneAfter: Duration?

  /// How long `leave` waits for neighbours to receive the messages that they are missing.
  ///
  /// Default: 2 s, enough for several repair round trips. Unless you set this property, the timeout adapts:
  /// it lasts at least six round trips, and restarts whenever neighbours make progress, for up to a minute in
  /// total.
  public var leaveTimeout = Duration.seconds(2) { didSet { leaveLimit = leaveTimeout } }

  /// How long `leave` waits for messages at most, while neighbours keep receiving.
  ///
  /// Default: 60 s, chosen here: the longest message at 10 Mbit/s, and less than service managers wait.
  package private(set) var leaveLimit = Duration.seconds(60)

  /// Whether `leave` waits for `leaveLimit` while no other member has some of this node's messages, and others may be running.
  package var insistsOnHandover: Bool = false

  /// The settings for membership and failure detection (SWIM and Lifeguard); nil disables the member list.
  ///
  /// Default: enabled, because most programs need to know the other members.
  public var membership: MembershipRules? = MembershipRules()

  /// The settings for tuples, the replicated key-value map; nil if the node should neither store nor forward
  /// tuples.
  ///
  /// Default: enabled, because an empty map costs almost nothing.
  public var tuples: TupleRules? = TupleRules()

  /// The settings for direct messages, request/reply and delivery receipts; nil disables all three.
  ///
  /// These features require `membership`. Default: enabled, because they cost nothing until you use them.
  public var direct: DirectRules? = DirectRules()

  /// The limits for ordered delivery and for topic subscriptions.
  ///
  /// Default: `OrderRules()`. Its tables cost nothing until ordered messages arrive.
  public var order = OrderRules()

  /// The settings for large messages; nil if the node should neither accept nor forward messages larger than
  /// a datagram.
  ///
  /// Default: messages of up to 64 MiB. Memory is allocated as they arrive.
  public var transfers: TransferRules? = TransferRules()

  /// The bandwidth limits for outgoing traffic.
  ///
  /// Default: no limit, because flow control adapts to the capacity of the network and of receivers.
  public var sending = SendingRules()

  /// The settings for network coordinates, which estimate the latency between members; nil disables them.
  ///
  /// Coordinates require `membership`. Default: enabled, because they only add a few bytes to existing
  /// traffic.
  public var coordinates: CoordinateRules? = CoordinateRules()

  /// The compression for large messages and tuples, such as `try .zstd()` from `GrapevineCompression`.
  ///
  /// It applies only between neighbours that both enable it. Default: nil, because compression costs CPU
  /// time, and compressed sizes leak information about the content.
  public var compression: FrameCompression?

  /// Whether the node keeps coordinates.
  var tellsCoordinates: Bool { coordinates != nil && membership != nil }

  /// Rules that are disabled, to show that the simulator detects their absence.
  ///
  /// Default: none, chosen here: every rule has its reason.
  package var ablations: Ablations = []

  /// Whether the node's owner handles inquiries, which agents send each other.
  package var answersInquiries = false

  /// Bytes of each datagram reserved for the transport's layers: the path's limit less `datagramLimit`.
  ///
  /// Default: 0, chosen here: datagrams are sent unchanged.
  package private(set) var datagramOverhead = 0

  /// Reserves bytes of each datagram for the transport's layers.
  package mutating func leaveRoom(_ bytes: Int) {
    datagramLimit -= bytes
    datagramOverhead += bytes
  }

  /// Creates the default configuration.
  public init() {}
}

// Sizes and features that follow from the options.
extension Configuration {
  /// What this node states in its handshakes.
  var features: PeerFeatures {
    let extensions: Extensions = Extensions.required.union(tellsCoordinates ? .coordinates : [])
      .union(compression != nil ? .compression : []).union(slicedLimit > 0 ? .slices : [])
    return PeerFeatures(extensions: extensions, slicedLimit: slicedLimit)
  }

  /// Whether the node considers distances between members.
  var usesRegions: Bool {
    guard prefersNear, membership != nil, broadcast == .plumtree else { return false }
    return overlay == .hyParView || overlay == .full
  }

  /// The node's region, stored in its `region` tag. Setting it also sets `prefersNear`.
  ///
  /// Set it on every member. Members in the same region are treated as near each other, and members in
  /// different regions as far apart. With the value `auto`, members use measured round trips to detect which
  /// members are near.
  public var region: String? {
    get { membership?.tags["region"] }
    set {
      membership?.tags["region"] = newValue
      prefersNear = newValue != nil
    }
  }

  /// The maximum number of unacknowledged overlay messages: a subscription to every neighbour, and as many in
  /// transit.
  var errandCapacity: Int {
    if case .scamp = overlay { 2 * linkSlots } else { 0 }
  }

  /// The memory in bytes that the node's tables use when all are full, including large messages. An idle node
  /// uses only a small part.
  public var memoryBound: Int { Node.bytes(self) }

  /// The maximum payload size, in bytes, of a message that fits into one datagram.
  public var payloadLimit: Int { datagramLimit &- (Frame.linkHeader + GossipHeader.lengthLimit + 3) }
}
