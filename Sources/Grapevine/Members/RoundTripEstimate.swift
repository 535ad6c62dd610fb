// How far members are from each other, for applications.

import GrapevineCore

/// The estimated round-trip time between two members, even if they have never communicated directly.
public struct RoundTripEstimate: Sendable, Equatable {
  /// The estimated round-trip time.
  public var time: Duration
  /// The relative error of the estimate. For example, 0.1 means 10 %.
  public var error: Double

  init?(_ estimate: (estimate: Nanoseconds, error: Double)?) {
    guard let estimate else { return nil }
    time = .nanoseconds(Int64(clamping: estimate.estimate))
    error = estimate.error
  }
}

extension Members {
  /// Estimates the round-trip time from this node to a member, without sending anything.
  ///
  /// Returns nil if either member has no network coordinates, because it is new, or
  /// has disabled them.
  public func roundTrip(to member: StableID) async -> RoundTripEstimate? {
    await node.runIsolated { RoundTripEstimate($0.driver.node.roundTrip(to: member)) }
  }

  /// Estimates the round-trip time between two members. The time from a member to itself is 0.
  public func roundTrip(from one: StableID, to other: StableID) async -> RoundTripEstimate? {
    await node.runIsolated { RoundTripEstimate($0.driver.node.roundTrip(from: one, to: other)) }
  }
}

extension DrivenNode {
  /// Estimates the round-trip time from this node to a member, like `Members.roundTrip(to:)`.
  public func roundTrip(to member: StableID) -> RoundTripEstimate? {
    RoundTripEstimate(driver.node.roundTrip(to: member))
  }

  /// Estimates the round-trip time between two members, like `Members.roundTrip(from:to:)`.
  public func roundTrip(from one: StableID, to other: StableID) -> RoundTripEstimate? {
    RoundTripEstimate(driver.node.roundTrip(from: one, to: other))
  }
}
