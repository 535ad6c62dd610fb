// Turns the configuration of a service into the configuration of a node in a test cluster.

import Grapevine
import GrapevineCore
import GrapevineTransport

extension GossipNode.Configuration {
  /// Replaces the address and the seeds with ports of an in-memory network.
  mutating func connect(to network: MemoryNetwork, port: UInt16, seeds: [UInt16]) {
    (self.network, bind, advertise) = (network, "0.0.0.0:\(port)", nil)
    contacts = seeds.map { MemoryNetwork.endpoint(port: $0).text }
    // Without seeds, the node waits this long for the members in its data directory, none of which it can reach.
    if seeds.isEmpty, dataDirectory != nil { core.joinTimeout.limit(to: .seconds(1)) }
  }

  /// Shortens the timers that detect a failure and repair a partition, all in the same proportion.
  ///
  /// Timeouts after which data is given up stay as they are, so that a busy machine causes no loss.
  mutating func speedUp(probeInterval: Duration) {
    let usual = GrapevineCore.Configuration()
    let (membership, tuples): (MembershipRules, TupleRules) = (MembershipRules(), TupleRules())
    let scale: Double = probeInterval / membership.probeInterval
    guard scale < 1 else { return }
    core.keepaliveInterval.limit(to: usual.keepaliveInterval * scale)
    core.linkTimeout.limit(to: usual.linkTimeout * scale)
    core.exploreInterval.limit(to: usual.exploreInterval * scale)
    core.membership?.probeInterval.limit(to: probeInterval)
    core.membership?.probeTimeout.limit(to: probeInterval / 2)
    core.membership?.reconnectInterval.limit(to: membership.reconnectInterval * scale)
    core.membership?.syncInterval.limit(to: membership.syncInterval * scale)
    core.tuples?.syncInterval.limit(to: tuples.syncInterval * scale)
    // An isolated node gets no confirmations, and would need six times as long to give up on the others.
    core.membership?.suspicionMaximum.limit(to: 2)
  }
}

extension Comparable {
  fileprivate mutating func limit(to maximum: Self) { self = min(self, maximum) }
}
