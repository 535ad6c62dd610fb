import GrapevineCore
import GrapevineTransport
import TestSupport
import Testing

@testable import Grapevine

@Suite("Tuples on their way to a store", .timeLimit(.minutes(5)))
struct TupleKeeperTests {
  let storage = MemoryStorage()
  let keeper: TupleKeeper

  init() async throws { keeper = try #require(try await TupleKeeper.open(storage)) }

  func note(
    _ kind: TupleChangeKind, _ key: String, _ value: String = "v", clock: UInt64 = 1, isStored: Bool = true
  ) {
    let tuple = tuple(key, value, clock: clock)
    tuple.key.withUnsafeBytes { bytes in
      keeper.note(
        kind, isStored: isStored, isTombstone: kind == .removed, tuple: { tuple }, key: bytes)
    }
  }

  /// Ends a step in which a writer waits.
  func advance(sharedAt: TupleClock = TupleClock(bits: 0)) {
    keeper.demandCommit()
    keeper.advance(now: MonotonicClock.now(), history: TupleHistory(sharedAt: sharedAt))
  }

  func stored(_ key: String) -> StoredTuple? { storage.now.records[Array(key.utf8)] }

  @Test("a write is acknowledged when it is in the store, with the rest of its batch")
  func acknowledged() async throws {
    #expect(keeper.demandCommit() == 0)
    note(.published, "a", "1")
    note(.published, "a", "2", clock: 2)
    note(.removed, "b")
    note(.departed, "c", isStored: false)
    let ticket = keeper.demandCommit()
    advance(sharedAt: TupleClock(bits: 4))
    try await keeper.writer.written(ticket)
    #expect(stored("a") == StoredTuple(tuple("a", "2", clock: 2)))
    #expect(stored("b")?.isTombstone == true)
    #expect(storage.now.records.count == 2)
    #expect(storage.now.batches == [2])
    #expect(storage.now.sharedAt == TupleClock(bits: 4))
    #expect(keeper.demandCommit() == ticket)
    #expect(keeper.record == TupleStoreStatistics(written: 2, batches: 1))
  }

  /// Ends a step at a time in milliseconds, and returns whether changes still wait for their commit.
  private func isDeferred(at time: UInt64) -> Bool {
    keeper.advance(now: Instant(nanoseconds: time * 1_000_000), history: TupleHistory())
    return keeper.deadline != .never
  }

  @Test func `changes that nobody waits for share one commit a second`() async throws {
    var commits: [UInt64] = []
    for time in stride(from: 0 as UInt64, to: 3_000, by: 10) {
      note(.published, "key \(time)")
      if !isDeferred(at: time) { commits.append(time) }
    }
    #expect(commits == [0, 1_000, 2_000] && keeper.deadline == Instant(nanoseconds: 3_000_000_000))
    #expect(!isDeferred(at: 3_000))
    #expect(await eventually { storage.now.records.count == 300 })
    #expect(storage.now.batches.count <= 4)
  }

  @Test(arguments: ["a writer", "readiness", "a neighbour's end", "a flood"])
  func `a commit does not wait when somebody relies on it, or the batch is full`(cause: String) async {
    note(.published, "a")
    #expect(!isDeferred(at: 1))
    note(.removed, "a", clock: 2)
    keeper.follow([], isReady: false)
    #expect(isDeferred(at: 2))
    switch cause {
    case "a writer": keeper.demandCommit()
    case "readiness": keeper.follow([], isReady: true)
    case "a flood": for key in 0..<20 { note(.published, "\(key)", String(repeating: "v", count: 60_000)) }
    default:
      keeper.follow([.neighbourDown(MemberID(7), Endpoint(ipv4: 1, port: 1), .closedByPeer)], isReady: false)
    }
    #expect(!isDeferred(at: 3))
    #expect(await eventually { stored("a")?.isTombstone == true })
  }

  @Test("forgotten and expired tuples are removed from the store")
  func forgotten() async throws {
    for key in ["a", "b", "c"] { note(.published, key) }
    advance()
    note(.forgotten, "a")
    note(.expired, "b", isStored: false)
    advance()
    try await keeper.writer.written(keeper.demandCommit())
    #expect(storage.now.records.keys.sorted { $0[0] < $1[0] } == [Array("c".utf8)])
  }

  @Test("changes that arrive while the store writes form one batch, of the newest state of each key")
  func groupCommit() async throws {
    storage.set { $0.isHeld = true }
    note(.published, "a", "0")
    advance()
    #expect(await eventually { storage.now.attempts == 1 })
    var tickets: [UInt64] = []
    for number in 1...100 {
      note(.published, "a", "\(number)", clock: UInt64(number))
      note(.published, "key \(number % 10)", clock: UInt64(number))
      tickets.append(keeper.demandCommit())
      advance()
    }
    // The eleven keys, and the batch of the attempt under way.
    #expect(keeper.record.pending == 12)
    #expect(tickets == tickets.sorted())
    storage.release()
    for ticket in tickets { try await keeper.writer.written(ticket) }
    #expect(storage.now.batches == [1, 11])
    #expect(stored("a") == StoredTuple(tuple("a", "100", clock: 100)))
  }

  @Test("a write that the store refuses is reported, and is stored when the store recovers")
  func failure() async throws {
    storage.set { $0.isBroken = true }
    note(.published, "a", "1")
    note(.published, "b", "1")
    let ticket = keeper.demandCommit()
    advance()
    for _ in 0..<2 {
      // The second asks after the failure, and is not left waiting for the next attempt.
      let error = await #expect(throws: TupleStoreError.self) { try await keeper.writer.written(ticket) }
      #expect(error?.reason == .full)
      #expect(error?.description.contains("is applied in the cluster") == true)
      #expect(error?.description.contains("the disk is full: make room") == true)
    }
    #expect(keeper.record.failures == 1)
    #expect(keeper.record.lastFailure == "the disk is full: make room")
    #expect(keeper.record.pending == 2)
    #expect(keeper.deadline != .never)
    #expect(keeper.deadline <= MonotonicClock.now() + TupleWriter.delayFirst)
    storage.set { $0.isBroken = false }
    note(.published, "a", "2", clock: 2)
    note(.removed, "c")
    let later = keeper.demandCommit()
    keeper.advance(now: MonotonicClock.now(), history: TupleHistory())
    #expect(
      await eventually {
        keeper.advance(now: MonotonicClock.now(), history: TupleHistory())
        return storage.now.batches.count >= 1
      })
    try await keeper.writer.written(later)
    try await keeper.writer.written(ticket)
    // All at once, unless the time for another attempt came before the later ones were handed over.
    #expect([[3], [2, 2]].contains(storage.now.batches))
    // The failed batch has not undone a later write.
    #expect(stored("a") == StoredTuple(tuple("a", "2", clock: 2)))
    #expect(stored("b") == StoredTuple(tuple("b", "1")))
    #expect(keeper.record.lastFailure == nil)
    #expect(keeper.record.pending == 0)
    // A writer that wakes after the delay needs no call to retry, and the next step clears its deadline.
    advance()
    #expect(keeper.deadline == .never)
  }

