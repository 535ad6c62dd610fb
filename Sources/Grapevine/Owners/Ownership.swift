// The rules by which keys move between the members that offer a role. They read no clock, so tests run them in virtual time.
//
// Each member announces the view, the set of offers, that it knows. It first ends the instances that this view gives to others,
// and names those that take longer. A member starts a key that it has gained once all others announce the same view and none
// names the key, or after a limit. Keys that stay with it never wait. The limit does not apply while the others announce that they
// have divided all keys without it: they refuse its offer.
//
// A member that reads that another one has taken over keys in a view that it never knew was left out: both sides of a partition
// do, and a member that was paused. It ends its instances, since greater terms may exist, and starts them anew.

import GrapevineCore

/// One member's part in a role.
package struct Ownership {
  package enum Stance: Equatable {
    case watching
    /// Its first takeover waits for an instant, unless a member with keys confirms. The instant is nil afterwards.
    case offering(introducedAt: Instant?)
    case leaving(until: Instant)
  }

  /// A running instance of a key.
  private struct Tenure {
    let term: Int64
    /// Asks it to end; nil once it was asked.
    var end: (@Sendable () -> Void)?
    /// Whether another instance may exist, which has not waited for this one.
    var isSuperseded: Bool = false
  }

  /// Whether the others have divided all keys among themselves for longer than a handover takes.
  private enum Exclusion {
    case none
    case announced
    /// They no longer announce that, and have not confirmed this member's view either.
    case unresolved
  }

  private var records: RoleRecords
  private(set) var rules: RoleRules = RoleRules(leastMembers: 1)
  private var own: KeyOwner?
  package private(set) var stance: Stance = .watching
  /// The offers of the present view; without this member's own while that is refused.
  package private(set) var placement: KeyPlacement = KeyPlacement([])
  private var exclusion: Exclusion = .none
  private var lease: RoleLease = RoleLease()
  private var majority: Majority = Majority()
  /// Whether this host cannot reach its quorum, so that other hosts may soon take over.
  package private(set) var isCutOff: Bool = false
  /// When this host was last paused or declared failed, and when it last regained its quorum.
  private var lapses: (paused: Instant?, cutOff: Instant?) = (nil, nil)
  /// Whether this member has a handler for requests to the role.
  var isServing: Bool = false
  /// The hosts that serve requests, and when the last one stopped.
  private(set) var servers: KeyPlacement = KeyPlacement([])
  private(set) var servedUntil: Instant?
  private var hasReportedShortage: Bool = false
  private var store: UInt64?
  /// See `RoleRecord.asks`.
  private var reach: (asks: UInt32?, answers: UInt32?) = (nil, nil)
  /// Whether the last offer has ended because the others use another store.
  private(set) var hasOtherStore: Bool = false
  private var generation: UInt64 = 0
  /// The fingerprints of the latest views, the present one last.
  private var views: [UInt64] = []
  private var agreed: UInt64 = 0
  /// When waiting for the confirmations of the present view ends; `never` afterwards.
  private var waitsUntil: Instant = .never
  /// The earlier placements from the last agreed one on. A key that all of them give to this member has not left it. It is
  /// empty while the present view is agreed, and nil when no key has stayed.
  private var earlier: [KeyPlacement]?
  /// When this member last took over keys after it had lost all of them.
  private(set) var resumedAt: Instant = Instant()
  private var takeover: Takeover = Takeover(isUnderWay: false)
  private var departures: Departures = Departures()
  private var terms: TermRange = TermRange()
  private var tenures: [ExactKey: Tenure] = [:]
  private var endingKeys: [ExactKey: KeyMark] = [:]
  /// The last record with few enough ending keys.
  private var confirmed: (view: UInt64, ending: Set<KeyMark>, roster: Roster?) = (0, [], nil)
  private var dueEnds: [@Sendable () -> Void] = []
  private var notices: [Notice] = []

  /// Views that are remembered. Chosen here: more than a rolling update makes while one record travels.
  static var viewLimit: Int { 64 }

  /// The time after a pause or a return in which another member may just have begun the work of a key. Machines start the same
  /// cron job a few seconds apart.
  private static var lapseTime: Nanoseconds { 5_000_000_000 }

  package init(role: String) { records = RoleRecords(role: role) }

  /// The key of this member's record; nil before its first offer.
  package var key: TupleKey? { own.map { records.key(of: $0.id) } }

  package var isOffering: Bool { if case .offering = stance { true } else { false } }

  /// The record that others are to see; nil for none.
  package var record: RoleRecord? {
    stance == .watching
      ? nil
      : RoleRecord(
        generation: generation, isLeaving: !isOffering, view: confirmed.view, ending: confirmed.ending,
        agreed: agreed, ceiling: terms.ceiling, store: store, asks: reach.asks, answers: reach.answers,
        roster: confirmed.roster, serves: isServing ? true : nil)
  }

  /// The members whose answers renew the lease. Pass them to `Node.callRoll` after each step.
  package var calledHosts: [MemberID] {
    stance != .watching && rules.hasQuorum ? placement.members.filter { $0 != own }.map(\.run) : []
  }

  /// Whether this host offers the role, but lacks its quorum.
  package var lacksQuorum: Bool { isOffering && (isCutOff || placement.members.count < rules.leastMembers) }

  /// Returns whether this host was paused shortly before an instant or since; with a quorum, also whether it was cut off.
  package func hasLapsed(around instant: Instant, needsQuorum: Bool) -> Bool {
    [lapses.paused, needsQuorum ? lapses.cutOff : nil].contains {
      $0.map { instant < $0 + Self.lapseTime } == true
    }
  }

  /// Returns the time since which a majority of the hosts has heard from this one.
  func majorityHeardAt(_ node: borrowing Node, now: Instant) -> Instant {
    guard let own else { return Instant() }
    // A host with a roster that this host has not even proposed may count towards a majority that this host does not know.
    let ballot: UInt64 = majority.announcement.ballot
    let hosts: [KeyOwner] = placement.members.filter {
      ballot == 0 || records.entries[$0.run]?.record.roster?.epoch ?? 0 <= ballot
    }
    return majority.heardAt(own, among: hosts, node, now: now)
  }

  /// The time from a change of a record to the step that reads it. Every host answers each view that it reads, and each answer goes to all
  /// hosts, so large roles read in batches. Chosen here: 50 µs for each record that a round delivers.
  package var batchTime: Nanoseconds {
    let count: Int = records.entries.count
    // A host that joins a running role dates the moves by the first answer of each host, which the next answer overwrites.
    if takeover.isUnderWay, 2 * records.entries.values.count(where: { $0.record.agreed != 0 }) > count {
      return 0
    }
    let time: Nanoseconds = 50_000 * Nanoseconds(count * count)
    return min(time, rules.handoverTimeout.asNanoseconds / 20, 500_000_000)
  }

  /// When `step` is due without news.
  package var deadline: Instant {
    switch stance {
    case .watching: .never
    case .offering(let introducedAt): min(waitsUntil, introducedAt ?? .never, lease.deadline)
    case .leaving(let until): min(until, lease.deadline)
    }
  }

  /// Removes and returns the notices of the last steps.
  package mutating func takeNotices() -> [Notice] { exchange(&notices, with: []) }

  /// Removes and returns the requests to end instances; call them outside of locks.
  package mutating func takeEnds() -> [@Sendable () -> Void] { exchange(&dueEnds, with: []) }
}

