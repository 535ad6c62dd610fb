// Makes reads and conditional writes wait until a node has the tuples of its cluster.
//
// Until then a missing key may only be in transit. A read would report it as absent, and `.ifAbsent` would replace its value.

import GrapevineCore
import Synchronization

/// The tasks that wait for a node's readiness. Only the node's thread changes it.
final class ReadinessGate: @unchecked Sendable {
  /// Whether `join`, reads and conditions wait; see `GossipNode.Configuration.waitsUntilReady`. Set before the node runs.
  var isEnabled: Bool = true
  private let ready: Atomic<Bool> = Atomic(false)
  private let member: Atomic<Bool> = Atomic(false)
  private var waiters: [CheckedContinuation<Void, Never>] = []

  /// Whether a read need not wait. Any thread may ask.
  var isOpen: Bool { !isEnabled || ready.load(ordering: .acquiring) }
  /// Whether the node is connected or leaving. Any thread may ask.
  var isMember: Bool { member.load(ordering: .acquiring) }

  func add(_ waiter: CheckedContinuation<Void, Never>) { waiters.append(waiter) }

  /// Lets every waiting task check its condition again.
  func wake() { for waiter in exchange(&waiters, with: []) { waiter.resume() } }

  func didEnter(_ lifecycle: Lifecycle) {
    member.store(lifecycle == .connected || lifecycle == .leaving, ordering: .releasing)
    if lifecycle == .joining { ready.store(false, ordering: .releasing) }
    wake()
  }

  /// Opens the gate, and returns whether it was closed.
  func open() -> Bool {
    guard !ready.load(ordering: .relaxed) else { return false }
    ready.store(true, ordering: .releasing)
    wake()
    return true
  }
}

extension GossipNode {
  /// Waits until the node is ready, has left, or `isExpected` says that it will not become ready.
  func waitForReadiness(while isExpected: @Sendable (NodeClient) -> Bool) async {
    while !isReady, !Task.isCancelled, !client.hasLeft, isExpected(client) {
      await withTaskCancellationHandler {
        await withCheckedContinuation { client.readiness.add($0) }
      } onCancel: {
        Task { await self.wakeReadinessWaiters() }
      }
    }
  }

  private func wakeReadinessWaiters() { client.readiness.wake() }

  /// Waits while the node is joining or fetching the tuples.
  ///
  /// In a server, another task may be about to call `run()`. A node that has not begun to join therefore waits too,
  /// until it reports the notice `notJoined`.
  ///
  /// - Parameter evenWithoutSeeds: Whether it does so although its configuration has no seeds.
  nonisolated(nonsending) func waitForTuples(evenWithoutSeeds: Bool = false) async {
    guard !client.readiness.isOpen else { return }
    await waitForReadiness { [expectsJoin = evenWithoutSeeds || !contacts.isEmpty] client in
      switch client.driver.node.lifecycle {
      case .joining, .connected: true
      case .initialized: expectsJoin && client.mayJoinSoon
      case .leaving, .disconnected, .destroyed: false
      }
    }
  }
}
