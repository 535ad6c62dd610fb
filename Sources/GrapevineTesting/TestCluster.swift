// An in-memory cluster whose members a test starts, partitions, crashes and restarts.

import Grapevine
import GrapevineCore
import GrapevineTransport
import Synchronization

/// A failure of a test cluster, or of a program that runs in it.
public struct TestClusterError: Error, CustomStringConvertible {
  /// The cause, with the name of the node.
  public let description: String
}

/// Runs a test with an empty in-memory cluster, and stops all of the cluster's nodes and programs afterwards.
///
/// - Parameters:
///   - probeInterval: How often each node probes another member. The other timers of failure detection shrink
///     in proportion. If your test machine is so busy that running members are reported as failed, raise the
///     interval. One second keeps each node's own settings.
///   - body: The test.
/// - Returns: The result of `body`.
/// - Throws: The error of `body`, or ``TestClusterError`` if a node's program threw an error or ignored its
///   cancellation.
public nonisolated(nonsending) func withTestCluster<Output>(
  probeInterval: Duration = .milliseconds(50),
  _ body: nonisolated(nonsending) (TestCluster) async throws -> Output
) async throws -> Output {
  let cluster = TestCluster(probeInterval: probeInterval)
  let result: Result<Output, any Error>
  do { result = .success(try await body(cluster)) } catch { result = .failure(error) }
  var failures: [String] = await cluster.stop()
  if failures.isEmpty { return try result.get() }
  // A failed program usually explains why the test failed, so it comes first.
  if case .failure(let error) = result { failures.append("the test threw: \(error)") }
  throw TestClusterError(description: failures.joined(separator: "; "))
}

/// Real nodes on an in-memory network. Create a cluster with ``withTestCluster(probeInterval:_:)``.
public final class TestCluster: Sendable {
  /// Your service's code for one node. It must call `run()` or `join()`, and return when it is cancelled.
  public typealias Program = @Sendable (GossipNode) async throws -> Void

  /// One run of a node, from its start until its restart.
  private struct Slot {
    let port: UInt16
    let configuration: GossipNode.Configuration
    let program: Program?
    /// Whether the node started during a partition, so that the other sides may never have heard of it.
    let hasStartedApart: Bool
    /// Nil while the node is being created.
    var node: GossipNode?
    var task: ProgramTask?

    var label: String {
      guard let name = configuration.core.membership?.name, !name.isEmpty else { return "node \(port)" }
      return "\"\(name)\""
    }
  }

  private struct State {
    /// In the order of their starts. A node's seeds are the nodes before it, so exactly one node bootstraps.
    var slots: [Slot] = []
    var lastPort: UInt16 = 7_945
    /// The side of each isolated port, during a partition.
    var sides: [UInt16: Int] = [:]
    var failures: [String] = []
  }

  package let network = MemoryNetwork()
  private let probeInterval: Duration
  /// The timeout for a node to start and for a program to end.
  private let patience: Duration
  private let state: Mutex<State> = Mutex(State())

  package init(probeInterval: Duration, patience: Duration = .seconds(10)) {
    (self.probeInterval, self.patience) = (probeInterval, patience)
  }

  /// The nodes in the order of their starts, including nodes that have crashed or left.
  package var nodes: [GossipNode] { state.withLock { $0.slots.compactMap(\.node) } }

  private func slot(of node: GossipNode) -> Slot? { state.withLock { $0.slots.first { $0.node === node } } }

  private func update(_ port: UInt16, _ change: @Sendable (inout Slot) -> Void) {
    state.withLock { state in
      if let index = state.slots.firstIndex(where: { $0.port == port }) { change(&state.slots[index]) }
    }
  }

  /// Crashes all nodes, and returns the failures of their programs.
  fileprivate func stop() async -> [String] {
    let slots: [Slot] = state.withLock { $0.slots }
    // One program may fail when another program's node ends.
    for slot in slots { slot.task?.expect(.cleanup) }
    // Before the crash, because a service group throws if `run()` returns without a cancellation.
    for slot in slots { slot.task?.cancel() }
    for node in slots.compactMap(\.node) { await crash(node) }
    return state.withLock { state in
      state.slots = []
      return state.failures
    }
  }
}

