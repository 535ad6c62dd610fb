// Writing changes of tuples to disk, and loading them at the next start.

import GrapevineCore

/// Collects changes for the store, on the node's thread.
///
/// Changes that nobody waits for share one commit a second. A batch is written whole, with its history and its removed keys. So a crash
/// leaves the state of a moment earlier, as if the member had been away since then.
final class TupleKeeper {
  /// The tuples in the store when the node was created; empty once the node has them.
  private var loaded: LoadedTuples
  /// How loading them ended.
  private(set) var recovery = TupleRecovery.none
  /// The store's findings when it was opened.
  let findings: TupleStoreFindings
  let writer: TupleWriter
  private var batch = TupleBatch()
  /// The number of the batch that gathers.
  private var number: UInt64 = 1
  /// The history that was last submitted to the store.
  private var history: TupleHistory
  /// The latest version in the store that its `sharedAt` does not cover; 0 for none.
  private var uncovered = TupleClock(bits: 0)
  private var isEnded = false
  /// The earliest time of the next commit, and whether something waits for that.
  private var commitAt = Instant()
  private var isDeferred: Bool = false
  /// The bytes of the records that were noted since the last commit.
  private var notedBytes: Int = 0
  private var wasReady: Bool = false

  /// The time between two commits that nobody waits for. Source: `appendfsync everysec`, the default of Redis.
  static let commitInterval: Nanoseconds = 1_000_000_000
  /// The records and the bytes from which a batch does not wait. Chosen here: a flood then takes little memory, and its commits cost less
  /// than its rows.
  private static let batchLimit: (records: Int, bytes: Int) = (2_048, 1 << 20)

  /// Milliseconds by which `sharedAt` must advance before the history is written without any record. Chosen
  /// here: after a crash, an absence counts as that much longer than it was.
  static let shareInterval: UInt64 = 30_000

  init(_ writer: TupleWriter, loaded: LoadedTuples) {
    self.writer = writer
    self.loaded = loaded
    findings = loaded.findings
    history = loaded.history
  }

  deinit { end() }

  /// Opens a store and reads its tuples, on a thread of its own.
  static func open(_ storage: (any TupleStorage)?) async throws(TupleStoreError) -> sending TupleKeeper? {
    guard let storage else { return nil }
    let writer = TupleWriter(storage)
    return TupleKeeper(writer, loaded: try await writer.start())
  }

  /// Loads the stored tuples into the node, before it joins.
  func recall(into node: inout Node, effects: inout Effects, now: Instant) {
    let isWhole = loaded.damage == nil && findings.damaged == 0
    node.recall(loaded.removedKeys)
    var (count, isEmpty): (Int, Bool) = (0, true)
    let parts: AnyIterator<[StoredTuple]> = AnyIterator { [self] in
      defer { loaded.tuples = [] }
      let part: [StoredTuple]? = loaded.tuples.isEmpty ? loaded.packed.take() : loaded.tuples
      (count, isEmpty) = (count + (part?.count { !$0.isRemovedKey } ?? 0), isEmpty && part == nil)
      return part
    }
    let (refused, over) = node.recall(
      parts.joined(), loaded.history, isWhole: isWhole, now: now, into: &effects)
    for key in over { batch.note(.forget, of: key) }
    if let damage = loaded.damage {
      recovery = .damaged(reason: damage.reason, setAside: damage.setAside)
    } else if !isEmpty {
      recovery = .loaded(tuples: count - refused.count, refused: refused.count)
    }
    loaded = LoadedTuples()
  }

  /// Records a change.
  ///
  /// - Parameters:
  ///   - isStored: Whether the version or the tombstone is new.
  ///   - tuple: Makes the tuple, when it is needed.
  func note(
    _ kind: TupleChangeKind, isStored: Bool, isTombstone: Bool, tuple: () -> Tuple,
    key: UnsafeRawBufferPointer
  ) {
    guard !isEnded else { return }
    if kind == .forgotten || kind == .expired && !isStored {
      batch.note(.forget, of: Array(key))
    } else if isStored {
      let tuple = tuple()
      notedBytes += tuple.key.count + tuple.value.count
      uncovered = max(uncovered, tuple.version.clock)
      batch.note(.keep(StoredTuple(tuple, isTombstone: isTombstone)), of: tuple.key)
    }
  }

  /// Records the pages of removed keys that have changed.
  func note(_ pages: [RemovedKeysPage]) { if !isEnded { batch.note(pages) } }

  /// Records a tuple that the node is about to drop.
  func setAside(_ tuple: Tuple) { if !isEnded, writer.keepsRemains { batch.setAside(tuple) } }

  /// Commits all changes so far in this step, and returns the ticket to wait for; 0 before the first change.
  @discardableResult
  func demandCommit() -> UInt64 {
    commitAt = Instant()
    return batch.isEmpty ? number - 1 : number
  }

  /// Commits at once when others begin to rely on this member: it has become ready, or a neighbour has handed over and is gone.
  func follow(_ events: [Event], isReady: Bool) {
    if exchange(&wasReady, with: isReady) != isReady { demandCommit() }
    for case .neighbourDown in events { demandCommit() }
  }

  /// Submits the collected changes if they are due. Call it after each step.
  func advance(now: Instant, history present: TupleHistory) {
    if writer.deadline <= now { writer.retry() }
    let mustShare: Bool = mustShare(present)
    isDeferred = !isEnded && (!batch.isEmpty || mustShare)
    let isFull: Bool = batch.count >= Self.batchLimit.records || notedBytes >= Self.batchLimit.bytes
    guard isDeferred, now >= commitAt || isFull else { return }
    commitAt = now + Self.commitInterval
    hand(over: present, mustShare: mustShare)
  }

  /// Whether a history is written even when nothing else is.
  private func mustShare(_ present: TupleHistory) -> Bool {
    let (sharedAt, stored) = (present.sharedAt, history.sharedAt)
    return present.sharedSince != history.sharedSince
      || sharedAt < stored || sharedAt.milliseconds >= stored.milliseconds &+ Self.shareInterval
      // A member that is gone for long yields what it had shared. The latest tuples belong to that.
      || stored < uncovered && uncovered <= sharedAt
  }

  /// Schedules a write without changes, in case the store was deleted.
  func checkStore() { writer.submit(TupleBatch(), number: number - 1, history: history, mustShare: true) }

  /// When `advance` must be called at the latest.
  var deadline: Instant { min(writer.deadline, isDeferred ? commitAt : .never) }

  /// Submits the last changes; later ones are ignored.
  func part(history present: TupleHistory) {
    guard !isEnded else { return }
    hand(over: present, mustShare: present != history)
    isEnded = true
  }

  /// Discards the changes that were not submitted yet, as a crash does, and ignores later changes.
  func dropUncommitted() { (batch, isEnded) = (TupleBatch(), true) }

  /// The store's counters.
  var record: TupleStoreStatistics {
    var record = writer.record
    record.pending += batch.count
    return record
  }

  private func hand(over present: TupleHistory, mustShare: Bool) {
    guard !isEnded else { return }
    // Earlier than before once a clock that was ahead has been corrected.
    (history, isDeferred, notedBytes) = (present, false, 0)
    guard !batch.isEmpty || mustShare else { return }
    let full = batch
    batch = TupleBatch()
    writer.submit(full, number: number, history: history, mustShare: mustShare)
    number += 1
  }

  private func end() {
    hand(over: history, mustShare: false)
    isEnded = true
    writer.end()
  }
}
