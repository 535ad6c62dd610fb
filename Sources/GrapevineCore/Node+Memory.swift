// Shares `Configuration.memoryBudget` between tuples, large messages and long direct messages.

extension Node {
  /// Gives each of the three what the other two leave.
  mutating func shareMemory(_ budget: Int) {
    let (map, large, long): (Int, Int, Int) = (tuples.table.residentBytes, transfers.used, direct.long.used)
    tuples.table.room = budget - large - long
    transfers.room = budget - map - long
    direct.long.room = budget - map - large
  }
}
