// Messages for members that are met a little later.
//
// An original sends everything to the peer that greeted it last. A peer that joins through one therefore takes its
// messages away from the members that were there before, until it has met these. A peer that has just
// joined is met by the hosts of originals a moment later.

import GrapevineCore

/// Messages that came from originals themselves.
struct PythonFirstHand {
  private var kept: [(body: [UInt8], at: Instant)] = []
  private var until = Instant()

  /// Messages that are kept. Chosen here: 64 KiB at most.
  static let limit = 64
  /// The time after joining in which members are met. Chosen here: as long as an original repeats its datagrams.
  private static let time: Nanoseconds = 30_000_000_000
  /// The time in which a newcomer is met. Chosen here: twice `introductionDelay`.
  private static let newcomerTime: Nanoseconds = 3_000_000_000

  /// Notes that this peer has joined.
  mutating func begin(now: Instant) { (kept, until) = ([], now + Self.time) }

  /// Keeps the body of a message.
  mutating func keep(_ body: [UInt8], now: Instant) {
    if kept.count >= Self.limit { kept.removeFirst() }
    kept.append((body, now))
  }

  /// The messages that a member lacks which is met now.
  func messages(now: Instant) -> [[UInt8]] {
    kept.filter { now < until || now.since($0.at) < Self.newcomerTime }.map(\.body)
  }
}
