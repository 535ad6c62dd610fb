// The rules by which keys move between the members that offer a role. They read no clock, so tests run them in virtual time.
//
// Each member announces the view, the set of offers, that it knows. It first ends the instances that this view gives to others,
// and names those that take longer. A member starts a key that it has gained once all others announce the same view and none
// names the key, or after a limit. Keys that stay with it never wait.
//
// A member that reads that another one has taken over keys in a view that it never knew was left out: both sides of a partition
// do, and a member that was paused. It ends its instances, since greater terms may exist, and starts them anew.

import GrapevineCore

/// The limits of a member that offers a role.
public struct RoleRules: Sendable, Equatable {
  /// The least number of members that offer the role; with fewer, this member runs no key. More than half of the usual number
  /// stops the minority of a partition, once it has noticed.
  ///
  /// Default: 1, chosen here: every side of a partition continues.
  public var leastMembers: Int = 1

  /// The time that a new owner waits for the confirmation of the others, and that a leaving one waits for its instances.
  ///
  /// Default: 10 s, chosen here: a failed member is detected by then.
  public var handoverTimeout: Duration = .seconds(10)

  /// Creates rules.
  public init(leastMembers: Int = 1, handoverTimeout: Duration = .seconds(10)) {
    (self.leastMembers, self.handoverTimeout) = (leastMembers, handoverTimeout)
  }
}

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

  private var records: RoleRecords
  private(set) var rules: RoleRules = RoleRules()
  private var own: KeyOwner?
  package private(set) var stance: Stance = .watching
  package private(set) var placement: KeyPlacement = KeyPlacement([])
  private var generation: UInt64 = 0
  /// The fingerprints of the latest views, the present one last.
  private var views: [UInt64] = []
  private var agreed: UInt64 = 0
  /// When waiting for the confirmations of the present view ends; `never` afterwards.
  private var waitsUntil: Instant = .never
  /// The earlier placements from the last agreed one on. A key that all of them give to this member has not left it. It is
  /// empty while the present view is agreed, and nil when no key has stayed.
  private var earlier: [KeyPlacement]?
  private var terms: TermRange = TermRange()
  private var tenures: [ExactKey: Tenure] = [:]
  private var endingKeys: [ExactKey: KeyMark] = [:]
  /// The last record with few enough ending keys.
  private var confirmed: (view: UInt64, ending: Set<KeyMark>) = (0, [])
  private var dueEnds: [@Sendable () -> Void] = []
  private var notices: [Notice] = []

  /// Views that are remembered. Chosen here: more than a rolling update makes while one record travels.
  private static var viewLimit: Int { 64 }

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
        agreed: agreed,
        ceiling: terms.ceiling)
  }

  /// When `step` is due without news.
  package var deadline: Instant {
    switch stance {
    case .watching: .never
    case .offering(let introducedAt): min(waitsUntil, introducedAt ?? .never)
    case .leaving(let until): until
    }
  }

  /// Removes and returns the notices of the last steps.
  mutating func takeNotices() -> [Notice] { exchange(&notices, with: []) }

  /// Removes and returns the requests to end instances; call them outside of locks.
  package mutating func takeEnds() -> [@Sendable () -> Void] { exchange(&dueEnds, with: []) }
}

// Offering.
extension Ownership {
  /// Begins to offer the role.
  ///
  /// - Parameter introducedAt: When members that begin at the same time know of each other.
  package mutating func offer(as owner: KeyOwner, _ rules: RoleRules, introducedAt: Instant) {
    (own, self.rules, stance) = (owner, rules, .offering(introducedAt: introducedAt))
    lapse()
  }

  /// Ends all instances, and then the offer.
  package mutating func withdraw(now: Instant) {
    guard isOffering else { return }
    stance = .leaving(until: now + rules.handoverTimeout.asNanoseconds)
    endAll(asSuperseded: false)
  }

  /// Ends all instances, since others may have taken over. They start again when the others have confirmed that.
  package mutating func lapse() {
    generation += 1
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

// Instances.
extension Ownership {
  /// Whether the present view gives a key to this member, which may still have to wait for it.
  package func isOwner(of key: String) -> Bool { isActive && placement.owner(of: key) == own }

  private var isActive: Bool { isOffering && placement.members.count >= rules.leastMembers }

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
    let news: [RoleRecord] = records.read(from: node, except: own?.id, notices: &notices)
    for entry in records.entries.values { terms.hear(of: entry.record.ceiling) }
    if node.lifecycle != .connected { withdraw(now: now) }
    adoptView(now: now)
    for record in news where record.agreed != 0 && !views.contains(record.agreed) {
      (earlier, waitsUntil) = (nil, now + rules.handoverTimeout.asNanoseconds)
      end(asSuperseded: true) { _, term in term <= record.ceiling }
    }
    if endingKeys.count <= RoleRecord.endingLimit(valueLimit: node.configuration.tuples?.valueLimit ?? 0) {
      confirmed = (views.last ?? 0, Set(endingKeys.values))
    }
    if case .leaving(let until) = stance, tenures.isEmpty || now >= until { endOffer() }
    if case .offering(let at?) = stance, now >= at { stance = .offering(introducedAt: nil) }
    if now >= waitsUntil { waitsUntil = .never }
    if earlier?.isEmpty != true, mayTakeOver {
      (earlier, agreed, stance) = ([], views.last ?? 0, .offering(introducedAt: nil))
      terms.raise(milliseconds: milliseconds)
    }
  }

  private mutating func endOffer() {
    stance = .watching
    guard !tenures.isEmpty else { return }
    var notice: Notice = Notice(.handoverTimedOut, name: records.role, amount: rules.handoverTimeout)
    notice.count = tenures.count
    notices.append(notice)
  }

  /// Computes the view, and ends the instances that it gives to others.
  private mutating func adoptView(now: Instant) {
    var offers: [(owner: KeyOwner, generation: UInt64)] = records.entries.values.filter {
      !$0.record.isLeaving
    }
    .map { ($0.owner, $0.record.generation) }
    if let own, isOffering { offers.append((own, generation)) }
    let view: UInt64 = offers.reduce(1) { sum, offer in
      var hash: SipHash = SipHash(key: SecretKey(first: offer.owner.run.value, second: offer.generation))
      return sum &+ hash.finish()
    }
    guard view != views.last else { return }
    views = views.suffix(Self.viewLimit) + [view]
    earlier = earlier.flatMap { $0.count < Self.viewLimit ? $0 + [placement] : nil }
    placement = KeyPlacement(offers.map(\.owner))
    waitsUntil = now + rules.handoverTimeout.asNanoseconds
    guard isActive else { return endAll(asSuperseded: isOffering) }
    end(asSuperseded: false) { [placement, own] key, _ in placement.owner(of: key) != own }
  }

  private var mayTakeOver: Bool {
    guard isActive, case .offering(let introducedAt) = stance else { return false }
    let others: [RoleRecord] = records.entries.values.map(\.record)
    guard introducedAt == nil || others.contains(where: { $0.agreed != 0 }) else { return false }
    return waitsUntil == .never || others.allSatisfy { $0.view == views.last }
  }
}

extension Notice.Kind {
  /// This member has given up the role `name` after `amount`, while `count` instances still ran.
  public static let handoverTimedOut: Notice.Kind = Notice.Kind("handoverTimedOut") { notice in
    "\(notice.count ?? 0) of the instances of \((notice.name ?? "").debugDescription) did not end within \(notice.amountText), and others "
      + "now take over their keys: let them end sooner, or raise handoverTimeout"
  }
}
