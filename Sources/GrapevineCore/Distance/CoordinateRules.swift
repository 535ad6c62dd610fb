// The limits of network coordinates.

/// The settings for network coordinates, which estimate the round-trip time between any two members.
///
/// The algorithm is Vivaldi (Dabek et al., SIGCOMM 2004).
public struct CoordinateRules: Sendable, Equatable {
  /// The minimum interval between two announcements of this node's coordinates.
  ///
  /// Default: 10 s, because every member receives every announcement, and coordinates change little in that
  /// time.
  public var interval = Duration.seconds(10)

  /// The bandwidth limit for coordinates, in bytes a second over all links; 1 to 1,000,000.
  ///
  /// Raise it to spread coordinates faster in a large cluster. The limit applies after the first 5 KB, and
  /// does not apply to members whose region is `auto`.
  ///
  /// Default: 40, so that an idle member sends less than 100 bytes a second in a cluster of any size.
  package var bytesPerSecond = 40

  /// Rules with practically no bandwidth limit, so that estimates converge within minutes in a cluster of any
  /// size.
  public static var fast: CoordinateRules {
    var rules = CoordinateRules()
    rules.bytesPerSecond = 1_000_000
    return rules
  }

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
