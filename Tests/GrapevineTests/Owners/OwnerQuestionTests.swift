// The question of `grapevine owner --least`, on real nodes.

import Synchronization
import TestSupport
import Testing

@testable import Grapevine

@Suite(.timeLimit(.minutes(5)))
struct OwnerQuestionTests {
  /// One of three hosts, and a key for which it has named itself.
  private final class Owner: Sendable {
    let nodes: [GossipNode]
    let node: GossipNode
    let role: GossipRole
    let key: String

    init() async throws {
      let cluster = try await TestCluster.bootstrapped()
      let nodes = [cluster.founder, try await cluster.start("second"), try await cluster.start("third")]
      for node in nodes { try await node.role("db").offer() }
      let (node, role) = (nodes[1], try await nodes[1].role("db"))
      #expect(await role.placements.first { $0.members.count == 3 } != nil)
      let key = try #require(
        (0..<1_000).map { "job/\($0)" }.first { role.owner(of: $0)?.run == node.identity })
      #expect(await eventually { (try? await node.owners(of: key, count: 1, in: role, least: 2)) != nil })
      (self.nodes, self.node, self.role, self.key) = (nodes, node, role, key)
    }

    /// Asks for the owners, and returns whether that took as long as the wait for objections.
    func waits(least: Int) async throws -> Bool {
      let start = ContinuousClock.now
      #expect(try await node.owners(of: key, count: 1, in: role, least: least).map(\.run) == [node.identity])
      return start.duration(to: .now) >= .milliseconds(100)
    }

    /// Asks for the owners, and causes an event while the question waits for the others.
    func ask(
      on node: isolated GossipNode, meanwhile event: @escaping @Sendable (isolated GossipNode) async -> Void
    )
      async throws -> (owners: [MemberID], lifecycle: Lifecycle)
    {
      let other = Task {
        while node.client.roles.pendingClaims == 0 {
          try Task.checkCancellation()
          await Task.yield()
        }
        await event(node)
      }
      do {
        let result = (try await node.owners(of: key, count: 1, in: role, least: 3).map(\.run), node.lifecycle)
        try await other.value
        return result
      } catch {
        other.cancel()
        throw error
      }
    }
  }

  @Test func `an owner that leaves still answers the question that it has begun`() async throws {
    let owner = try await Owner()
    let answer = try await owner.ask(on: owner.node) { await $0.leave() }
    #expect(answer.owners == [owner.node.identity] && answer.lifecycle == .connected)
  }

  @Test func `a series of questions waits for objections once, and again for a greater least number`()
    async throws
  {
    let owner = try await Owner()
    #expect(await eventually { (try? await owner.waits(least: 2)) == false })
    #expect(try await owner.waits(least: 3))
    #expect(await eventually { (try? await owner.waits(least: 3)) == false })
  }

  @Test func `a lapse during the wait fails the question, however late the answer is`() async throws {
    let (owner, askedAt) = (try await Owner(), MonotonicClock.now())
    let doubt = await #expect(throws: OwnerDoubt.self) {
      try await owner.ask(on: owner.node) { $0.client.roles.lapse(driver: $0.client.driver) }
    }
    #expect(doubt?.description == OwnerDoubt.lapsed.description)
    let instants = [askedAt, MonotonicClock.now() + 5_000_000_000]
    #expect(
      owner.role.ownership.withLock { role in instants.map { role.hasLapsed(around: $0, needsQuorum: false) }
      } == [true, false])
  }
}
