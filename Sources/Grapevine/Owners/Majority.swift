// Whether a host is on the majority side of its role.
//
// The voters are the hosts on which the majority last agreed. A host that withdraws, leaves or is forgotten stops counting. A host
// that fails keeps counting until a majority of the others agrees on a roster without it, and a new or restarted host counts for its side
// only after a majority has admitted it. A side continues with more than half of the voters, or with exactly half including
// the lowest id, as in Akka's keep-majority strategy.

import GrapevineCore

/// Keeps one host's roster up to date with the records of the other hosts.
struct Majority {
  /// Why a voter is not a host of the current view.
  private enum Absence { case unreachable, left, notOffering, restarted }

  private var roster: Roster = Roster()
  /// The hosts of the current view, including this host.
  private var hosts: Set<Voter> = []
  /// When each voter that has stopped hosting is removed from the roster.
  private var removals: [Voter: Instant] = [:]
  /// The voters that the member list has contained. A new host may inherit voters that it has never heard of.
  private var listed: Set<Voter> = []
  /// Whether the hosts of the current view are a majority.
  private(set) var isPresent: Bool = true
  /// Whether a majority has announced the current view.
  private(set) var isConfirmed: Bool = true

  /// The roster as this host's record contains it.
  var announcement: Roster { roster.toggling(hosts) }

  /// Returns whether a record comes from a host that has missed a change of the roster, such as a returning minority.
  func isOutdated(_ record: RoleRecord) -> Bool { record.roster.map { $0.epoch < roster.epoch } ?? false }

  /// Returns the time since which a majority has heard from this host, according to the roll call.
  func heardAt(_ own: KeyOwner, among members: [KeyOwner], _ node: borrowing Node, now: Instant) -> Instant {
    var answers: [(id: Voter, at: Instant)] = [(Voter(own), now)]
    for host in members where host != own {
      answers.append((Voter(host), node.lastHeard(by: 1, of: [host.run], now: now)))
    }
    answers.sort { $0.at > $1.at }
    // A binary search for the first answer that completes a majority.
    var (low, high): (Int, Int) = (0, answers.count)
    while low < high {
      let middle: Int = (low + high) / 2
      if roster.isMajority(Set(answers[...middle].map(\.id))) { high = middle } else { low = middle + 1 }
    }
    return low < answers.count ? answers[low].at : Instant()
  }

  /// Merges the rosters of the hosts that announce the same view, and moves the roster towards that view.
  ///
  /// - Parameter isHeard: Whether a majority has answered the roll call in time.
  mutating func follow(
    _ records: RoleRecords, view: UInt64, own: Voter, isHeard: Bool, _ node: borrowing Node, now: Instant
  ) {
    let offers: [RoleRecords.Entry] = records.offers
    let former: Set<Voter> = exchange(&hosts, with: Set(offers.map { Voter($0.owner) } + [own]))
    let confirmers: [(id: Voter, roster: Roster?)] = offers.filter { $0.record.view == view }
      .map { (Voter($0.owner), $0.record.roster?.toggling(hosts)) }
    if hosts != former { roster.endProposal() }
    let ballot: UInt64 = roster.ballot
    for case (_, let other?) in confirmers { roster.merge(other) }
    if roster.epoch == 0 {
      let running: [RoleRecords.Entry] = offers.filter {
        $0.record.agreed != 0 && $0.record.roster?.epoch != 0
      }
      roster.presume(Set(running.map { Voter($0.owner) }))
    }
    // A new host cannot judge the inherited voters that it has never met, so it follows any host that has removed them.
    for voter in roster.possible.subtracting(hosts)
    where roster.epoch > 0 && node.formerMember(voter.id) == nil {
      if confirmers.contains(where: {
        $0.roster?.epoch == roster.epoch && $0.roster?.possible.contains(voter) == false
      }) {
        roster.remove(voter)
      }
    }
    removeDeparted(since: former, node, now: now)
    // A role's only host has failed before it noticed its replacement. Nobody is left who could admit the new host.
    if roster.epoch == 0, roster.possible.count == 1, roster.possible.isDisjoint(with: hosts) {
      roster = Roster()
    }
    isPresent = roster.isMajority(hosts)
    // A host that can see a later roster waits until it can read that one, rather than propose changes to its own.
    let isLatest: Bool = offers.allSatisfy { $0.record.roster?.epoch ?? 0 <= roster.epoch }
    if roster.epoch > 0, isLatest, isPresent, isHeard {
      roster.propose(hosts, after: ballot)
      // A host with a fixed quorum has no roster, so its view counts as its proposal.
      let proposers: [Voter] = confirmers.filter { $0.roster.map(roster.isJoined) ?? true }.map(\.id)
      if roster.isProposing, roster.isMajority(Set(proposers + [own])) { roster.commit(hosts) }
    }
    isConfirmed = roster.isMajority(Set(confirmers.map(\.id) + [own]))
  }

  /// Starts the role's first roster, unless this host has one.
  ///
  /// - Parameter milliseconds: The time of day. As the epoch, it ranks this roster above those of hosts that have crashed.
  mutating func start(milliseconds: UInt64) {
    if roster.epoch == 0, isConfirmed { roster.commit(hosts, earliest: max(1, milliseconds)) }
  }

  /// Removes the voters that cannot be running keys on the other side of a partition.
  ///
  /// A voter whose offer ends while it is reachable is removed at once. Otherwise this host waits, because news of members
  /// arrives before their records when a partition heals: a voter that has left may have a replacement, and a living voter may
  /// still be a host. A voter that has restarted may have helped the other side to continue without it, so it is removed only
  /// if no voter is unreachable.
  ///
  /// - Parameter former: The hosts of the previous view.
  private mutating func removeDeparted(since former: Set<Voter>, _ node: borrowing Node, now: Instant) {
    let limit: Nanoseconds = node.configuration.membership?.absenceLimit ?? 0
    // A removal is remembered for a while, because hosts that never knew the voter keep announcing it.
    removals = removals.filter { [roster, hosts] voter, at in
      !hosts.contains(voter) && (roster.possible.contains(voter) || now.since(at) < 20 * limit)
    }
    listed = listed.intersection(roster.possible).union(hosts)
    let absences: [(voter: Voter, absence: Absence)] = roster.possible.subtracting(hosts).map {
      ($0, absence(of: $0, node))
    }
    let isAnyUnreachable: Bool = absences.contains { $0.absence == .unreachable }
    for (voter, absence) in absences {
      guard absence != .unreachable, absence != .restarted || !isAnyUnreachable else {
        removals[voter] = nil
        continue
      }
      let isBack: Bool = hosts.contains { $0.id == voter.id }
      let wait: Nanoseconds = (isBack ? 1 : absence == .left ? 3 : 20) * limit
      let at: Instant = former.contains(voter) ? now : min(removals[voter] ?? .never, now + wait)
      removals[voter] = at
      if now >= at { roster.remove(voter) }
    }
  }

  private mutating func absence(of voter: Voter, _ node: borrowing Node) -> Absence {
    guard let member = node.formerMember(voter.id) else {
      return listed.contains(voter) ? .left : .unreachable
    }
    listed.insert(voter)
    switch member.status {
    case .failed: return .unreachable
    case .left: return .left
    case .alive, .suspect: return member.run == voter.run ? .notOffering : .restarted
    }
  }
}
