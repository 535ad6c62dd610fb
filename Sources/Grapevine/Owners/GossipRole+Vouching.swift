// Whether a member can vouch for the owners of a key, for work that it cannot cancel once it has begun.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// Why a member cannot vouch for the owners of a key.
package enum OwnerDoubt: Error, CustomStringConvertible {
  case lapsed
  case tooFew(hosts: Int)
  case unreachable
  case unconfirmed

  package var description: String {
    switch self {
    case .lapsed: "it was paused or declared failed just now, so another member may have owned the key"
    case .tooFew(let hosts): "it knows only \(counted(hosts, "member")) of the role: look for a partition"
    case .unreachable: "too few members of the role answer: look for a partition"
    case .unconfirmed:
      "the other members of the role have not confirmed that the key is its own: check their state, and its clock"
    }
  }
}

extension GossipNode {
  /// The time for answers and confirmations. Chosen here: three round trips over a satellite.
  private static var vouchingTime: Nanoseconds { 2_000_000_000 }
  /// The time between two looks, and from the answers to the last one. A member that has declared this one failed reports
  /// that right after its answer, within `Reconnects.hintPause`.
  private static var vouchingPause: Duration { .milliseconds(20) }
  private static var objectionTime: Duration { .milliseconds(100) }

  /// Returns the first owners of a key, unless the node was paused or declared failed just now.
  ///
  /// - Parameter least: The members of the role that must have heard this node just now, itself among them. The others must
  ///   also have confirmed a key that it has gained.
  package func owners(of key: String, count: Int, in role: GossipRole, least: Int?) async throws -> [KeyOwner]
  {
    let deadline: Instant = MonotonicClock.now() + Self.vouchingTime
    var hasWaitedForObjections: Bool = least == nil
    while true {
      guard !role.isPaused, !client.roles.hasJustLapsed else { throw OwnerDoubt.lapsed }
      let doubt: OwnerDoubt? = least.flatMap { self.doubt(about: key, count: count, in: role, least: $0) }
      if doubt == nil, exchange(&hasWaitedForObjections, with: true) {
        return role.owners(of: key, count: count)
      }
      if let doubt, MonotonicClock.now() >= deadline { throw doubt }
      try await Task.sleep(for: doubt == nil ? Self.objectionTime : Self.vouchingPause)
    }
  }

  private func doubt(about key: String, count: Int, in role: GossipRole, least: Int) -> OwnerDoubt? {
    let (hosts, now): ([MemberID], Instant) = (role.placement.members.map(\.run), MonotonicClock.now())
    guard hosts.count >= least else { return .tooFew(hosts: hosts.count) }
    let others: [MemberID] = hosts.filter { $0 != identity }
    client.driver.node.callRoll(of: others, now: now)
    loop.wake()
    let heardAt: Instant = client.driver.node.lastHeard(
      by: least - (hosts.count - others.count), of: others, now: now)
    // Half of the lease remains for machines that ask a little later.
    let limit: Nanoseconds = client.driver.node.configuration.membership?.absenceLimit ?? .max
    guard now.since(heardAt) <= limit / 2 else { return .unreachable }
    return role.ownership.withLock { $0.awaitsConfirmation(of: key, count: count) } ? .unconfirmed : nil
  }
}
