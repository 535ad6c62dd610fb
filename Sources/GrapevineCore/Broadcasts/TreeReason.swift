// Tells operators why a member's messages take the tree instead of one hop.

/// Why a member's next message is forwarded by other members. The raw values appear in `grapevine info --json`.
package enum TreeReason: String, Sendable, BitwiseCopyable {
  /// The broadcast strategy is not Plumtree.
  case strategy
  /// An alive member has no link to this member.
  case unlinkedMembers
  /// A neighbour is not in the list of members.
  case unlistedNeighbour
  case rateLimit
  /// A neighbour is in another region.
  case regions
  /// Copies have queued on this member's uplink.
  case slowUplink
  /// A burst, a large message or heavy traffic exceeds the budget for one hop.
  case load
}

extension Node {
  /// Returns why the next message would take the tree; nil if it would go directly to every member.
  package func treeReason(now: Instant) -> TreeReason? {
    guard broadcasts.tree.isUsed else { return .strategy }
    guard links.reach.allowsOneHop else { return links.reach.obstacle }
    if !links.surroundings.far.isEmpty { return .regions }
    if broadcasts.tree.uplink.isThin(now: now) { return .slowUplink }
    return broadcasts.oneHop.hold(at: now) ?? (broadcasts.digests.pace.isHeavy(now: now) ? .load : nil)
  }
}
