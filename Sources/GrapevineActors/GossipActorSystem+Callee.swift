// What the node's router of calls asks of the actor system.

import Grapevine

extension GossipActorSystem: ActorCallee {
  package var mayBeCalled: Bool { registry.counts.publications > 0 || entityKinds.hasHosts }

  package func removePublishedTuples() async {
    // A removal fails only when the node has left, which removes the tuples too.
    for key in registry.publishedKeys { _ = try? await node.tuples.remove(key, acknowledged: .taken) }
  }

  package func metrics(_ totals: CallTotals) -> [(path: [String], value: UInt64, isCounter: Bool)] {
    complete(totals).metrics
  }

  package func forEachFill(watches: Int, _ body: (TableFill) -> Void) {
    body(
      TableFill(
        "entities", used: entityKinds.entityCount, of: configuration.entityLimit,
        remedy: "end idle entities with idleAfter, add hosts, or raise entityLimit"))
    body(
      TableFill(
        "publications", used: registry.counts.1, of: configuration.publicationLimit,
        remedy: "raise publicationLimit"))
    body(TableFill("watches", used: watches, of: configuration.watchLimit, remedy: "raise watchLimit"))
  }

  package func finish() {
    registry.withdrawAll()
    entityKinds.finish()
  }
}

extension GossipActorSystem.Configuration {
  var callLimits: CallLimits {
    var limits: CallLimits = CallLimits()
    (limits.callLimit, limits.watchLimit, limits.byteLimit) = (callLimit, watchLimit, byteLimit)
    (limits.drainTimeout, limits.executor) = (drainTimeout, executor)
    return limits
  }
}

extension GossipActorSystem.CallCounters {
  init(_ counts: CallCounts) {
    self.init(
      started: counts.started, refused: counts.refused, cancelled: counts.cancelled, failed: counts.failed,
      pending: counts.pending, pendingBytes: counts.pendingBytes)
  }
}
