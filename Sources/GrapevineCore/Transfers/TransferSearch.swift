// Where the missing fragments of a large message are looked for.

/// The neighbours that were asked for a message, and a former one that has it.
struct TransferSearch {
  /// Questions and turns to other neighbours in a row that brought nothing.
  var turns: Retry = Retry()
  /// Slots that were asked since anything was received.
  var tried: SlotSet = []
  /// When the current measurement of the parent's rate began, and how many fragments had arrived by then.
  var sample: (at: Instant, received: Int)?
  /// The slot from which to choose the next neighbour that is asked whether it could replace a slow parent.
  var nextPolled: Int = 0
  /// Whether a slow parent was stopped, and the new parent has not been asked for the rest yet. No rate is measured meanwhile.
  var isSwitching: Bool = false
  /// The last fragment of the last WANT, if that had no room for all missing fragments. The next WANT follows its arrival.
  var lastOfTruncatedWant: Int?
  /// Whether a link has ended to a neighbour that had more of it.
  private(set) var hasLostSource: Bool = false
  /// Whether such a neighbour had all of it.
  private(set) var hasLostHolder: Bool = false
  /// The address of the last such neighbour, until it is asked for a new link.
  private var lostSource: Endpoint?

  var sender = SenderOutlook()
  /// The neighbours that are fetching the message from a member that has all of it.
  var fetching: SlotSet = []

  mutating func didLoseSource(at endpoint: Endpoint, hadAll: Bool) {
    (hasLostSource, hasLostHolder, lostSource) = (true, hasLostHolder || hadAll, endpoint)
  }

  /// Returns the former neighbour to link to, once, when asking the present ones has brought nothing.
  mutating func takeLostSource() -> Endpoint? { turns.count > 1 ? lostSource.take() : nil }
}
