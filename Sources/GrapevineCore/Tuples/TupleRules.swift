// The limits and timeouts of tuples.

/// The settings for tuples, the key-value pairs of the replicated map.
public struct TupleRules: Sendable, Equatable {
  /// The maximum number of tuples; 16 to 2^24.
  ///
  /// At the limit, the node refuses new tuples and counts them. Default: 262,144, which needs 28 MiB for the
  /// smallest tuples.
  public var capacity = 1 << 18

  /// The maximum total size of all keys and values, in bytes; 64 KiB to 4 GiB, and enough for two values of
  /// the maximum size.
  ///
  /// At the limit, the node refuses new tuples and counts them. Default: 64 MiB, about 250 bytes for each
  /// tuple.
  public var bytes = 64 << 20

  /// The maximum size of a value, in bytes; 1 to 2^24 - 1.
  ///
  /// Use the same limit on all members, or some members will refuse large values. Default: 64 KiB, because
  /// configuration values are small and every member stores all of them.
  public var valueLimit = 64 << 10

  /// How far a writer's clock may be ahead of this node's clock.
  ///
  /// The node refuses a tuple with a later timestamp until its own clock catches up. Clock skew also affects
  /// TTLs: if two members' clocks differ by 10 s, a tuple expires on them 10 s apart.
  ///
  /// Default: 60 s. An unsynchronised clock takes weeks to drift that far.
  public var clockSkew = Duration.seconds(60)

  /// The maximum time for which the node retains a tombstone for a member that is offline.
  ///
  /// After that, the node retains only the hash of the key and the time of the removal. A member whose store
  /// has no such hashes, and that was offline for about this long, replaces its map with the cluster's map.
  ///
  /// Default: 24 hours, longer than it takes to repair a machine, and shorter than `MembershipRules.memory`.
  public var horizon = Duration.seconds(86_400)

  /// The interval at which the node compares its map with a neighbour's (anti-entropy).
  ///
  /// Default: 10 s. Writes are broadcast immediately, so comparisons find differences only after failures.
  package var syncInterval = Duration.seconds(10)

  /// How long after a writer fails its ephemeral tuples are removed permanently.
  ///
  /// The tuples are hidden as soon as the writer fails. If a partition heals within this time, they reappear
  /// without being written again. Default: 60 s.
  public var ephemeralGrace = Duration.seconds(60)

  /// How long `leave` waits to replicate writes that no neighbour has received yet.
  ///
  /// This time is added to `Configuration.leaveTimeout`, and is rarely needed. Default: 10 s, enough for a
  /// few megabytes on a slow link.
  public var handoverTimeout = Duration.seconds(10)

  /// The maximum number of coded symbols exchanged to compare two maps; a power of two from 64 to 2^22.
  ///
  /// If the number of differences exceeds about 0.7 times this limit, the node sends the whole map instead.
  ///
  /// Default: 65,536, which covers 48,000 differences and needs 4 MiB while fully used.
  package var symbolLimit = 1 << 16

  /// Creates the default rules.
  public init() {}
}
