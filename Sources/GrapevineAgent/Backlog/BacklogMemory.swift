// The backlog's share of an agent's memory.

import Grapevine
import GrapevineBacklog
import GrapevineRedis

/// Lends the backlog the memory that Redis clients do not use, and then that of the kept messages.
struct BacklogMemory: MemoryBorrower {
  let backlog: ReaderBacklog
  /// The agent's limit; nil without one.
  let limit: Int?
  let redis: RedisService?

  /// The bytes that the backlog may have beside a full budget. Chosen here: a quarter of `AgentProfile.reserve`.
  static var least: Int { 4 << 20 }

  var isBorrowing: Bool { backlog.bytes > Self.least / 2 }

  func borrow(from spare: Int?) -> Int {
    guard let limit, let spare else { return backlog.fit(into: BacklogMeter.defaultLimit) }
    // Chosen here: an eighth stays free for the allocator and the program's code.
    let idle: Int = (redis?.spareMemory ?? 0) - limit / 8
    return max(0, backlog.fit(into: spare + idle, least: Self.least) - idle)
  }
}
