// Requests to a role, on real nodes.

import Grapevine
import GrapevineTesting
import Synchronization
import Testing

@Suite(.timeLimit(.minutes(5)))
struct RoleRequestTests {
  private struct Sum: GossipMessage, Equatable { var terms: [Int] }
  private struct Total: GossipMessage, Equatable { var value: Int }
  private struct Failure: Error {}

  private final class Tally: Sendable {
    let runs = Mutex<[String: Int]>([:])
    func add(_ text: String) { runs.withLock { $0[text, default: 0] += 1 } }
    var total: Int { runs.withLock { $0.values.reduce(0, +) } }
  }

  /// Starts a host that replies with its name.
  private func host(_ name: String, in cluster: TestCluster, tally: Tally = Tally()) async throws
    -> GossipNode
  {
    let node = try await cluster.start(name)
    try await node.role("work").serve { request in
      tally.add(request.text)
      try await Task.sleep(for: .milliseconds(["hang": 600_000, "slow": 300][request.text] ?? 2))
      return name
    }
    return node
  }

  private func role(of node: GossipNode, hosts: Int) async throws -> GossipRole {
    let role = try await node.role("work")
    try await waitFor(hosts) { role.placement.members.count }
    return role
  }

  @Test func `a key reaches its owner, also the caller, and other requests reach all hosts`() async throws {
    try await withTestCluster { cluster in
      var nodes: [GossipNode] = []
      for name in ["a", "b", "c"] { nodes.append(try await host(name, in: cluster)) }
      let role = try await role(of: nodes[0], hosts: 3)
      var (owners, hosts): (Set<String>, Set<String>) = ([], [])
      for key in (0..<40).map({ "user/\($0)" }) {
        let reply = try await role.request("get", key: key)
        #expect(reply.sender == role.owner(of: key)?.id)
        owners.insert(reply.text)
        hosts.insert(try await role.request("get").text)
      }
      #expect(owners.count == 3 && hosts.count == 3)
    }
  }

