// Owners of keys, and jobs that run on one member.

import Grapevine
import Synchronization
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(5)))
struct RoleTests {
  private struct Broken: Error {}

  private final class Runs: Sendable {
    let state = Mutex((running: [String](), most: 0, terms: [OwnerTerm]()))
    var running: [String] { state.withLock { $0.running } }

    func run(on name: String, _ term: OwnerTerm) async throws {
      state.withLock { $0 = ($0.running + [name], max($0.most, $0.running.count + 1), $0.terms + [term]) }
      defer { state.withLock { $0.running.removeAll { $0 == name } } }
      try await Task.sleep(for: .seconds(3_600))
    }
  }

  private func placement(_ numbers: some Sequence<Int>) -> KeyPlacement {
    KeyPlacement(numbers.map { KeyOwner(id: StableID(name: "m\($0)"), run: MemberID(UInt64($0 + 1))) })
  }

  @Test func `keys are shared evenly, and a member that goes moves only its own`() {
    let (ten, nine) = (placement(0..<10), placement(0..<9))
    var shares: [KeyOwner?: Int] = [:]
    for key in (0..<100_000).map({ "user/\($0)" }) {
      let owner = ten.owner(of: key)
      shares[owner, default: 0] += 1
      guard key.hasSuffix("00") else { continue }
      let two = ten.owners(of: key, count: 2)
      #expect(two.first == owner && nine.owner(of: key) == two.first { $0.id != StableID(name: "m9") })
    }
    #expect(shares.count == 10 && shares.values.allSatisfy { $0 <= 10_500 })
    #expect(placement([]).owner(of: "a") == nil && nine.owners(of: "a", count: 20).count == 9)
  }

  @Test func `the owners of these keys never change, since releases must agree`() {
    #expect(
      ["", "a", "lobby", "user/7", "a longer key"].map { placement(0..<10).owner(of: $0)?.run.value } == [
        4, 5, 6, 3, 5,
      ])
  }

  @Test func `a role lists the members that offer it, also at one that only watches`() async throws {
    let cluster = try await TestCluster.bootstrapped()
    let (first, second) = (try await cluster.start("first"), try await cluster.start("second"))
    let watched = try await cluster.founder.role("cache")
    for node in [first, second] { try await node.role("cache").offer() }
    try await first.role("cache/other").offer()
    #expect(await watched.placements.first { $0.members.count == 2 } != nil)
    try await first.role("cache").withdraw()
    #expect(await watched.placements.first { $0.members.map(\.run) == [second.identity] } != nil)
    await second.leave()
    #expect(await eventually { watched.owner(of: "key") == nil })
    await #expect(throws: ConfigurationError.self) { try await first.role("") }
    await #expect(throws: TupleError.ended) { try await second.role("cache").offer() }
  }

  @Test func `a job runs on one member at a time, with growing terms, while members come and go`()
    async throws
  {
    let (cluster, runs) = (try await TestCluster.bootstrapped(), Runs())
    let rules = RoleRules(handoverTimeout: .seconds(200))
    var nodes: [String: GossipNode] = [:]
    try await withThrowingDiscardingTaskGroup { group in
      for name in ["a", "b", "c"] {
        let node = try await cluster.start(name)
        nodes[name] = node
        group.addTask {
          try await node.runAsOwner(of: "nightly", rules: rules) { try await runs.run(on: name, $0) }
        }
        let role = try await node.role("jobs/nightly")
        #expect(await eventually { role.placement.members.count == nodes.count && runs.running.count == 1 })
      }
      while !nodes.isEmpty {
        var owner: GossipNode?
        #expect(
          await eventually {
            owner = runs.running.first.flatMap { nodes.removeValue(forKey: $0) }
            return owner != nil
          })
        await owner?.leave()
      }
    }
    let (running, most, terms) = runs.state.withLock { $0 }
    #expect(running.isEmpty && most == 1 && terms.count >= 3 && terms == terms.sorted())
    #expect(terms.map(\.description) == terms.map(\.description).sorted())
  }

  @Test func `a tuple that only has the key of an offer gives a notice`() async throws {
    let node = try await TestCluster.bootstrapped().founder
    let role = try await node.role("cache")
    try await node.tuples.publish("owners/cache/00000000000000aa", "text", lifetime: .ephemeral)
    #expect(await node.notices.first { $0.kind == .offerUnreadable }?.name == "owners/cache/00000000000000aa")
    #expect(role.placement.members.isEmpty)
  }

  @Test func `a job that outlasts its handover gives a notice`() async throws {
    let (node, runs) = (try await TestCluster.bootstrapped().founder, Runs())
    async let job: Void = node.runAsOwner(of: "job", rules: RoleRules(handoverTimeout: .milliseconds(50))) {
      term in
      let work = Task { try await runs.run(on: "a", term) }
      // Not cancelled with the job.
      let notice = await Task { await node.notices.first { $0.kind == .handoverTimedOut } }.value
      #expect(notice?.name == "jobs/job" && notice?.count == 1)
      work.cancel()
    }
    #expect(await eventually { runs.running == ["a"] })
    await node.leave()
    try await job
  }

  @Test func `a job that throws gives up its key`() async throws {
    let node = try await TestCluster.bootstrapped().founder
    await #expect(throws: Broken.self) { try await node.runAsOwner(of: "job") { _ in throw Broken() } }
    #expect(try await node.role("jobs/job").placement.members.isEmpty)
  }

  @Test func `a member that was cut off learns that it was declared failed`() async throws {
    try await withTestCluster(probeInterval: .milliseconds(200)) { cluster in
      let (first, second) = (try await cluster.start("first"), try await cluster.start("second"))
      cluster.partition([second])
      #expect(await eventually { await first.members.counts.failed == 1 })
      cluster.heal()
      #expect(await second.notices.first { $0.kind == .declaredFailed } != nil)
      #expect(await eventually { await first.members.counts.alive == 2 })
    }
  }

  @Test func `a node whose thread stood still ends its job, and starts it with a greater term`() async throws
  {
    var core = GrapevineCore.Configuration()
    core.membership?.probeInterval = .milliseconds(200)
    core.membership?.probeTimeout = .milliseconds(100)
    let (node, runs) = (try await GossipNode(on: MemoryNetwork(), core: core), Runs())
    try await node.join()
    async let job: Void = node.runAsOwner(of: "job") { try await runs.run(on: "a", $0) }
    #expect(await eventually { runs.running == ["a"] })
    let role = try await node.role("jobs/job")
    await Task(executorPreference: node.executor) { while !role.isPaused {} }.value
    #expect(await node.notices.first { $0.kind == .wasPaused } != nil)
    #expect(
      await eventually {
        runs.state.withLock { $0.terms.count > 1 && $0.terms[0] < $0.terms[1] && $0.most == 1 }
      })
    await node.leave()
    try await job
  }
}
