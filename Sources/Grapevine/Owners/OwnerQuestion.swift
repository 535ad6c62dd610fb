// The question of `grapevine owner`, and why it may have no answer.
//
// Each member answers for the instant at which it was asked, also when the news of a move reaches it later. The version of a record
// tells when a host released its keys, and the next owner compares that with its own time of day, as cron does. A date in the
// future counts as the present: otherwise one fast clock would leave keys without an owner.

import GrapevineCore

/// A question for the first owners of a key, for work that cannot be cancelled once it has begun.
package struct OwnerQuestion {
  let key: String
  let count: Int
  /// The quorum; 0 for a majority.
  let least: Int
  let askedAt: Instant
  /// When a withdrawal from before the question has arrived.
  let newsAt: Instant
  /// When the hosts that were asked first should have answered. After that, all hosts are asked.
  let answersAt: Instant
  /// When the wait for confirmations and answers ends.
  let deadline: Instant

  /// Chosen here: `grapevine owner` gives up after 10 s.
  static var longestWait: Nanoseconds { 8_000_000_000 }

  /// Creates a question that a node reads now.
  ///
  /// - Parameter batchTime: How long a record may wait at a host before that reads it.
  package init(
    key: String, count: Int, least: Int, batchTime: Nanoseconds, _ node: borrowing Node, now: Instant
  ) {
    (self.key, self.count, self.least, askedAt) = (key, count, least, now)
    // Chosen here: a record crosses up to four links, and a confirmation as many. Retransmissions have 2 s.
    let travel: Nanoseconds = 2 * min(node.roundTrips.values.max() ?? 0, Self.longestWait) + batchTime
    deadline = now + min(2 * travel + 2_000_000_000, Self.longestWait)
    newsAt = now + min(travel, Self.longestWait / 2)
    // Chosen here: a round trip, and a retry of the roll call.
    answersAt = now + (min(travel, Self.longestWait) / 2 + 250_000_000)
  }
}

/// Why a member cannot vouch for the owners of a key.
package enum OwnerDoubt: Error, CustomStringConvertible {
  case lapsed
  case noMajority
  case notOffered
  case tooFew(hosts: Int)
  case unreachable
  case unconfirmed
  case contested

  package var description: String {
    switch self {
    case .lapsed: "it was paused or cut off just now, so another member may have owned the key"
    case .noMajority:
      "it cannot reach a majority of the role's members: look for a partition, restart crashed agents, or run 'grapevine forget --failed' if they are gone for good"
    case .notOffered:
      "it serves requests to the role, but was not started with --offer ROLE: add that option, or serve another role"
    case .tooFew(0): "no member offers the role: check its name, or start agents with --offer"
    case .tooFew(let hosts):
      "it knows only \(counted(hosts, "member")) of the role, fewer than --least: look for stopped agents or a partition"
    case .unreachable: "too few members of the role answer in time: look for a partition or a slow network"
    case .contested:
      "it has just joined or returned, so another member may still have owned the key. If this lasts, check the agent's clock"
    case .unconfirmed:
      "the other members of the role have not confirmed that the key is its own: check their state, and its clock"
    }
  }
}

extension Node {
  /// Returns the instant of a write that is read now, or a little later. For a clock that is ahead, that is the present.
  func instant(ofWrite clock: TupleClock, now: Instant) -> Instant {
    // The writer's `HybridClock` is up to 2 ms behind its time of day, and this one up to 1 ms ahead: they round down twice.
    let (written, present): (UInt64, UInt64) = (clock.milliseconds + 3, tupleTime(now: now))
    let age: UInt64 = min(present - min(present, written), now.nanoseconds / 1_000_000)
    return Instant(nanoseconds: now.nanoseconds - age * 1_000_000)
  }
}
