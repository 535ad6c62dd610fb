// Where the missing fragments of a large message are looked for.

/// The neighbours that were asked for a message, and a former one that has it.
struct TransferSearch {
  /// Questions and turns to other neighbours in a row that brought nothing.
  var turns: Retry = Retry()
  /// Slots that were asked since anything was received.
  var tried: SlotSet = []
  /// When the current measurement of the parent's rate began, and how many fragments had arrived by then.
  var sample: (at: Instant, received: Int)?
  /// Whether a slow parent was stopped, and the new parent has not been asked for the rest yet. No rate is measured meanwhile.
  var isSwitching: Bool = false
  /// Whether a link has ended to a neighbour that had more of it.
  private(set) var hasLostSource: Bool = false
  /// Whether such a neighbour had all of it.
  private(set) var hasLostHolder: Bool = false
  /// The address of the last such neighbour, until it is asked for a new link.
  private var lostSource: Endpoint?

  var patience = Recovery.Patience()
  /// When the neighbours were last polled before giving the message up, and which of them have since said that they lack it.
  private(set) var polledAt: Instant?
  private(set) var lacking: SlotSet = []

  mutating func beginPoll(now: Instant) { (polledAt, lacking) = (now, []) }

  /// Records an answer, and returns whether a poll has waited for it.
  mutating func didHear(from slot: Int, lacks: Bool) -> Bool {
    defer { if lacks { lacking.insert(slot) } else { lacking.remove(slot) } }
    return lacks && polledAt != nil && !lacking.contains(slot)
  }

  mutating func didLoseSource(at endpoint: Endpoint, hadAll: Bool) {
    (hasLostSource, hasLostHolder, lostSource) = (true, hasLostHolder || hadAll, endpoint)
  }

  /// Returns the former neighbour to link to, once, when asking the present ones has brought nothing.
  mutating func takeLostSource() -> Endpoint? { turns.count > 1 ? lostSource.take() : nil }
}
