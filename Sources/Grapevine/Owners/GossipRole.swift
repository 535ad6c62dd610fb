// A role as programs use it.

import GrapevineCore
import GrapevineTransport
import Synchronization

extension GossipNode {
  /// Returns a role, which shards keys across the members that offer the role.
  ///
  /// ```swift
  /// let caches = try await node.role("cache")
  /// try await caches.offer()
  /// if let owner = caches.owner(of: "user/7") { print(await node.members.label(of: owner.id)) }
  /// ```
  ///
  /// - Parameter name: The name of the role, 1 to 200 bytes of UTF-8.
  /// - Throws: `ConfigurationError` if the name is empty or too long.
  public func role(_ name: String) throws(ConfigurationError) -> GossipRole {
    try Self.check(role: name)
    return client.roles.role(name, driver: client.driver) { GossipRole(name, of: self) }
  }

  /// Checks the name of a role.
  package static func check(role name: String) throws(ConfigurationError) {
    guard 1...200 ~= name.utf8.count else {
      throw ConfigurationError(
        description: "the name of a role has \(name.utf8.count) bytes; 1 to 200 are allowed")
    }
  }

  /// The names of the roles that this node offers.
  package var offeredRoles: [String] { client.roles.offered.map(\.name) }

  /// The names of the roles that this node has paused, because it cannot reach their quorum.
  package var pausedRoles: [String] {
    client.roles.offered.filter { role in role.ownership.withLock { $0.lacksQuorum } }.map(\.name).sorted()
  }
}

/// A group of members that divide keys among themselves, so that each key has one owner.
///
/// A member joins the group by calling ``serve(_:)`` or ``offer()``. Any node can send a request to the group, or
/// look up the owner of a key.
///
/// Ownership is not based on consensus. Two nodes may disagree while a change spreads, and during a partition
/// look-ups and requests on each side assign every key to that side's members.
///
/// A role does not hold a strong reference to its node.
public final class GossipRole: Sendable {
  /// The name of the role.
  public let name: String
  let ownership: Mutex<Ownership>
  /// The tasks that wait for a change.
  let changes: BackPressure = BackPressure()
  let requests: Mutex<RequestBalancer> = Mutex(RequestBalancer())
  private let due: DueRoles
  private let pauses: PauseWatch
  private let notices: Feed<Notice>
  private let node: WeakNode
  /// Limits the notices about single keys.
  private let reports: Mutex<LeakyBucket> = Mutex(LeakyBucket())
  /// Whether the offer has ended only until `resumeOffer`.
  private let isSuspended: Atomic<Bool> = Atomic(false)
  private let isCrashed: Atomic<Bool> = Atomic(false)

  fileprivate init(_ name: String, of node: GossipNode) {
    (self.name, self.node) = (name, WeakNode(node: node))
    (pauses, notices, due) = (node.client.pauses, node.client.notices, node.client.roles.due)
    ownership = Mutex(Ownership(role: name))
  }

  deinit { wakeNode() }

  /// The current assignment of keys to the members that offer the role, including suspected members.
  public var placement: KeyPlacement { ownership.withLock { $0.placement } }

  /// The current placement, followed by each new placement. A slow reader skips to the latest. The sequence
  /// finishes when the node leaves.
  public var placements: some AsyncSequence<KeyPlacement, Never> & Sendable { Placements(role: self) }

  /// Returns the owner of a key; nil if no member offers the role.
  public func owner(of key: String) -> KeyOwner? { placement.owner(of: key) }

  /// Returns up to `count` members for a key: its owner, followed by its successors in the order in which
  /// they would take over.
  public func owners(of key: String, count: Int) -> [KeyOwner] { placement.owners(of: key, count: count) }

