// The limits and timeouts of membership.

/// The parameters of SWIM (Das, Gupta, Motivala, DSN 2002), of Lifeguard (Dadgar, Phillips, Currey, arXiv
/// 1707.00788) and of Grapevine's additions.
public struct MembershipRules: Sendable, Equatable {
  /// The node's name, up to `Member.nameLimit` bytes; empty for none, so that its address identifies it. It
  /// must be unique among living members.
  ///
  /// Default: none, chosen here: an address is a name that needs no choice.
  public var name = ""

  /// Tags of this node, which all members see; up to `Member.tagLimit` bytes. `Node.setTags` changes them later.
  ///
  /// Default: none, chosen here.
  public var tags: [String: String] = [:]

  /// The maximum number of members remembered, including those that failed or left; 4 to 2^20.
  ///
  /// When the table is full, the member that failed or left longest ago is evicted. When all are alive, the
  /// newcomer is not listed, and `Counters.membersRefused` counts it. Default: 16,384, chosen here: ten
  /// thousand members and those that they replaced. Memory is allocated as members join: about 170 bytes for
  /// each, and 320 more with a name or tags.
  public var capacity = 16_384

  /// SWIM's protocol period T': one member is probed in each.
  ///
  /// Default: 1 s, as memberlist (Lifeguard, arXiv 1707.00788 §V).
  public var probeInterval = Duration.seconds(1)

  /// The timeout of a direct probe, after which indirect probes are requested. Once enough round trips are
  /// measured, the timeout is derived from them. At most half of `probeInterval`.
  ///
  /// Default: 500 ms, as memberlist (Lifeguard, arXiv 1707.00788 §V).
  public var probeTimeout = Duration.milliseconds(500)

  /// SWIM's k: the number of members asked to probe one that did not answer; 0 to 8.
  ///
  /// Default: 3, as memberlist (Lifeguard, arXiv 1707.00788 §V).
  public var indirectProbes = 3

  /// SWIM's λ: each member sends an update λ times log10(n+1), which is rounded up; 1 to 16. Up to half of
  /// these transmissions use its links. The others are piggybacked on probes and their replies.
  ///
  /// Default: 4, as memberlist (Lifeguard, arXiv 1707.00788 §V).
  public var retransmitFactor = 4

  /// The minimum suspicion timeout, in periods; 1 to 100. It is multiplied by max(1, log10(n)) unless the suspicion is
  /// fully confirmed, and links carry the news.
  ///
  /// Default: 4, as memberlist (Lifeguard, arXiv 1707.00788 §V).
  public var suspicionFactor = 4

  /// Lifeguard: the timeout of an unconfirmed suspicion, as a multiple of the minimum; 1 to 100.
  ///
  /// Default: 6, as memberlist (Lifeguard, arXiv 1707.00788 §V).
  public var suspicionMaximum = 6

  /// Time between attempts to reach members that failed.
  ///
  /// Default: 10 s, chosen here: a third of Serf's, so that halves of a cluster meet within seconds.
  public var reconnectInterval = Duration.seconds(10)

  /// How long members that failed or left are remembered.
  ///
  /// Default: three days, as Serf keeps failed members for one, and weekends are longer; chosen here.
  public var memory = Duration.seconds(259_200)

  /// Time between comparisons of the whole table with a neighbour's.
  ///
  /// Default: 10 s, chosen here: a third of memberlist's, since equal tables cost one number.
  public var syncInterval = Duration.seconds(10)

  /// The public key for the node's statements about itself, `SignedFact.keyLength` bytes; empty in clusters without
  /// signatures. All members of a cluster sign, or none does.
  ///
  /// Drivers set it from their `FactAuthority`. Default: none, chosen here: keys have to be made first.
  public var identityKey: [UInt8] = []

  /// Whether members sign their statements about themselves.
  var signs: Bool { !identityKey.isEmpty }

  /// Whether periods begin at multiples of the interval, at all members at once, as the analysis of SWIM assumes.
  ///
  /// Default: no, chosen here: members that probe in step share the network badly.
  package var startsInStep = false

  /// Creates the default parameters.
  public init() {}
}
