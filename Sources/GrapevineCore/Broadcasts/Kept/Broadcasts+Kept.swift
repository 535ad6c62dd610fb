// Moves messages from the log to the archive, finds them in both, and drops them.

/// A message of the log or the archive. Its payload is valid until one of them changes.
struct LoggedMessage {
  var entry: MessageLog.Entry
  var payload: UnsafeRawBufferPointer
}

// Entering and leaving the archive.
extension Broadcasts {
  /// Moves the oldest entry of the log to the archive, or drops it.
  @inline(__always)
  mutating func evictOldest() {
    let entry: MessageLog.Entry = log[log.tail]
    let place: Int = Int(entry.stream)
    streams[place].logged &-= 1
    guard !kept.isUsed else { return archiveOldest() }
    streams[place].didEvict(through: entry.sequence, sentAt: entry.sentAt)
    log.evict()
  }

  @inline(never)
  private mutating func archiveOldest() {
    let entry: MessageLog.Entry = log[log.tail]
    let place: Int = Int(entry.stream)
    // The newest entry stands for the present. A quiet node thus never maps a segment.
    if streams[place].level == .reliable, !kept.isExpired(entry.sentAt, at: log[log.head &- 1].sentAt),
      kept.archive.append(MessageArchive.Record(entry, origin: streams[place].origin), log.payload(of: entry))
    {
      streams[place].departed.didArchive(entry.sequence, sentAt: entry.sentAt)
      kept.didAdd()
    } else {
      streams[place].didEvict(through: entry.sequence, sentAt: entry.sentAt)
    }
    log.evict()
    trimKept()
  }

  /// Drops the oldest messages beyond the budget and the memory.
  ///
  /// - Parameter time: The present, to drop those beyond the lifetime too.
  mutating func trimKept(at time: CoarseTime? = nil) {
    while let excess = kept.excess(beside: log, at: time) {
      guard excess == .message, let record = kept.archive.oldest else {
        kept.dropOldestContent()
        continue
      }
      if let place = streams.find(record.origin, .reliable) {
        streams[place].departed.didDrop(through: record.sequence, sentAt: record.sentAt)
      }
      kept.archive.removeOldest()
    }
  }

  /// Drops the messages that are too old, unless a neighbour is still fetching.
  mutating func expireKept(now: Instant) {
    kept.watch(log)
    guard now >= kept.expiresAt else { return }
    trimKept(at: kept.hasServed ? nil : CoarseTime(now))
    kept.endPeriod(beside: log, now: now)
  }

  /// Keeps the content of a large message.
  mutating func keep(_ content: KeptContent) {
    kept.contents.insert(content)
    kept.didAdd()
    trimKept()
  }
}

// Finding messages.
extension Broadcasts {
  subscript(logged index: UInt64) -> LoggedMessage {
    @inline(__always) get { LoggedMessage(entry: log[index], payload: log.payload(of: log[index])) }
  }

  /// Returns a reliable message from the log or the archive.
  func message(_ sequence: UInt64, of place: Int) -> LoggedMessage? {
    if let index = log.find(stream: place, sequence: sequence) { return self[logged: index] }
    return archived(sequence, of: place)?.message
  }

  /// Calls `body` with the messages of a range, up to the first missing one. Returns whether `body` always returned true.
  func forEachMessage(in range: SequenceRange, of place: Int, _ body: (LoggedMessage) -> Bool) -> Bool {
    var segment: Int?
    for sequence in range.first...range.last {
      if let index = log.find(stream: place, sequence: sequence) {
        guard body(self[logged: index]) else { return false }
        continue
      }
      guard let found = archived(sequence, of: place, from: segment) else { break }
      guard body(found.message) else { return false }
      segment = found.segment
    }
    return true
  }

  /// Returns a message of the archive, and makes the search for its successors fast.
  mutating func fetchArchived(_ sequence: UInt64, of place: Int) -> LoggedMessage? {
    guard let found = archived(sequence, of: place) else { return nil }
    kept.archive.didFind(in: found.segment)
    kept.hasServed = true
    return found.message
  }

  private func archived(_ sequence: UInt64, of place: Int, from first: Int? = nil) -> (
    message: LoggedMessage, segment: Int
  )? {
    guard sequence > streams[place].droppedHigh, sequence <= streams[place].evictedHigh,
      let (record, payload, segment) = kept.archive.find((streams[place].origin, sequence), from: first)
    else { return nil }
    let entry: MessageLog.Entry = MessageLog.Entry(
      position: 0, sequence: sequence, older: 0, stream: UInt32(truncatingIfNeeded: place),
      sentAt: record.sentAt, length: record.length, targets: [], hops: record.hops, isTagged: record.isTagged)
    return (LoggedMessage(entry: entry, payload: payload), segment)
  }

  /// Returns the number of a stream above which a neighbour can request messages.
  ///
  /// Members of 0.5.0 and before fetch all that is offered. So one that may be a newcomer is offered as much as a log holds.
  func keptLow(of place: Int, for slot: Int, _ links: borrowing Links) -> UInt64 {
    let mayBeNew: Bool = streams[place, on: slot].floor == 0 && links[slot].level < .release6
    return max(streams[place].droppedHigh, mayBeNew ? kept.cut(of: place).ofLog : 0)
  }

  /// Returns the time since which no message was dropped.
  func coveredTime(now: Instant) -> Nanoseconds {
    var (least, most): (UInt32?, UInt32) = (kept.droppedContent?.units(until: now), 0)
    for place in 0..<streams.placesUsed where streams[place].level == .reliable {
      guard streams[place].droppedHigh > 0 else {
        most = max(most, message(1, of: place)?.entry.sentAt.units(until: now) ?? 0)
        continue
      }
      least = min(least ?? .max, streams[place].departed.age(of: streams[place].droppedHigh, now: now))
    }
    if let least { return Nanoseconds(least) << CoarseTime.shift }
    return max(Nanoseconds(most) << CoarseTime.shift, now.since(min(now, past.joinedAt)))
  }
}
