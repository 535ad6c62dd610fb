// The time of an entity's alarm. The library does not load Foundation, so it has no `Date`.

import GrapevineCore
import GrapevineTransport

/// A time of day between 1970 and the year 9999, rounded up to a millisecond.
public struct AlarmTime: Sendable, Hashable, Comparable, Codable {
  package let milliseconds: Int64

  /// The last millisecond of the year 9999, which all stores can represent.
  private static var latest: Double { 253_402_300_799_999 }

  package init(milliseconds: Int64) { self.init(rounding: Double(milliseconds)) }

  private init(rounding milliseconds: Double) {
    self.milliseconds = milliseconds > 0 ? Int64(min(milliseconds, Self.latest).rounded(.up)) : 0
  }

  /// Creates a time, as from `Date.timeIntervalSince1970`. A time outside the range becomes the nearer end, and NaN the beginning.
  public init(secondsSince1970: Double) { self.init(rounding: secondsSince1970 * 1_000) }

  /// Decodes the milliseconds since 1970.
  public init(from decoder: any Decoder) throws { self.init(milliseconds: try Int64(from: decoder)) }

  /// Encodes the milliseconds since 1970.
  public func encode(to encoder: any Encoder) throws { try milliseconds.encode(to: encoder) }

  /// The present millisecond, by this machine's clock.
  public static var now: AlarmTime { AlarmTime(milliseconds: Int64(clamping: WallClock.milliseconds())) }

  /// The seconds since 1970, as for `Date(timeIntervalSince1970:)`.
  public var secondsSince1970: Double { Double(milliseconds) / 1_000 }

  /// Returns a later time.
  public static func + (time: AlarmTime, duration: Duration) -> AlarmTime {
    AlarmTime(rounding: Double(time.milliseconds) + duration / .milliseconds(1))
  }

  /// Returns whether the left time is earlier.
  public static func < (left: AlarmTime, right: AlarmTime) -> Bool { left.milliseconds < right.milliseconds }
}
