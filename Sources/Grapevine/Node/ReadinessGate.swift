// Makes reads and conditional writes wait until a node has the tuples of its cluster.
//
// Until then a missing key may only be in transit. A read would report it as absent, and `.ifAbsent` would replace its value.
// A node with a wrong clock refuses other members' writes, so its reads wait too.

import GrapevineCore
import Synchronization

/// The tasks that wait for a node's readiness. Only the node's thread changes it.
final class ReadinessGate: @unchecked Sendable {
  /// Whether `join`, reads and conditions wait; see `GossipNode.Configuration.waitsUntilReady`. Set before the node runs.
  var isEnabled: Bool = true
  private let ready: Atomic<Bool> = Atomic(false)
  private let member: Atomic<Bool> = Atomic(false)
  fileprivate let changes: BackPressure = BackPressure()

  /// Whether a read need not wait. Any thread may ask.
  var isOpen: Bool { !isEnabled || ready.load(ordering: .acquiring) }
  /// Whether the node is connected or leaving. Any thread may ask.
  var isMember: Bool { member.load(ordering: .acquiring) }

  /// Lets every waiting task check its condition again.
  func wake() { changes.open() }

  func didEnter(_ lifecycle: Lifecycle) {
    member.store(lifecycle == .connected || lifecycle == .leaving, ordering: .releasing)
    wake()
  }

  /// Follows the node's state after a step, and returns whether that opens the gate.
  func follow(_ node: borrowing Node) -> Bool {
    let isComplete: Bool = node.isReady && (!isEnabled || node.clockFailure == nil)
    guard isComplete != ready.load(ordering: .relaxed) else { return false }
    ready.store(isComplete, ordering: .releasing)
    wake()
    return isComplete
  }
}

extension GossipNode {
  /// Waits while a condition about the node's readiness holds, unless the node leaves or the task is cancelled.
  func waitForReadiness(while mustWait: @Sendable (NodeClient) -> Bool) async {
    while !Task.isCancelled, !client.hasLeft, mustWait(client) {
      await client.readiness.changes.wait(client.readiness.changes.epoch)
    }
  }

  /// Waits while the node is joining or fetching the tuples.
  ///
  /// In a server, another task may be about to call `run()`. A node that has not begun to join therefore waits too,
  /// until it reports the notice `notJoined`.
  ///
  /// - Parameter isWrite: A write can fail. It therefore waits for a join even if the configuration has no seeds, and does
  ///   not wait for a wrong clock.
  nonisolated(nonsending) func waitForTuples(isWrite: Bool = false) async {
    guard !client.readiness.isOpen else { return }
    await waitForReadiness { [expectsJoin = isWrite || !contacts.isEmpty] client in
      switch client.driver.node.lifecycle {
      case .joining, .connected:
        !client.readiness.isOpen && !(isWrite && client.driver.node.clockFailure != nil)
      case .initialized: expectsJoin && client.mayJoinSoon
      case .leaving, .disconnected, .destroyed: false
      }
    }
  }
}
