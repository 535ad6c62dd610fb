// What a node keeps for members that are away: the budget, large messages, and the log over a restart.

/// The messages that a node holds for repair.
package struct KeptUse: Sendable, Equatable {
  /// Their bytes, with those of their entries.
  package var bytes: Int = 0
  /// The entries of the log and the archive, and the large messages.
  package var messages: Int = 0
  package var largeMessages: Int = 0
  /// The bytes of the entries' payloads.
  package var payloadBytes: Int = 0

  package init() {}
}

/// How reading the log of an earlier run ended.
package enum LogRecovery: Sendable, Equatable {
  case restored
  /// Another run has used the directory since.
  case outdated
  case damaged
}

// The budget.
extension Node {
  /// The present budget.
  package var keptBytes: Int? { broadcasts.store.budget }

  /// Replaces `Configuration.keptBytes`. Messages beyond a lower budget are dropped at once.
  package mutating func setKeptBytes(_ bytes: Int?) {
    broadcasts.store.changeBudget(to: bytes, broadcasts.streams)
    transfers.retired = bytes == nil ? nil : transfers.retired ?? []
  }

  /// Drops kept messages until so many bytes of `Configuration.memoryBudget` are free, and keeps these free for some seconds.
  package mutating func reserveMemory(_ bytes: Int, now: Instant) {
    broadcasts.store.reserve(bytes, broadcasts.streams, now: now)
  }

  package var keptUse: KeptUse {
    var use: KeptUse = broadcasts.store.use
    use.bytes += transfers.onlyKeptBytes
    use.largeMessages += transfers.occupied.count
    return use
  }

  /// Returns the longest absence after which a member could now fetch all that it has missed from this node.
  package func coveredTime(now: Instant) -> Nanoseconds {
    broadcasts.coveredTime(since: broadcasts.past.joinedAt, now: now)
  }

  /// Whether this node is still fetching messages from before it joined.
  package var isFetchingHistory: Bool {
    history.isFetching
      || (2..<broadcasts.streams.placesUsed).contains {
        broadcasts.streams[$0].floor < broadcasts.streams[$0].settled.start
      }
  }

  /// Whether this node has all bytes of a message, and has dropped no later one of its sender.
  package func keeps(_ id: MessageID, isLarge: Bool) -> Bool {
    guard let place = broadcasts.streams.place(of: id.origin.value, .reliable),
      id.sequence > broadcasts.store[place].droppedHigh, broadcasts.message(id.sequence, of: place) != nil
    else { return false }
    return !isLarge || keptContents.contains { $0.id == id }
  }
}

// Large messages.
extension Node {
  /// The complete large messages, also those of the table of transfers.
  var keptContents: [KeptContent] {
    broadcasts.store.largeMessages + broadcasts.store.unhandledContents
      + transfers.completeContents.filter { longEntry(for: $0.head) == nil }
  }

  /// Keeps the contents that have left the table of transfers.
  @inline(never)
  mutating func keepRetired() {
    broadcasts.store.shareBudget { transfers.list(lingering: &$0) }
    // The others were copies of long entries.
    for content in transfers.takeRetired() where longEntry(for: content.head) == nil {
      broadcasts.keep(content)
    }
  }

  /// Answers a neighbour's message about a transfer that has ended, and returns whether its content is kept.
  ///
  /// - Parameter isWanted: Whether the neighbour requests it. It then returns to the table of transfers, if there is room.
  mutating func offerKept(_ head: TransferHead, to slot: Int, isWanted: Bool, now: Instant) -> Bool {
    guard let content = broadcasts.store.fetchContent(head) else { return false }
    guard isWanted, transfers.offer(content, to: slot, routes, now: now) else { return true }
    broadcasts.store.removeContent(head)
    // A leaving node need not wait for this neighbour if a member that stays has the message too.
    for heir in heirs.staying { transfers.askHeir(heir, now: now) }
    return true
  }

  /// Finds where the history for newcomers begins now.
  mutating func findHistory() {
    broadcasts.store.findHistory(contents: keptContents, broadcasts.streams)
  }
}

// Restarts.
extension Node {
  /// Writes the kept messages, and returns whether the output took them.
  ///
  /// - Parameter limit: The bytes of the newest ones to write; nil for all.
  func saveLog(run: UInt64, newest limit: Int? = nil, now: Instant, to output: SavedLogWriter.Output) -> Bool
  {
    let contents: [KeptContent] = keptContents
    guard let limit else {
      return broadcasts.save(contents, held: evictedHeldMessages, run: run, now: now, to: output)
    }
    let cuts: [HistoryCut] = broadcasts.cuts(limit: limit, contents: contents)
    return broadcasts.saveHistory(after: cuts, contents, run: run, now: now, to: output)
  }

  /// Reads the messages that an earlier run kept. Call it after `recall`, and before joining.
  ///
  /// - Parameters:
  ///   - run: The run whose record of messages was recalled; nil when that did not end in order.
  ///   - age: How long ago it ended.
  mutating func restoreLog(run: UInt64?, age: LogAge, from input: SavedLogReader.Input, now: Instant)
    -> LogRecovery
  {
    guard var reader = SavedLogReader(from: input) else { return .damaged }
    guard reader.run == run else { return .outdated }
    if let budget = configuration.memoryBudget { shareMemory(budget) }
    guard restoreMessages(&reader, age: age, from: input, now: now) else { return .damaged }
    // A short log may be only the newest part.
    if keptUse.bytes >= HistoryCut.bytes { history.didRestoreLog() }
    return .restored
  }

  /// Adds the messages of a saved log or of a copy of the history, and returns whether the input was intact.
  ///
  /// Recent large messages linger in the table of transfers, even beyond the budget. The limit of memory applies throughout.
  mutating func restoreMessages(
    _ reader: inout SavedLogReader, age: LogAge, from input: SavedLogReader.Input, now: Instant,
    didAdd: (MessageName) -> Void = { _ in }
  ) -> Bool {
    let (budget, extra): (Int?, Int) = (broadcasts.store.budget, transfers.memory)
    broadcasts.store.changeBudget(to: budget.map { min($0, .max - extra) + extra }, broadcasts.streams)
    defer { broadcasts.store.changeBudget(to: budget, broadcasts.streams) }
    guard broadcasts.restore(&reader, age: age, from: input, links, now: now, didAdd: didAdd) else {
      return false
    }
    for content in broadcasts.store.largeMessages.reversed() where transfers.retainIfRecent(content, now: now)
    {
      broadcasts.store.removeContent(content.head)
    }
    broadcasts.store.shareBudget { transfers.list(lingering: &$0) }
    return true
  }
}