// Offering.
extension Ownership {
  /// Begins to offer the role, unless the others use another store.
  ///
  /// - Parameter introducedAt: When members that begin at the same time know of each other.
  package mutating func offer(
    as owner: KeyOwner, _ rules: RoleRules, store: UInt64? = nil, introducedAt: Instant
  ) {
    hasOtherStore = store.map { records.hasStore(before: $0, hasRun: nil) } ?? false
    guard !hasOtherStore else { return }
    (own, self.rules, self.store, stance) = (owner, rules, store, .offering(introducedAt: introducedAt))
    // Others that return to a view from before this offer have left this member out.
    (views, exclusion, lease, hasReportedShortage) = ([], .none, RoleLease(), false)
    (reach, majority, isCutOff) = ((nil, nil), Majority(), false)
    beginGeneration(isNewOffer: true)
  }

  /// Ends all instances, and then the offer.
  package mutating func withdraw(now: Instant) {
    guard isOffering else { return }
    stance = .leaving(until: now + rules.handoverTimeout.asNanoseconds)
    endAll(asSuperseded: false)
  }

  /// Ends all instances, since others may have taken over. They start again when the others have confirmed that.
  ///
  /// - Parameter introducedAt: When a lone host knows of the hosts that have started meanwhile.
  package mutating func lapse(now: Instant, introducedAt: Instant? = nil) {
    lapses.paused = now
    if isOffering, let introducedAt { stance = .offering(introducedAt: introducedAt) }
    beginGeneration(isNewOffer: false)
  }

