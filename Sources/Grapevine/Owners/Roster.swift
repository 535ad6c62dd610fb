// The hosts whose majority decides which side of a partition runs a role's entities and jobs.
//
// This is dynamic linear voting (Jajodia and Mutchler, ACM TODS 15(2), 1990; Lotem, Keidar and Dolev, PODC 1997). A host first
// proposes a new roster, and from then on needs a majority of the old roster and of the new one. It commits the new roster once
// such a majority has proposed it under the same ballot number. So a partition during a change never leaves two majorities.

import GrapevineCore

/// One process instance of a host. A host that restarts is a new voter, because it has forgotten what it had agreed to.
struct Voter: Codable, Hashable, Comparable {
  let id: StableID
  let run: MemberID

  init(_ host: KeyOwner) { (id, run) = (host.id, host.run) }

  static func < (left: Voter, right: Voter) -> Bool { (left.id, left.run) < (right.id, right.run) }
}

/// The voters of a role, including proposed changes.
package struct Roster: Codable, Equatable {
  /// The ballot of the committed roster. It is 0 until the host has started a roster, or has adopted one.
  private(set) var epoch: UInt64 = 0
  /// The ballot of the latest proposal. A host never proposes two sets of hosts under one ballot.
  private(set) var ballot: UInt64 = 0
  /// Whether the host has proposed the hosts of its current view under `ballot`.
  private(set) var isProposing: Bool = false
  /// The voters of the committed roster that no proposal removes. They count for their side of a partition.
  private var certain: Set<Voter> = []
  /// The voters of the committed roster or of any proposal. They count against each side that cannot reach them.
  private(set) var possible: Set<Voter> = []

  /// An upper bound for the encoded size, in bytes.
  var byteCount: Int { 80 + 42 * (certain.count + possible.count) }

  /// Returns whether some hosts are more than half of the voters, or exactly half including the lowest id.
  func isMajority(_ side: Set<Voter>) -> Bool {
    let (present, absent): (Set<Voter>, Set<Voter>) = (
      certain.intersection(side), possible.subtracting(side)
    )
    guard let lowestAbsent = absent.min() else { return true }
    return present.count == absent.count
      ? present.contains { $0 < lowestAbsent } : present.count > absent.count
  }

  /// Converts between a roster and its difference from the hosts of a view. Records contain the difference, which is
  /// usually empty.
  func toggling(_ hosts: Set<Voter>) -> Roster {
    var roster: Roster = self
    roster.certain.formSymmetricDifference(hosts)
    roster.possible.formSymmetricDifference(hosts)
    return roster
  }

  /// Adopts a later roster, and keeps all proposals that the committed roster does not supersede.
  mutating func merge(_ other: Roster) {
    guard other.epoch >= epoch, other.ballot >= other.epoch, other.ballot < 1 << 62 else { return }
    guard other.epoch > 0 else { return presume(other.possible) }
    if other.epoch > epoch, other.epoch >= ballot {
      (certain, possible) = (other.certain, other.possible)
    } else {
      certain.formIntersection(other.certain)
      possible.formUnion(other.possible)
    }
    if other.epoch > epoch { isProposing = false }
    (epoch, ballot) = (other.epoch, max(ballot, other.ballot))
  }

  /// Counts running hosts as voters, until this host has read their roster.
  mutating func presume(_ hosts: Set<Voter>) {
    possible.formUnion(hosts)
    certain = possible
  }

  /// Removes a voter that cannot be on the other side of a partition.
  mutating func remove(_ host: Voter) {
    certain.remove(host)
    possible.remove(host)
  }

  /// Records that the hosts of the view have changed, so that a proposal needs a new ballot.
  mutating func endProposal() { isProposing = false }

  /// Proposes some hosts as the voters, unless they already are.
  ///
  /// - Parameter earlier: The ballot before the merge of the other hosts' rosters, so that this host joins their ballot.
  mutating func propose(_ hosts: Set<Voter>, after earlier: UInt64) {
    guard certain != hosts || possible != hosts || ballot > epoch else { return }
    // Only a majority proposes to drop failed voters. Its ballot skips ahead, so that it supersedes whatever the minority
    // has proposed before it noticed the partition.
    let last: UInt64 = max(earlier, epoch) | (possible.isSubset(of: hosts) ? 0 : 0xffff)
    if !isProposing { (ballot, isProposing) = (max(ballot, last + 1), true) }
    certain.formIntersection(hosts)
    possible.formUnion(hosts)
  }

  /// Returns whether another host with the same view has joined this host's proposal.
  func isJoined(by other: Roster) -> Bool {
    other.isProposing && other.epoch == epoch && other.ballot == ballot
  }

  /// Makes some hosts the voters.
  ///
  /// - Parameter earliest: The lowest epoch that the new roster may have.
  mutating func commit(_ hosts: Set<Voter>, earliest: UInt64 = 0) {
    self = Roster(
      epoch: max(ballot, earliest), ballot: max(ballot, earliest), certain: hosts, possible: hosts)
  }
}
