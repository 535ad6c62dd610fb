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
  private var runs: [(origin: UInt64, hasSavedLog: Bool)] = []

  /// The runs that a data directory remembers, since some may have sent nothing. Chosen here: more than the restarts in the five
  /// minutes for which messages are kept, at the backoff of Kubernetes.
  static var limit: Int { 8 }

  /// Adds a run.
  ///
  /// - Parameter hasSavedLog: Whether all runs have since ended in order. After a kill, this node recalls numbers without their messages.
  mutating func add(_ origin: UInt64, hasSavedLog: Bool = false) {
    guard isOpen, origin != 0, runs.count <= Self.limit, !runs.contains(where: { $0.origin == origin })
    else { return }
    runs.append((origin, hasSavedLog))
  }

  mutating func close() { isOpen = false }

  /// Whether the application has sent all messages of an origin, and no kill can have made it forget them.
  func isKnown(_ origin: UInt64) -> Bool { runs.contains { $0.origin == origin && $0.hasSavedLog } }

  /// Returns the last message of each run that this node or a neighbour offers.
  ///
  /// - Parameter keepsLast: Whether this node has the message at the floor of the stream at an index.
  func ends(_ streams: borrowing StreamTable, on slots: SlotSet, keepsLast: (Int) -> Bool) -> [MessageName] {
    var ends: [MessageName] = []
    for run in runs {
      guard let place = streams.place(of: run.origin, .reliable), place >= 2 else { continue }
      var last: UInt64 = run.hasSavedLog && keepsLast(place) ? streams[place].floor : 0
      for slot in slots where streams[place, on: slot].low <= streams[place, on: slot].floor {
        last = max(last, streams[place, on: slot].floor)
      }
      if last > 0 { ends.append((run.origin, last)) }
    }
    return ends
  }
}
