// The limits and timeouts of tuples.

/// The parameters of the map of tuples.
public struct TupleRules: Sendable, Equatable {
  /// The maximum number of tuples, including the tombstones of removed ones; 16 to 2^24.
  ///
  /// Further ones are refused and counted. Default: 262,144, chosen here: 28 MiB of the smallest ones.
  public var capacity = 1 << 18

  /// The maximum bytes of keys and values; 64 KiB to 4 GiB, and no less than two of the longest values.
  ///
  /// Further ones are refused and counted. Default: 64 MiB, chosen here: 250 bytes for each tuple.
  public var bytes = 64 << 20

  /// The longest value, in bytes; 1 to 2^24 - 1. It must be the same on all members, or some refuse tuples.
  ///
  /// Default: 64 KiB, chosen here: configuration is small, and each member keeps all of it.
  public var valueLimit = 64 << 10

  /// How far a writer's clock may be ahead of ours. Tuples with later timestamps are refused until our clock
  /// catches up.
  ///
  /// It is also the slack of expiry: members drop a tuple as far apart as their clocks differ.
  ///
  /// Default: 60 s, chosen here: a clock without any synchronisation drifts that far in weeks.
  public var clockSkew = Duration.seconds(60)

  /// The maximum time that a tombstone is kept for a member that is away.
  ///
  /// After that, only the hash of its key and its date remain. A member of 0.3.0 or earlier that was away for about as long
  /// adopts the map of the others. Default: 24 hours, chosen here: longer than the repair of a machine,
  /// and below `memory` of the members.
  public var horizon = Duration.seconds(86_400)

  /// The interval between comparisons of the map with a neighbour.
  ///
  /// Default: 10 s, chosen here: tuples are sent as broadcasts, so comparisons find differences only after
  /// failures.
  public var syncInterval = Duration.seconds(10)

  /// The time after a writer's failure until its ephemeral tuples are removed for good; they are hidden at
  /// once.
  ///
  /// Default: 60 s, chosen here: a partition that heals by then brings them back without being written again.
  public var ephemeralGrace = Duration.seconds(60)

  /// The timeout for a leaving member to hand over what it wrote and no neighbour has yet.
  ///
  /// It adds to `Configuration.leaveTimeout`, and is hardly ever needed. Default: 10 s, chosen here: some megabytes on a
  /// slow link.
  public var handoverTimeout = Duration.seconds(10)

  /// The maximum number of coded symbols in a comparison of two maps; a power of two from 64 to 2^22. More
  /// differences than about 0.7 times as many are repaired by sending the whole map.
  ///
  /// Default: 65,536, chosen here: 48,000 differences; 4 MiB while so many are used.
  public var symbolLimit = 1 << 16

  /// Creates the default rules.
  public init() {}
}
