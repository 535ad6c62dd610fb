// Sending long messages: offers, and the pieces that receivers request.

// Offers.
extension DirectMessages {
  /// Throws unless a long message of `length` bytes can be sent now.
  ///
  /// - Parameter shortLimit: The longest message that needs no upload.
  func checkUpload(of length: Int, shortLimit: Int) throws(DirectError) {
    guard length <= long.limit else { throw .tooLarge(limit: max(shortLimit, long.limit)) }
    guard long.hasRoom(toUpload: length) else { throw .wouldBlock }
  }

  /// Queues the offer of a long message to one member.
  ///
  /// - Parameters:
  ///   - head: Bytes that are sent with the offer.
  ///   - body: Returns the `length` bytes; it is called only when there is room for them.
  /// - Returns: The number under which the outcome is reported.
  mutating func offer(
    head: UnsafeRawBufferPointer, length: Int, as draft: Draft, in place: Int, now: Instant,
    body: () -> [UInt8]
  ) throws(DirectError) -> UInt64 {
    try checkUpload(of: length, shortLimit: payloadLimit)
    guard long.uploads.count(where: { $0.conversation == place }) < Conversation.window else {
      throw .wouldBlock
    }
    var draft = draft
    (draft.isLong, draft.isReported) = (true, false)
    let offer = makeOffer(length: length)
    let token = try offer.payload(head: head).withUnsafeBufferPointer { bytes throws(DirectError) in
      try queue(UnsafeRawBufferPointer(bytes), as: draft, in: place, now: now)
    }
    add(
      Upload(
        offer: offer, bytes: body(), conversation: place, token: token,
        reportsSuccess: draft.purpose != .actor,
        deadline: now + draft.delay + patience, fallbackAt: draft.fallbackAt), now: now)
    return token
  }

  mutating func makeOffer(length: Int) -> Offer {
    Offer(upload: max(1, generator.next()), length: length, pieceLength: long.pieceLength)
  }

  mutating func add(_ upload: Upload, now: Instant) {
    long.uploads.append(upload)
    long.check(by: now + LongMessages.checkInterval)
  }

  /// Frees the bytes of a question.
  mutating func endUpload(ofQuestion call: UInt64) {
    long.uploads.removeAll { $0.conversation == nil && $0.token == call }
  }

  /// Frees the bytes of a message to one member, without an outcome.
  mutating func endUpload(ofMessage token: UInt64) {
    long.uploads.removeAll { $0.conversation != nil && $0.token == token }
  }

  /// Returns how many bytes of a long message its receiver has reported; nil when it is not in flight.
  func progress(of token: UInt64) -> Int? {
    long.uploads.first { $0.conversation != nil && $0.token == token }
      .map { min($0.offer.length, $0.held * $0.offer.pieceLength) }
  }
}

// Requests and pieces.
extension DirectMessages {
  /// Queues requested pieces. A request for pieces that are still queued is a needless repetition.
  mutating func onRequest(_ request: PieceRequest, in place: Int, now: Instant, counters: inout Counters) {
    if let index = long.upload(request.upload), long.uploads[index].conversation == place {
      long.uploads[index].held = max(long.uploads[index].held, request.held)
      long.uploads[index].deadline = now + patience
    }
    let isQueued = long.pending.contains {
      $0.conversation == place && $0.upload == request.upload && $0.pieces.overlaps(request.pieces)
    }
    guard !isQueued, long.pending.count < LongMessages.pendingLimit else {
      counters.deferred &+= 1
      return
    }
    long.pending.append(PendingPieces(conversation: place, upload: request.upload, pieces: request.pieces))
  }

  /// Ends an upload that its receiver has delivered.
  mutating func onFetched(_ upload: UInt64, in place: Int, into effects: inout Effects) {
    guard let index = long.upload(upload), long.uploads[index].conversation == place else { return }
    let upload = long.uploads.remove(at: index)
    if upload.reportsSuccess { effects.outcomes.append(.received(upload.token)) }
  }

  /// Writes requested pieces, and subtracts their frames from `frames`.
  ///
  /// - Returns: Whether there was room for them in the buffer.
  mutating func writePieces(
    frames: inout Int, ownID: UInt64, counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    while let first = long.pending.first, frames > 0 {
      guard effects.datagrams.hasRoom else { return false }
      if let index = long.upload(first.upload) {
        write(
          first, of: long.uploads[index], frames: &frames, ownID: ownID, counters: &counters, into: &effects)
      } else {
        writeGone(first, ownID: ownID, counters: &counters, into: &effects)
        frames -= 1
      }
    }
    return true
  }

  /// Writes as many pieces of the first request as fit.
  private mutating func write(
    _ request: PendingPieces, of upload: Upload, frames: inout Int, ownID: UInt64, counters: inout Counters,
    into effects: inout Effects
  ) {
    var pieces = request.pieces.clamped(to: 0..<upload.offer.pieceCount)
    while frames > 0, effects.datagrams.hasRoom, let piece = pieces.popFirst() {
      var writer = beginFrame(ownID: ownID, in: effects)
      writer.write(MessageKind.directPiece)
      writer.write(request.upload)
      writer.write(UInt32(piece))
      upload.bytes.withUnsafeBytes {
        writer.write(UnsafeRawBufferPointer(rebasing: $0[upload.offer.bytes(of: piece)]))
      }
      finishFrame(&writer, in: request.conversation, counters: &counters, into: &effects)
      counters.directPiecesSent &+= 1
      frames -= 1
    }
    if pieces.isEmpty { long.pending.removeFirst() } else { long.pending[0].pieces = pieces }
  }

  private mutating func writeGone(
    _ request: PendingPieces, ownID: UInt64, counters: inout Counters, into effects: inout Effects
  ) {
    var writer = beginFrame(ownID: ownID, in: effects)
    writer.write(MessageKind.directGone)
    writer.write(request.upload)
    finishFrame(&writer, in: request.conversation, counters: &counters, into: &effects)
    long.pending.removeFirst()
  }
}

// Time.
extension DirectMessages {
  /// Ends the uploads that have timed out or whose receiver is gone.
  mutating func checkUploads(
    _ members: borrowing MemberTable, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    for index in long.uploads.indices.reversed() {
      let upload = long.uploads[index]
      let isGone = upload.conversation.map { !follow($0, members) } ?? false
      guard isGone || now >= upload.deadline else { continue }
      long.uploads.remove(at: index)
      guard upload.conversation != nil else { continue }
      counters.directFailed &+= 1
      effects.outcomes.append(.failed(upload.token, isGone ? .gone : .timedOut))
    }
    if !long.uploads.isEmpty { long.check(by: now + LongMessages.checkInterval) }
  }

  /// Ends all long messages.
  mutating func shutLong(into effects: inout Effects) {
    for upload in long.uploads where upload.conversation != nil {
      effects.outcomes.append(.failed(upload.token, .gone))
    }
    for download in long.downloads {
      guard let place = download.conversation else { continue }
      conversations[place].inbound.forget(bytes: download.requests.bytesInFlight)
    }
    (long.uploads, long.pending, long.downloads) = ([], [], [])
    (long.areRequestsDue, long.checkAt) = (false, .never)
  }
}
