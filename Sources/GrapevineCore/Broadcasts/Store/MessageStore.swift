// Holds the messages that a node can push or supply, and evicts them.
//
// A message enters the log. It is *needed* until `SendWindow` releases it, and stays until a later message takes its room. It then moves
// to the archive if there is a budget, and is dropped from there by budget, memory and age.
//
// Invariants:
// - Only released entries are evicted, the oldest first.
// - The shares of all streams add up to the log's entries, and to its needed entries.
// - A reliable stream's messages above `droppedHigh` and up to its floor are in the log, in the archive, or in a recorded gap.

/// A message of the log or the archive. Its payload is valid until one of them changes.
struct LoggedMessage {
  var entry: MessageLog.Entry
  var payload: UnsafeRawBufferPointer
}

/// The log, the archive, and the contents of large messages.
struct MessageStore: ~Copyable {
  /// What the store has of one stream.
  struct Share: BitwiseCopyable {
    /// The entries in the log; of these, the entries that may be needed, and their bytes.
    var logged: UInt32 = 0
    var needed: UInt32 = 0
    var neededBytes: UInt32 = 0
    var departed = DepartedMessages()

    var evictedHigh: UInt64 { departed.evictedHigh }
    var droppedHigh: UInt64 { departed.dropped.high }

    @inline(__always)
    fileprivate mutating func didLog(bytes: Int) {
      (logged, needed, neededBytes) = (
        logged &+ 1, needed &+ 1, neededBytes &+ UInt32(truncatingIfNeeded: bytes)
      )
    }
  }

  private let inPlace = InPlace()
  private(set) var log: MessageLog
  private var kept: KeptMessages
  private let shares: FixedTable<Share>

  init(_ configuration: Configuration) {
    log = MessageLog(messages: configuration.logMessages, bytes: configuration.logBytes)
    kept = KeptMessages(configuration)
    shares = FixedTable(count: configuration.streamCapacity)
  }

  /// Returns the bytes that a full store uses.
  static func bytes(_ configuration: Configuration) -> Int {
    MessageLog.bytes(messages: configuration.logMessages, bytes: configuration.logBytes)
      + KeptMessages.bytes(configuration)
      + configuration.streamCapacity * MemoryLayout<Share>.stride
  }

  subscript(place: Int) -> Share { @inline(__always) _read { yield shares[place] } }

  /// See `KeptMessages`.
  var budget: Int? { kept.budget }
  var ceiling: Int { kept.ceiling }
  var lent: Int { kept.lent }
  var expiresAt: Instant { kept.expiresAt }
  var canArchiveLog: Bool { kept.canTakeOver(log) }
  var usesOnlyLog: Bool { kept.isEmpty && !kept.archive.hasSpare }

  var use: KeptUse {
    var use = KeptUse()
    use.bytes = log.usedBytes + kept.archive.bytes + kept.contents.bytes + kept.unhandledContents.bytes
    (use.messages, use.largeMessages) = (log.count + kept.archive.count, kept.contents.all.count)
    use.payloadBytes = log.payloadBytes + kept.archive.payloadBytes
    return use
  }

  /// Forgets a stream that has no entry in the log.
  mutating func forget(_ place: Int) {
    if place < kept.cuts.count { kept.cuts[place] = HistoryCut() }
    kept.gaps.remove(of: place)
    shares[place] = Share()
  }
}

// The log.
extension MessageStore {
  /// Appends a message, for which the log has room. See `MessageLog.append`.
  @inline(__always)
  mutating func append(
    stream place: Int, sequence: UInt64, targets: SlotSet, hops: UInt8, isTagged: Bool, isFindable: Bool,
    sentAt: CoarseTime,
    payload: UnsafeRawBufferPointer, rest: UnsafeRawBufferPointer? = nil
  ) {
    log.append(
      stream: place, sequence: sequence, targets: targets, hops: hops, isTagged: isTagged,
      isFindable: isFindable, sentAt: sentAt,
      payload: payload, rest: rest)
    shares[place].didLog(bytes: payload.count &+ (rest?.count ?? 0))
  }

  /// Changes the links on which an entry is to be pushed.
  mutating func addTargets(_ slots: SlotSet, at index: UInt64) { log[index].targets |= slots }
  mutating func removeTargets(_ slots: SlotSet, at index: UInt64) { log[index].targets &= ~slots }

