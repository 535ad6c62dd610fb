// Fetches a copy of the history from one neighbour.

/// The pieces of a copy that have arrived, and the requests for the others.
struct HistoryDownload {
  let slot: Int
  /// The bytes of the messages at most.
  let limit: Int
  /// When the missing pieces are requested next.
  private(set) var askAt: Instant = .never
  /// The requests in a row that have brought nothing.
  private var requests: Retry = Retry()
  private var copy: (offer: Offer, content: LargeContent)?
  private var isHeld: [Bool] = []
  private var missing: Int = 0
  /// The last piece of the last request. The supplier sends them in order.
  private var lastWanted: Int = .max

  /// Chosen here: a supplier that is busy with other newcomers answers nothing, and so does one that has crashed.
  private static var requestLimit: UInt8 { 4 }

  init(from slot: Int, limit: Int) { (self.slot, self.limit) = (slot, limit) }

  var memory: Int { copy?.offer.length ?? 0 }
  /// The copy, once all of it has arrived.
  var complete: LargeContent? { missing == 0 ? copy?.content : nil }
  /// Whether another neighbour should be asked.
  var isFruitless: Bool { requests.count >= Self.requestLimit }

  /// Stores a piece.
  ///
  /// - Parameter timeout: The time after which the other pieces count as lost.
  mutating func store(_ piece: HistoryPiece, timeout: Nanoseconds, now: Instant) {
    if piece.offer.upload > copy?.offer.upload ?? 0, let content = LargeContent(count: piece.offer.length) {
      (copy, missing, lastWanted) = (
        (piece.offer, content), piece.offer.pieceCount, piece.offer.pieceCount - 1
      )
      isHeld = [Bool](repeating: false, count: missing)
    }
    guard let copy, copy.offer == piece.offer, !isHeld[piece.index], let source = piece.bytes.baseAddress
    else {
      return
    }
    (copy.content.base + copy.offer.bytes(of: piece.index).lowerBound)
      .copyMemory(from: source, byteCount: piece.bytes.count)
    (isHeld[piece.index], missing) = (true, missing - 1)
    requests.reset()
    // After the last one, only those that it has overtaken may still arrive.
    askAt = now + (piece.index == lastWanted ? timeout / 8 : timeout)
  }

  /// Records that a request is due, and waits for it to be written.
  mutating func didSchedule() { askAt = .never }

  /// Writes a request for as many missing pieces as fit.
  mutating func writeRequest(to writer: inout Writer, timeout: Nanoseconds, now: Instant) {
    let room: Int = min(255, (writer.remaining - HistoryRequest.headLimit) / HistoryRequest.rangeLimit)
    var pieces: [Range<Int>] = copy == nil ? [0..<HistoryRequest.pieceLimit] : []
    for index in isHeld.indices where !isHeld[index] {
      if let last = pieces.last, last.upperBound == index {
        pieces[pieces.count - 1] = last.lowerBound..<index + 1
      } else if pieces.count < room {
        pieces.append(index..<index + 1)
      }
    }
    HistoryRequest(copy: copy?.offer.upload ?? 0, limit: limit, pieces: pieces).write(to: &writer)
    lastWanted = (pieces.last?.upperBound ?? 0) - 1
    askAt = now + requests.next(timeout: timeout, limit: 4 * timeout)
  }
}
