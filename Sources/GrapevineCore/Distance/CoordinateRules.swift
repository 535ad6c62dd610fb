// The limits of network coordinates.

/// The parameters of network coordinates, from which round trips are estimated: Vivaldi (Dabek et al., SIGCOMM 2004).
public struct CoordinateRules: Sendable, Equatable {
  /// The minimum time between two announcements of this node's position.
  ///
  /// Default: 10 s, chosen here: every member receives every position, and a member moves little in that time.
  public var interval = Duration.seconds(10)

  /// Bytes of positions that this node sends in a second, over all links and after a first 5 KB; 1 to 1,000,000.
  ///
  /// Positions reach all members of a large cluster sooner with more. Members whose region is `auto` have no limit. Default:
  /// 24, chosen here: an idle member then sends less than 100 bytes a second in a cluster of any size.
  public var bytesPerSecond = 24

  /// Creates the default rules.
  public init() {}

  /// Checks every value against its limits.
  func validate() throws(ConfigurationError) {
    guard interval >= .milliseconds(100), interval <= .seconds(1_000_000) else {
      throw ConfigurationError(
        description: "coordinates.interval is \(interval); it must be between 100 ms and 10^6 s")
    }
    guard (1...1_000_000).contains(bytesPerSecond) else {
      throw ConfigurationError(
        description: "coordinates.bytesPerSecond is \(bytesPerSecond); it must be between 1 and 1,000,000")
    }
  }
}
