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
  case contested

  package var description: String {
    switch self {
    case .lapsed: "it was paused or declared failed just now, so another member may have owned the key"
    case .tooFew(0): "no member offers the role: check its name, or start agents with --offer"
    case .tooFew(let hosts): "it knows only \(counted(hosts, "member")) of the role: look for a partition"
    case .unreachable: "too few members of the role answer: look for a partition"
    case .contested:
      "it has just joined or returned, so another member may still own the key. If this lasts, check the agent's clock"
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
  /// The owners are those at the time of the question, however long the answers of the others take. So of members that are asked
  /// at the same time, only one names itself.
  ///
  /// - Parameter least: The members of the role that must have heard this node just now, itself among them. The others must
  ///   also have confirmed a key that it has gained.
  package func owners(of key: String, count: Int, in role: GossipRole, least: Int?) async throws -> [KeyOwner]
  {
    try checkLapse(of: role)
    guard let least else { return role.owners(of: key, count: count) }
    let deadline: Instant = MonotonicClock.now() + Self.vouchingTime
    let placement: KeyPlacement = try await settled(
      role, for: key, count: count, least: least, until: deadline)
    let owners: [KeyOwner] = placement.owners(of: key, count: count)
    let own: Int = owners.count { $0.run == identity }
    client.roles.pendingClaims += own
    defer { client.roles.pendingClaims -= own }
    while !isHeard(by: least, of: placement) {
      guard MonotonicClock.now() < deadline else { throw OwnerDoubt.unreachable }
      try await Task.sleep(for: Self.vouchingPause)
    }
    try await Task.sleep(for: Self.objectionTime)
    try checkLapse(of: role)
    return owners
  }

  /// Returns the present placement. For a key that nobody else has, it waits for the confirmations.
  private func settled(_ role: GossipRole, for key: String, count: Int, least: Int, until deadline: Instant)
    async throws -> KeyPlacement
  {
    while true {
      let placement: KeyPlacement? = try role.ownership.withLock {
        try $0.settledPlacement(for: key, count: count, least: least)
      }
      if let placement { return placement }
      guard MonotonicClock.now() < deadline else { throw OwnerDoubt.unconfirmed }
      callRoll(of: role.placement)
      try await Task.sleep(for: Self.vouchingPause)
    }
  }

  /// Returns when the questions are answered that this node was the owner for. No other member would answer them with itself.
  func finishClaims() async {
    while client.roles.pendingClaims > 0, (try? await Task.sleep(for: Self.vouchingPause)) != nil {}
  }

  private func checkLapse(of role: GossipRole) throws(OwnerDoubt) {
    if role.isPaused || client.roles.hasJustLapsed { throw .lapsed }
  }

  /// Pings the other members of a placement, and returns them.
  @discardableResult
  private func callRoll(of placement: KeyPlacement) -> [MemberID] {
    let others: [MemberID] = placement.members.map(\.run).filter { $0 != identity }
    client.driver.node.callRoll(of: others, now: MonotonicClock.now())
    loop.wake()
    return others
  }

  private func isHeard(by least: Int, of placement: KeyPlacement) -> Bool {
    let (others, now): ([MemberID], Instant) = (callRoll(of: placement), MonotonicClock.now())
    let heardAt: Instant = client.driver.node.lastHeard(
      by: least - (placement.members.count - others.count), of: others, now: now)
    // Half of the lease remains for machines that ask a little later.
    return now.since(heardAt) <= (client.driver.node.configuration.membership?.absenceLimit ?? .max) / 2
  }
}
