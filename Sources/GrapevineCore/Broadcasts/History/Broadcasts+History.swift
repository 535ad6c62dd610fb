// The history for newcomers: the last 4 MiB of the log and the archive, however much these hold.
//
// A member cannot tell a newcomer from a member that returns. So its digests offer all that it keeps, and say where the history begins.
// The other end knows its own start numbers, and skips what lies below both.

/// The numbers of a stream up to which a newcomer fetches nothing.
struct HistoryCut: Equatable {
  /// For a newcomer without `Configuration.keptBytes`: the later messages would fit into the log.
  var ofLog: UInt64 = 0
  /// For a newcomer with that budget: the later messages have `bytes` at most, the large ones included.
  var ofBudget: UInt64 = 0

  /// Chosen here: the default log, which was all the history before there were budgets.
  static var bytes: Int { 4 << 20 }
  /// The bytes that a message counts with besides its payload. Chosen here: about its header in a datagram.
  static var overhead: Int { 16 }

  var highest: UInt64 { max(ofLog, ofBudget) }
}

/// Lowers the cut of each stream for the newest messages that fit into a history.
struct HistorySearch {
  private(set) var cuts: [UInt64]
  private var left: (bytes: Int, messages: Int)
  /// The streams that have ended at a large message, and the bytes of them that may still be passed over.
  private var ended: Set<Int> = []
  private var patience: Int

  init(_ floors: [UInt64], bytes: Int, messages: Int) {
    // Chosen here: the search then reads a small part of a full archive.
    (cuts, left, patience) = (floors, (bytes, messages), 2 * bytes)
  }

  var isOver: Bool { min(left.bytes, left.messages, patience) < 0 }

  /// Adds the next older message. A large one that does not fit ends only the history of its own stream.
  mutating func add(_ bytes: Int, content: Int, of place: Int) {
    guard !isOver else { return }
    if content > left.bytes { ended.insert(place) }
    guard ended.isEmpty || !ended.contains(place) else {
      patience -= bytes + HistoryCut.overhead
      return
    }
    left = (left.bytes - bytes - content, left.messages - 1)
    if !isOver, cuts[place] > 0 { cuts[place] -= 1 }
  }
}

extension Broadcasts {
  /// Skips a stream's history up to a number, as far as that lies below its start.
  ///
  /// - Returns: The messages that were skipped.
  mutating func skipHistory(through last: UInt64, of place: Int, _ links: borrowing Links, now: Instant)
    -> GivenUpMessages?
  {
    guard min(last, streams[place].settled.start) > streams[place].floor else { return nil }
    var gaps: [Event] = []
    let skipped: GivenUpMessages = skip(through: last, of: place, links, now: now, into: &gaps)
    if recovery[place].isIncomplete { recovery.scheduleRequest(place, at: now) }
    return skipped
  }

  /// Returns how many older messages a neighbour has that adjoin those kept here.
  func olderMessages(at slot: Int) -> UInt64 {
    (2..<streams.placesUsed).reduce(0) { sum, place in
      let (theirs, unkept): (LinkProgress, UInt64) = (
        streams[place, on: slot], store[place].departed.unkeptHigh
      )
      guard streams[place].level == .reliable, theirs.floor >= unkept, theirs.low <= unkept else {
        return sum
      }
      return sum &+ min(unkept &+ 1 &- theirs.low, UInt64(UInt32.max))
    }
  }
}
