// Sends neighbours a copy of the history. Its pieces travel as fragments do, behind all other payload.

/// The copies that neighbours are fetching.
struct HistoryUploads {
  private struct Upload {
    let slot: Int
    let offer: Offer
    let copy: LargeContent
    /// The pieces to send, the last range first.
    var pending: [Range<Int>] = []
    var usedAt: Instant
  }

  private var uploads: [Upload] = []
  private var copies: UInt32 = 0
  /// The links with pieces to send.
  private(set) var ready: SlotSet = []
  /// Rises with each piece.
  private(set) var progress: UInt64 = 0

  /// The copies at a time. Chosen here: other newcomers ask another neighbour meanwhile.
  private static var limit: Int { 2 }
  /// The silence after which a copy is freed. Chosen here: longer than a neighbour waits between two requests.
  private static var timeout: Nanoseconds { 10_000_000_000 }

  var memory: Int { uploads.reduce(0) { $0 + $1.offer.length } }
  var deadline: Instant { uploads.reduce(.never) { min($0, $1.usedAt + Self.timeout) } }

  /// Whether a request needs a new copy, and there is room for one.
  func needsCopy(for request: HistoryRequest, on slot: Int) -> Bool {
    !request.pieces.isEmpty && uploads.count < Self.limit && !uploads.contains { $0.slot == slot }
  }

  mutating func add(_ copy: LargeContent, length: Int, pieceLength: Int, for slot: Int, now: Instant) {
    copies = max(1, copies &+ 1)
    let offer: Offer = Offer(upload: UInt64(copies), length: length, pieceLength: pieceLength)
    uploads.append(Upload(slot: slot, offer: offer, copy: copy, usedAt: now))
  }

  /// Replaces the pieces to send on a link. A request for another copy gets all of the present one.
  mutating func onRequest(_ request: HistoryRequest, from slot: Int, now: Instant) {
    guard let index = uploads.firstIndex(where: { $0.slot == slot }) else { return }
    guard !request.pieces.isEmpty else { return remove(slot) }
    let all: Range<Int> = 0..<uploads[index].offer.pieceCount
    let wanted: [Range<Int>] = request.copy == uploads[index].offer.upload ? request.pieces : [all]
    uploads[index].pending = wanted.reversed().map { $0.clamped(to: all) }.filter { !$0.isEmpty }
    uploads[index].usedAt = now
    if uploads[index].pending.isEmpty { ready.remove(slot) } else { ready.insert(slot) }
  }

  /// Writes the next piece for a link, and returns whether there was one that fitted.
  mutating func writePiece(_ slot: Int, to writer: inout Writer, now: Instant) -> Bool {
    guard ready.contains(slot), let index = uploads.firstIndex(where: { $0.slot == slot }),
      var range = uploads[index].pending.last, let first = range.popFirst()
    else { return false }
    let piece: HistoryPiece = HistoryPiece(uploads[index].offer, index: first, of: uploads[index].copy)
    guard writer.remaining >= HistoryPiece.overhead + piece.bytes.count else { return false }
    piece.write(to: &writer)
    uploads[index].pending.removeLast()
    if !range.isEmpty { uploads[index].pending.append(range) }
    if uploads[index].pending.isEmpty { ready.remove(slot) }
    (uploads[index].usedAt, progress) = (now, progress &+ 1)
    return true
  }

  mutating func remove(_ slot: Int) {
    uploads.removeAll { $0.slot == slot }
    ready.remove(slot)
  }

  mutating func expire(now: Instant) {
    for upload in uploads where now >= upload.usedAt + Self.timeout { remove(upload.slot) }
  }
}