// Starting nodes.
extension TestCluster {
  /// Starts a member with a name, and returns once it is ready and the other members know it.
  ///
  /// - Parameters:
  ///   - name: The member's name.
  ///   - program: Your service's code, which the cluster runs in a task of its own. Without a program, the
  ///     cluster joins the node itself.
  /// - Returns: The member's node.
  /// - Throws: An error from creating or joining the node, the error of `program`, or ``TestClusterError`` if
  ///   the node is not ready within 10 s.
  @discardableResult
  public func start(_ name: String, running program: Program? = nil) async throws -> GossipNode {
    try await start(GossipNode.Configuration(name: name), running: program)
  }

  /// Starts a member with your own configuration, for example with tags or a data directory.
  ///
  /// The cluster replaces the address and the seeds, and shortens the timers of failure detection.
  @discardableResult
  public func start(_ configuration: GossipNode.Configuration, running program: Program? = nil) async throws
    -> GossipNode
  {
    try await launch(makeNode(configuration, port: nil, program: program))
  }

  /// Creates a node that has not joined yet. Later nodes use it as a seed, so start another node first.
  package func makeNode(_ name: String) async throws -> GossipNode {
    try await makeNode(GossipNode.Configuration(name: name), port: nil, program: nil)
  }

  private func makeNode(_ original: GossipNode.Configuration, port: UInt16?, program: Program?) async throws
    -> GossipNode
  {
    let (port, earlier): (UInt16, [Slot]) = state.withLock { state in
      if port == nil { state.lastPort &+= 1 }
      let slot = Slot(
        port: port ?? state.lastPort, configuration: original, program: program,
        hasStartedApart: !state.sides.isEmpty)
      state.slots.removeAll { $0.port == slot.port }
      defer { state.slots.append(slot) }
      // During a partition, a node joins or bootstraps its own side. `heal` introduces it to the other sides.
      return (slot.port, state.slots.filter { state.sides[$0.port] == state.sides[slot.port] })
    }
    var seeds: [UInt16] = []
    for slot in earlier where await slot.node?.lifecycle != .destroyed { seeds.append(slot.port) }
    var configuration: GossipNode.Configuration = original
    configuration.connect(to: network, port: port, seeds: seeds)
    configuration.speedUp(probeInterval: probeInterval)
    do {
      let node: GossipNode = try await GossipNode(configuration)
      update(port) { $0.node = node }
      return node
    } catch {
      state.withLock { $0.slots.removeAll { $0.port == port } }
      throw error
    }
  }

  /// Starts a node. If that fails, ends the node, so that later nodes do not use it as a seed.
  private func launch(_ node: GossipNode) async throws -> GossipNode {
    do { try await runUntilKnown(node) } catch {
      await crash(node)
      throw error
    }
    return node
  }

  /// Joins a node or runs its program, and waits until the node is a known member.
  private func runUntilKnown(_ node: GossipNode) async throws {
    guard let slot = slot(of: node) else { throw CancellationError() }
    let task: ProgramTask? = slot.program.map { ProgramTask($0, on: node) }
    update(slot.port) { $0.task = task }
    if task == nil { try await node.join() }
    // The partition may have healed before the node could be introduced.
    if slot.hasStartedApart { introduce(node) }
    let isKnown: Bool = try await poll(for: patience) {
      if let error = task?.takeError() { throw error }
      return await node.isReady ? await isKnownToOthers(node) : false
    }
    if isKnown { return }
    try Task.checkCancellation()
    let cause: String =
      switch await node.lifecycle {
      case .initialized: "its program has not called run() or join()"
      case .destroyed: "its node has already left"
      case .connected: "it has joined, but it is not ready or another member does not list it"
      default: "no seed has answered"
      }
    throw TestClusterError(description: "\(slot.label) did not start within \(patience): \(cause)")
  }

  private func isKnownToOthers(_ node: GossipNode) async -> Bool {
    guard state.withLock({ $0.sides.isEmpty }), slot(of: node)?.configuration.core.membership != nil else {
      return true
    }
    for other in nodes where other !== node && slot(of: other)?.configuration.core.membership != nil {
      guard await other.isReady else { continue }
      guard await other.members.all.contains(where: { $0.run == node.identity }) else { return false }
    }
    return true
  }
}