  private mutating func beginGeneration(isNewOffer: Bool) {
    (generation, takeover) = (generation + 1, Takeover(isUnderWay: isNewOffer))
    endAll(asSuperseded: true)
  }

  private mutating func endAll(asSuperseded: Bool) {
    earlier = nil
    end(asSuperseded: asSuperseded) { _, _ in true }
  }

  private mutating func end(asSuperseded: Bool, where isOver: (_ key: String, _ term: Int64) -> Bool) {
    for index in Array(tenures.indices) where isOver(tenures[index].key.text, tenures[index].value.term) {
      if let end = markEnding(index, asSuperseded: asSuperseded) { dueEnds.append(end) }
    }
  }

  /// Records that an instance is ending, and returns the request to end it unless that was made.
  private mutating func markEnding(_ index: [ExactKey: Tenure].Index, asSuperseded: Bool) -> (
    @Sendable () -> Void
  )? {
    if asSuperseded { tenures.values[index].isSuperseded = true }
    endingKeys[tenures[index].key] = KeyMark(tenures[index].key.text)
    return tenures.values[index].end.take()
  }
}

// Reaching the store.
extension Ownership {
  /// Nil without an offer.
  var storePoll: StorePoll? {
    guard isOffering, let record else { return nil }
    return StorePoll(own: record, others: records.offers.map(\.record), leastMembers: rules.leastMembers)
  }

  mutating func didReachStore(answering question: UInt32) { reach = (nil, question == 0 ? nil : question) }

  mutating func didMissStore() { reach.asks = reach.asks ?? storePoll.map { $0.highest &+ 1 } }
}

// Instances.
extension Ownership {
  /// Whether the present view gives a key to this member, which may still have to wait for it.
  package func isOwner(of key: String) -> Bool { isActive && placement.owner(of: key) == own }

  private var isActive: Bool { isOffering && (rules.isAdvisory || !lacksQuorum) }

  /// Returns the placement at the instant of a question, if no other member can have named itself in place of this one.
  ///
  /// - Returns: Nil while it waits: for the confirmation of a new offer or of the last owner's failure, or for a withdrawal that
  ///   may be on its way.
  package mutating func answer(_ question: OwnerQuestion, _ node: borrowing Node, now: Instant)
    throws(OwnerDoubt) -> KeyPlacement?
  {
    guard question.least > 0 || !isCutOff else { throw .noMajority }
    departures.date(by: records, node, now: now)
    let (key, count): (String, Int) = (question.key, question.count)
    let then: KeyPlacement = departures.placement(at: question.askedAt, present: placement)
    let owners: [KeyOwner] = then.owners(of: key, count: count)
    let isOwn: Bool = own.map(owners.contains) ?? false
    guard question.least > 0 || !isOwn || rules.needsMajority else { throw .notOffered }
    if !isOwn || !takeover.isUnderWay {
      guard then.members.count >= question.least else { throw .tooFew(hosts: then.members.count) }
      guard let own, isOwn else { return isOffering && now < question.newsAt ? nil : then }
      guard let earlier, takeover.wasFree(question, for: owners, departures) else { throw .contested }
      if !departures.hasFailure || earlier.allSatisfy({ $0.owners(of: key, count: count).contains(own) }) {
        return then
      }
    }
    guard now < question.deadline else { throw .unconfirmed }
    return nil
  }

  /// Starts an instance of a key, if this member may run it now.
  ///
  /// - Parameter end: Asks the instance to end. `release` says that it has.
  package mutating func acquire(_ key: String, end: @escaping @Sendable () -> Void) -> OwnerTerm? {
    let hash: UInt64 = KeyPlacement.hash(key)
    guard isActive, let own, let earlier, tenures[ExactKey(key)] == nil,
      waitsUntil == .never || records.member(ending: KeyMark(hash: hash)) == nil,
      placement.owner(ofHash: hash) == own, earlier.allSatisfy({ $0.owner(ofHash: hash) == own })
    else { return nil }
    let term: OwnerTerm = OwnerTerm(number: terms.next(), run: own.run)
    tenures[ExactKey(key)] = Tenure(term: term.number, end: end)
    return term
  }

  mutating func raiseTerms(milliseconds: UInt64) { terms.raise(milliseconds: milliseconds) }

  /// Records that an instance ends by itself, since another one may exist.
  mutating func supersede(_ key: String) {
    if let index = tenures.index(forKey: ExactKey(key)) { _ = markEnding(index, asSuperseded: true) }
  }

  /// Records that an instance ends by itself, and returns whether that is news.
  mutating func announceEnd(of key: String) -> Bool {
    guard let index = tenures.index(forKey: ExactKey(key)) else { return false }
    return markEnding(index, asSuperseded: false) != nil
  }

