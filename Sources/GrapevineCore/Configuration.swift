// All limits and timeouts of a node.

/// The configuration of a node.
///
/// It bounds the size of every table, so `memoryBound` can be computed from it.
///
/// ## Topics
///
/// ### Parts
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
  /// The cluster's name. Nodes with different names ignore each other. It is not a secret.
  ///
  /// Default: empty, chosen here: one cluster needs no name.
  public var clusterName = ""

  /// A second name that the node accepts from other members, while the cluster's name changes. It sends only `clusterName`.
  ///
  /// Default: nil, chosen here: a cluster has one name.
  public var otherClusterName: String?

  /// The bytes that tuples and the large messages of others may use together, besides their own limits; at least 1 MiB.
  ///
  /// Further tuples are refused, and large messages wait. A store of tuples opens whole in any case. Ordered messages
  /// beyond the defaults of `OrderRules` may use half of what is free.
  ///
  /// Default: nil for no such limit, chosen here: a library does not know the program's other needs.
  public var memoryBudget: Int?

  /// Whether the driver has a store of tuples, with which they count twice towards `memoryBudget`.
  package var hasStore: Bool = false

  /// Whether the driver takes removed keys with `takeRemovedKeys`, or has no use for them. Otherwise they are among the changes
  /// of tuples, where every store gets them.
  package var pagesRemovedKeys: Bool = false

  /// What the driver knows about its socket.
  package var host: HostFacts = HostFacts()

  /// The maximum size of a datagram that leaves the host, in bytes; 512 to 2,048, the limit of transports.
  ///
  /// Default: 1,200, chosen here: the size that QUIC requires every path to carry (RFC 9000 §14).
  public var datagramLimit = 1_200

  /// The maximum number of messages in one datagram; 1 disables packing.
  ///
  /// Default: no limit but the datagram, chosen here: full packets cost the least.
  public var messagesPerDatagram = Int.max

  /// How the node selects its neighbours.
  ///
  /// Default: HyParView, chosen here: few links, which survive most failures (Leitão et al., DSN 2007 §5).
  public var overlay = OverlayKind.hyParView

  /// Whether the node prefers near neighbours, so that a message crosses once to each region of the cluster.
  ///
  /// The tag `region` holds a member's location; `region` sets both. Requires the list of members, HyParView
  /// or a full view, and Plumtree. Default: no, chosen here: a cluster in one place has nothing to gain.
  public var prefersNear = false

  /// How messages are disseminated.
  ///
  /// Default: Plumtree, chosen here: one copy for each member (Leitão et al., SRDS 2007 §5).
  public var broadcast = BroadcastStrategy.plumtree

  /// Rumour mongering by `.eager`: the maximum number of neighbours to which a message is pushed.
  ///
  /// Default: 8, chosen here: more than the default view. Pushing to every neighbour but the sender is
  /// HyParView's flooding (Leitão et al., DSN 2007 §4.1). Fewer make it random rumour mongering (Demers et
  /// al., PODC 1987 §1.4), in which repair serves the members that were left out.
  public var fanout = 8

  /// Rumour mongering by `.eager`: the hop limit for pushing a message; 1 to 15. Repair has no such limit.
  ///
  /// Default: 15, chosen here: the greatest number on the wire. A view of 5 reaches 10^6 members in 10 hops.
  public var rounds = 15

  /// HyParView: neighbours a node wants, the size of its active view; 1 to 56.
  ///
  /// Default: 5 = log10(n) + 1 at the 10,000 nodes of HyParView (Leitão et al., DSN 2007 §5.1).
  public var viewTarget = 5

  /// The maximum number of neighbours; at least `viewTarget`, at most 56. Two more links may stay open while they are drained, or
  /// while no other path joins their ends.
  ///
  /// Default: 5, as `viewTarget` (Leitão et al., DSN 2007 §5.1). A full view needs as many as the cluster has
  /// members.
  public var viewCapacity = 5

  /// Other members remembered, to become neighbours when one is lost: HyParView's passive view.
  ///
  /// Default: 30, as HyParView (Leitão et al., DSN 2007 §5.1).
  public var passiveCapacity = 30

  /// HyParView: hops of a newcomer's walk, ARWL; 1 to 16.
  ///
  /// Default: 6, as HyParView (Leitão et al., DSN 2007 §5.1).
  public var activeWalkLength = 6

  /// HyParView: hops before the end of a walk at which the newcomer is remembered, PRWL.
  ///
  /// Default: 3, as HyParView (Leitão et al., DSN 2007 §5.1).
  public var passiveWalkLength = 3

  /// HyParView: neighbours named in a shuffle, k_a.
  ///
  /// Default: 3, as HyParView (Leitão et al., DSN 2007 §5.1).
  public var shuffleActiveCount = 3

  /// HyParView: other known members named in a shuffle, k_p; with `shuffleActiveCount` at most 8.
  ///
  /// Default: 4, as HyParView (Leitão et al., DSN 2007 §5.1).
  public var shufflePassiveCount = 4

  /// The maximum number of streams (an origin and a delivery level) that are tracked; at least 8.
  ///
  /// Beyond that, the longest idle stream is evicted. Its floor is kept, so that its messages are not delivered again.
  /// Beyond 8,192 streams, or a quarter of a larger capacity, the table only grows for members and active senders.
  /// Default: 32,768, chosen here: two for each member that `membership.capacity` allows. Memory is allocated as streams are
  /// used: 1.4 KiB for an active one.
  public var streamCapacity = 32_768

  /// How far an origin's messages may run ahead of the oldest missing one; a power of two from 64 to 65,536.
  ///
  /// Default: 8,192, chosen here: about 450 full datagrams of small messages, more than a round trip holds.
  public var sequenceWindow = 8_192

  /// The bytes of messages that are kept for members that are away: short, long and large ones, each with 32 bytes more. At most 2^40.
  ///
  /// Within this budget, `logBytes`, `logMessages` and `TransferRules.linger` do not limit what is kept. What exceeds them is released
  /// after five minutes, and yields to all else within `memoryBudget`. Members may have different budgets. With a budget, a newcomer
  /// fetches 4 MiB of history at most, behind new messages, and does not wait for history that it skips.
  ///
  /// Default: nil, as in earlier releases: only the log and the table of transfers keep messages. Agents use 64 MiB.
  public var keptBytes: Int?

  /// Whether a node with a data directory writes the messages that it keeps there when it leaves, unencrypted and readable by the
  /// directory's owner only. The next start reads and removes them.
  ///
  /// Default: yes, chosen here: a rolling deploy would otherwise erase what an absent member needs.
  public var savesLog: Bool = true

  /// Whether ordered messages wait for the history before them. Otherwise a node with `keptBytes` skips all history that has an order.
  package var waitsForHistory: Bool = true

  /// Payload bytes of the log, which senders wait for; a power of two from 1 KiB to 2 GiB, and no less than a datagram.
  ///
  /// This node's messages that a neighbour lacks use at most a third of it, and of `logMessages`. The rest is
  /// for the messages of others. Beyond that `broadcast` throws `BroadcastError.wouldBlock`. A message of more than a
  /// sixteenth of it, or of 256 KiB, travels as a transfer.
  ///
  /// Default: 4 MiB, chosen here: 30 s of 1,000 messages of 100 bytes a second.
  public var logBytes = 4 << 20

  /// Messages in the log; a power of two from 16 to 2^24.
  ///
  /// Default: 32,768, chosen here: matches 4 MiB of 128-byte messages.
  public var logMessages = 32_768

  /// Plumtree: how long to wait on eager links for a message that only lazy neighbours announced, before one
  /// of them is grafted.
  ///
  /// Default: 150 ms, chosen here: a lost push is repaired within the tree in about 60 ms; one that was lost
  /// twice, in twice that.
  public var graftTimeout = Duration.milliseconds(150)

  /// Plumtree: hops by which a lazy neighbour's path must be shorter to replace the eager one; 1 to 15.
  ///
  /// Default: 7, as Plumtree (Leitão et al., SRDS 2007 §4).
  public var optimisationThreshold = 7

  /// The delay from a change to the digest that announces it to neighbours. Digests include Plumtree's IHAVE.
  ///
  /// Default: 40 ms, chosen here: TCP's usual delayed acknowledgement; pushes have arrived by then.
  public var digestDelay = Duration.milliseconds(40)

  /// The delay before a missing message is requested, in case it is only late.
  ///
  /// Default: 5 ms, chosen here: reordering on a path is rarely wider.
  public var reorderGrace = Duration.milliseconds(5)

  /// The timeout after which a repair request is retried at another neighbour; doubles up to one second.
  ///
  /// Default: 60 ms, chosen here: above most round trips; measured ones replace it when longer.
  public var repairTimeout = Duration.milliseconds(60)

  /// The timeout after which a gap that no neighbour can fill is reported. A neighbour that is still fetching the message is
  /// waited for up to six times as long.
  ///
  /// Default: 5 s, chosen here: enough to find another neighbour.
  public var gapPatience = Duration.seconds(5)

  /// Whether messages that were sent before this member first joined are delivered, as far as the logs of its
  /// neighbours hold them. `DeliveryTraits.history` marks them. Otherwise they are forwarded and not delivered.
  ///
  /// Default: yes, chosen here: a newcomer then has the latest messages of the others.
  public var deliversHistory = true

  /// How long a slow neighbour may stall the others.
  ///
  /// Members that forward a message wait an eighth less for each hop that it has travelled, and at least half as long.
  ///
  /// Default: 5 s, chosen here: as long as `linkTimeout`.
  public var stallLimit = Duration.seconds(5)

  /// How long senders wait for a member that stays two seconds behind their messages, or half a second with a large
  /// backlog. After that it is left behind, and reports gaps once the logs have moved on. Give all members the same value.
  ///
  /// Default: nil, as in earlier releases: they wait for as long as it makes progress.
  public var slowMemberLimit: Duration?

  /// The silence after which a neighbour may be sent a keepalive. Idle neighbours alternate in sending them.
  ///
  /// Default: 1 s, the protocol period of SWIM's implementations (Lifeguard, arXiv 1707.00788 §V).
  public var keepaliveInterval = Duration.seconds(1)

  /// The timeout from the first unanswered keepalive until the link is closed.
  ///
  /// A neighbour that answers no probe is dropped earlier, after timeouts derived from the measured round
  /// trip and loss. Default: 5 s, chosen here: five keepalives.
  public var linkTimeout = Duration.seconds(5)

  /// Time between shuffles, which mix the members' passive views: HyParView's cycle.
  ///
  /// Default: 10 s, chosen here: HyParView (Leitão et al., DSN 2007) leaves it open.
  public var shuffleInterval = Duration.seconds(10)

  /// Time between attempts to find members that were lost, or better mixed neighbours.
  ///
  /// Default: 5 s, chosen here: two halves of a cluster find each other within seconds of a healed partition.
  public var exploreInterval = Duration.seconds(5)

  /// The initial timeout for the reply to a handshake; doubles with each attempt.
  ///
  /// Default: 200 ms, chosen here: above most round trips.
  public var handshakeTimeout = Duration.milliseconds(200)

  /// Attempts of each step of a handshake.
  ///
  /// Default: 6, chosen here: at 30 % loss each way, fewer than one in fifty fail.
  public var handshakeAttempts = 6

  /// The timeout for joining while no contact answers; any length, `.seconds(Int64.max)` for ever.
  ///
  /// Default: 15 s, chosen here: two rounds of attempts at every contact.
  public var joinTimeout = Duration.seconds(15)

  /// Whether a new cluster is ready only once every contact is one of its members.
  ///
  /// Then all machines can have the same contacts, and none begins a second, empty cluster while the first one is silent. Nodes
  /// that meet a ready member, or have a store of the cluster's tuples, wait for no contact.
  ///
  /// Default: false, chosen here: programs of earlier releases start without all of their contacts.
  public var waitsForContacts: Bool = false

  /// The time after which a node begins without contacts that have neither answered nor refused its keys; nil for never. A node
  /// whose store lacks the cluster's tuples never does. It continues to ask its contacts, and `joinTimeout` does not end its wait sooner.
  package var servesAloneAfter: Duration?

  /// How long `leave` waits for neighbours to receive the messages that they lack.
  ///
  /// Unless a program sets it, it lasts six round trips at least, and begins anew whenever neighbours receive more, for up to
  /// a minute in all.
  ///
  /// Default: 2 s, chosen here: several repair round trips.
  public var leaveTimeout = Duration.seconds(2) { didSet { leaveLimit = leaveTimeout } }

  /// How long `leave` waits for messages at most, while neighbours keep receiving.
  ///
  /// Default: 60 s, chosen here: the longest message at 10 Mbit/s, and less than service managers wait.
  package private(set) var leaveLimit = Duration.seconds(60)

  /// Whether `leave` waits for `leaveLimit` while no other member has some of this node's messages, and others may be running.
  package var insistsOnHandover: Bool = false

  /// The list of members: the parameters of SWIM and Lifeguard; nil for a node that keeps no list.
  ///
  /// Default: a list, chosen here: most programs need the other members.
  public var membership: MembershipRules? = MembershipRules()

  /// The map of tuples; nil for a node that neither stores nor forwards tuples.
  ///
  /// Default: a map, chosen here: an empty one costs next to nothing.
  public var tuples: TupleRules? = TupleRules()

  /// Messages to single members, questions and receipts; nil for a node that neither sends nor answers any.
  /// They need the list of members.
  ///
  /// Default: on, chosen here: they cost nothing until they are used.
  public var direct: DirectRules? = DirectRules()

  /// Order and topics: limits for messages that wait for others, and for subscriptions.
  ///
  /// Default: `OrderRules()`, chosen here: the tables cost nothing until ordered messages arrive.
  public var order = OrderRules()

  /// Large messages; nil for a node that neither accepts nor forwards any message that exceeds a datagram.
  ///
  /// Default: up to 64 MiB, chosen here: memory is allocated as they arrive.
  public var transfers: TransferRules? = TransferRules()

  /// How many bytes a second the node may send.
  ///
  /// Default: no limit, chosen here: flow control adapts to the capacity of paths and receivers.
  public var sending = SendingRules()

  /// Network coordinates, from which round trips between members are estimated; nil for a node that keeps none. They need
  /// the list of members.
  ///
  /// Default: on, chosen here: they add a few bytes to frames that are sent anyway.
  public var coordinates: CoordinateRules? = CoordinateRules()

  /// Compression of large messages and of tuples, for neighbours that have it too: `try .zstd()` of `GrapevineCompression`.
  ///
  /// Default: none, chosen here: it costs time, and compressed lengths leak information about the content.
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

