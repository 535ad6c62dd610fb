// The time of an event, in JSON.

import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension JSONWriter {
  /// Writes the line of an event: its name, its fields, and its time, which is the present by default.
  package mutating func event(_ name: String, at: UInt64? = nil, _ fields: (inout JSONWriter) -> Void) {
    beginObject()
    field("event", name)
    fields(&self)
    moment(at ?? MonotonicClock.now().nanoseconds)
    endObject()
  }

  /// Writes a time twice: in nanoseconds of the machine's monotonic clock, and in milliseconds since 1970 for
  /// comparing machines.
  package mutating func moment(_ at: UInt64 = MonotonicClock.now().nanoseconds) {
    field("at", at)
    let age = MonotonicClock.now().nanoseconds - min(at, MonotonicClock.now().nanoseconds)
    field("time", WallClock.milliseconds() - min(age / 1_000_000, WallClock.milliseconds()))
  }
}
