// The time of an event, as text and in JSON.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

extension WallClock {
  /// Formats date and time (UTC) as in RFC 3339, to the millisecond.
  package static func date(_ milliseconds: UInt64) -> String {
    var (seconds, parts) = (time_t(milliseconds / 1_000), tm())
    gmtime_r(&seconds, &parts)
    func digits(_ number: some BinaryInteger, _ count: Int) -> String {
      let text = String(number)
      return String(repeating: "0", count: max(0, count - text.count)) + text
    }
    let date = [parts.tm_year + 1_900, parts.tm_mon + 1, parts.tm_mday].map { digits($0, 2) }
    let time = [parts.tm_hour, parts.tm_min, parts.tm_sec].map { digits($0, 2) }
    return date.joined(separator: "-") + "T" + time.joined(separator: ":") + "."
      + digits(milliseconds % 1_000, 3) + "Z"
  }
}

extension JSONWriter {
  /// Writes a time twice: in nanoseconds of the machine's monotonic clock, and in milliseconds since 1970 for
  /// comparing machines.
  package mutating func moment(_ at: UInt64 = MonotonicClock.now().nanoseconds) {
    field("at", at)
    let age = MonotonicClock.now().nanoseconds - min(at, MonotonicClock.now().nanoseconds)
    field("time", WallClock.milliseconds() - min(age / 1_000_000, WallClock.milliseconds()))
  }
}
