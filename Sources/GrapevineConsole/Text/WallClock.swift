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
    return text(parts, format: "%H:%M:%S")
  }

  /// Formats date and time (UTC) as in RFC 3339, to the millisecond.
  package static func date(_ milliseconds: UInt64) -> String {
    var (seconds, parts) = (time_t(milliseconds / 1_000), tm())
    gmtime_r(&seconds, &parts)
    return text(parts, format: "%FT%T.\(String(1_000 + milliseconds % 1_000).dropFirst())Z")
  }

  private static func text(_ parts: tm, format: String) -> String {
    var text: [CChar] = Array(repeating: 0, count: 40)
    let count: Int = strftime(&text, text.count, format, [parts])
    return String(validating: text[..<count], as: UTF8.self) ?? ""
  }
}
