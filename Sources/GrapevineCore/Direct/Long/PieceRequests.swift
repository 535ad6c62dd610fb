// The requests for the pieces of one long message, and which of them were lost.
//
// A sender answers requests in order. So the missing pieces of a request are lost shortly after its last piece arrives, or
// one of a later request; or when none arrives for a timeout. Requested pieces count as in flight on the path from the sender.

/// Decides which pieces to request next.
struct PieceRequests {
  private struct Request {
    let pieces: Range<Int>
    /// When it was sent; nil when it is a repetition, or has been measured (RFC 6298 §3).
    var sentAt: Instant?
    var missing: Int
    /// When its missing pieces count as lost; set when a later piece arrives.
    var lostAt: Instant = .never
  }

  /// The bytes that a piece uses of the path.
  private let pieceBytes: Int
  private var isHeld: [Bool]
  private(set) var held: Int = 0
  /// The first piece that was never requested.
  private var next: Int = 0
  private var requests: [Request] = []
  private var lost: [Range<Int>] = []
  private var inFlight: Int = 0
  /// When a piece last arrived, or the wait for one began.
  private var lastProgress: Instant = Instant()

  /// The pieces of one request at most: the sender sends them in one burst. Chosen here: as many as a link's report covers.
  private static var burst: Int { Int(ReceivedFrames.perAcknowledgement) }

  init(_ offer: Offer) {
    pieceBytes = offer.pieceLength + Offer.pieceOverhead + Path.headers
    isHeld = [Bool](repeating: false, count: offer.pieceCount)
  }

  var isComplete: Bool { held == isHeld.count }

  /// The bytes that are requested and have not arrived.
  var bytesInFlight: Int { inFlight * pieceBytes }

  func lacks(_ piece: Int) -> Bool { !isHeld[piece] }

  /// Records a new piece.
  mutating func insert(_ piece: Int, on path: inout Path, now: Instant) {
    isHeld[piece] = true
    (held, lastProgress) = (held + 1, now)
    guard let index = requests.firstIndex(where: { $0.pieces.contains(piece) }) else { return }
    requests[index].missing -= 1
    inFlight -= 1
    if let sentAt = requests[index].sentAt.take() { path.measure(now.since(sentAt), now: now) }
    path.didResolve(Path.Outcome(bytes: pieceBytes, count: 1), now: now)
    // The timeout covers reordering also where delays vary by more than the round trip.
    let lostAt = now + max(path.roundTrip.reordering, path.roundTrip.timeout - path.roundTrip.mean)
    for earlier in 0..<(piece == requests[index].pieces.last ? index + 1 : index) {
      requests[earlier].lostAt = min(requests[earlier].lostAt, lostAt)
    }
    if requests[index].missing == 0 { requests.remove(at: index) }
  }

  /// Returns when pending requests count as lost next.
  func nextLoss(on path: Path) -> Instant {
    requests.first.map { min($0.lostAt, lastProgress + path.timeout) } ?? .never
  }

  /// Queues the missing pieces of the requests that count as lost now.
  mutating func findLosses(on path: inout Path, now: Instant) {
    guard nextLoss(on: path) <= now else { return }
    let isTimeout = now >= lastProgress + path.timeout
    while let request = requests.first, isTimeout || request.lostAt <= now {
      requests.removeFirst()
      lost.append(request.pieces)
      inFlight -= request.missing
      path.didResolve(
        Path.Outcome(bytes: request.missing * pieceBytes, count: request.missing, lost: request.missing),
        now: now)
    }
    if isTimeout { path.didTimeOut() }
  }

  /// Whether any piece is yet to be requested.
  var hasMore: Bool { next < isHeld.count || !lost.isEmpty }

  /// Returns the pieces to request now, and whether they were requested before; nil when there is no room.
  ///
  /// - Parameter limit: The pieces for which the receive buffer has room.
  mutating func nextRequest(limit: Int, on path: inout Path, now: Instant) -> (
    pieces: Range<Int>, isRepeated: Bool
  )? {
    // A quarter of the window at a time, so that several requests are pending and each is worth a datagram.
    let step = max(1, min(min(path.windowSize / pieceBytes, limit) / 4, Self.burst))
    let room = min((path.room + pieceBytes - 1) / pieceBytes, limit - inFlight)
    guard room >= (lost.isEmpty ? step : 1), path.maySend(now: now) else { return nil }
    let repeated = takeLost(min(step, room))
    guard let pieces = repeated ?? takeNew(min(step, room)) else { return nil }
    if requests.isEmpty { lastProgress = now }
    let missing = pieces.count { !isHeld[$0] }
    requests.append(Request(pieces: pieces, sentAt: repeated == nil ? now : nil, missing: missing))
    inFlight += missing
    path.didSend(bytes: missing * pieceBytes, now: now)
    return (pieces, repeated != nil)
  }

  private mutating func takeNew(_ count: Int) -> Range<Int>? {
    guard next < isHeld.count else { return nil }
    let first = next
    next = min(isHeld.count, next + count)
    return first..<next
  }

  /// Returns the next consecutive pieces that are lost, at most `count`.
  private mutating func takeLost(_ count: Int) -> Range<Int>? {
    while let range = lost.popLast() {
      guard let first = range.first(where: lacks) else { continue }
      let candidates = (first..<range.upperBound).prefix(count)
      let end = candidates.first { isHeld[$0] } ?? candidates.upperBound
      if end < range.upperBound { lost.append(end..<range.upperBound) }
      return first..<end
    }
    return nil
  }
}
