// Shares `Configuration.memoryBudget` between tuples, large messages and long direct messages.

extension Node {
  /// The memory of the tuples. With a store, each may also wait for the disk, and is read from it at the start.
  private var tupleMemory: Int {
    tuples.table.residentBytes + (configuration.hasStore ? tuples.table.liveBytes : 0)
  }

  /// The bytes of the budget that nothing uses; nil without a budget.
  package var freeMemory: Int? {
    guard let budget = configuration.memoryBudget else { return nil }
    return budget - tupleMemory - transfers.used - direct.long.used
  }

  /// Gives each of the three what the other two leave. Messages that are only kept give way.
  mutating func shareMemory(_ budget: Int) {
    let (map, long): (Int, Int) = (tupleMemory, direct.long.used)
    transfers.room = budget - map - long
    let large: Int = transfers.keepToRoom()
    tuples.table.room = (budget - large - long) / (configuration.hasStore ? 2 : 1)
    direct.long.room = budget - map - transfers.used
  }
}
