// The hosts whose offers have just ended, for questions that were asked before the news arrived.

import GrapevineCore

/// The latest ends of the offers of other hosts.
struct Departures {
  private var recent: [(host: KeyOwner, at: Instant)] = []
  /// Whether a host has failed since the last agreement. It may still take itself for an owner.
  private(set) var hasFailure: Bool = false

  /// Notes the hosts that no longer offer.
  mutating func follow(_ hosts: [KeyOwner], _ records: RoleRecords, _ node: borrowing Node, now: Instant) {
    recent.removeAll { now.since($0.at) > OwnerQuestion.longestWait }
    for host in hosts where records.entries[host.run]?.record.isLeaving != false {
      let member: Member? = node.formerMember(host.id)
      let hasLeft: Bool = member?.run == host.run && member?.status == .left
      if !hasLeft, records.withdrawal(of: host, in: node) == nil { hasFailure = true }
      recent.append((host, now))
    }
    date(by: records, node, now: now)
  }

  /// Moves each end back to the time of its host's last record. The news that a member has left often overtakes that.
  mutating func date(by records: RoleRecords, _ node: borrowing Node, now: Instant) {
    for (index, end) in recent.enumerated() {
      guard let clock = records.withdrawal(of: end.host, in: node) else { continue }
      recent[index].at = min(end.at, node.instant(ofWrite: clock, now: now))
    }
  }

  mutating func didAgree() { hasFailure = false }

  /// Returns when the offer of a host has last ended; nil when that is long ago.
  func instant(of host: KeyOwner) -> Instant? { recent.last { $0.host == host }?.at }

  /// Returns the present placement together with the hosts that have left it since an instant.
  func placement(at instant: Instant, present: KeyPlacement) -> KeyPlacement {
    let gone: [KeyOwner] = recent.filter { $0.at > instant }.map(\.host)
    guard !gone.isEmpty else { return present }
    var known: Set<StableID> = []
    return KeyPlacement((present.members + gone).filter { known.insert($0.id).inserted })
  }
}
