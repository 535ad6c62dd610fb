// The faults, the cleanup and the waits of GrapevineTesting.

import Grapevine
import GrapevineTesting
import Synchronization
import TestSupport
import Testing

/// A service that records its deliveries, and how often it started and ended.
private actor Recorder {
  private(set) var seen: [String] = []
  private(set) var runs = (started: 0, ended: 0)

  func run(on node: GossipNode) async throws {
    runs.started += 1
    defer { runs.ended += 1 }
    let deliveries = node.deliveries()
    async let running: Void = node.run()
    for await delivery in deliveries {
      switch delivery {
      case .message(let message): seen.append(message.payload.count > 100 ? "large" : message.text)
      case .loss(let loss): seen.append("\(loss.reason) \(loss.count ?? 0)")
      }
    }
    try await running
  }
}

private struct Broken: Error {}

@Suite("Testing: a cluster in a test")
struct TestClusterTests {
  /// These tests share a busy machine with thousands of others.
  private func withCluster(_ body: (TestCluster) async throws -> Void) async throws {
    try await withTestCluster(probeInterval: .milliseconds(200), body)
  }

  private func status(of name: String, at node: GossipNode) async -> MemberStatus? {
    await node.members.member(named: name)?.status
  }

  @Test func `a member that crashes during run fails, and a restart runs its program again`() async throws {
    try await withCluster { cluster in
      let service = Recorder()
      let first = try await cluster.start("first") { try await service.run(on: $0) }
      let second = try await cluster.start("second")
      #expect(await first.members.member(named: "second") != nil)
      await cluster.crash(first)
      #expect(await service.runs == (1, 1))
      #expect(await eventually { await status(of: "first", at: second) == .failed })

      let again = try await cluster.restart(first)
      #expect(again.localEndpoint == first.localEndpoint && again.identity != first.identity)
      #expect(await second.members.member(named: "first")?.run == again.identity)
      try await second.broadcast("back")
      #expect(await eventually { await service.seen == ["back"] })
      await #expect(throws: TestClusterError.self) { try await cluster.restart(first) }
    }
  }

  @Test func `a running member, a member that left and a whole cluster restart`() async throws {
    try await withCluster { cluster in
      var (first, second) = (try await cluster.start("first"), try await cluster.start("second"))
      first = try await cluster.restart(first)
      await second.leave()
      second = try await cluster.restart(second)
      #expect(await first.members.member(named: "second")?.run == second.identity)
      await cluster.crash(first)
      await cluster.crash(second)
      (second, first) = (try await cluster.restart(second), try await cluster.restart(first))
      #expect(await second.members.member(named: "first")?.run == first.identity)
    }
  }

  @Test func `a crash frees the data directory, but only leave saves the retained messages`() async throws {
    let directory = try TemporaryDirectory()
    var configuration = GossipNode.Configuration(name: "first", dataDirectory: directory.path)
    configuration.core.keptBytes = 64 << 20
    try await withCluster { cluster in
      let (service, first) = (Recorder(), try await cluster.start(configuration))
      try await cluster.start("second") { try await service.run(on: $0) }
      try await first.broadcast("one")
      #expect(await eventually { await service.seen == ["one"] })
      await cluster.crash(first)
      #expect(!directory.names.contains("kept"))
      let again = try await cluster.restart(first)
      try await again.broadcast("two")
      await again.leave()
      #expect(directory.names.contains("kept"))
    }
  }