  func isSuperseded(_ key: String) -> Bool { tenures[ExactKey(key)]?.isSuperseded == true }

  /// Returns a member that is still ending an instance of a key; it may be this one.
  func member(ending key: KeyMark) -> MemberID? {
    confirmed.ending.contains(key) ? own?.run : records.member(ending: key)
  }

  /// Records the end of an instance, and returns whether others wait for it.
  @discardableResult
  package mutating func release(_ key: String) -> Bool {
    tenures[ExactKey(key)] = nil
    return endingKeys.removeValue(forKey: ExactKey(key)) != nil
  }
}

// Following the others.
extension Ownership {
  /// Reads the records of the others, and updates this member's own.
  package mutating func step(_ node: borrowing Node, now: Instant, milliseconds: UInt64) {
    // Before news: a host that has just joined has not answered yet.
    renewLease(node, now: now)
    let news: [RoleRecord] = records.read(from: node, except: own?.id, notices: &notices)
    for entry in records.entries.values { terms.hear(of: entry.record.ceiling) }
    if node.lifecycle != .connected { withdraw(now: now) }
    yieldToOtherStore(now: now)
    departures.follow(placement.members.filter { $0 != own }, records, node, now: now)
    repeat {
      adoptView(now: now)
      guard isOffering, rules.needsMajority, let own, let view = views.last else { continue }
      let wasConfirmed: Bool = majority.isConfirmed
      majority.follow(records, view: view, own: Voter(own), isHeard: !lease.isLost, node, now: now)
      // Hosts that confirm a view only after the timeout have just begun to end their instances.
      if majority.isConfirmed, !wasConfirmed, waitsUntil == .never {
        waitsUntil = now + rules.handoverTimeout.asNanoseconds
      }
    } while followQuorum(now: now)
    if isOffering, takeover.isUnderWay, let view = views.last {
      takeover.follow(records, view: view, node, now: now)
    }
    for record in news
    where record.agreed != 0 && !views.contains(record.agreed) && !majority.isOutdated(record) {
      (earlier, waitsUntil) = (nil, now + rules.handoverTimeout.asNanoseconds)
      end(asSuperseded: true) { _, term in term <= record.ceiling }
    }
    let isExcluded: Bool = isOffering && records.hasClosedGroup(ignoring: majority.isOutdated)
    if isExcluded, earlier != nil {
      endAll(asSuperseded: true)
      waitsUntil = now + rules.handoverTimeout.asNanoseconds
    }
    if now >= waitsUntil { waitsUntil = .never }
    let isWaiting: Bool = waitsUntil != .never
    if case .leaving(let until) = stance, tenures.isEmpty || now >= until { endOffer() }
    if case .offering(let at?) = stance, now >= at { stance = .offering(introducedAt: nil) }
    reportShortage()
    followExclusion(isAnnounced: isExcluded, now: now)
    if earlier?.isEmpty != true, mayTakeOver {
      if earlier == nil {
        takeover.didAgree(on: isConfirmed ? views.last : nil, now: now)
        resumedAt = now
      }
      departures.didAgree()
      (earlier, agreed, stance) = ([], views.last ?? 0, .offering(introducedAt: nil))
      terms.raise(milliseconds: milliseconds)
      if rules.needsMajority { majority.start(milliseconds: milliseconds) }
    }
    confirmView(isWaiting: isWaiting, node)
    placeServers(now: now)
  }

  /// Announces the present view, once the keys that are still ending fit into the record or the wait is over.
  private mutating func confirmView(isWaiting: Bool, _ node: borrowing Node) {
    let roster: Roster? = isOffering && rules.needsMajority ? majority.announcement : nil
    let room: Int = (node.configuration.tuples?.valueLimit ?? 0) - (roster?.byteCount ?? 0)
    let limit: Int = RoleRecord.endingLimit(valueLimit: room)
    guard endingKeys.count <= limit || !isWaiting else { return }
    confirmed = (views.last ?? 0, Set(endingKeys.values.prefix(limit)), roster)
  }

  private mutating func placeServers(now: Instant) {
    let hosts: [KeyOwner] = placement.members.filter {
      $0 == own ? isServing : records.entries[$0.run]?.record.serves == true
    }
    if hosts.isEmpty, !servers.members.isEmpty { servedUntil = now }
    servers = KeyPlacement(hosts)
  }

