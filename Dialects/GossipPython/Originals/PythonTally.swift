// The numbers of an original's datagrams.
//
// An original numbers its datagrams and waits for acknowledgements of these numbers, but does not send the numbers
// (service.py, `enqueue_to_outbound`). It resends a datagram after 10 s and 20 s, and then drops a member and other
// queued datagrams. So its host counts what arrives. A count that is too low corrects itself, because resent datagrams
// are counted too.

import GrapevineCore

/// The count of an original's datagrams, and the acknowledgements sent for them.
struct PythonTally {
  private enum Phase {
    case counting
    /// After a takeover: datagrams that went to the failed host are not acknowledged before they were resent.
    /// `safeCount` includes no datagram twice.
    case holding(since: Instant, safeCount: Int)
    /// The original resends datagrams that were counted since the takeover.
    case skipping(until: Instant)
  }

  private var received = 0
  /// The last number that was acknowledged.
  private(set) var acknowledged = 0
  private var phase = Phase.counting
  /// The counts that other peers reported of datagrams that they received.
  private var elsewhere: [Endpoint: Int] = [:]

  /// The last datagrams stay unacknowledged: one before them may still be in the original's queue.
  private static let lag = 2
  /// Each number is acknowledged again so many numbers later, in case the first one was lost or early. Chosen here:
  /// 4 s of an idle original.
  private static let repeatLag = 16
  /// The time before which an original resends nothing: `MESSAGE_RETRY_INTERVAL` (2020), less a margin.
  private static let quietTime: Nanoseconds = 9_000_000_000
  /// The time by which it has resent a datagram: its loop wakes once a second.
  private static let holdTime: Nanoseconds = 12_000_000_000
  /// The time in which one pass through its queue arrives. Chosen here.
  private static let passTime: Nanoseconds = 300_000_000

  /// Numbers that wait to be acknowledged.
  var backlog: Int {
    if case .holding = phase { return 0 }
    return max(0, received - Self.lag - acknowledged)
  }

  /// Begins with the first datagram of a run.
  mutating func begin() { (received, acknowledged, phase) = (1, 0, .counting) }

  /// Continues after the last number that another host acknowledged, with the Welcome that answered this one's Hello.
  mutating func inherit(_ count: Int, now: Instant) {
    (received, acknowledged, phase) = (count + 1, count, .holding(since: now, safeCount: count + 1))
  }

  /// Counts a datagram.
  mutating func count(_ type: PythonMessageType, now: Instant) {
    if case .holding(let since, let safeCount) = phase { hold(type, since, safeCount, now: now) }
    if case .skipping(let until) = phase, now < until, type != .acknowledgement { return }
    received += 1
  }

  /// Ends the hold when the list that answered this host's Hello is resent: all older datagrams were resent before it.
  private mutating func hold(_ type: PythonMessageType, _ since: Instant, _ safeCount: Int, now: Instant) {
    let age = now.since(since)
    guard age >= Self.quietTime else {
      phase = .holding(since: since, safeCount: received)
      return
    }
    guard type == .memberList || age >= Self.holdTime else { return }
    if age >= Self.holdTime { received = safeCount }
    phase = .skipping(until: now + Self.passTime)
  }

  /// Counts datagrams that another peer received, which reports their total.
  mutating func count(_ total: Int, at peer: Endpoint) {
    let before = elsewhere.updateValue(total, forKey: peer) ?? 0
    // A peer that was restarted begins at 0.
    received += total >= before ? total - before : total
  }

  /// Returns the numbers to acknowledge next, for up to `limit` datagrams.
  mutating func take(limit: Int) -> [Int] {
    let numbers = (0..<min(limit, backlog)).map { acknowledged + 1 + $0 }
    acknowledged += numbers.count
    return numbers.map { $0 - Self.repeatLag }.filter { $0 > 0 } + numbers
  }
}
