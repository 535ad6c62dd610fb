// The parameters that SCAMP leaves open.

/// The parameters of SCAMP (Ganesh, Kermarrec, Massoulié, "Peer-to-peer membership management for
/// gossip-based protocols", IEEE Transactions on Computers 52(2), 2003).
public struct ScampRules: Sendable, Equatable {
  /// How many extra copies of a new member's subscription its seed forwards (the paper's c); 0 to 16.
  ///
  /// The seed also forwards one copy to each member of its partial view. In a cluster of n members, views
  /// contain about (c+1) ln n members.
  ///
  /// Default: 1. Broadcasts survive the failure of about c/(c+1) of the members, which is then one half, and
  /// 56 links suffice for 10^5 members.
  public var copies = 1

  /// The highest value of `copies`.
  package static var copiesLimit: Int { 16 }

  /// The hop limit for a forwarded subscription; 1 to 255.
  ///
  /// At the limit, the next member with space in its view accepts the subscription, or the subscription is
  /// dropped. This stops copies from circulating forever in a small cluster, where every view may already
  /// contain the new member. The paper instead drops a copy that a node sees for the tenth time, which
  /// requires nodes to remember copies.
  ///
  /// Default: 100. With views of v members, a subscription is accepted after v+1 hops on average, so fewer
  /// than one in a thousand reach the limit in a cluster of 10^5 members.
  package var hopLimit = 100

  /// How long other members keep this node's subscription; 1 s to 10^6 s, or nil for no expiry.
  ///
  /// With a lease, the node subscribes again shortly before each expiry.
  ///
  /// Default: nil, because link monitoring already removes failed members from the views, and indirection
  /// keeps the views balanced.
  public var lease: Duration?

  /// The length of the random walk that selects the member to handle a subscription (the paper's
  /// indirection); 0 to 64.
  ///
  /// With 0, the seed handles the subscription itself. Default: 32, several times the number of hops between
  /// any two of 10^5 members.
  public var walkLength = 32

  /// How long the node may be absent from all views before it subscribes again; 1 s to 10^6 s.
  ///
  /// The node detects its isolation by monitoring its links. Default: 10 s, ten times as long as a
  /// subscription takes.
  package var isolationTime = Duration.seconds(10)

  /// Breaks the rule that views keep with probability 1/(1+v), to show that the simulator would notice.
  var keepsAlways = false

  /// Creates the default rules.
  public init() {}
}
