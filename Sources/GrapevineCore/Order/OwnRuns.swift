// Order across the restarts of a sender.
//
// Each run has a stream of its own. Before its first ordered message, a run sends a barrier that follows the streams of the member's
// earlier runs, and all its ordered messages follow that barrier. The barrier names only numbers up to which somebody offers a stream
// without a hole, so it does not wait for a message that died with its sender. Only for the content of a large message must
// members first find that out.

/// The earlier runs of this member.
struct OwnRuns {
  /// Whether the next ordered message is the first.
  private(set) var isOpen: Bool = true
  private var runs: [(origin: UInt64, hasSavedLog: Bool, lastUnread: UInt64)] = []

  /// The runs that a data directory remembers, since some may have sent nothing. Chosen here: more than the restarts in the five
  /// minutes for which messages are kept, at the backoff of Kubernetes.
  static var limit: Int { 8 }

  /// Adds a run.
  ///
  /// - Parameters:
  ///   - hasSavedLog: Whether all runs have since ended in order. After a kill, this node recalls numbers without their messages.
  ///   - lastUnread: The highest number that a reader of the member's own messages has left unread.
  mutating func add(_ origin: UInt64, hasSavedLog: Bool = false, lastUnread: UInt64 = 0) {
    guard isOpen, origin != 0, runs.count <= Self.limit, !runs.contains(where: { $0.origin == origin })
    else { return }
    runs.append((origin, hasSavedLog, lastUnread))
  }

  /// The IDs of the runs, the latest first.
  var origins: some Sequence<UInt64> { runs.reversed().lazy.map(\.origin) }

  mutating func close() { isOpen = false }

  /// Whether the application has sent a message, no reader waits for it, and no kill can have made the application forget it.
  func isKnown(_ name: MessageName) -> Bool {
    runs.contains { $0.origin == name.origin && $0.hasSavedLog && name.sequence > $0.lastUnread }
  }

  /// Returns the last message of each run that this node or a neighbour offers.
  ///
  /// - Parameter lastKept: Returns the last message that this node has of the stream at an index; 0 for none.
  func ends(_ streams: borrowing StreamTable, on slots: SlotSet, lastKept: (Int) -> UInt64) -> [MessageName] {
    var ends: [MessageName] = []
    for run in runs {
      guard let place = streams.place(of: run.origin, .reliable), place >= 2 else { continue }
      var last: UInt64 = run.hasSavedLog ? lastKept(place) : 0
      for slot in slots where streams[place, on: slot].low <= streams[place, on: slot].floor {
        last = max(last, streams[place, on: slot].floor)
      }
      if last > 0 { ends.append((run.origin, last)) }
    }
    return ends
  }
}
