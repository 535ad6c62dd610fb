// Senders whose messages arrived before their announcement as members.

import GrapevineCore
import GrapevineTransport

/// The deadlines by which a member's announcement must follow its first message.
struct Introductions {
  /// Chosen here: announcements wait 5 ms for others to share their datagram, and then need a few round
  /// trips.
  private static var patience: Nanoseconds { 250_000_000 }
  /// The most runs that are remembered; a full table is cleared. Chosen here.
  private static var limit: Int { 1_024 }

  private var ends: [MemberID: Instant] = [:]

  /// Whether a run's announcement may still arrive. Each run is waited for once: senders that left before
  /// this node joined are never announced.
  mutating func isExpected(_ run: MemberID, now: Instant) -> Bool {
    if let end = ends[run] { return now < end }
    if ends.count >= Self.limit { ends = [:] }
    ends[run] = now + Self.patience
    return true
  }
}

extension GossipNode {
  /// Returns the member of a run. Waits briefly for a new member, whose first message may overtake its
  /// announcement.
  func introduced(_ run: MemberID) async -> Member? {
    while true {
      if let member = client.driver.node.member(ofRun: run) { return member }
      guard lifecycle == .connected, client.driver.node.configuration.membership != nil,
        introductions.isExpected(run, now: MonotonicClock.now())
      else { return nil }
      do { try await Task.sleep(for: .milliseconds(2)) } catch { return nil }
    }
  }
}