  private mutating func renewLease(_ node: borrowing Node, now: Instant) {
    guard stance != .watching, rules.hasQuorum else { return }
    let hosts: [MemberID] = calledHosts
    // Below the least number no key runs, and the hosts that are there must be ready for the next one.
    let heardAt: Instant =
      rules.needsMajority
      ? majorityHeardAt(node, now: now)
      : node.lastHeard(by: min(rules.leastMembers - 1, hosts.count), of: hosts, now: now)
    lease.renew(heardAt: heardAt, node, now: now)
  }

  /// Ends all instances when the quorum is lost. They start again when it returns, and the others have confirmed that.
  ///
  /// - Returns: Whether the quorum has returned, which changes the view.
  private mutating func followQuorum(now: Instant) -> Bool {
    guard exchange(&isCutOff, with: lease.isLost || !majority.isPresent) != isCutOff else { return false }
    guard isCutOff else {
      lapses.cutOff = now
      beginGeneration(isNewOffer: false)
      return true
    }
    if !rules.isAdvisory { endAll(asSuperseded: true) }
    notices.append(Notice(.hostsUnreachable, name: records.role))
    return false
  }

  private mutating func yieldToOtherStore(now: Instant) {
    guard isOffering, let store, records.hasStore(before: store, hasRun: agreed != 0) else { return }
    withdraw(now: now)
    hasOtherStore = true
    notices.append(Notice(.otherStore, name: records.role))
  }

  /// Reports once that there are too few hosts, when others have had the time to start.
  private mutating func reportShortage() {
    if placement.members.count >= rules.leastMembers {
      hasReportedShortage = false
      return
    }
    guard isOffering, exclusion == .none, waitsUntil == .never, !exchange(&hasReportedShortage, with: true)
    else {
      return
    }
    var notice: Notice = Notice(.tooFewHosts, name: records.role)
    notice.count = placement.members.count
    notices.append(notice)
  }

  /// Extends the wait for confirmations while the others announce that they run all keys, and leaves the keys to them.
  private mutating func followExclusion(isAnnounced: Bool, now: Instant) {
    guard isOffering, earlier?.isEmpty != true, waitsUntil == .never || exclusion != .none else { return }
    let before: Exclusion = exclusion
    if isAnnounced {
      exclusion = .announced
    } else if isConfirmed || before == .unresolved && waitsUntil == .never {
      exclusion = .none
    } else if before == .announced {
      exclusion = .unresolved
    }
    if exclusion == .announced || before == .announced {
      waitsUntil = now + rules.handoverTimeout.asNanoseconds
    }
    guard (before == .none) != (exclusion == .none) else { return }
    placeKeys()
    if before == .none { notices.append(Notice(.offerRefused, name: records.role)) }
  }

  private mutating func placeKeys() {
    let isAmongThem: Bool = isOffering && exclusion == .none
    placement = KeyPlacement(records.offers.map(\.owner) + (own.flatMap { isAmongThem ? [$0] : nil } ?? []))
  }

  private mutating func endOffer() {
    (stance, lease, majority, isCutOff) = (.watching, RoleLease(), Majority(), false)
    guard !tenures.isEmpty else { return }
    var notice: Notice = Notice(.handoverTimedOut, name: records.role, amount: rules.handoverTimeout)
    notice.count = tenures.count
    notices.append(notice)
  }

  /// Computes the view, and ends the instances that it gives to others.
  private mutating func adoptView(now: Instant) {
    var offers: [(run: MemberID, generation: UInt64)] = records.offers.map {
      ($0.owner.run, $0.record.generation)
    }
    if let own, isOffering { offers.append((own.run, generation)) }
    let view: UInt64 = RoleRecords.view(of: offers)
    guard view != views.last else { return }
    views = views.suffix(Self.viewLimit) + [view]
    earlier = earlier.flatMap { $0.count < Self.viewLimit ? $0 + [placement] : nil }
    placeKeys()
    waitsUntil = now + rules.handoverTimeout.asNanoseconds
    guard isActive else { return endAll(asSuperseded: isOffering) }
    end(asSuperseded: false) { [placement, own] key, _ in placement.owner(of: key) != own }
  }

  private var mayTakeOver: Bool {
    guard isActive, exclusion == .none, case .offering(let introducedAt) = stance else { return false }
    return (introducedAt == nil || isRunByOthers) && (waitsUntil == .never || isConfirmed)
      && (rules.isAdvisory || majority.isConfirmed)
  }

  private var isRunByOthers: Bool { records.entries.values.contains { $0.record.agreed != 0 } }

  private var isConfirmed: Bool { records.entries.values.allSatisfy { $0.record.view == views.last } }
}
