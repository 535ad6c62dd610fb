// Collects the counters of a node.

import GrapevineCore
import GrapevineTransport

extension NodeClient {
  var statistics: GossipNode.Statistics {
    let snapshots = driver.keeper?.writer.record ?? .init()
    return GossipNode.Statistics(
      core: driver.node.counters, transport: driver.transport.counters,
      unread: inbox.unreadCount &+ directInbox.unread, missed: missedCount,
      undecodable: inbox.types.failureCount,
      eventsLost: events.lostCount &+ transfers.lostCount
        &+ (log?.lostCount ?? 0),
      snapshotsWritten: snapshots.written,
      snapshotFailures: snapshots.failures, snapshotFailure: snapshots.lastFailure,
      tupleStore: driver.tupleKeeper?.record, logFailure: driver.keeper?.taken.logFailure)
  }
}
