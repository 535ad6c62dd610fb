// The limits of a member that offers a role.

import GrapevineCore

/// The limits of a member that offers a role.
public struct RoleRules: Sendable, Equatable {
  /// The least number of members that offer the role and can reach each other; with fewer, this member runs no key. With more than
  /// half of the most that run at once, the minority of a partition stops before the majority takes over.
  ///
  /// Default: 1, chosen here: every side of a partition continues.
  public var leastMembers: Int = 1

  /// The time that a new owner waits for the confirmation of the others, and that an instance may take to stop.
  ///
  /// Default: 10 s, chosen here: the failure of one member is detected by then.
  public var handoverTimeout: Duration = .seconds(10)

  /// The time after which the start of an entity is cancelled. Calls that still wait then start it again.
  ///
  /// Default: none, chosen here: only the program knows how long its entities load.
  public var startTimeout: Duration?

  /// The time that a `StateStore` has for a claim or a save. After that, the call has failed.
  ///
  /// Default: 10 s, chosen here: a third of a call's timeout, so that the caller learns the cause.
  public var storeTimeout: Duration = .seconds(10)

  /// The time after a timeout at which an instance that ignores its cancellation is left behind. Chosen here.
  package static var cancelledTime: Duration { .seconds(1) }

  /// Creates rules.
  public init(leastMembers: Int = 1, handoverTimeout: Duration = .seconds(10)) {
    (self.leastMembers, self.handoverTimeout) = (leastMembers, handoverTimeout)
  }

  /// Creates rules with a limit for the start of an entity.
  public init(leastMembers: Int = 1, handoverTimeout: Duration = .seconds(10), startTimeout: Duration) {
    self.init(leastMembers: leastMembers, handoverTimeout: handoverTimeout)
    self.startTimeout = startTimeout
  }

  package func validate() throws(ConfigurationError) {
    guard leastMembers >= 1, min(handoverTimeout, storeTimeout, startTimeout ?? storeTimeout) > .zero else {
      throw ConfigurationError(
        description:
          "leastMembers must be at least 1, and handoverTimeout, startTimeout and storeTimeout greater than 0"
      )
    }
  }
}
