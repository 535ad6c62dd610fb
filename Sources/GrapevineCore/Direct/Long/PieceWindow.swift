// Loss detection and congestion control for the pieces of one long message.
//
// A sender answers requests in order. So the missing pieces of a request are lost shortly after its last piece arrives, or
// one of a later request; or when none arrives for a timeout.

/// Decides which pieces to request next.
struct PieceWindow {
  private struct Request {
    let pieces: Range<Int>
    /// When it was sent; nil when it is a repetition, or has been measured (RFC 6298 §3).
    var sentAt: Instant?
    /// The number of losses before it: a window shrinks once for all losses of one round trip (RFC 9002 §7.3.2).
    let epoch: Int
    var missing: Int
    /// When its missing pieces count as lost; set when a later piece arrives.
    var lostAt = Instant.never
  }

  private var isHeld: [Bool]
  private(set) var held = 0
  /// The first piece that was never requested.
  private var next = 0
  private var requests: [Request] = []
  private var lost: [Range<Int>] = []
  private var inFlight = 0
  private var size = Self.initialSize
  /// The size from which the window grows by one piece in a round trip, and the pieces counted towards that.
  private var threshold = Int.max
  private var growth = 0
  private var epoch = 0
  /// When a piece last arrived or the wait for one began, and the timeouts since the last round trip was measured.
  private var lastProgress = Instant()
  private var timeouts: UInt64 = 0

  /// Chosen here: as many datagrams as short messages may have unconfirmed.
  private static let initialSize = Conversation.window
  /// Chosen here: a quarter of that, so that a later piece shows most losses before a timeout does.
  private static let leastSize = 8

  init(count: Int) { isHeld = [Bool](repeating: false, count: count) }

  var isComplete: Bool { held == isHeld.count }

  func lacks(_ piece: Int) -> Bool { !isHeld[piece] }

  /// Records a new piece.
  ///
  /// - Parameter tolerance: How long earlier pieces may arrive after it.
  /// - Returns: A round trip, if the piece is the first of its request.
  mutating func insert(_ piece: Int, tolerance: Nanoseconds, now: Instant) -> Nanoseconds? {
    isHeld[piece] = true
    (held, lastProgress) = (held + 1, now)
    guard let index = requests.firstIndex(where: { $0.pieces.contains(piece) }) else { return nil }
    requests[index].missing -= 1
    inFlight -= 1
    for earlier in 0..<(piece == requests[index].pieces.last ? index + 1 : index) {
      requests[earlier].lostAt = min(requests[earlier].lostAt, now + tolerance)
    }
    grow()
    if requests[index].sentAt != nil { timeouts = 0 }
    defer { if requests[index].missing == 0 { requests.remove(at: index) } }
    return requests[index].sentAt.take().map { now.since($0) }
  }

  /// When the next overtaken pieces count as lost.
  var nextLoss: Instant { requests.first?.lostAt ?? .never }

  /// Returns when the pending requests count as lost. The wait doubles with each timeout (RFC 6298 §5.5).
  func timeout(after wait: Nanoseconds) -> Instant {
    requests.isEmpty ? .never : lastProgress + min(wait << min(timeouts, 8), max(wait, 1_000_000_000))
  }

  /// Marks all pending requests as lost.
  mutating func timeOut() {
    while !requests.isEmpty { lose(requests.removeFirst()) }
    timeouts += 1
  }

  /// Returns the pieces to request now, and whether they were requested before; nil when the window is full.
  mutating func nextRequest(limit: Int, now: Instant) -> (pieces: Range<Int>, isRepeated: Bool)? {
    while !requests.isEmpty, nextLoss <= now { lose(requests.removeFirst()) }
    size = min(size, limit)
    // A quarter of the window at a time, so that several requests are pending and each is worth a datagram.
    let step = max(1, size / 4)
    guard size - inFlight >= (lost.isEmpty ? step : 1) else { return nil }
    let repeated = takeLost(min(step, size - inFlight))
    guard let pieces = repeated ?? takeNew(min(step, size - inFlight)) else { return nil }
    if requests.isEmpty { lastProgress = now }
    requests.append(
      Request(
        pieces: pieces, sentAt: repeated == nil ? now : nil, epoch: epoch,
        missing: pieces.count { !isHeld[$0] }))
    inFlight += requests[requests.count - 1].missing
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

  /// Queues the missing pieces of a request, and shrinks the window to 0.7 (RFC 9438 §4.6).
  private mutating func lose(_ request: Request) {
    lost.append(request.pieces)
    inFlight -= request.missing
    guard request.epoch == epoch else { return }
    size = max(Self.leastSize, size * 7 / 10)
    (threshold, growth, epoch) = (size, 0, epoch + 1)
  }

  /// Grows the window by slow start, then by congestion avoidance (RFC 5681 §3.1).
  private mutating func grow() {
    growth += 1
    guard size < threshold || growth >= size else { return }
    (size, growth) = (size + 1, 0)
  }
}
