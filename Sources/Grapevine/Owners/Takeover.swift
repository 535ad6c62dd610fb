// When the other hosts released the keys of a new one.
//
// A host has no key of the new one from the time at which it confirms the offer or ends its own. Until then, it has none for which it
// knows a better host. So only the last owner's time counts, although the new host waits for all confirmations.

import GrapevineCore

/// What the others have announced between an offer and its first agreement.
struct Takeover {
  private struct Offer: Hashable {
    let host: KeyOwner
    let generation: UInt64
  }

  /// The first record of a host that knows the new offer, or the end of its own.
  private struct Release {
    let at: Instant
    /// The other hosts of the view that it confirmed; nil for the end of an offer.
    let hosts: Set<KeyOwner>?
  }

  /// Whether the offer waits for its first agreement.
  private(set) var isUnderWay: Bool
  /// The views in the first record that was read of each host; none if it had no keys. Hosts with a common one knew each other.
  private var firstViews: [KeyOwner: Set<UInt64>] = [:]
  /// The other hosts of each view with the new offer.
  private var hostsOfViews: [UInt64: Set<KeyOwner>] = [:]
  private var pending: Set<Offer> = []
  private var releases: [Offer: Release] = [:]
  /// The other hosts of the first agreed view, if all have confirmed it. They outlasted all offers that ended before.
  private var confirmers: Set<KeyOwner>?
  private var agreedAt: Instant = .never

  /// - Parameter isUnderWay: False after a lapse: the others may then have been divided, and their records tell too little.
  init(isUnderWay: Bool) { self.isUnderWay = isUnderWay }

  /// Records an agreement of a member that had no keys.
  ///
  /// - Parameter view: The view that all hosts have confirmed; nil after a timeout.
  mutating func didAgree(on view: UInt64?, now: Instant) {
    confirmers = view.flatMap { hostsOfViews[$0] }
    (hostsOfViews, isUnderWay, agreedAt) = ([:], false, now)
  }

  /// Notes the hosts that have confirmed the new offer, or have ended their own.
  ///
  /// - Parameter view: The present one, which contains the new offer.
  mutating func follow(_ records: RoleRecords, view: UInt64, _ node: borrowing Node, now: Instant) {
    guard hostsOfViews.count < Ownership.viewLimit else {
      self = Takeover(isUnderWay: false)
      return
    }
    var present: [Offer: RoleRecords.Entry] = [:]
    for entry in records.offers {
      present[Offer(host: entry.owner, generation: entry.record.generation)] = entry
      guard firstViews[entry.owner] == nil else { continue }
      firstViews[entry.owner] = entry.record.agreed == 0 ? [] : [entry.record.view, entry.record.agreed]
    }
    if hostsOfViews[view] == nil { hostsOfViews[view] = Set(present.keys.map(\.host)) }
    for offer in pending where present[offer] == nil { releases[offer] = Release(at: now, hosts: nil) }
    for (offer, entry) in present where releases[offer] == nil {
      guard let known = hostsOfViews[entry.record.view] else { continue }
      // A host that has agreed on no view has owned nothing.
      let at: Instant =
        entry.record.agreed == 0 ? Instant() : node.instant(ofWrite: entry.version.clock, now: now)
      releases[offer] = Release(at: at, hosts: known)
    }
    pending = Set(present.keys.filter { releases[$0] == nil })
  }

  /// Returns whether no host other than the given owners can have answered a question with itself.
  func wasFree(_ question: OwnerQuestion, for owners: [KeyOwner], _ departures: Departures) -> Bool {
    guard question.askedAt < agreedAt else { return true }
    guard let confirmers else { return false }
    let ranking: [KeyOwner] = KeyPlacement(Array(firstViews.keys)).owners(of: question.key, count: .max)
    return releases.allSatisfy { offer, release in
      let hasGone: Bool = release.hosts == nil && !confirmers.contains(offer.host)
      let end: Instant? = hasGone ? departures.instant(of: offer.host) : nil
      guard end ?? release.at > question.askedAt, !owners.contains(offer.host) else { return true }
      let (known, views): (Set<KeyOwner>, Set<UInt64>) = (
        release.hosts ?? confirmers, firstViews[offer.host] ?? []
      )
      var better: Int = 0
      for host in ranking {
        if better == question.count || host == offer.host { break }
        if known.contains(host), firstViews[host]?.isDisjoint(with: views) == false { better += 1 }
      }
      return better == question.count
    }
  }
}