  /// Records that no neighbour needs the first needed entry.
  mutating func releaseFirst() {
    let entry: MessageLog.Entry = log[log.needed]
    shares[Int(entry.stream)].needed &-= 1
    shares[Int(entry.stream)].neededBytes &-= entry.length
    log.release()
  }

  /// Releases the first needed entries while they are of one stream, and returns whether there were any.
  mutating func release(of place: Int, through sequence: UInt64, before end: UInt64) -> Bool {
    let (messages, bytes): (UInt32, UInt32) = log.release(of: place, through: sequence, before: end)
    shares[place].needed &-= messages
    shares[place].neededBytes &-= bytes
    return messages > 0
  }

  /// Records that a neighbour may need any entry again.
  mutating func needAll() {
    for index in log.tail..<log.needed {
      shares[Int(log[index].stream)].needed &+= 1
      shares[Int(log[index].stream)].neededBytes &+= log[index].length
    }
    log.needAll()
  }

  /// Makes the first needed message the newest. Older ones stay as far as there is room: members that are away need them.
  mutating func moveToEnd(targets: SlotSet, _ streams: borrowing StreamTable) {
    while log.tail < log.needed, !log.hasRoom(for: Int(log[log.needed].length)) { evictOldest(streams) }
    guard log.tail < log.needed else { return log.moveOldestToEnd(targets: targets) }
    // Its entry stays as a best-effort message of ours that nobody is to get.
    log.copyNeededToEnd(targets: targets, leaving: 1)
    shares[1].logged &+= 1
  }
}

// Eviction.
extension MessageStore {
  /// Moves the oldest entry of the log to the archive, or drops it.
  @inline(__always)
  mutating func evictOldest(_ streams: borrowing StreamTable) {
    let entry: MessageLog.Entry = log[log.tail]
    let place: Int = Int(entry.stream)
    shares[place].logged &-= 1
    guard !kept.isUsed(beside: log) else { return archiveOldest(streams) }
    shares[place].departed.didDrop(through: entry.sequence, sentAt: entry.sentAt)
    log.evict()
  }

  @inline(never)
  private mutating func archiveOldest(_ streams: borrowing StreamTable) {
    let entry: MessageLog.Entry = log[log.tail]
    let place: Int = Int(entry.stream)
    // The newest entry stands for the present. A quiet node thus never maps a segment.
    if streams[place].level == .reliable, !kept.isExpired(entry.sentAt, at: log[log.head &- 1].sentAt),
      kept.archive.append(MessageArchive.Record(entry, origin: streams[place].origin), log.payload(of: entry))
    {
      shares[place].departed.didArchive(entry.sequence, sentAt: entry.sentAt)
      kept.didAdd()
    } else {
      shares[place].departed.didDrop(through: entry.sequence, sentAt: entry.sentAt)
    }
    log.evict()
    trim(streams)
  }

  /// Drops the oldest messages beyond the budget and the memory.
  ///
  /// - Parameter time: The present, to drop those beyond the lifetime too.
  private mutating func trim(at time: CoarseTime? = nil, _ streams: borrowing StreamTable) {
    while let excess = kept.excess(beside: log, at: time) {
      guard excess != .unhandledContent else {
        kept.unhandledContents.remove(at: 0)
        continue
      }
      guard excess == .message, let record = kept.archive.oldest else {
        kept.dropOldestContent()
        continue
      }
      if let place = streams.place(of: record.origin, .reliable) {
        shares[place].departed.didDrop(through: record.sequence, sentAt: record.sentAt)
      }
      kept.archive.removeOldest()
    }
  }

  /// Drops the messages that are too old, unless a neighbour is still fetching.
  mutating func expire(_ streams: borrowing StreamTable, now: Instant) {
    kept.watch(log)
    guard now >= expiresAt else { return }
    trim(at: kept.hasServed ? nil : CoarseTime(now), streams)
    kept.endPeriod(beside: log, now: now)
  }

  mutating func changeBudget(to bytes: Int?, _ streams: borrowing StreamTable) {
    kept.budget = bytes
    trim(streams)
  }

  /// Drops messages until so many bytes of memory are free, and keeps those free for some seconds.
  mutating func reserve(_ bytes: Int, _ streams: borrowing StreamTable, now: Instant) {
    kept.reserve(bytes, now: now)
    trim(streams)
  }

  /// Drops the messages beyond the memory that the node's other parts leave.
  mutating func fit(into room: Int, _ streams: borrowing StreamTable) {
    kept.room = room
    if !kept.isEmpty { trim(streams) }
  }

