// Whether a run may still supply the messages that it has sent.

/// What the list of members says about a run.
struct RunStatus: BitwiseCopyable {
  enum Kind: UInt8 {
    /// Not listed, as a sender without membership.
    case unknown
    case present
    /// Suspected or failed. The run may only be paused or cut off.
    case absent
    /// It has announced its leave, which it does before it hands its messages over.
    case left
    /// It has crashed, and a later run of its member has replaced it.
    case replaced
  }

  var kind: Kind = .unknown
  /// When this node learned that.
  var since = Instant()
}

/// The latest runs that were replaced. The list of members has only their successors.
struct ReplacedRuns {
  typealias Record = (run: UInt64, id: UInt64, status: RunStatus)

  private var records: [Record] = []

  /// Chosen here: the restarts of a large deploy in two minutes. An older run counts as unknown.
  private static var limit: Int { 256 }

  mutating func add(_ record: Record) {
    if records.count == Self.limit { records.removeFirst() }
    records.append(record)
  }

  func find(_ run: UInt64) -> Record? { records.last { $0.run == run } }
}

extension Membership {
  func status(ofRun run: UInt64) -> RunStatus {
    guard isEnabled, let place = table.place(ofAnyRun: run) else {
      return replaced.find(run)?.status ?? RunStatus()
    }
    let entry: MemberEntry = table[place]
    return RunStatus(
      kind: entry.isAlive ? .present : entry.isSuspect || entry.hasFailed ? .absent : .left,
      since: entry.since)
  }

  /// Returns the member of a run, also when the run has ended.
  func member(ofAnyRun run: UInt64) -> Member? {
    guard isEnabled,
      let place = table.place(ofAnyRun: run) ?? replaced.find(run).flatMap({ table.find($0.id) })
    else { return nil }
    return table.member(place)
  }
}
