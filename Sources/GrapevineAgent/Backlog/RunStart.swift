// The messages of an agent's run so far, for listeners that connect late or return.

import GrapevineControl
import Grapevine
import GrapevineBacklog
import GrapevineConsole

/// Where a listener begins.
struct ListenStart: Sendable {
  /// The position after which it wants all messages; nil for those from now on.
  var position: Int?
  /// Whether an earlier run of the agent may have received messages that it lacks.
  var followsRestart: Bool = false
  /// The most messages of its topics that the node has dropped for lack of a subscription.
  var unsubscribed: UInt64 = 0
}

extension ListenWords {
  /// Returns where the listener begins in the agent's present run; nil when earlier messages do not concern it.
  ///
  /// A listener without a position may be a returning one, so it learns what preceded it.
  func start(run: MemberID, hasEarlierRun: Bool) -> ListenStart? {
    switch from ?? .now {
    case .now: isBrief ? nil : ListenStart(followsRestart: hasEarlierRun)
    case .start: ListenStart(position: 0)
    case .position(let position) where position.run == run.description: ListenStart(position: position.number)
    case .position: ListenStart(position: 0, followsRestart: true)
    }
  }
}

/// Numbers the messages and gaps of a run, and holds their records in the backlog while they are few.
///
/// A restarted agent fetches what it has missed before its listeners are back. At the limit, the agent's own topics displace the
/// others. After that it only counts, so a busy agent without listeners copies nothing.
struct RunStart {
  /// The most that is held. Chosen here: a sixteenth of `AgentProfile.reserve`.
  static let limit: (records: Int, bytes: Int) = (2_048, 1 << 20)

  /// The number of messages and gaps so far.
  private(set) var position: Int = 0
  private var kept: [(position: Int, record: SharedRecords)] = []
  private var bytes: Int = 0
  /// The topics of which it holds every message; nil for all topics.
  private var topics: Set<String?>?
  /// The position of the latest gap; 0 without one.
  private var latestGap: Int = 0

  var isKeeping: Bool { topics?.isEmpty != true }

  func keeps(_ topic: String?) -> Bool { topics?.contains(topic) != false }

  /// Counts a gap, or a message of a topic that it keeps.
  mutating func add(_ record: SharedRecords, own: Set<String>) {
    position += 1
    if record.gap != nil { latestGap = position }
    guard isKeeping else { return }
    kept.append((position, record))
    bytes += record.bytes
    while kept.count > Self.limit.records || bytes > Self.limit.bytes {
      let rest: Set<String?> = topics == nil && !own.isEmpty ? (own as Set<String?>).union([nil]) : []
      (topics, kept) = (rest, kept.filter { !rest.isEmpty && $0.record.concerns(rest) })
      bytes = kept.reduce(0) { $0 + $1.record.bytes }
    }
  }

  /// Counts other messages.
  mutating func skip(_ count: Int) { position += count }

  /// Returns a new listener's first records: gaps for what it cannot get, and then the held records of its topics.
  ///
  /// - Returns: Also its position before these records; nil when they begin with gaps, which it must not skip.
  func opening(from start: ListenStart?, in wanted: Set<String?>, _ meter: BacklogMeter) -> (
    records: [SharedRecords], position: Int?
  ) {
    guard let start else { return ([], position) }
    let after: Int = min(start.position ?? 0, position)
    let heard: [SharedRecords]? =
      wanted.allSatisfy(keeps)
      ? kept.filter { $0.position > after && $0.record.concerns(wanted) }.map(\.record) : nil
    let replay: [SharedRecords]? = start.position == nil ? nil : heard
    let omitted: UInt64? = replay == nil ? count(heard, after: after) : 0
    let missing: UInt64? = MessageLoss.sum(omitted, start.unsubscribed)
    var gaps: [MessageLoss] = missing == 0 ? [] : [MessageLoss(reason: .earlier, count: missing)]
    // One report is enough for a listener that asks for nothing earlier.
    if start.followsRestart, gaps.isEmpty || start.position != nil {
      gaps.insert(MessageLoss(reason: .restart), at: 0)
    }
    let begin: Int = replay == nil ? position : after
    let reports: [SharedRecords] = gaps.indices.map {
      BacklogEntry.gap(gaps[$0], position: $0 == gaps.count - 1 ? begin : nil).attached(meter)
    }
    return (reports + (replay ?? []), gaps.isEmpty ? begin : nil)
  }

  /// Returns the most messages after a position, given their records if those are held; nil when that is not known.
  private func count(_ records: [SharedRecords]?, after: Int) -> UInt64? {
    guard let records else { return latestGap > after ? nil : UInt64(position - after) }
    return records.reduce(0) { MessageLoss.sum($0, $1.gap == nil ? 1 : $1.gap?.count) }
  }
}

extension SharedRecords {
  /// Whether a listener of some topics receives it. Every listener receives every gap.
  fileprivate func concerns(_ topics: Set<String?>) -> Bool {
    if case .message(let message) = entry { topics.contains(message.topic) } else { true }
  }
}