  /// Records the memory that other programs leave.
  mutating func limitGrowth(to bytes: Int) { kept.ceiling = bytes }

  /// Records the memory that the driver has borrowed.
  mutating func lend(_ bytes: Int) { kept.lent = bytes }

  /// Counts the complete messages in the table of transfers towards the budget.
  mutating func shareBudget(_ update: (inout LingeringContents) -> Void) { update(&kept.lingering) }
}

// Large messages.
extension MessageStore {
  /// Keeps the content of a large message.
  mutating func keep(_ content: KeptContent, _ streams: borrowing StreamTable) {
    kept.contents.insert(content)
    kept.didAdd()
    trim(streams)
  }

  var largeMessages: [KeptContent] { kept.contents.all }

  /// Returns a content for a neighbour, who may need older messages too.
  mutating func fetchContent(_ head: TransferHead) -> KeptContent? {
    guard let index = kept.contents.index(of: head) else { return nil }
    kept.hasServed = true
    return kept.contents.all[index]
  }

  mutating func removeContent(_ head: TransferHead) {
    if let index = kept.contents.index(of: head) { kept.contents.remove(at: index) }
  }
}

// Finding messages.
extension MessageStore {
  subscript(logged index: UInt64) -> LoggedMessage {
    @inline(__always) get { LoggedMessage(entry: log[index], payload: log.payload(of: log[index])) }
  }

  /// Returns a reliable message from the log or the archive.
  func message(_ sequence: UInt64, of place: Int, _ streams: borrowing StreamTable) -> LoggedMessage? {
    if let index = log.find(stream: place, sequence: sequence) { return self[logged: index] }
    return archived(sequence, of: place, streams)?.message
  }

  /// Calls `body` with the messages of a range, up to the first missing one. Returns whether `body` always returned true.
  func forEachMessage(
    in range: SequenceRange, of place: Int, _ streams: borrowing StreamTable, _ body: (LoggedMessage) -> Bool
  ) -> Bool {
    var segment: Int?
    for sequence in range.first...range.last {
      if let index = log.find(stream: place, sequence: sequence) {
        guard body(self[logged: index]) else { return false }
        continue
      }
      guard let found = archived(sequence, of: place, from: segment, streams) else { break }
      guard body(found.message) else { return false }
      segment = found.segment
    }
    return true
  }

  /// Returns a message of the archive, and makes the search for its successors fast.
  mutating func fetchArchived(_ sequence: UInt64, of place: Int, _ streams: borrowing StreamTable)
    -> LoggedMessage?
  {
    guard let found = archived(sequence, of: place, streams) else { return nil }
    kept.archive.didFind(in: found.segment)
    kept.hasServed = true
    return found.message
  }

  private func archived(
    _ sequence: UInt64, of place: Int, from first: Int? = nil, _ streams: borrowing StreamTable
  ) -> (
    message: LoggedMessage, segment: Int
  )? {
    guard sequence > shares[place].droppedHigh, sequence <= shares[place].evictedHigh,
      let (record, payload, segment) = kept.archive.find((streams[place].origin, sequence), from: first)
    else { return nil }
    let entry: MessageLog.Entry = MessageLog.Entry(
      position: 0, sequence: sequence, older: 0, stream: UInt32(truncatingIfNeeded: place),
      sentAt: record.sentAt, length: record.length, targets: [], hops: record.hops, isTagged: record.isTagged)
    return (LoggedMessage(entry: entry, payload: payload), segment)
  }

  /// Returns the first kept messages in a row that begin in a range.
  func firstKept(of place: Int, in range: SequenceRange, _ streams: borrowing StreamTable) -> SequenceRange? {
    let stream: Stream = streams[place]
    var position: UInt64 = max(range.first &- 1, shares[place].droppedHigh)
    while position < range.last, position < stream.floor || stream.ahead > 0 {
      let next: SequenceRange? =
        position < stream.floor
        ? SequenceRange(first: position + 1, last: stream.floor)
        : streams.windows.nextRange(held: true, after: position, through: range.last, in: stream, at: place)
      guard let taken = next, let gap = kept.gaps.first(of: place, from: taken.first) else { return next }
      guard gap.contains(taken.first) else {
        return SequenceRange(first: taken.first, last: min(taken.last, gap.lowerBound - 1))
      }
      position = gap.upperBound - 1
    }
    return nil
  }

