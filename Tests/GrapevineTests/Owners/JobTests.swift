// Jobs that restart, and their stored state.

import Grapevine
import Synchronization
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5)))
struct JobTests {
  private struct Broken: Error {}

  private final class Record<Entry: Sendable>: Sendable {
    private let state = Mutex<[Entry]>([])
    var entries: [Entry] { state.withLock { $0 } }
    func add(_ entry: Entry) { state.withLock { $0.append(entry) } }
  }

  @Test func `a job that throws is reported, and starts again with doubled pauses and greater terms`()
    async throws
  {
    let (node, terms) = (try await TestCluster.bootstrapped().founder, Record<OwnerTerm>())
    async let job: Void = node.runAsOwner(of: "job", restartAfter: .milliseconds(10)) { term in
      terms.add(term)
      if terms.entries.count < 4 { throw Broken() }
    }
    var pauses: [Duration?] = []
    for await notice in node.notices where notice.kind == .jobFailed {
      #expect(notice.name == "job" && notice.description.contains("Broken"))
      pauses.append(notice.amount)
      if pauses.count == 3 { break }
    }
    #expect(pauses == [.milliseconds(10), .milliseconds(20), .milliseconds(40)])
    #expect(await eventually { terms.entries.count == 4 } && terms.entries == terms.entries.sorted())
    await node.leave()
    try await job
  }

  @Test func `leaving ends the pause after a failure`() async throws {
    let node = try await TestCluster.bootstrapped().founder
    async let job: Void = node.runAsOwner(of: "job", restartAfter: .seconds(Int64.max)) { _ in throw Broken()
    }
    #expect(await node.notices.first { $0.kind == .jobFailed } != nil)
    await node.leave()
    try await job
  }

  @Test func `a job with stored state outlasts a database that is down, at its start and later`() async throws
  {
    let (cluster, store, numbers) = (try await TestCluster.bootstrapped(), FaultyStateStore(), Record<Int>())
    store.mode = .down
    let nodes = [try await cluster.start("a"), try await cluster.start("b"), try await cluster.start("c")]
    try await withThrowingDiscardingTaskGroup { group in
      for node in nodes {
        group.addTask {
          try await node.runAsOwner(of: "job", storing: 0, in: store, restartAfter: .milliseconds(10)) {
            count in
            while true {
              numbers.add(
                try await count.update {
                  $0 += 1
                  return $0
                })
            }
          }
        }
      }
      #expect(await nodes[0].notices.first { $0.kind == .jobFailed } != nil)
      for node in nodes {
        store.mode = .working
        let before = numbers.entries.count
        #expect(await eventually { numbers.entries.count > before + 5 })
        store.mode = .down
        try await Task.sleep(for: .milliseconds(50))
        await node.leave()
      }
    }
    #expect(zip(numbers.entries, numbers.entries.dropFirst()).allSatisfy { $0 < $1 })
  }

  @Test func `a failed save cancels a job that ignores it`() async throws {
    let (node, store, starts) = (
      try await TestCluster.bootstrapped().founder, FaultyStateStore(), Record<Int>()
    )
    async let job: Void = node.runAsOwner(of: "job", storing: 7, in: store, restartAfter: .milliseconds(10)) {
      state in
      starts.add(state.value)
      guard starts.entries.count == 1 else { return }
      _ = try store.rows.claim(StateKey(role: "jobs/job", name: "job"), as: Int.self)
      _ = try? await state.update { $0 = 8 }
      try await Task.sleep(for: .seconds(3_600))
    }
    #expect(await eventually { starts.entries == [7, 7] })
    await node.leave()
    try await job
  }

  @Test func `a job that ignores its cancellation is left behind, and its updates no longer count`()
    async throws
  {
    let (node, store) = (try await TestCluster.bootstrapped().founder, FaultyStateStore())
    let (starts, late, rules) = (Record<Int>(), Record<Bool>(), RoleRules(handoverTimeout: .milliseconds(50)))
    async let job: Void = node.runAsOwner(
      of: "job", storing: 7, in: store, restartAfter: .milliseconds(10), rules: rules
    ) { state in
      starts.add(state.value)
      guard starts.entries.count == 1 else { return }
      _ = try store.rows.claim(StateKey(role: "jobs/job", name: "job"), as: Int.self)
      _ = try? await state.update { $0 = 8 }
      await Task {
        late.add(await eventually { starts.entries.count == 2 })
        late.add((try? await state.update { $0 = 9 }) == nil)
      }.value
    }
    #expect(await eventually { late.entries.count == 2 } && late.entries == [true, true])
    #expect(starts.entries == [7, 7])
    await node.leave()
    try await job
  }

  @Test func `of two members that begin together with different stores, one is refused`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let nodes = [try await cluster.start("a"), try await cluster.start("b")]
    try await withThrowingTaskGroup(of: Void.self) { group in
      for node in nodes {
        group.addTask { try await node.runAsOwner(of: "job", storing: 0, in: MemoryStateStore()) { _ in } }
      }
      let error = await #expect(throws: ConfigurationError.self) { try await group.next() }
      #expect(error?.description.contains("another store") == true)
      let role = try await cluster.founder.role("jobs/job")
      #expect(await eventually { role.placement.members.count == 1 })
      for node in nodes { await node.leave() }
      try await group.waitForAll()
    }
  }

  @Test func `a store that ignores claims is refused`() async throws {
    struct Careless: StateStore {
      func claim<Value>(_ key: StateKey, as type: Value.Type) -> (claim: Int64, value: Value?) { (1, nil) }
      func save<Value>(_ value: Value, at key: StateKey, claim: Int64) -> Bool { true }
    }
    let node = try await TestCluster.bootstrapped().founder
    let error = await #expect(throws: ConfigurationError.self) {
      try await node.runAsOwner(of: "job", storing: 0, in: Careless()) { _ in }
    }
    #expect(error?.description.contains("outdated claim") == true)
  }

  @Test func `too few hosts, and a job that ignores its cancellation, give notices`() async throws {
    let (node, log) = (try await TestCluster.bootstrapped().founder, Record<Notice.Kind>())
    let notices = node.notices
    let rules = RoleRules(leastMembers: 2, handoverTimeout: .milliseconds(50))
    async let lonely: Void = node.runAsOwner(of: "lonely", rules: rules) { _ in Issue.record("it runs") }
    let stubborn = Task {
      try await node.runAsOwner(of: "stubborn", rules: RoleRules(handoverTimeout: .milliseconds(50))) { _ in
        log.add(.jobFailed)
        _ = await Task { await eventually { log.entries.contains(.slowStop) } }.value
      }
    }
    #expect(await eventually { !log.entries.isEmpty })
    stubborn.cancel()
    for await notice in notices {
      log.add(notice.kind)
      if notice.kind == .tooFewHosts { #expect(notice.name == "jobs/lonely" && notice.count == 1) }
      if notice.kind == .slowStop { #expect(notice.name == "stubborn") }
      if Set(log.entries).isSuperset(of: [.tooFewHosts, .slowStop]) { break }
    }
    await node.leave()
    _ = try await (lonely, stubborn.value)
  }
}
