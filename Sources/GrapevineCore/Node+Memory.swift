// Shares `Configuration.memoryBudget` between tuples, large messages, long direct messages and the growth of the hold-back buffer.
// Messages that are kept for absent members get the rest.

extension Node {
  /// The memory of the tuples. With a store, each may also wait for the disk, and is read from it at the start.
  private var tupleMemory: Int {
    tuples.table.residentBytes + (configuration.hasStore ? tuples.table.liveBytes : 0)
  }

  /// The bytes of the budget that nothing uses; nil without a budget.
  package var freeMemory: Int? {
    guard let budget = configuration.memoryBudget else { return nil }
    return budget - tupleMemory - transfers.used - direct.long.used - order.growth
  }

  /// The bytes of the budget that the driver may borrow; nil without a budget.
  package var spareMemory: Int? { freeMemory.map { $0 + transfers.lendableBytes } }

  /// The bytes of `spareMemory` that the retained messages occupy once they have reached `keptBytes`.
  package var retentionMemory: Int {
    broadcasts.store.budget.map { $0 + 2 * MessageArchive.segmentBytes } ?? 0
  }

  /// Makes the kept messages leave so many bytes to the driver. Nothing else yields, so a slow reader slows nobody.
  package mutating func lendMemory(_ bytes: Int) { broadcasts.store.lend(bytes) }

  /// Lets the kept messages grow by so many bytes at most, or with a negative number makes them shrink.
  ///
  /// - Returns: The bytes that they had, beyond the log.
  package mutating func limitKeptGrowth(to bytes: Int) -> Int {
    let held: Int = keptUse.bytes - broadcasts.store.log.usedBytes
    broadcasts.store.limitGrowth(to: max(0, held + bytes))
    return held
  }

  /// Gives each of the four what the others leave. Messages that are only kept give way.
  mutating func shareMemory(_ budget: Int) {
    let (map, long, held): (Int, Int, Int) = (tupleMemory, direct.long.used, order.growth)
    transfers.room = budget - map - long - held
    let lent: Int = broadcasts.store.lent + slowness.relay.usedBytes
    let large: Int = transfers.keepToRoom(keeping: broadcasts.store.ceiling, leaving: lent)
    tuples.table.room = (budget - large - long - held) / (configuration.hasStore ? 2 : 1)
    direct.long.room = budget - map - transfers.used - held
    // Half, since the buffer exists twice while it grows. A flood then leaves room for tuples, too.
    order.limits.room = (budget - map - large - long) / 2
    let room: Int = min(budget - map - large - long - held - history.memory - lent, broadcasts.store.ceiling)
    // A slow application leaves half of that memory to the messages that other members may need.
    slowness.relay.room = (room + slowness.relay.usedBytes) / 2
    broadcasts.store.shareBudget { transfers.list(lingering: &$0) }
    broadcasts.store.fit(into: room, broadcasts.streams)
    guard transfers.used > large else { return }
    // The store has yielded to the later messages of the table. The earlier ones yield to the store.
    let stored: Int = broadcasts.store.use.bytes - broadcasts.store.log.usedBytes
    if stored > 0 { _ = transfers.keepToRoom(keeping: room - stored, leaving: lent) }
  }
}
