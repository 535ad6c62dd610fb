// The ways in which broadcasts can spread.

/// How broadcasts spread through the cluster. With every strategy, lost reliable messages are detected
/// through digests and requested again.
public enum BroadcastStrategy: Sendable, Equatable {
  /// Plumtree (Leitão, Pereira, Rodrigues, SRDS 2007): messages are pushed along a tree of eager links, and
  /// only announced on the remaining links. Best-effort messages are never repaired, so they are sent as with
  /// `eager`.
  case plumtree
  /// Immediate rumour mongering: a member pushes each new message to up to `Configuration.fanout` neighbours,
  /// for up to `Configuration.rounds` hops.
  case eager
  /// Rumour mongering in cycles (Demers et al., PODC 1987): in each cycle, a member contacts one neighbour.
  /// It spreads a new message until it finds that its neighbours already know the message. Repair would be
  /// faster, so it is delayed until rumours have had time to spread. Best-effort messages are sent as with
  /// `eager`.
  case rumour(RumourRules)
}
