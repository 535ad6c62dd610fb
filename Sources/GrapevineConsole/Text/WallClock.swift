// The time of day for people.

import GrapevinePlatform
import GrapevineTransport

extension WallClock {
  /// Returns the local time of day: hours, minutes and seconds.
  package static func text() -> String { text(WallClock.milliseconds()) }

  /// Returns the local time of day for milliseconds since 1970.
  package static func text(_ milliseconds: UInt64) -> String {
    var (seconds, parts) = (time_t(clamping: milliseconds / 1_000), tm())
    localtime_r(&seconds, &parts)
    return [parts.tm_hour, parts.tm_min, parts.tm_sec].map { $0 < 10 ? "0\($0)" : "\($0)" }
      .joined(separator: ":")
  }
}
