// The limits of a member that offers a role.

import GrapevineCore

/// The quorum and timeouts of a host, which is a member that offers a role.
public struct RoleRules: Sendable, Equatable {
  /// A fixed quorum: how many of the role's hosts must be reachable, including this host, for it to run
  /// entities and jobs. With 1, both sides of a partition continue.
  ///
  /// Default: 0, which requires a majority of the current hosts instead of a fixed number. Only one side of a
  /// partition then continues. If half of the hosts crash at once, the others may pause until those hosts
  /// return or you forget them.
  public var leastMembers: Int = 0

  /// Whether the host only reports the lack of a majority, and keeps its keys. An agent runs no instances, and each
  /// question for an owner names its own quorum.
  package var isAdvisory: Bool = false

  var needsMajority: Bool { leastMembers == 0 }

  /// Whether the host depends on answers from other hosts.
  package var hasQuorum: Bool { leastMembers != 1 }

  /// How long a key's new owner waits for the other hosts to confirm the handover, and how long an entity or
  /// job may take to stop.
  ///
  /// Default: 10 s, enough to detect the failure of one member.
  public var handoverTimeout: Duration = .seconds(10)

  /// How long an entity may take to start before the start is cancelled. Calls that are still waiting then
  /// start the entity again.
  ///
  /// Default: nil (no timeout), because only your program knows how long its entities take to load.
  public var startTimeout: Duration?

  /// How long a `StateStore` may take to claim a key or to save state before the operation fails.
  ///
  /// Default: 10 s, a third of the timeout of a remote call, so that the caller learns the cause.
  public var storeTimeout: Duration = .seconds(10)

  /// The time after a timeout at which an instance that ignores its cancellation is left behind. Chosen here.
  package static var cancelledTime: Duration { .seconds(1) }

  /// Creates rules with a quorum and a handover timeout.
  public init(leastMembers: Int = 0, handoverTimeout: Duration = .seconds(10)) {
    (self.leastMembers, self.handoverTimeout) = (leastMembers, handoverTimeout)
  }

  /// Creates rules that also limit how long an entity may take to start.
  public init(leastMembers: Int = 0, handoverTimeout: Duration = .seconds(10), startTimeout: Duration) {
    self.init(leastMembers: leastMembers, handoverTimeout: handoverTimeout)
    self.startTimeout = startTimeout
  }

  package func validate() throws(ConfigurationError) {
    guard leastMembers >= 0, min(handoverTimeout, storeTimeout, startTimeout ?? storeTimeout) > .zero else {
      throw ConfigurationError(
        description:
          "leastMembers must be at least 0, and handoverTimeout, startTimeout and storeTimeout greater than 0"
      )
    }
  }
}
