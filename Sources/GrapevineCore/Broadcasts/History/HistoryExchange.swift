// History that a member keeps for others without waiting for it.
//
// A newcomer that skips history begins its streams at their starts, and so does a member that restarts without its log. Neither has the
// older messages that an absent member may need, and a deploy would erase those from the cluster. So both fetch a copy from one
// neighbour, into the archive.

/// Decides when a member fetches history, and from which neighbour.
struct HistoryExchange {
  var uploads: HistoryUploads = HistoryUploads()
  var download: HistoryDownload?
  var replay: HistoryReplay = HistoryReplay()
  /// When the next of `KeptMessages.unhandled` are received.
  var unhandledAt: Instant = .never
  /// The links with a HISTORY? to send.
  var owesRequest: SlotSet = []
  /// When a neighbour is chosen; `never` while none is known to have older messages.
  private(set) var chooseAt: Instant = .never
  /// The neighbours that have brought nothing.
  private var tried: SlotSet = []
  /// The bytes and the copies that may still be fetched, and until when.
  private var allowance: (bytes: Int, copies: Int, until: Instant) = (0, 0, Instant())
  private var hasLog: Bool = false

  /// The time after joining in which a copy may begin. Chosen here: neighbours may be fetching their own copies first.
  private static var period: Nanoseconds { 60_000_000_000 }
  /// Chosen here: the first supplier may have had only a part of the history.
  private static var copyLimit: Int { 3 }

  var memory: Int { uploads.memory + (download?.memory ?? 0) }

  var deadline: Instant {
    min(min(chooseAt, download?.askAt ?? .never), min(uploads.deadline, min(replay.dueAt, unhandledAt)))
  }

  mutating func didRestoreLog() { hasLog = true }

  /// Allows copies after a join, unless an earlier run has left a log of that size.
  mutating func didBeginJoining() { if !hasLog { allow(until: .never) } }

  mutating func didJoin(now: Instant) { allowance.until = min(allowance.until, now + Self.period) }

  /// Allows copies of the history of another cluster.
  mutating func didMeet(now: Instant) { allow(until: now + Self.period) }

  private mutating func allow(until: Instant) { allowance = (HistoryCut.bytes, Self.copyLimit, until) }

  /// Whether another copy may be fetched.
  func isAllowed(now: Instant) -> Bool {
    now < allowance.until && allowance.copies > 0 && allowance.bytes > HistoryCut.bytes / 4
  }

  /// Whether a copy was requested. It ends at the numbers that its supplier had then.
  var hasRequestedCopy: Bool { download != nil || allowance.copies < Self.copyLimit }

  /// Whether a copy is under way, or about to begin.
  var isFetching: Bool { chooseAt != .never || download != nil }

  /// Whether a neighbour that leaves may take history with it that is still to be fetched.
  func depends(on slot: Int) -> Bool { chooseAt != .never || download?.slot == slot }

  /// Schedules the choice of a supplier, unless a copy is under way.
  mutating func schedule(at instant: Instant) { if download == nil { chooseAt = min(chooseAt, instant) } }

  /// Begins to fetch from the neighbour with the most to offer.
  ///
  /// - Parameters:
  ///   - offers: The older messages that each neighbour has.
  ///   - room: The memory for the copy.
  mutating func choose(_ offers: [(slot: Int, count: UInt64)], room: Int, now: Instant) {
    chooseAt = .never
    let useful: [(slot: Int, count: UInt64)] = offers.filter { $0.count > 0 }
    if useful.allSatisfy({ tried.contains($0.slot) }) { tried = [] }
    guard isAllowed(now: now),
      let best = useful.filter({ !tried.contains($0.slot) }).max(by: { $0.count < $1.count })
    else { return }
    download = HistoryDownload(from: best.slot, limit: max(0, min(allowance.bytes, room)))
    owesRequest.insert(best.slot)
  }

  /// Ends the download, and looks for another supplier. The last one gets a request for nothing.
  mutating func endDownload(now: Instant) {
    guard let ended = download.take() else { return }
    if ended.complete == nil {
      tried.insert(ended.slot)
    } else {
      (allowance.bytes, allowance.copies) = (allowance.bytes - ended.memory, allowance.copies - 1)
    }
    owesRequest.insert(ended.slot)
    if isAllowed(now: now) { chooseAt = now }
  }

  mutating func linkDown(_ slot: Int, now: Instant) {
    if download?.slot == slot { endDownload(now: now) }
    uploads.remove(slot)
    owesRequest.remove(slot)
    tried.remove(slot)
  }
}

/// The fetched messages that are still to be delivered as history.
struct HistoryReplay {
  /// By origin, the numbers that this run has skipped to begin at a start, and that no copy has brought yet.
  private var skipped: [UInt64: RangeSet<UInt64>] = [:]
  private var pending: ArraySlice<MessageName> = []
  /// When the next ones are delivered.
  private(set) var dueAt: Instant = .never

  /// Chosen here: a reader empties its buffer within that time.
  static var retry: Nanoseconds { 10_000_000 }

  var first: MessageName? { pending.first }

  mutating func didSkip(_ numbers: ClosedRange<UInt64>, of origin: UInt64) {
    skipped[origin, default: RangeSet()].insert(contentsOf: numbers.lowerBound..<numbers.upperBound &+ 1)
  }

  /// Queues a fetched message if it was skipped.
  mutating func add(_ name: MessageName, now: Instant) {
    guard skipped[name.origin]?.contains(name.sequence) == true else { return }
    skipped[name.origin]?.remove(contentsOf: name.sequence..<name.sequence &+ 1)
    pending.append(name)
    dueAt = now
  }

  mutating func removeFirst() {
    pending.removeFirst()
    if pending.isEmpty { (pending, dueAt) = ([], .never) }
  }

  /// Continues when the application may have room again.
  mutating func postpone(now: Instant) { dueAt = now + Self.retry }
}