  @Test("retries back off, and meanwhile one state of each key is buffered")
  func backoff() async throws {
    storage.set { $0.isBroken = true }
    let start = MonotonicClock.now()
    for number in 1...1_000 {
      note(.published, "a", clock: UInt64(number))
      advance()
    }
    #expect(
      await eventually {
        advance()
        return keeper.record.failures >= 2
      })
    #expect(MonotonicClock.now() >= start + TupleWriter.delayFirst)
    #expect(keeper.deadline >= start + 3 * TupleWriter.delayFirst)
    #expect(storage.now.attempts <= 3)
    // An attempt that is under way counts too.
    #expect(await eventually { keeper.record.pending == 1 })
  }

  @Test("a caller that is cancelled does not wait for the store")
  func cancelled() async {
    storage.set { $0.isHeld = true }
    note(.published, "a")
    let (writer, ticket) = (keeper.writer, keeper.demandCommit())
    advance()
    let waiting = Task { try await writer.written(ticket) }
    await Task.yield()
    waiting.cancel()
    await #expect(throws: CancellationError.self) { try await waiting.value }
    storage.release()
  }

  @Test("the shared timestamp is written on its own when it has advanced by half a minute")
  func shared() async throws {
    let first = TupleClock(milliseconds: 100_000)
    advance(sharedAt: first)
    #expect(await eventually { storage.now.sharedAt == first })
    advance(sharedAt: TupleClock(milliseconds: 100_000 + TupleKeeper.shareInterval - 1))
    note(.published, "a")
    advance(sharedAt: first)
    try await keeper.writer.written(keeper.demandCommit())
    #expect(storage.now.batches == [0, 1])
    let later = TupleClock(milliseconds: 100_000 + TupleKeeper.shareInterval)
    advance(sharedAt: later)
    #expect(await eventually { storage.now.sharedAt == later })
  }

  @Test("at the end all is written and the store closed; nothing is noted after it")
  func end() async {
    note(.published, "a")
    keeper.part(history: TupleHistory(sharedAt: TupleClock(bits: 77)))
    note(.published, "b")
    await keeper.writer.finish()
    #expect(storage.now.records.count == 1)
    #expect(storage.now.sharedAt == TupleClock(bits: 77))
    #expect(storage.now.closed == 1)
    await keeper.writer.finish()
    #expect(storage.now.closed == 1)
    await #expect(throws: TupleStoreError.self) { try await keeper.writer.written(99) }
  }

  @Test("a store that is broken at the end is tried some times, and then closed all the same")
  func brokenEnd() async {
    storage.set { $0.isBroken = true }
    note(.published, "a")
    let ticket = keeper.demandCommit()
    keeper.part(history: TupleHistory(sharedAt: TupleClock(bits: 0)))
    await keeper.writer.finish()
    #expect(storage.now.closed == 1)
    #expect(storage.now.attempts >= TupleWriter.lastAttempts)
    #expect(storage.now.attempts <= TupleWriter.lastAttempts + 1)
    #expect(keeper.record.pending == 1)
    await #expect(throws: TupleStoreError.self) { try await keeper.writer.written(ticket) }
  }

  @Test("a keeper that is dropped writes what it has and closes the store")
  func dropped() async throws {
    let storage = MemoryStorage()
    do {
      let keeper = try #require(try await TupleKeeper.open(storage))
      let tuple = tuple("a")
      tuple.key.withUnsafeBytes {
        keeper.note(.published, isStored: true, isTombstone: false, tuple: { tuple }, key: $0)
      }
    }
    #expect(await eventually { storage.now.closed == 1 })
    #expect(storage.now.records.count == 1)
  }

  @Test("a store that cannot be opened is an error for the node, and is closed")
  func unusable() async throws {
    let storage = MemoryStorage()
    let error = TupleStoreError(.newerVersion, "too new")
    storage.set { $0.loadError = error }
    await #expect(throws: error) { _ = try await GossipNode(on: MemoryNetwork(), tupleStorage: storage) }
    #expect(await eventually { storage.now.closed == 1 })
  }

  @Test("a store of the application keeps a tuple removed after its tombstone is released")
  func removedKeys() async throws {
    let (own, away, network) = (MemoryStorage(), MemoryStorage(), MemoryNetwork())
    let date = TupleClock(milliseconds: WallClock.milliseconds() - 600_000).bits
    let removals = (0..<8).map { StoredTuple(tuple("\($0)", "", clock: date), isTombstone: true) }
    own.set { $0.records = Dictionary(uniqueKeysWithValues: removals.map { ($0.tuple.key, $0) }) }
    away.set { $0.records = [Array("0".utf8): StoredTuple(tuple("0", clock: date - (1 << 32)))] }
    // A map that is half full releases them at once.
    var core = GrapevineCore.Configuration()
    core.tuples?.capacity = 16
    let first = try await GossipNode(on: network, core: core, tupleStorage: own)
    try await first.join()
    #expect(await eventually { own.now.records.values.count(where: \.isRemovedKey) == 8 })
    await first.leave()
    #expect(own.now.records.count == 8)
    let second = try await GossipNode(on: network, port: 7946, tupleStorage: own)
    let returned = try await GossipNode(on: network, tupleStorage: away)
    #expect(second.tupleRecovery == .loaded(tuples: 0, refused: 0))
    #expect(await returned.tuples.count == 1)
    try await second.join()
    try await returned.join("[100::]:7946")
    #expect(await eventually { await returned.tuples.count == 0 })
    #expect(await second.tuples.count == 0)
    for node in [second, returned] { await node.leave() }
  }

  @Test("a node reports that its store was damaged, and leaves it closed")
  func node() async throws {
    let storage = MemoryStorage()
    storage.set { $0.damage = TupleStoreDamage(reason: "it is broken", setAside: "tuples.damaged") }
    let node = try await GossipNode(on: MemoryNetwork(), tupleStorage: storage)
    #expect(node.tupleRecovery == .damaged(reason: "it is broken", setAside: "tuples.damaged"))
    #expect(await node.statistics.tupleStore == TupleStoreStatistics())
    try await node.join()
    await node.leave()
    #expect(storage.now.closed == 1)
    let watch = await node.tuples.watch()
    var iterator = watch.makeAsyncIterator()
    #expect(await iterator.next() == nil)
    var changes = node.tuples.changes.makeAsyncIterator()
    #expect(await changes.next() == nil)
  }
}