  @Test(arguments: [false, true])
  func `members that start on both sides of a partition meet after it heals`(isNew: Bool) async throws {
    try await withCluster { cluster in
      var nodes: [GossipNode] = [try await cluster.start("first")]
      if !isNew { nodes.append(try await cluster.start("second")) }
      cluster.partition([nodes[0]])
      for index in nodes.indices { nodes[index] = try await cluster.restart(nodes[index]) }
      if isNew { nodes.append(try await cluster.start("second")) }
      cluster.heal()
      for node in nodes { #expect(await eventually { await node.members.living.count == 2 }) }
    }
  }

  @Test func `programs with data directories restart after all have left`() async throws {
    let directories: [TemporaryDirectory] = [try TemporaryDirectory(), try TemporaryDirectory()]
    try await withCluster { cluster in
      var nodes: [GossipNode] = []
      for (name, directory) in zip(["first", "second"], directories) {
        let configuration = GossipNode.Configuration(name: name, dataDirectory: directory.path)
        nodes.append(try await cluster.start(configuration) { try await $0.run() })
      }
      for node in nodes { await node.leave() }
      for index in nodes.indices { nodes[index] = try await cluster.restart(nodes[index]) }
      for node in nodes { #expect(await eventually { await node.members.living.count == 2 }) }
    }
    withExtendedLifetime(directories) {}
  }

  @Test func `a request does not wait for a member that has crashed`() async throws {
    try await withCluster { cluster in
      let (asker, silent) = (try await cluster.start("asker"), try await cluster.start("silent"))
      let answers: MemberAnswers = try await asker.ask("", within: .seconds(120))
      await cluster.crash(silent)
      let time: Duration = await ContinuousClock().measure { for await _ in answers {} }
      #expect(time < .seconds(100) && answers.unanswered == [StableID(name: "silent")])
    }
  }

  @Test func `both sides notice a partition, and messages arrive after it heals`() async throws {
    try await withCluster { cluster in
      let service = Recorder()
      let (first, second) = (try await cluster.start("first"), try await cluster.start("second"))
      let third = try await cluster.start("third") { try await service.run(on: $0) }
      cluster.partition([third])
      #expect(await eventually { await status(of: "third", at: first) == .failed })
      #expect(await eventually { await third.members.counts.failed == 2 })
      try await second.broadcast("meanwhile")
      try await cluster.start("fourth")
      #expect(await service.seen == [])
      cluster.heal()
      #expect(await eventually { await service.seen == ["meanwhile"] })
      #expect(await eventually { await third.members.counts.alive == 4 })
    }
  }

  @Test func `a member that restarts during a partition rejoins afterwards`() async throws {
    try await withCluster { cluster in
      let (first, second) = (try await cluster.start("first"), try await cluster.start("second"))
      cluster.partition([second])
      let again = try await cluster.restart(second)
      cluster.heal()
      #expect(await eventually { await first.members.member(named: "second")?.run == again.identity })
      #expect(await eventually { await again.members.counts.alive == 2 })
    }
  }

  @Test func `a program crashes its own node, and a job saves nothing afterwards`() async throws {
    let store = MemoryStateStore()
    try await withCluster { cluster in
      let saved = Mutex<Bool?>(nil)
      let other = try await cluster.start("other")
      try await cluster.start("worker") { node in
        async let running: Void = node.run()
        try await node.runAsOwner(of: "job", storing: 0, in: store) { state in
          _ = await node.messages.first { _ in true }
          await cluster.crash(node)
          let isSaved = await Task { (try? await state.update { $0 += 1 }) != nil }.value
          saved.withLock { $0 = isSaved }
        }
        try await running
      }
      try await other.broadcast("now")
      try await waitFor(false, timeout: .seconds(60)) { saved.withLock { $0 } }
    }
  }

  @Test func `only the next messages at one member are lost, also a large one`() async throws {
    try await withCluster { cluster in
      let (victim, witness) = (Recorder(), Recorder())
      let first = try await cluster.start("first") { try await victim.run(on: $0) }
      try await cluster.start("second") { try await witness.run(on: $0) }
      let sender = try await cluster.start("sender")
      let events = await first.events()
      await cluster.loseMessages(2, at: first)
      try await sender.broadcast("one")
      try await sender.broadcast([UInt8](repeating: 1, count: 300_000))
      #expect(await eventually { await victim.seen == ["lost 1", "lost 1"] })
      try await sender.broadcast("three")
      #expect(await eventually { await victim.seen == ["lost 1", "lost 1", "three"] })
      #expect(await eventually { await witness.seen.sorted() == ["large", "one", "three"] })
      #expect(await events.contains { if case .gap = $0 { true } else { false } })
    }
  }

  @Test func `members that start at the same time form one cluster`() async throws {
    try await withCluster { cluster in
      async let (first, second, third) = (cluster.start("a"), cluster.start("b"), cluster.start("c"))
      for node in try await [first, second, third] {
        #expect(await eventually { await node.members.counts.alive == 3 })
      }
    }
  }

  @Test func `nodes and programs end when the test throws`() async throws {
    let service = Recorder()
    let node = Mutex<GossipNode?>(nil)
    await #expect(throws: Broken.self) {
      try await withCluster { cluster in
        let first = try await cluster.start("first") { try await service.run(on: $0) }
        node.withLock { $0 = first }
        throw Broken()
      }
    }
    #expect(await service.runs == (1, 1))
    #expect(await node.withLock { $0 }?.lifecycle == .destroyed)
  }

  @Test func `the error of a program fails its start, or else the test`() async throws {
    try await withCluster { cluster in
      await #expect(throws: Broken.self) { try await cluster.start("early") { _ in throw Broken() } }
      try await cluster.start("next")
    }
    let error = await #expect(throws: TestClusterError.self) {
      try await withCluster { cluster in
        let isThrowing = Atomic(false)
        try await cluster.start("late") { node in
          async let _ = node.run()
          for await _ in node.messages {
            isThrowing.store(true, ordering: .relaxed)
            throw Broken()
          }
        }
        // The cleanup makes this program throw too, which is no failure.
        try await cluster.start("sender") { node in
          try await node.join()
          while true {
            try await node.broadcast("fail")
            await Task.pause(for: .milliseconds(10))
          }
        }
        try await waitUntil("it throws", timeout: .seconds(60)) { isThrowing.load(ordering: .relaxed) }
      }
    }
    #expect(error?.description == "the program of \"late\" threw: Broken()")
  }

  @Test func `a program that never joins is named`() async throws {
    let cluster = TestCluster(probeInterval: .seconds(1), patience: .milliseconds(50))
    let error = await #expect(throws: TestClusterError.self) { try await cluster.start("idle") { _ in } }
    #expect(error?.description.hasSuffix("its program has not called run() or join()") == true)
  }

  @Test func `a timeout says where the test waited, for what, and the last value`() async throws {
    let status: MemberStatus? = .alive
    let value = await #expect(throws: WaitTimeout.self) {
      try await waitFor(.failed, timeout: .milliseconds(5), fileID: "A.swift", line: 7) { status }
    }
    #expect(
      value?.description
        == "A.swift:7: timed out after 0.005 seconds waiting for failed; the last value was alive")
    let condition = await #expect(throws: WaitTimeout.self) {
      try await waitUntil("it rains", timeout: .zero) { false }
    }
    #expect(condition?.description.hasSuffix("waiting until it rains") == true)
    let cancelled = Task { try await waitUntil("never", timeout: .seconds(Int64.max)) { false } }
    cancelled.cancel()
    await #expect(throws: CancellationError.self) { try await cancelled.value }
  }
}