  /// Returns the time since which no message was dropped.
  func coveredTime(since joinedAt: Instant, _ streams: borrowing StreamTable, now: Instant) -> Nanoseconds {
    var (least, most): (UInt32?, UInt32) = (kept.droppedContent?.units(until: now), 0)
    for place in 0..<streams.placesUsed where streams[place].level == .reliable {
      guard shares[place].droppedHigh > 0 else {
        most = max(most, message(1, of: place, streams)?.entry.sentAt.units(until: now) ?? 0)
        continue
      }
      least = min(least ?? .max, shares[place].departed.age(of: shares[place].droppedHigh, now: now))
    }
    if let least { return Nanoseconds(least) << CoarseTime.shift }
    return max(Nanoseconds(most) << CoarseTime.shift, now.since(min(now, joinedAt)))
  }
}

// Numbers without a message.
extension MessageStore {
  /// Records that a stream has passed the messages up to a number, and that none of them is offered.
  mutating func didPass(through last: UInt64, of place: Int, sentAt: CoarseTime) {
    shares[place].departed.didDrop(through: last, sentAt: sentAt)
  }

  /// Records that a stream has skipped numbers. The messages before the gap stay on offer.
  mutating func didSkip(
    _ range: ClosedRange<UInt64>, except held: [ClosedRange<UInt64>], of place: Int, sentAt: CoarseTime
  ) {
    var gaps: RangeSet<UInt64> = RangeSet(Range(range)).subtracting(RangeSet(held.map { Range($0) }))
    if let first = gaps.ranges.first, first.lowerBound <= shares[place].droppedHigh &+ 1 {
      didPass(through: first.upperBound - 1, of: place, sentAt: sentAt)
      gaps.remove(contentsOf: first)
    }
    shares[place].departed.didArchive(range.upperBound, sentAt: sentAt)
    addGaps(gaps, of: place)
  }

  /// Records the word of a neighbour or an earlier run that the messages up to a number were sent by a time.
  mutating func didLearnAge(of sequence: UInt64, in place: Int, sentAt: CoarseTime) {
    shares[place].departed.didLearn(sequence, sentAt: sentAt)
  }

  /// Returns a number, or the end of the gap that contains it.
  func skippingGap(from sequence: UInt64, of place: Int) -> UInt64 {
    guard sequence <= shares[place].departed.gapHigh, let gap = kept.gaps.first(of: place, from: sequence)
    else { return sequence }
    return gap.contains(sequence) ? gap.upperBound : sequence
  }

  private mutating func addGaps(_ numbers: RangeSet<UInt64>, of place: Int) {
    var gaps: KeptGaps = exchange(&kept.gaps, with: KeptGaps())
    gaps.add(numbers, of: place) { shares[$0].droppedHigh }
    kept.gaps = gaps
    shares[place].departed.setGapHigh(gaps.high(of: place))
  }
}

// The history for newcomers.
extension MessageStore {
  func cut(of place: Int) -> HistoryCut { kept.cut(of: place) }

  mutating func findHistory(contents: [KeptContent], _ streams: borrowing StreamTable) {
    kept.cuts = findCuts(limit: HistoryCut.bytes, contents: contents, streams)
  }