  @Test func `each failure has its own error`() async throws {
    try await withTestCluster { cluster in
      let (server, caller) = (try await cluster.start("server"), try await cluster.start("caller"))
      try await server.role("work").offer()
      let role = try await role(of: caller, hosts: 1)
      await #expect(throws: GossipRole.RequestError.nobodyServes(role: "work")) { try await role.request("") }
      try await server.role("work").serve(Sum.self) { sum in
        if sum.terms.isEmpty { throw Failure() }
        if sum.terms == [0] { try await Task.sleep(for: .seconds(600)) }
        return Total(value: sum.terms.reduce(0, +))
      }
      try await waitFor(3) { try? await role.request(Sum(terms: [1, 2]), as: Total.self).value }
      await #expect(throws: GossipRole.RequestError.handlerFailed(reason: "Failure()")) {
        try await role.request(Sum(terms: []))
      }
      await #expect(throws: GossipRole.RequestError.timedOut) {
        try await role.request(Sum(terms: [0]), within: .milliseconds(50))
      }
      await #expect(throws: GossipRole.RequestError.refused(reason: "the handler expects a Sum")) {
        try await role.request("text")
      }
      await #expect(throws: GossipRole.RequestError.handlerFailed(reason: "its reply is not a Sum")) {
        try await role.request(Sum(terms: [1]), as: Sum.self)
      }
      try await server.role("work").withdraw()
      await #expect(throws: GossipRole.RequestError.nobodyServes(role: "work")) { try await role.request("") }
    }
  }

  @Test func `contents of all sizes arrive unchanged, with their key`() async throws {
    try await withTestCluster { cluster in
      let (server, caller) = (try await cluster.start("server"), try await cluster.start("caller"))
      try await server.role("work").serve { $0.payload + Array(($0.key ?? "none").utf8) }
      for role in [try await role(of: caller, hosts: 1), try await server.role("work")] {
        for size in [0, 1, 300_000] + stride(from: 1_000, to: 1_500, by: 23) {
          let bytes = (0..<size).map { UInt8(truncatingIfNeeded: $0) }
          #expect(try await role.request(bytes, key: "").payload == bytes)
          #expect(try await role.request(bytes).payload == bytes + Array("none".utf8))
        }
      }
    }
  }

  @Test func `a rolling deploy under load fails no request, and runs none twice`() async throws {
    try await withTestCluster(probeInterval: .milliseconds(500)) { cluster in
      let (caller, tally) = (try await cluster.start("caller"), Tally())
      let old = [
        try await host("a", in: cluster, tally: tally), try await host("b", in: cluster, tally: tally),
      ]
      let role = try await role(of: caller, hosts: 2)
      let isOver = Tally()
      let sent = try await withThrowingTaskGroup(of: Int.self) { group in
        for worker in 0..<16 {
          group.addTask {
            var count = 0
            while isOver.total == 0 {
              count += 1
              _ = try await role.request("\(worker)/\(count)", key: worker % 2 == 0 ? "\(count)" : nil)
            }
            return count
          }
        }
        for (index, node) in old.enumerated() {
          await node.leave()
          _ = try await host("new\(index)", in: cluster, tally: tally)
        }
        isOver.add("")
        return try await group.reduce(0, +)
      }
      #expect(tally.total == sent && tally.runs.withLock { $0.count } == sent)
    }
  }

  @Test func `a caller that leaves first receives the replies to its requests`() async throws {
    try await withTestCluster(probeInterval: .milliseconds(500)) { cluster in
      let (caller, tally) = (try await cluster.start("caller"), Tally())
      _ = try await host("a", in: cluster, tally: tally)
      let role = try await role(of: caller, hosts: 1)
      let request = Task { try await role.request("slow") }
      try await waitFor(1) { tally.total }
      await caller.leave()
      #expect(try await request.value.text == "a")
    }
  }

  @Test func `a request whose host crashes is not repeated, and later requests reach the next owner`()
    async throws
  {
    try await withTestCluster { cluster in
      let (caller, tally) = (try await cluster.start("caller"), Tally())
      let hosts = [
        try await host("a", in: cluster, tally: tally), try await host("b", in: cluster, tally: tally),
      ]
      let role = try await role(of: caller, hosts: 2)
      let owner = try #require(hosts.first { $0.identity == role.owner(of: "k")?.run })
      let request = Task { try await role.request("hang", key: "k") }
      try await waitFor(1) { tally.total }
      await cluster.crash(owner)
      await #expect(throws: GossipRole.RequestError.hostLost) { try await request.value }
      #expect(try await role.request("get", key: "k").run != owner.identity && tally.total == 2)
    }
  }

  @Test func `a returning member disturbs no job, request or ephemeral tuple of the majority`() async throws {
    try await withTestCluster(probeInterval: .milliseconds(300)) { cluster in
      let (tally, starts) = (Tally(), Tally())
      var nodes: [GossipNode] = []
      for name in ["a", "b", "c", "d"] { nodes.append(try await host(name, in: cluster, tally: tally)) }
      let (role, isolated) = (try await role(of: nodes[0], hosts: 4), nodes[3])
      let key = try #require((0..<100).map { "\($0)" }.first { role.owner(of: $0)?.run == nodes[1].identity })
      try await nodes[1].tuples.publish("held", "", lifetime: .ephemeral)
      cluster.partition([isolated])
      try await waitFor(1, timeout: .seconds(60)) { await isolated.members.living.count }
      try await waitFor(3) { await nodes[0].members.living.count }
      let (healthy, changes) = (Array(nodes[..<3]), Tally())
      await withThrowingTaskGroup(of: Void.self) { group in
        defer { group.cancelAll() }
        for node in healthy {
          group.addTask { try await node.runAsOwner(of: "job") { _ in starts.add("") } }
        }
        group.addTask {
          for await news in await healthy[0].tuples.watch(.prefix("held")) { changes.add("\(news)") }
        }
        group.addTask {
          _ = try? await role.request("hang", key: key, within: .seconds(600))
          changes.add("the request has ended")
        }
        await #expect(throws: Never.self) {
          try await waitFor(1) { tally.total }
          try await Task.sleep(for: .seconds(1))
          let before = [starts.total, changes.total]
          cluster.heal()
          try await waitFor(4, timeout: .seconds(60)) { await isolated.members.living.count }
          try await Task.sleep(for: .seconds(2))
          #expect([starts.total, changes.total] == before && starts.total > 0)
        }
      }
    }
  }
}
