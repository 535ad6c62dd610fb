// The names of the senders of messages.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport
import Synchronization

/// A cache of members' names by run. An entry expires after a minute, since a member may move.
final class MemberNames: Sendable {
  /// The cache's capacity. Chosen here: a full cache is cleared.
  private static let limit = 1_024

  private let node: GossipNode
  private let known = Mutex<[MemberID: (label: MemberLabel, until: Instant)]>([:])
  /// How long a cached label is valid. Chosen here.
  private static let patience: Nanoseconds = 60_000_000_000

  init(_ node: GossipNode) { self.node = node }

  /// Returns the cached label of a run.
  func known(_ run: MemberID) -> MemberLabel? {
    guard let entry = known.withLock({ $0[run] }), MonotonicClock.now() < entry.until else { return nil }
    return entry.label
  }

  /// Returns the label of a run; nil when the node does not know it, or not yet.
  nonisolated(nonsending) func label(of run: MemberID) async -> MemberLabel? {
    if let label = known(run) { return label }
    guard let member = await find(run) else { return nil }
    let label = MemberLabel(name: member.name, address: member.endpoint.text)
    known.withLock { known in
      if known.count >= Self.limit { known = [:] }
      known[run] = (label, MonotonicClock.now() + Self.patience)
    }
    return label
  }

  /// Returns the member of a run, including the agent itself while it does not know its own address.
  private nonisolated(nonsending) func find(_ run: MemberID) async -> Member? {
    if let member = await node.member(ofRun: run) { return member }
    return run == node.identity ? await node.lonelyMember : nil
  }
}