/// How a node selects its neighbours.
public enum OverlayKind: Sendable, Equatable {
  /// HyParView (Leitão, Pereira, Rodrigues, DSN 2007): a small active and a larger passive view.
  case hyParView
  /// Every member is a neighbour of every other, up to `Configuration.viewCapacity`: for clusters of up to 57.
  case full
  /// SCAMP (Ganesh, Kermarrec, Massoulié, IEEE ToC 52(2), 2003): partial views that grow with the logarithm of
  /// the cluster. `Configuration.viewCapacity` bounds the links, of arcs in both directions together; the
  /// partial view and the in-view have about (c+1) ln n arcs each.
  case scamp(ScampRules)
}

/// How messages are disseminated. On the reliable level, digests and requests repair the losses of each strategy.
public enum BroadcastStrategy: Sendable, Equatable {
  /// Plumtree (Leitão, Pereira, Rodrigues, SRDS 2007): along a tree of eager links, announced on the others.
  /// Best-effort messages, which nobody repairs, travel as with `eager`.
  case plumtree
  /// Rumour mongering at once: a member pushes each new message to up to `Configuration.fanout` neighbours, for
  /// `Configuration.rounds` hops.
  case eager
  /// Rumour mongering in cycles (Demers et al., PODC 1987): once a cycle each member contacts one neighbour,
  /// and spreads new messages until they are found to be known. Digests and requests, which would be faster,
  /// are delayed until rumours have had time to spread. Best-effort messages travel as by `eager`.
  case rumour(RumourRules)
}

