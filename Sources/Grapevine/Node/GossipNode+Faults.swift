// The faults that `GrapevineTesting` causes inside a node.

import GrapevineCore

extension GossipNode {
  /// Stops the node as if its process was killed: it says no goodbye, and saves nothing more.
  package func crash() async {
    await loop.stopAndWait()
    client.crash()
    // The core has ended, so this only releases the port, the data directory and the store.
    await leave()
  }

  /// Drops the next broadcasts that the node would deliver, and reports them as lost.
  package func loseNextMessages(_ count: Int) {
    let loss: InjectedLoss = client.feed.injectedLoss ?? InjectedLoss()
    client.feed.injectedLoss = loss
    loss.add(count, to: client.driver)
  }
}

/// Turns deliveries into gaps before the readers receive them. Only the node's thread uses it.
final class InjectedLoss {
  private var remaining: Int = 0
  /// The number of messages at the start of the delivery buffer that arrived before the loss began.
  private var spared: Int = 0

  func add(_ count: Int, to driver: NodeDriver) {
    apply(to: driver)
    remaining += min(max(count, 0), Int.max - remaining)
    spared = driver.effects.deliveries.count
  }

  func apply(to driver: NodeDriver) {
    while remaining > 0, spared < driver.effects.deliveries.count {
      driver.effects.loseDelivery(at: spared)
      remaining -= 1
    }
  }

  /// Records that the delivery buffer is empty again.
  func didHandOver() { spared = 0 }
}
