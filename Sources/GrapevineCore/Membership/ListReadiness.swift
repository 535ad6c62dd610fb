// Whether a node that joined has the members of its cluster. Ephemeral tuples are hidden until their writers are listed.
//
// A comparison of lists proves nothing by itself: its datagrams may be lost, and the neighbour may be new too. So only a ready
// neighbour ends a comparison with the number of its members, and the list is whole when it has as many.
//
// A suspected member may be alive and hold tuples, but a comparison names only its id, which is too little to list it. A node
// that is missing a suspect therefore waits until the suspect has refuted the suspicion or has been declared failed.

/// The last step to readiness, which follows that of the tuples.
struct ListReadiness {
  /// It stays true until the node joins again.
  private(set) var isReached: Bool = false
  private var isWhole: Bool = false
  /// Since when the list is all that the node waits for.
  private(set) var waitingSince: Instant = .never
  /// When a comparison last named a suspect that this node does not list as a live member.
  var missedSuspectAt: Instant?

  /// Handles the end of a comparison.
  ///
  /// - Parameters:
  ///   - theirs: The neighbour's number of members; 0 from a neighbour that is not ready.
  ///   - isEqual: Whether both lists had the same hash. Only that proves that a missing suspect has been listed or has failed.
  mutating func didCompare(living: Int, theirs: UInt64, isEqual: Bool) {
    if theirs > 0, living >= theirs, isEqual || missedSuspectAt == nil { isWhole = true }
  }

  /// - Parameter hasSource: Whether a neighbour may be ready.
  mutating func beginWait(hasSource: Bool, now: Instant) {
    (waitingSince, isWhole) = (now, isWhole || !hasSource)
  }

  /// Ends the wait if the list is whole. The timeout is for neighbours that keep no list, or members that this node refuses.
  /// It restarts while a suspect is missing, since every suspicion ends by itself.
  mutating func decide(isReceiving: Bool, now: Instant) {
    let timeout: Instant = max(waitingSince, missedSuspectAt ?? waitingSince) + TupleReadiness.patience
    guard isWhole || !isReceiving && now >= timeout else { return }
    (isReached, waitingSince) = (true, .never)
  }
}

extension Node {
  /// Whether this node is a member, and has the members and the tuples that the cluster had when it joined.
  ///
  /// It stays true until the node leaves.
  package var isReady: Bool {
    lifecycle == .connected && hasTuples && (!membership.isEnabled || membership.sync.readiness.isReached)
  }

  var hasTuples: Bool { !tuples.isEnabled || tuples.readiness.isReached }

  /// Makes a member ready once it has the list, and shows the tuples of all listed writers.
  @inline(__always)
  mutating func advanceReadiness(now: Instant) {
    if !membership.sync.readiness.isReached, membership.isEnabled, hasTuples { awaitList(now: now) }
  }

  @inline(never)
  private mutating func awaitList(now: Instant) {
    let isFirst: Bool = membership.sync.readiness.waitingSince == .never
    if isFirst {
      let hasSource: Bool = tuples.isEnabled ? tuples.hasReadyNeighbour : !links.up.isEmpty
      membership.sync.readiness.beginWait(hasSource: hasSource, now: now)
    }
    if tuples.table.ephemeralCount == 0 || links.up.isEmpty
      || tuples.writers.knows(membership.table) && !tuples.writers.isDirty
    {
      // Under heavy loss, the list takes many comparisons. Chosen here: a minute, since a rejected signature also leaves it short.
      let isExpected: Bool =
        tuples.isEnabled && tuples.hasReadyNeighbour && membership.table.livingCount > 1
        && counters.membersRefused == 0
        && now < membership.sync.readiness.waitingSince + 12 * TupleReadiness.patience
      let isReceiving: Bool = isExpected || membership.sync.isNewcomer && membership.sync.bits > 0
      membership.sync.readiness.decide(isReceiving: isReceiving, now: now)
    }
    guard isFirst, !membership.sync.readiness.isReached else { return }
    membership.sync.at = min(membership.sync.at, now + 2 * Membership.firstPause)
  }
}
