// How far members are from each other, for applications.

import GrapevineCore

/// The expected round trip between two members, which need not have exchanged a datagram.
public struct RoundTripEstimate: Sendable, Equatable {
  /// The expected time.
  public var time: Duration
  /// How wrong it may be, as a share of the time: 0.1 stands for 10 %.
  public var error: Double

  init?(_ estimate: (estimate: Nanoseconds, error: Double)?) {
    guard let estimate else { return nil }
    time = .nanoseconds(Int64(clamping: estimate.estimate))
    error = estimate.error
  }
}

extension Members {
  /// Returns the expected round trip from this node to a member, without sending anything. Returns nil while
  /// either has no coordinate: it is new, or its version or configuration has none.
  public func roundTrip(to member: StableID) async -> RoundTripEstimate? { await node.estimate(to: member) }

  /// Returns the expected round trip between two members; 0 from a member to itself.
  public func roundTrip(from one: StableID, to other: StableID) async -> RoundTripEstimate? {
    await node.estimate(from: one, to: other)
  }
}

// On the node's thread.
extension GossipNode {
  fileprivate func estimate(to member: StableID) -> RoundTripEstimate? {
    RoundTripEstimate(client.driver.node.roundTrip(to: member))
  }

  fileprivate func estimate(from one: StableID, to other: StableID) -> RoundTripEstimate? {
    RoundTripEstimate(client.driver.node.roundTrip(from: one, to: other))
  }
}

extension DrivenNode {
  /// Returns the expected round trip from this node to a member, as `Members.roundTrip(to:)`.
  public func roundTrip(to member: StableID) -> RoundTripEstimate? {
    RoundTripEstimate(driver.node.roundTrip(to: member))
  }

  /// Returns the expected round trip between two members, as `Members.roundTrip(from:to:)`.
  public func roundTrip(from one: StableID, to other: StableID) -> RoundTripEstimate? {
    RoundTripEstimate(driver.node.roundTrip(from: one, to: other))
  }
}
