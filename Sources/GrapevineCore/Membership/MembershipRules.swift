// The limits and timeouts of membership.

/// The settings for membership and failure detection.
///
/// Grapevine uses SWIM (Das, Gupta, Motivala, DSN 2002) with Lifeguard (Dadgar, Phillips, Currey, arXiv
/// 1707.00788) and some additions of its own.
public struct MembershipRules: Sendable, Equatable {
  /// The member's name, up to `Member.nameLimit` bytes. It must be unique among living members.
  ///
  /// Default: empty, so the member is identified by its address.
  public var name = ""

  /// The member's tags: metadata that all members can read, up to `Member.tagLimit` bytes in total.
  ///
  /// To change the tags of a running node, call `setTags`. Default: no tags.
  public var tags: [String: String] = [:]

  /// The maximum size of the member list, including members that have failed or left; 4 to 2^20.
  ///
  /// When the list is full, the node evicts the member that failed or left longest ago. If all listed members
  /// are alive, a new member is not listed, and `Counters.membersRefused` increases.
  ///
  /// Default: 16,384, enough for ten thousand members and their predecessors. Memory is allocated as members
  /// join: about 170 bytes each, and 320 more for a member with a name or tags.
  public var capacity = 16_384

  /// The interval at which the node probes one member (SWIM's protocol period T').
  ///
  /// Default: 1 s, as in memberlist (Lifeguard, arXiv 1707.00788 §V).
  public var probeInterval = Duration.seconds(1)

  /// How long the node waits for the reply to a direct probe before it requests indirect probes; at most half
  /// of `probeInterval`.
  ///
  /// Once the node has measured enough round trips, it derives the timeout from them. Default: 500 ms, as in
  /// memberlist (Lifeguard, arXiv 1707.00788 §V).
  public var probeTimeout = Duration.milliseconds(500)

  /// How many members the node asks to probe an unresponsive member (SWIM's k); 0 to 8.
  ///
  /// Default: 3, as in memberlist (Lifeguard, arXiv 1707.00788 §V).
  public var indirectProbes = 3

  /// The minimum time until a suspected member is declared failed, as a multiple of `probeInterval`; 1 to
  /// 100.
  ///
  /// In a cluster of n members, the time is multiplied by max(1, log10(n)), unless the suspicion is fully
  /// confirmed and is spread over the links between neighbours.
  ///
  /// Default: 4, as in memberlist (Lifeguard, arXiv 1707.00788 §V).
  public var suspicionFactor = 4

  /// The timeout of a suspicion that no other member confirms, as a multiple of the minimum timeout; 1 to
  /// 100.
  ///
  /// Default: 6, as in memberlist (Lifeguard, arXiv 1707.00788 §V).
  public var suspicionMaximum = 6

  /// The interval between attempts to reconnect to failed members.
  ///
  /// Default: 10 s, a third of Serf's interval, so that the two sides of a healed partition merge within
  /// seconds.
  package var reconnectInterval = Duration.seconds(10)

  /// How long the node remembers members that have failed or left.
  ///
  /// Default: three days. Serf remembers failed members for one day, which does not cover a weekend.
  public var memory = Duration.seconds(259_200)

  /// The interval at which the node compares its whole member list with a neighbour's (anti-entropy).
  ///
  /// Default: 10 s, a third of memberlist's interval, because comparing equal lists costs only one number.
  package var syncInterval = Duration.seconds(10)

  /// The public key that verifies this member's updates about itself; `SignedFact.keyLength` bytes.
  ///
  /// You do not normally set it: the node's driver copies it from its `FactAuthority`. Either all members of
  /// a cluster sign their updates, or none does. Default: empty, for a cluster without signatures.
  package var identityKey: [UInt8] = []

  /// Whether members sign their statements about themselves.
  var signs: Bool { !identityKey.isEmpty }

  /// Whether periods begin at multiples of the interval, at all members at once, as the analysis of SWIM assumes.
  ///
  /// Default: no, chosen here: members that probe in step share the network badly.
  package var startsInStep = false

  /// Creates the default rules.
  public init() {}
}