  /// Offers the role, so that this node owns a share of the keys until it calls `withdraw` or leaves.
  ///
  /// If the node has joined or is joining, this method waits until the node is ready and has published the
  /// offer. You can also call it before `join` or `run()`. It then returns within a second, and the node
  /// publishes the offer when it becomes ready. If that fails, the node reports the notice `offerFailed`.
  ///
  /// - Throws: `TupleError` if the offer cannot be published, or `CancellationError`.
  public func offer() async throws { try await offerOrDefer(rules, store: nil) }

  /// Offers the role as `offer()` does, with rules and the identity of a store.
  package func offerOrDefer(_ rules: RoleRules, store: UInt64?) async throws {
    try rules.validate()
    if try await node.node?.deferUnlessJoining(DeferredOffer(role: self, rules: rules, store: store)) == true
    {
      return
    }
    _ = try await offer(rules, store: store)
  }

  /// Stops offering and serving the role. Returns when the role's entities and jobs on this node have stopped, or after
  /// `handoverTimeout`.
  public func withdraw() async {
    await node.node?.withClient { [name] in $0.deferredOffers.remove(name) }
    stopServing()
    change { ownership in
      isSuspended.store(false, ordering: .sequentiallyConsistent)
      ownership.withdraw(now: MonotonicClock.now())
    }
    await waitForWithdrawal()
  }

  /// Ends this node's offer until `resumeOffer`.
  func suspendOffer() async {
    change { ownership in
      isSuspended.store(ownership.isOffering, ordering: .sequentiallyConsistent)
      ownership.withdraw(now: MonotonicClock.now())
    }
    await waitForWithdrawal()
  }

  /// Offers the role again, unless the program has withdrawn it since `suspendOffer`.
  func resumeOffer(store: UInt64) async throws {
    guard isSuspended.load(ordering: .sequentiallyConsistent) else { return }
    _ = try await offer(rules, store: store)
    if !isSuspended.exchange(false, ordering: .sequentiallyConsistent) { await withdraw() }
  }

  /// Changes the ownership, and lets the node write its record.
  func change(_ body: (inout Ownership) -> Void) {
    ownership.withLock { body(&$0) }
    wakeNode()
  }

  private func waitForWithdrawal() async {
    // In a task of its own, which is not cancelled.
    await Task {
      while case let epoch = changes.epoch, case .leaving = ownership.withLock({ $0.stance }),
        !changes.isFinished
      {
        await changes.wait(epoch)
      }
    }.value
  }

  /// Waits until the node is ready and offers the role. Returns false if this node offers the role already.
  ///
  /// - Parameter store: The identity of the store that has the state of its keys.
  func offer(_ rules: RoleRules, store: UInt64? = nil) async throws -> Bool {
    try rules.validate()
    guard let node = node.node, await node.waitUntilReady() else {
      try Task.checkCancellation()
      throw TupleError.ended
    }
    let isNew: Bool = try await node.withClient {
      try $0.roles.offer(self, rules, store: store, driver: $0.driver)
    }
    if let storeConflict { throw storeConflict }
    return isNew
  }

  /// The error of a member whose offer has ended because the others use another store.
  var storeConflict: ConfigurationError? {
    ownership.withLock { $0.hasOtherStore }
      ? ConfigurationError(description: "\(Notice(.otherStore, name: name))") : nil
  }

  var owningNode: GossipNode? { node.node }
  var coding: CodingContext? { node.node?.coding }

  func report(_ notice: Notice) { notices.send(notice) }

  func didCrash() { isCrashed.store(true, ordering: .sequentiallyConsistent) }

  func wakeNode() {
    if due.insert(name) { node.node?.loop.wake() }
  }
}

// For the holders of instances.
extension GossipRole {
  package var isOffering: Bool { ownership.withLock { $0.isOffering } }
  /// Whether the node has left.
  package var hasEnded: Bool { changes.isFinished }
  /// Whether a test has crashed the node. Its instances then save nothing and run no stop handlers.
  package var hasCrashed: Bool { isCrashed.load(ordering: .sequentiallyConsistent) }
  /// A number that grows with each change that may let an instance start.
  package var epoch: UInt64 { changes.epoch }
  /// Whether the node was paused, and has not ended its instances yet.
  package var isPaused: Bool { pauses.pause(now: PauseWatch.now()) != nil }

