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
    // Tombstones do not count, because they make way for tuples.
    let needed: (keys: Int, bytes: Int, memory: Int) = tuples.table.sizeWithoutTombstones
    body(
      TableFill(
        "tuples", used: needed.keys, of: rules.capacity,
        remedy: "remove tuples, or raise tuples.capacity (--tuple-limit) on all members"))
    body(
      TableFill(
        "tupleBytes", used: needed.bytes, of: rules.bytes,
        remedy: "remove tuples, or raise tuples.bytes (--tuple-bytes) on all members"))
    guard let budget = configuration.memoryBudget else { return }
    body(
      TableFill(
        "tupleMemory", used: needed.memory * (configuration.hasStore ? 2 : 1), of: budget,
        remedy: "remove tuples, or raise memoryBudget (--memory)"))
  }
}
