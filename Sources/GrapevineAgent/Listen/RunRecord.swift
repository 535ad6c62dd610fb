// The messages of an agent's run so far, for listeners that connect late or return.

import GrapevineControl
import Grapevine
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

/// Numbers the messages and gaps of a run, and keeps them while they are few.
///
/// A restarted agent fetches what it has missed before its listeners are back. Beyond the limit it only counts, so a busy
/// agent without listeners copies nothing.
struct RunRecord {
  /// The most bytes that are kept. Chosen here: some 1,800 short messages, in a sixteenth of `AgentProfile.reserve`.
  static let byteLimit: Int = 1 << 20

  /// The number of messages and gaps so far.
  private(set) var position: Int = 0
  /// All of them; nil once they have exceeded the limit.
  private var kept: [BoardEntry]? = []
  private var room: Int
  /// The position of the latest gap; 0 without one.
  private var latestGap: Int = 0

  init(byteLimit: Int = RunRecord.byteLimit) { room = byteLimit }

  /// Whether it needs the next message itself.
  var isKeeping: Bool { kept != nil }

  /// Returns the entry with the next position.
  mutating func add(_ content: BoardEntry.Content, isSample: Bool) -> BoardEntry {
    position += 1
    let entry: BoardEntry = BoardEntry(content, position: position, isSample: isSample)
    if entry.gap != nil { latestGap = position }
    guard isKeeping, entry.weight <= room else {
      kept = nil
      return entry
    }
    room -= entry.weight
    kept?.append(entry.detached())
    return entry
  }

  /// Counts messages that nobody reads.
  mutating func skip(_ count: Int) {
    position += count
    kept = nil
  }

  /// Returns a new listener's first entries: gaps for what it cannot get, and then the kept entries that it wants.
  ///
  /// - Returns: Also its position before these entries; nil when they begin with gaps, which it must not skip.
  func opening(from start: ListenStart, hears: (BoardEntry) -> Bool) -> (
    entries: [BoardEntry], position: Int?
  ) {
    let after: Int = min(start.position ?? 0, position)
    let heard: [BoardEntry]? = kept?[after...].filter(hears)
    let replay: [BoardEntry]? = start.position == nil ? nil : heard
    let omitted: UInt64? = replay == nil ? count(heard, after: after) : 0
    let missing: UInt64? = MessageLoss.sum(omitted, start.unsubscribed)
    var gaps: [MessageLoss] = missing == 0 ? [] : [MessageLoss(reason: .earlier, count: missing)]
    // One report is enough for a listener that asks for nothing earlier.
    if start.followsRestart, gaps.isEmpty || start.position != nil {
      gaps.insert(MessageLoss(reason: .restart), at: 0)
    }
    let begin: Int = replay == nil ? position : after
    let reports: [BoardEntry] = gaps.indices.map {
      BoardEntry(.gap(gaps[$0]), position: $0 == gaps.count - 1 ? begin : nil)
    }
    return (reports + (replay ?? []), gaps.isEmpty ? begin : nil)
  }

  /// Returns the most messages after a position, given their entries if those are kept; nil when that is not known.
  private func count(_ entries: [BoardEntry]?, after: Int) -> UInt64? {
    guard let entries else { return latestGap > after ? nil : UInt64(position - after) }
    var count: UInt64? = 0
    for entry in entries { count = MessageLoss.sum(count, entry.gap == nil ? 1 : entry.gap?.count) }
    return count
  }
}
