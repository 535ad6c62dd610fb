// Log entries about the data directory and the store of tuples, for programs and agents alike.

import GrapevineCore

extension SnapshotRecovery {
  /// The entry about the members of the last run; nil when there were none.
  package var logEntry: GossipNode.LogEntry? {
    switch self {
    case .none: nil
    case .loaded(let members):
      entry(.info, "the data directory remembers \(counted(members, "member")) of the last run")
    case .damaged(let reason, let setAside):
      entry(
        .warning,
        "the file of the members of the last run is damaged (\(reason)); it is called \(setAside) now")
    }
  }

  private func entry(_ level: GossipNode.LogEntry.Level, _ text: String) -> GossipNode.LogEntry {
    GossipNode.LogEntry(level, text, ["event": "snapshot"])
  }
}

extension TupleRecovery {
  /// The entry about the tuples of the last run, of which the node holds `count`; nil when there were none.
  package func logEntry(count: Int) -> GossipNode.LogEntry? {
    switch self {
    case .none: return nil
    case .loaded(_, let refused):
      let rest = "; \(refused) were set aside: their time is over, or they are beyond this member's limits"
      let text = "\(counted(count, "tuple")) of the last run \(count == 1 ? "is" : "are") remembered"
      return tuplesEntry(.info, text + (refused > 0 ? rest : ""))
    case .damaged(let reason, let setAside):
      return tuplesEntry(
        .warning,
        "the file of the tuples of the last run is damaged (\(reason)); it is called \(setAside) now. \(count) tuples "
          + "could be read. Other members bring back the rest; without any, restore a backup")
    }
  }
}

extension TupleStoreFindings {
  /// The entries about an upgrade of the store and about damaged records, whose keys `shown` writes.
  package func logEntries(shown: ([UInt8]) -> String) -> [GossipNode.LogEntry] {
    let upgrade = upgradedFrom.map {
      "the file of tuples was brought from format \($0) to the present one, which earlier versions of this program "
        + "cannot read"
    }
    return [upgrade, damaged > 0 ? damage(shown) : nil].compactMap { $0.map { tuplesEntry(.warning, $0) } }
  }

  private func damage(_ shown: ([UInt8]) -> String) -> String {
    let keys = damagedKeys.prefix(10).map(shown)
    let rest = damaged > keys.count ? " and \(damaged - keys.count) more" : ""
    return
      "\(damaged) tuples on this disk are damaged and were left out; other members have them, but a member that "
      + "is alone has lost them: \(keys.joined(separator: ", "))\(rest)"
  }
}

private func tuplesEntry(_ level: GossipNode.LogEntry.Level, _ text: String) -> GossipNode.LogEntry {
  GossipNode.LogEntry(level, text, ["event": "tuples"])
}

extension GossipNode.Statistics {
  /// One sentence for each kind of data whose last write failed.
  package var diskFailures: [String] {
    let members = snapshotFailure.map { "the members were not always kept in the data directory: \($0)" }
    let tuples = tupleStore?.lastFailure.map { "the last tuples were not kept in the data directory: \($0)" }
    return [members, tuples, logFailure?.description].compactMap(\.self)
  }
}
