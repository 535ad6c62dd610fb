// Whether a node that joined has the tuples of its cluster.
//
// A program that works with the shared settings must not begin while most of them are missing. So a newcomer
// is ready once it has compared its map with that of a ready neighbour. Then it has all that was there at
// that time, even while others keep writing. Where no neighbour is ready, as after a restart of all members,
// nodes become ready after a timeout.

/// A node's progress in receiving the tuples of its cluster.
struct TupleReadiness {
  /// Whether it has them. It stays true until the node leaves.
  private(set) var isReached = false
  /// Whether the node joined without the history of a cluster. It then waits for its contacts.
  fileprivate(set) var isNew: Bool = false
  /// Until when a new node that bootstraps a cluster waits for former members.
  fileprivate var bootstrapAt: Instant = Instant()
  /// When the node is ready, if no neighbour turns out to have more; `never` while it has no neighbour.
  var decideAt = Instant.never
  var seedWait: SeedWait = SeedWait()
  /// The highest number of tuples that a neighbour has announced.
  var expected: UInt64 = 0
  /// The number of tuples still missing when the last neighbour with them left, and whether that was reported.
  fileprivate var missing: Int = 0
  fileprivate var isMissingReported: Bool = false
  /// When a node that has met only new members stops waiting for silent contacts and missing tuples.
  var aloneAt: Instant = .never
  /// Whether it is ready once it has a neighbour's removed keys.
  var lacksOnlyRemovedKeys: Bool = false
  /// Whether it was reported that the map refuses tuples.
  var isFullReported = false
  /// The tombstones that had no room in the table. A neighbour with more room still counts them.
  var evictedTombstones: Int = 0
  /// Unlike `isReached`, this changes when the node is cut off or refuses a tuple.
  var completeness: Completeness = .complete

  /// Whether a node has all the tuples of its neighbours, as far as it knows.
  enum Completeness {
    case complete
    case behind
    /// A comparison has begun since the node last fell behind.
    case comparing
  }

  /// The timeout for finding a ready neighbour, after which the node needs none. Chosen here: several
  /// comparisons.
  static var patience: Nanoseconds { 5_000_000_000 }

  /// Whether the node is waiting for former members before it bootstraps a cluster.
  var isBootstrapping: Bool { decideAt == bootstrapAt }

  /// Marks the node as ready.
  mutating func reach() { (isReached, decideAt, seedWait) = (true, .never, SeedWait()) }
}

extension TupleMap {
  /// Starts anew for a node that joins.
  mutating func beginReadiness(bootstrapAt: Instant) {
    let isNew = history.sharedAt.bits == 0 && history.sharedSince.bits == 0
    readiness = TupleReadiness()
    (readiness.isNew, readiness.bootstrapAt) = (isNew, bootstrapAt)
  }

  /// Makes a node ready that bootstraps a cluster.
  ///
  /// A node without stored tuples cannot tell its first start from a restart. Former members may still know its
  /// address, so it first waits for them.
  mutating func bootstrap(now: Instant) {
    guard isEnabled, readiness.isNew, now < readiness.bootstrapAt else { return becomeReady(now: now) }
    readiness.decideAt = readiness.bootstrapAt
  }

  /// Requests a new neighbour's summary, even when there is nothing to compare here.
  mutating func findReadiness(_ slot: Int, now: Instant) {
    // Replicas have no cluster to join.
    guard !readiness.isReached, !isReplica else { return }
    // Members that join a bootstrapping node do not prolong its wait, unless their summaries announce tuples.
    if !readiness.isBootstrapping { readiness.decideAt = now + TupleReadiness.patience }
    readiness.seedWait.begin(now: now)
    askSummary(slot, at: now)
  }

  /// Adds this node's readiness to a summary.
  func writeReadiness(to summary: inout TupleSummary) {
    if readiness.isReached {
      summary.flags |= TupleSummary.isReady
    } else if hasReadyNeighbour || readiness.missing > 0 {
      summary.flags |= TupleSummary.isSyncing
    }
  }

  /// Updates a neighbour's readiness.
  mutating func readReadiness(of theirs: TupleSummary, from slot: Int, now: Instant) {
    links[slot].count = theirs.count
    links[slot].isReady = theirs.flags & TupleSummary.isReady != 0
    guard !readiness.isReached, !isReplica else { return }
    readiness.expected = max(readiness.expected, theirs.count)
    if links[slot].isReady || theirs.flags & TupleSummary.isSyncing != 0 {
      readiness.decideAt = now + TupleReadiness.patience
    }
    // The member that sends the request leads the comparison, and so learns when it is complete.
    if links[slot].isReady, theirs.flags & TupleSummary.asks != 0 {
      askSummary(slot, at: now + links[slot].answerTime / 2)
    }
  }

