// Detects time that passed without this process.

import GrapevineCore

/// Compares the wall clock with the monotonic one. They part when a machine resumes, also from a snapshot, and its clock is set.
struct ClockWatch {
  private var offset: Int64?

  /// The least jump in milliseconds. Chosen here: NTP slews both clocks alike (clock_gettime(2)), and steps by less now and then.
  private static var leastJump: UInt64 { 1_000 }

  /// Returns whether the wall clock has jumped since the last call.
  mutating func hasJumped(milliseconds: UInt64, now: Instant) -> Bool {
    let present: Int64 = Int64(bitPattern: milliseconds &- now.nanoseconds / 1_000_000)
    defer { offset = present }
    return offset.map { (present &- $0).magnitude >= Self.leastJump } ?? false
  }
}