// Faults.
extension TestCluster {
  /// Stops a member as if its process was killed. The other members soon report it as `failed`.
  ///
  /// The node sends and saves nothing more, its sequences finish, and `run()` returns. Entities stop without
  /// a call of `entityWillStop`. The cluster then cancels the node's program and waits for it, unless that
  /// program is the caller. For a graceful shutdown, call the node's `leave()` instead.
  public func crash(_ node: GossipNode) async {
    let slot: Slot? = slot(of: node)
    slot?.task?.expect(.crash)
    await node.crash()
    guard let slot, let task = slot.task else { return }
    task.cancel()
    // A program that crashes its own node cannot wait for itself. The cleanup waits for it.
    guard !task.isCurrent else { return }
    update(slot.port) { $0.task = nil }
    let hasEnded: Bool = await task.waitForEnd(timeout: patience)
    state.withLock { state in
      if let error = task.takeError() {
        state.failures.append("the program of \(slot.label) threw: \(error)")
      }
      if !hasEnded {
        state.failures.append("the program of \(slot.label) did not return when it was cancelled")
      }
    }
  }

  /// Starts a member again with the same address and configuration. If it is still running, crashes it first.
  ///
  /// - Parameters:
  ///   - node: The member's current node.
  ///   - program: The program for the new node. By default, the cluster calls the previous closure again, so
  ///     whatever that closure has captured survives the restart.
  /// - Returns: The new node.
  /// - Throws: The same errors as `start`.
  @discardableResult
  public func restart(_ node: GossipNode, running program: Program? = nil) async throws -> GossipNode {
    guard let slot = slot(of: node) else {
      throw TestClusterError(
        description: "the node is not in this cluster: after a restart, use the node that restart returned")
    }
    await crash(node)
    return try await launch(makeNode(slot.configuration, port: slot.port, program: program ?? slot.program))
  }

  /// Isolates some members until you call ``heal()``. They can still reach each other, also after a restart.
  public func partition(_ nodes: [GossipNode]) {
    state.withLock { state in
      let side: Int = (state.sides.values.max() ?? 0) + 1
      for node in nodes { state.sides[node.localEndpoint.port] = side }
    }
    network.partition(nodes.map(\.localEndpoint))
  }

  /// Ends all partitions. The members reconnect shortly afterwards, and fetch the messages that they missed.
  ///
  /// This includes members that started or restarted during the partition.
  public func heal() {
    network.heal()
    let apart: [GossipNode] = state.withLock { state in
      state.sides = [:]
      return state.slots.filter(\.hasStartedApart).compactMap(\.node)
    }
    apart.forEach(introduce)
  }

  /// Connects a node to the running nodes that it does not know, as a seed list of all members would. Members that
  /// know each other reconnect by themselves.
  private func introduce(_ node: GossipNode) {
    Task {
      _ = await poll(for: patience) {
        guard state.withLock({ $0.sides.isEmpty }), await node.lifecycle != .destroyed else { return true }
        guard await node.lifecycle == .connected else { return false }
        guard let stranger = await firstStranger(to: node) else { return true }
        await node.meet([MemoryNetwork.endpoint(port: stranger.localEndpoint.port)])
        try? await Task.sleep(for: .milliseconds(250))
        return false
      }
    }
  }

  private func firstStranger(to node: GossipNode) async -> GossipNode? {
    let known: Set<MemberID> = Set(await node.members.all.map(\.run))
    for other in nodes where other !== node && !known.contains(other.identity) {
      if await other.lifecycle == .connected { return other }
    }
    return nil
  }

  /// Makes a node lose the next `count` broadcasts that it would deliver.
  ///
  /// The node reports each reliable message as it reports a real loss: as `.loss` in `deliveries()`, and as
  /// `.gap` in `events()`. Best-effort messages are lost without a report. Other members are not affected.
  public func loseMessages(_ count: Int, at node: GossipNode) async { await node.loseNextMessages(count) }
}