  /// The number of entries to compare with the count in a neighbour's summary.
  var receivedCount: Int { table.count + readiness.evictedTombstones }

  var hasReadyNeighbour: Bool { (0..<links.count).contains { links[$0].isReady } }

  /// Records that this node has all that a neighbour had.
  mutating func didCompare(with slot: Int, now: Instant) {
    guard links[slot].isReady else { return }
    if !removals.isBusy {
      becomeReady(now: now)
    } else {
      readiness.lacksOnlyRemovedKeys = true
    }
  }

  /// Handles the timeout for finding a ready neighbour.
  mutating func advanceReadiness(now: Instant, counters: borrowing Counters) {
    if readiness.lacksOnlyRemovedKeys, !removals.isBusy { becomeReady(now: now) }
    guard now >= readiness.decideAt else { return }
    // A full map cannot accept all that a neighbour has.
    let isBehind =
      counters.tuplesRefusedFull == 0 && (0..<links.count).contains { links[$0].count > receivedCount }
    guard !hasReadyNeighbour, !isBehind else {
      readiness.decideAt = now + TupleReadiness.patience
      return
    }
    let missing = Int(clamping: readiness.expected) - receivedCount
    // A few may have expired, or may have been tombstones that were dropped.
    readiness.missing = counters.tuplesRefusedFull == 0 && missing > table.count / 100 ? missing : 0
    // A node with a store of its own has a complete map, although an older one.
    guard readiness.missing > 0 || now < readiness.seedWait.until, readiness.isNew, now < readiness.aloneAt
    else {
      return becomeReady(now: now)
    }
    readiness.decideAt = now + TupleReadiness.patience / 5
    guard readiness.missing > 0 else { return }
    // Other new nodes keep waiting for as long as they hear that this node is incomplete.
    for slot in 0..<links.count where links[slot].peer != 0 { askSummary(slot, at: now) }
  }

  /// Reports once that the map is full, and that some tuples are missing.
  mutating func reportGaps(counters: borrowing Counters, into effects: inout Effects) {
    if counters.tuplesRefusedFull > 0, !readiness.isFullReported {
      readiness.isFullReported = true
      var notice: Notice = Notice(.tuplesRefused)
      notice.subject = notices.firstWithoutRoom
      effects.add(notice)
    }
    guard readiness.missing > 0, !readiness.isMissingReported else { return }
    var notice = Notice(.tuplesMissing)
    (notice.count, readiness.isMissingReported) = (readiness.missing, true)
    effects.add(notice)
  }

  /// Marks this node as ready, and notifies the neighbours that are not.
  mutating func becomeReady(now: Instant) {
    guard !readiness.isReached else { return }
    readiness.reach()
    for slot in 0..<links.count where links[slot].peer != 0 && !links[slot].isReady {
      askSummary(slot, at: now)
    }
  }
}

extension Notice.Kind {
  /// This member's key-value map is full, so it refuses tuples from other members, and its copy of the map is
  /// incomplete.
  ///
  /// Set the same limits on all members: `--tuple-limit`, `--tuple-bytes` and `--memory`.
  public static let tuplesRefused: Notice.Kind = Notice.Kind("tuplesRefused") { notice in
    """
    the map of tuples is full, so this member is refusing tuples from other \
    members\(notice.subject.map { ", first " + $0 } ?? ""): set the same limits on all members (agents: \
    --tuple-limit, --tuple-bytes and --memory)
    """
  }

  /// A neighbour had announced `count` tuples that no current neighbour stores. A member that has no earlier copy of
  /// the map stays unready until they arrive, or until `--serve-alone-after` expires.
  ///
  /// Start the member that stored the tuples. If they are lost for good, restart this member without that seed, and
  /// restore a backup.
  public static let tuplesMissing: Notice.Kind = Notice.Kind("tuplesMissing") { notice in
    """
    this member is missing \(counted(notice.count ?? 0, "tuple")) that a neighbour announced but no current \
    neighbour stores: start the member that stored them. If they are lost, restart this member without that seed
    """
  }
}

/// How many tuples a node has that is not ready.
public struct TupleProgress: Sendable, Equatable {
  /// The tuples that it has.
  public var present: Int
  /// The highest number that a neighbour has announced; no less than `present`.
  public var expected: Int
}

extension Node {
  /// The progress of a member that is not ready; nil for others.
  package var tupleProgress: TupleProgress? {
    guard lifecycle == .connected, tuples.isEnabled, !isReady else { return nil }
    return TupleProgress(
      present: tuples.table.count,
      expected: max(tuples.table.count, Int(clamping: tuples.readiness.expected)))
  }

  /// Whether neighbours may have tuples that this node lacks, because it was cut off or its map refused some.
  package var lacksTuples: Bool { tuples.readiness.completeness != .complete && !links.up.isEmpty }
}