// Sizes and features that follow from the options.
extension Configuration {
  /// The maximum number of links: neighbours, pending handshakes, and links between gateways.
  var linkSlots: Int { viewSlots + bridgeSlots }

  /// The maximum number of links, without those between gateways.
  var viewSlots: Int { viewCapacity + Self.handshakeSlots }

  /// The number of handshakes that can be pending while the view is full.
  static var handshakeSlots: Int { 4 }

  private var bridgeSlots: Int {
    guard usesRegions, overlay == .hyParView else { return 0 }
    return min(Regions.bridgeLimit, SlotSet.limit - viewSlots)
  }

  /// The features of the protocol that this node has beyond version 1.
  var extensions: Extensions {
    Extensions([.ages, .urgency, .lateAcknowledgements])
      .union(tellsCoordinates ? .coordinates : []).union(compression != nil ? .compression : [])
      .union(slicedLimit > 0 ? .slices : []).union(ablations.contains(.lanes) ? [] : .lanes)
  }

  /// The level of the protocol that this node states.
  var level: ProtocolLevel { ablations.isDisjoint(with: [.lanes, .levels]) ? .current : .release4 }

  /// Whether the node considers distances between members.
  var usesRegions: Bool {
    guard prefersNear, membership != nil, broadcast == .plumtree else { return false }
    return overlay == .hyParView || overlay == .full
  }

  /// The node's region, from its tag. Setting it also sets `prefersNear`.
  ///
  /// Members of one region count as near, all others as far. Set it on every member. With `auto`, members
  /// detect by round trips which others are near.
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

  /// The bytes that a node's tables use when all are full, large messages included. An idle node touches few.
  public var memoryBound: Int { Node.bytes(self) }

  /// The longest payload that one message can carry, in bytes.
  public var payloadLimit: Int { datagramLimit &- (Frame.linkHeader + GossipHeader.lengthLimit + 3) }
}