  /// Finds where the history of each stream begins.
  ///
  /// - Parameters:
  ///   - limit: The bytes of the history.
  ///   - contents: The large messages that are here.
  func findCuts(limit: Int, contents: [KeptContent], _ streams: borrowing StreamTable) -> [HistoryCut] {
    guard !kept.archive.isEmpty || !contents.isEmpty || log.usedBytes > limit else { return [] }
    let lengths: [MessageID: Int] = Dictionary(
      contents.map { ($0.id, $0.content.count) }, uniquingKeysWith: max)
    let floors: [UInt64] = (0..<streams.placesUsed).map { streams[$0].floor }
    // Without budgets, only the table of transfers would have contents.
    let beyondTable: Set<MessageID> = Set(kept.contents.all.map(\.id))
    var ofBudget: HistorySearch = HistorySearch(floors, bytes: limit, messages: .max)
    var ofLog: HistorySearch = HistorySearch(floors, bytes: log.byteCount, messages: log.messageCount)
    func add(_ sequence: UInt64, of place: Int, _ payload: UnsafeRawBufferPointer) -> Bool {
      guard streams[place].level == .reliable, sequence <= streams[place].floor else { return true }
      let id: MessageID = MessageID(origin: MemberID(streams[place].origin), sequence: sequence)
      let content: Int = payload.first == 0 ? lengths[id] ?? 0 : 0
      ofBudget.add(HistoryCut.overhead + payload.count, content: content, of: place)
      ofLog.add(payload.count, content: content > 0 && beyondTable.contains(id) ? content : 0, of: place)
      return !ofBudget.isOver || !ofLog.isOver
    }
    for index in (log.tail..<log.head).reversed() {
      _ = add(log[index].sequence, of: Int(log[index].stream), log.payload(of: log[index]))
    }
    _ = kept.archive.forEach(newestFirst: true) { record, payload in
      guard let place = streams.place(of: record.origin, .reliable) else { return true }
      return add(record.sequence, of: place, payload)
    }
    let hasOnlyLog: Bool = kept.archive.isEmpty && beyondTable.isEmpty
    return floors.enumerated().map { place, floor in
      HistoryCut(
        ofLog: hasOnlyLog ? 0 : kept.gaps.widen(ofLog.cuts[place], of: place, below: floor),
        ofBudget: kept.gaps.widen(ofBudget.cuts[place], of: place, below: floor))
    }
  }
}

// Saved logs.
extension MessageStore {
  typealias Visit = (MessageArchive.Record, UnsafeRawBufferPointer) -> Bool

  var hasArchive: Bool { !kept.archive.isEmpty }
  func hasArchived(_ name: MessageName) -> Bool { kept.archive.find(name) != nil }
  func forEachArchived(_ body: Visit) -> Bool { kept.archive.forEach(newestFirst: false, body) }
  func forEachUnhandled(_ body: Visit) -> Bool { kept.unhandled.forEach(newestFirst: false, body) }

  /// Offers a stream's dropped messages after a number again. `restore` adds them, and `didRestore` ends that.
  mutating func reopen(after low: UInt64, of place: Int, sentAt: CoarseTime) {
    kept.gaps.remove(through: shares[place].droppedHigh, of: place)
    shares[place].departed.didRestore(after: low, sentAt: sentAt)
  }

  /// Adds a message to the archive, and returns whether there was memory for it.
  mutating func restore(
    _ record: MessageArchive.Record, _ payload: UnsafeRawBufferPointer, _ streams: borrowing StreamTable
  ) -> Bool {
    guard kept.archive.append(record, payload) else { return false }
    kept.didAdd()
    trim(streams)
    return true
  }

  mutating func didRestore(_ found: RangeSet<UInt64>, lacking gaps: RangeSet<UInt64>, of place: Int) {
    kept.gaps.fill(found, of: place)
    addGaps(gaps, of: place)
  }

  /// Drops all that is not in the log, since a saved log was damaged.
  mutating func dropArchive(_ streams: borrowing StreamTable, now: Instant) {
    (kept.archive, kept.unhandled, kept.contents) = (MessageArchive(), MessageArchive(), KeptContents())
    kept.unhandledContents = KeptContents()
    for place in 0..<streams.placesUsed {
      didPass(through: shares[place].evictedHigh, of: place, sentAt: CoarseTime(now))
    }
  }

  /// Queues an unhandled message of a saved log. The limit is chosen here: two default logs. Further messages are requested from neighbours.
  mutating func addUnhandled(_ entry: MessageLog.Entry, of origin: UInt64, _ payload: UnsafeRawBufferPointer)
  {
    guard kept.unhandled.bytes + payload.count <= min(8 << 20, kept.room / 4) else { return }
    _ = kept.unhandled.append(MessageArchive.Record(entry, origin: origin), payload)
  }

  /// Keeps the content of an unhandled large message until its announcement is received again.
  mutating func addUnhandled(_ content: KeptContent, _ streams: borrowing StreamTable) {
    kept.unhandledContents.insert(content)
    trim(streams)
  }

  var unhandledContents: [KeptContent] { kept.unhandledContents.all }

  mutating func removeUnhandledContent(_ head: TransferHead) {
    if let index = kept.unhandledContents.index(of: head) { kept.unhandledContents.remove(at: index) }
  }

  var nextUnhandled: (MessageArchive.Record, UnsafeRawBufferPointer)? { kept.unhandled.oldestMessage }

  mutating func didHandleNext() {
    kept.unhandled.removeOldest()
    if kept.unhandled.isEmpty { kept.unhandled.releaseSpare() }
  }
}