  /// Returns whether this member was without its keys at an instant or since, and has taken them over again.
  package func hasResumed(since instant: Instant) -> Bool { ownership.withLock { $0.resumedAt > instant } }

  /// Whether too few hosts answer. Instances must then end at once, since a majority may soon take over.
  package var isCutOff: Bool { ownership.withLock { $0.isCutOff } }
  /// For how long an answer of the others renews the lease; see `RoleLease`.
  package var leaseTime: Nanoseconds { pauses.limit }
  /// The rules of the last offer.
  package var rules: RoleRules { ownership.withLock { $0.rules } }

  /// Gives a notice about one key, unless there are many. Chosen here: 16 at once and then one a second, since a database that
  /// is down fails all keys. Their callers get errors all the same.
  package func reportKey(_ notice: Notice) {
    let now: Instant = MonotonicClock.now()
    if reports.withLock({ $0.pay(interval: 1_000_000_000, burst: 15, now: now) }) { report(notice) }
  }

  /// Waits for the end of an epoch, or until the task is cancelled.
  package nonisolated(nonsending) func waitForChange(after epoch: UInt64) async { await changes.wait(epoch) }

  /// See `Ownership.isOwner(of:)`.
  package func isOwner(of key: String) -> Bool { ownership.withLock { $0.isOwner(of: key) } }

  /// See `Ownership.acquire(_:end:)`. The node's thread calls `end`.
  package func acquire(_ key: String, end: @escaping @Sendable () -> Void) -> OwnerTerm? {
    guard !isPaused else {
      // The node may not find itself late, and would then begin no new epoch.
      wakeNode()
      return nil
    }
    let (term, isNews): (OwnerTerm?, Bool) = ownership.withLock { ownership in
      let ceiling: Int64? = ownership.record?.ceiling
      return (ownership.acquire(key, end: end), ownership.record?.ceiling != ceiling)
    }
    if isNews { wakeNode() }
    return term
  }

  /// Makes later terms exceed the time of day, and all that this member has heard of.
  package func raiseTerms() { change { $0.raiseTerms(milliseconds: WallClock.milliseconds()) } }

  /// Records that an instance ends by itself, since another one may exist, and raises the terms.
  package func supersede(_ key: String) {
    ownership.withLock { $0.supersede(key) }
    raiseTerms()
  }

  /// Tells the members that an instance is ending, since a call waits for that.
  package func announceEnd(of key: String) {
    if ownership.withLock({ $0.announceEnd(of: key) }) { wakeNode() }
  }

  /// Whether another instance of a key may exist beside the one that is ending here.
  package func isSuperseded(_ key: String) -> Bool { ownership.withLock { $0.isSuperseded(key) } }

  /// See `Ownership.member(ending:)`.
  package func member(ending key: KeyMark) -> MemberID? { ownership.withLock { $0.member(ending: key) } }

  /// Records the end of an instance.
  package func release(_ key: String) {
    if ownership.withLock({ $0.release(key) }) { wakeNode() }
    changes.open()
  }
}

private struct Placements: AsyncSequence, Sendable {
  let role: GossipRole

  func makeAsyncIterator() -> Iterator { Iterator(role: role) }

  struct Iterator: AsyncIteratorProtocol {
    let role: GossipRole
    var last: KeyPlacement?

    mutating func next() async -> KeyPlacement? {
      while case let epoch = role.epoch, !role.hasEnded, !Task.isCancelled {
        let placement: KeyPlacement = role.placement
        if exchange(&last, with: placement) != placement { return placement }
        await role.waitForChange(after: epoch)
      }
      return nil
    }
  }
}
