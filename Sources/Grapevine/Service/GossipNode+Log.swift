// Builds the entries of a node's log.

import GrapevineCore
import GrapevineTransport

extension GossipNode {
  /// Logs the address, and what was loaded from the disk.
  nonisolated func logStart() {
    guard let log = client.log else { return }
    let facts = ["event": "listening", "address": localEndpoint.text, "member": identity.description]
    log.add(LogEntry(.info, "listening on \(localEndpoint)", facts))
    log.add(snapshotRecovery.logEntry)
    tupleStoreFindings.logEntries { "\"\(String(decoding: $0.prefix(80), as: UTF8.self))\"" }.forEach(log.add)
    log.add(tupleRecovery.logEntry(count: client.driver.node.tupleCount))
  }

  /// Logs why no contact answers, if joining takes long.
  func logObstacle(through endpoints: [Endpoint]) async {
    try? await Task.sleep(for: JoinDiagnosis.delay)
    guard !Task.isCancelled, client.refusals.isEmpty else { return }
    let contacts = endpoints.map(\.text) + contactLabels
    guard let cause = await JoinDiagnosis.library.cause(for: self, at: contacts), lifecycle == .joining else {
      return
    }
    client.log?.add(LogEntry(.warning, JoinDiagnosis.text(cause, at: contacts), ["event": "joining"]))
  }

  /// The number of tuples that end with this node: it is the last of its cluster and has no store.
  package var tuplesAtRisk: Int { client.tuplesAtRisk }
}

extension NodeClient {
  fileprivate var tuplesAtRisk: Int {
    let isLast = driver.node.lifecycle == .connected && driver.node.neighbourCount == 0
    return isLast && driver.tupleKeeper == nil ? driver.node.tupleCount : 0
  }

  /// Logs what could not be written to the disk.
  func logDiskFailures() {
    guard let log else { return }
    statistics.diskFailures.forEach { log.add(GossipNode.LogEntry(.warning, $0, ["event": "disk"])) }
  }

  /// Logs that tuples end with this node, if they do.
  func logLastTuples() {
    guard let log, !hasLeft, tuplesAtRisk > 0 else { return }
    let text =
      "this node is the last of its cluster and has no store, so its \(counted(tuplesAtRisk, "tuple")) will be lost: "
      + "set tupleStorage to keep tuples"
    log.add(GossipNode.LogEntry(.info, text, ["event": "tuples"]))
  }

  /// The entry for an event, with the names of the members in it.
  func entry(for event: Event) -> GossipNode.LogEntry {
    let changed = driver.memberEvent(of: event)?.member
    func name(_ run: MemberID) -> String? { changed?.name ?? driver.node.member(ofRun: run)?.name }
    var metadata = event.metadata
    metadata["member"] = event.runs.first?.description
    metadata["name"] = event.runs.first.flatMap(name)
    return GossipNode.LogEntry(event.logLevel, event.text(name: name), metadata)
  }
}

extension Event {
  /// The entry for the event, without the names of members.
  var logEntry: GossipNode.LogEntry { GossipNode.LogEntry(logLevel, text { _ in nil }, metadata) }

  fileprivate var logLevel: GossipNode.LogEntry.Level {
    switch self {
    case .neighbourUp, .neighbourDown: .debug
    default: isWarning ? .warning : .info
    }
  }

  /// The facts of the event, under the names that agents use in JSON.
  fileprivate var metadata: [String: String] {
    switch self {
    case .lifecycle(let state): ["event": "lifecycle", "state": "\(state)"]
    case .neighbourUp(_, let endpoint): ["event": "neighbourUp", "address": endpoint.text]
    case .neighbourDown(_, let endpoint, _): ["event": "neighbourDown", "address": endpoint.text]
    case .joinFailed: ["event": "joinFailed"]
    case .versionMismatch(let endpoint): ["event": "versionMismatch", "address": endpoint.text]
    case .gap: ["event": "gap"]
    case .orderGap: ["event": "orderGap"]
    case .member(let change, _, _, let endpoint):
      ["event": "member", "change": "\(change)", "address": endpoint.text]
    case .nameConflict(let endpoint): ["event": "nameConflict", "address": endpoint.text]
    }
  }
}

extension Notice {
  var logEntry: GossipNode.LogEntry {
    let isGood = [.clockRight, .diskWorking, .foundedAlone].contains(kind)
    let facts = ["event": "notice", "kind": kind.description, "member": member?.description]
    return GossipNode.LogEntry(isGood ? .info : .warning, description, facts)
  }
}

extension TransferUpdate {
  /// The entry for a large message that failed or was cancelled; nil for other updates.
  package var logEntry: GossipNode.LogEntry? {
    switch self {
    case .progress, .completed: nil
    case .cancelled(let id): entry(id, "was cancelled")
    case .failed(let id, .noMemory):
      entry(id, "failed (noMemory): raise this member's limits (--memory and --message-limit of agents)")
    case .failed(let id, let reason): entry(id, "failed (\(reason))")
    }
  }

  private func entry(_ id: TransferID, _ end: String) -> GossipNode.LogEntry {
    let text = "large message \(id.sequence) of \(id.origin.description.prefix(8)) \(end)"
    return GossipNode.LogEntry(.warning, text, ["event": "transfer", "member": id.origin.description])
  }
}
