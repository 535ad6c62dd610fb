// The backlog's share of an agent's memory.

import Grapevine
import GrapevineBacklog
import GrapevineRedis

/// Lends the backlog the memory that neither Redis clients use nor the retained messages may need. Only readers
/// that are making progress can also borrow from the retained messages.
struct BacklogMemory: MemoryBorrower {
  let backlog: ReaderBacklog
  /// The agent's limit; nil without one.
  let limit: Int?
  let redis: RedisService?

  /// The bytes that the backlog may have beside a full budget. Chosen here: a quarter of `AgentProfile.reserve`.
  static var least: Int { 4 << 20 }

  var isBorrowing: Bool { backlog.bytes > Self.least / 2 }

  func borrow(from spare: Int?, retention: Int) -> Int {
    guard let limit, let spare else { return backlog.fit(into: BacklogMeter.defaultLimit) }
    // Chosen here: an eighth stays free for the allocator and the program's code.
    let idle: Int = (redis?.spareMemory ?? 0) - limit / 8
    let unclaimed: Int = max(0, spare - retention)
    // The retained messages yield only what the backlog uses beyond this.
    let free: Int = max(Self.least, unclaimed + idle)
    let used: Int = backlog.fit(into: spare + idle, least: Self.least, withStalledInto: free)
    return max(0, unclaimed + used - free)
  }
}
