// Facts that hold after every step. Tests and the simulator check them; a node never does so itself.

/// A fact about a node's state that does not hold: a bug.
package struct BrokenInvariant: Error, CustomStringConvertible {
  package let description: String
}

/// Throws unless a fact holds.
private func require(_ holds: Bool, _ fact: StaticString) throws(BrokenInvariant) {
  guard holds else { throw BrokenInvariant(description: "expected: \(fact)") }
}

extension Node {
  /// Checks the node's state after `advance` and a `flush` that returned false, both at `now`.
  ///
  /// Works in every kind of build, and does not change what the node sends.
  func checkInvariants(now: Instant) throws(BrokenInvariant) {
    guard lifecycle != .destroyed else { return }
    try checkDeadlines(now: now)
    try checkLinkSets()
    try checkSums(of: broadcasts)
    try checkSums(of: lane.broadcasts)
    try require(lane.isAwake || lane.nextDeadline == .never, "a lane with work is awake")
    try checkTransferSums()
  }

  /// Checks the deadlines that no step leaves in the past. `OverdueSteps` limits the others.
  private func checkDeadlines(now: Instant) throws(BrokenInvariant) {
    // A handshake that began in this step is sent in the next one.
    for slot in links.pending {
      try require(links[slot].handshake.nextAttempt >= now, "no handshake is overdue")
    }
    try require(links.watchAt >= now, "no check of a neighbour is overdue")
    try require(
      min(broadcasts.rumours.cycleAt, broadcasts.digests.resendAt) > now, "no cycle or resend is overdue")
    try require(
      broadcasts.digests.resendAt == broadcasts.digests.firstResend(on: links.up), "the first resend is known"
    )
    try require(phaseDeadline > now, "joining and leaving end in time")
    for slot in links.up {
      guard !limits.heldControl.contains(slot) else { continue }
      try require(!links[slot].probes.isPending && links[slot].probes.nextAt > now, "no probe is overdue")
      try require(timers(slot).deadline > now, "no frame is overdue")
    }
  }

  private func checkLinkSets() throws(BrokenInvariant) {
    try require(!links.hasChanges, "all engines know which links are up")
    try require((links.up - links.occupied).isEmpty, "links that are up have a slot")
    for slot in links.occupied {
      try require(links.up.contains(slot) == (links[slot].phase == .up), "a link's phase matches `up`")
    }
    let down = ~links.up
    let tree = broadcasts.tree.sets
    try require(((tree.eager | tree.owesPrune | tree.owesGraft) & down).isEmpty, "tree links are up")
    try require(((links.arcs.outgoing | links.arcs.incoming) & down).isEmpty, "arcs are up")
    try require((membership.table.ways.up & down).isEmpty, "the links of members are up")
    try require((transfers.refusing & down).isEmpty, "links with a pending refusal are up")
    try require((compression.links & down).isEmpty, "links with compression are up")
  }

  private func checkSums(of broadcasts: borrowing Broadcasts) throws(BrokenInvariant) {
    var (logged, needed, incomplete, count): (UInt64, UInt64, Int, Int) = (0, 0, 0, 0)
    for place in 0..<broadcasts.streams.placesUsed {
      let stream = broadcasts.streams[place]
      logged += UInt64(broadcasts.store[place].logged)
      needed += UInt64(broadcasts.store[place].needed)
      if broadcasts.recovery[place].isIncomplete { incomplete += 1 }
      if stream.origin != 0 { count += 1 }
    }
    try require(
      logged == broadcasts.store.log.head - broadcasts.store.log.tail, "the log holds the sum of the streams")
    try require(
      needed == broadcasts.store.log.head - broadcasts.store.log.needed,
      "the log needs the sum of the streams")
    try require(incomplete == broadcasts.recovery.incompleteCount, "all incomplete streams are listed")
    try require(count == broadcasts.streams.count, "all streams are counted")
    try require(counters.linksUp - counters.linksDown == links.up.count, "the counters of links match `up`")
  }

  private func checkTransferSums() throws(BrokenInvariant) {
    var bytes = 0
    for place in transfers.occupied {
      guard let transfer = transfers.places[place] else {
        return try require(false, "occupied indices have a transfer")
      }
      if transfer.store != nil { bytes += TransferStore.bytes(transfer.head) }
      try require(transfer.checkAt >= transfers.nextCheck, "no transfer is due before the engine")
    }
    try require(bytes == transfers.used, "transfers use the sum of their stores")
  }
}
