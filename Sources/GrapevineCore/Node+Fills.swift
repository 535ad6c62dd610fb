// The tables of a node that refuse when they are full.

extension Node {
  /// Calls `body` for each of those tables. It allocates nothing.
  package func forEachFill(_ body: (TableFill) -> Void) {
    if membership.isEnabled {
      body(
        TableFill(
          "members", used: membership.table.livingCount, of: membership.table.capacity,
          remedy: "split the cluster, or raise membership.capacity on all members"))
    }
    order.topics.forEachFill(body)
    guard let rules = configuration.tuples else { return }
    body(
      TableFill(
        "tuples", used: tuples.table.count, of: rules.capacity,
        remedy: tuples.table.tombstoneCount > tuples.table.visibleCount
          ? "most are tombstones of removed tuples: reuse keys, or raise tuples.capacity (--tuple-limit) on all members"
          : "remove tuples, or raise tuples.capacity (--tuple-limit) on all members"))
    body(
      TableFill(
        "tupleBytes", used: tuples.table.contentBytes, of: rules.bytes,
        remedy: "remove tuples, or raise tuples.bytes (--tuple-bytes) on all members"))
    guard let budget = configuration.memoryBudget else { return }
    body(
      TableFill(
        "tupleMemory", used: tuples.table.liveBytes * (configuration.hasStore ? 2 : 1), of: budget,
        remedy: "remove tuples, or raise memoryBudget (--memory)"))
  }
}
