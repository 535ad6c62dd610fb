// The settings in which an agent differs from a node of the library. The agent and the simulator's campaigns both take them from here.

/// What an agent derives from its memory and from `--redis`.
package struct AgentProfile: Sendable {
  /// The bytes for the whole process; nil without a limit.
  package let memory: Int?
  package let hasRedis: Bool

  /// The bytes for all but tuples and large messages. Measured: a flood of lines takes 11 MiB, and a store 3 MiB.
  package static var reserve: Int { 16 << 20 }
  /// The least budget, whatever the limit. Chosen here: small clusters ran with less than the reserve.
  private static var leastBudget: Int { 4 << 20 }

  package init(memory: Int?, hasRedis: Bool) { (self.memory, self.hasRedis) = (memory, hasRedis) }

  /// The bytes that tuples and large messages share. Messages for absent members use what these leave.
  package var budget: Int { max(Self.leastBudget, (memory ?? .max) - Self.reserve - redisBytes) }

  /// The bytes of Redis clients. Chosen here: half of all that is not reserved.
  package var redisBytes: Int { hasRedis ? max(Self.leastBudget, (memory ?? .max) - Self.reserve) / 2 : 0 }

  /// Sets the agent's defaults, and lowers the limits to what fits.
  package func apply(to core: inout Configuration) {
    // Chosen here: half of the memory limit, and no more than a disk writes in the seconds of a stop.
    core.keptBytes = memory.map { min($0 / 2, 256 << 20) } ?? Configuration.usualKeptBytes
    if memory != nil {
      core.memoryBudget = budget
      // A transfer's bookkeeping takes far less than a sixteenth of its length.
      if let length = core.transfers?.limit { core.transfers?.limit = min(length, budget - budget / 16) }
    }
    guard hasRedis else { return }
    (core.waitsForHistory, core.insistsOnHandover) = (false, true)
    // Chosen here: publishers then wait about two seconds, and redis-py repeats a command after five.
    core.slowMemberLimit = .seconds(1)
  }
}
