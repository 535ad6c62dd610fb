// The hosts whose majority decides which side of a partition runs a role's entities and jobs.
//
// This is dynamic linear voting (Jajodia and Mutchler, ACM TODS 15(2), 1990). A roster changes in two steps, like Raft's joint
// consensus: a host first proposes the new roster, and then needs a majority of the old one and of the new one. It commits the
// new roster once such a majority has proposed the same. So a partition in the middle of a change never leaves two majorities.

import GrapevineCore

/// The voters of a role, including proposed changes.
package struct Roster: Codable, Equatable {
  /// Increases with each committed change. It is 0 until the host has started a roster, or has adopted one.
  private(set) var epoch: UInt64 = 0
  /// The voters of the committed roster that no proposal removes. They count for their side of a partition.
  private var certain: Set<StableID> = []
  /// The voters of the committed roster or of any proposal. They count against each side that cannot reach them.
  private(set) var possible: Set<StableID> = []

  /// An upper bound for the encoded size, in bytes.
  var byteCount: Int { 48 + 17 * (certain.count + possible.count) }

  /// Returns whether some hosts are more than half of the voters, or exactly half including the lowest id.
  func isMajority(_ side: Set<StableID>) -> Bool {
    let (present, absent): (Set<StableID>, Set<StableID>) = (
      certain.intersection(side), possible.subtracting(side)
    )
    guard let lowestAbsent = absent.min() else { return true }
    return present.count == absent.count
      ? present.contains { $0 < lowestAbsent } : present.count > absent.count
  }

  /// Converts between a roster and its difference from the hosts of a view. Records contain the difference, which is
  /// usually empty.
  func toggling(_ hosts: Set<StableID>) -> Roster {
    Roster(
      epoch: epoch, certain: certain.symmetricDifference(hosts), possible: possible.symmetricDifference(hosts)
    )
  }

  /// Adopts a later roster, or adds the proposals of a roster with the same epoch.
  mutating func merge(_ other: Roster) {
    guard other.epoch == epoch else {
      if other.epoch > epoch { self = other }
      return
    }
    guard epoch > 0 else { return presume(other.possible) }
    certain.formIntersection(other.certain)
    possible.formUnion(other.possible)
  }

  /// Counts running hosts as voters, until this host has read their roster.
  mutating func presume(_ hosts: Set<StableID>) {
    possible.formUnion(hosts)
    certain = possible
  }

  /// Removes a voter that cannot be on the other side of a partition.
  mutating func remove(_ host: StableID) {
    certain.remove(host)
    possible.remove(host)
  }

  mutating func propose(_ hosts: Set<StableID>) {
    certain.formIntersection(hosts)
    possible.formUnion(hosts)
  }

  func hasProposed(_ hosts: Set<StableID>) -> Bool {
    certain.isSubset(of: hosts) && possible.isSuperset(of: hosts)
  }

  /// Makes some hosts the voters, unless they already are.
  ///
  /// - Parameter earliest: The lowest epoch that the new roster may have.
  mutating func commit(_ hosts: Set<StableID>, earliest: UInt64 = 0) {
    guard epoch == 0 || certain != hosts || possible != hosts else { return }
    self = Roster(epoch: max(min(epoch, .max - 1) + 1, earliest), certain: hosts, possible: hosts)
  }
}
