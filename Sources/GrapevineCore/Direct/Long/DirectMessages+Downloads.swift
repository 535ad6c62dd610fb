// Receiving long messages: requests for pieces, and delivery.

// Offers and pieces.
extension DirectMessages {
  /// Begins to fetch an offered message.
  ///
  /// - Parameter place: The conversation with the sender, if there is one.
  /// - Returns: False when there is no room for the message.
  mutating func onOffer(
    _ payload: UnsafeRawBufferPointer, _ arrival: DirectArrival, in place: Int?, now: Instant,
    counters: inout Counters, effects: borrowing Effects
  ) throws(DecodeError) -> Bool {
    var cursor = Cursor(RawSpan(_unsafeBytes: payload))
    let offer = try Offer(from: &cursor)
    let head = try cursor.readBytes(UInt64(cursor.remaining))
    guard offer.length <= long.limit,
      long.hasRoom(toDownload: offer.length, from: arrival.record.run, unread: effects.direct.bodyBytes)
    else {
      counters.directRefused &+= 1
      return false
    }
    var download = Download(offer, arrival, head: head, deadline: now + patience)
    download.conversation = place
    long.downloads.append(download)
    long.areRequestsDue = true
    long.check(by: place == nil ? now : now + LongMessages.checkInterval)
    return true
  }

  /// Stores a piece, and delivers its message if that is complete.
  mutating func onPiece(
    _ cursor: inout Cursor, in place: Int, now: Instant, counters: inout Counters, into effects: inout Effects
  ) throws(DecodeError) {
    let upload = try cursor.read(UInt64.self)
    let piece = Int(try cursor.read(UInt32.self))
    let bytes = try cursor.readBytes(UInt64(cursor.remaining))
    guard let index = long.download(upload, in: place),
      try store(bytes, as: piece, of: index, in: place, now: now)
    else {
      counters.directDuplicates &+= 1
      return
    }
    long.areRequestsDue = true
    if long.downloads[index].requests.isComplete {
      complete(index, now: now, counters: &counters, into: &effects)
    }
  }

  /// Stores a piece, and returns whether it is new.
  private mutating func store(
    _ bytes: UnsafeRawBufferPointer, as piece: Int, of index: Int, in place: Int, now: Instant
  ) throws(DecodeError) -> Bool {
    let offer = long.downloads[index].offer
    guard piece * offer.pieceLength < offer.length, bytes.count == offer.bytes(of: piece).count else {
      throw .outOfRange
    }
    guard long.downloads[index].requests.lacks(piece) else { return false }
    long.downloads[index].store(bytes, at: offer.bytes(of: piece))
    long.downloads[index].deadline = now + patience
    long.downloads[index].requests.insert(piece, on: &conversations[place].inbound, now: now)
    return true
  }

  /// Drops an incomplete message that its sender has withdrawn.
  mutating func onGone(_ upload: UInt64, in place: Int, counters: inout Counters) {
    guard let index = long.download(upload, in: place), !long.downloads[index].requests.isComplete else {
      return
    }
    drop(index, counters: &counters)
  }

  private mutating func drop(_ index: Int, counters: inout Counters) {
    let download = long.downloads.remove(at: index)
    if let place = download.conversation {
      conversations[place].inbound.forget(bytes: download.requests.bytesInFlight)
    }
    if !download.isDelivered { counters.directIncomplete &+= 1 }
  }

  /// Delivers a complete message and confirms it. Without room for either, a later check retries.
  private mutating func complete(
    _ index: Int, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    let download = long.downloads[index]
    let isDelivered =
      download.isDelivered
      || download.head.withUnsafeBytes {
        deliver(download.arrival, $0, body: download.bytes, now: now, counters: &counters, into: &effects)
      }
    if isDelivered { (long.downloads[index].isDelivered, long.downloads[index].bytes) = (true, []) }
    guard isDelivered, confirm(download, now: now) else {
      return long.check(by: now + LongMessages.retryInterval)
    }
    long.downloads.remove(at: index)
  }

  /// Queues the confirmation of a message, and returns whether there was room. Questions need none.
  private mutating func confirm(_ download: Download, now: Instant) -> Bool {
    guard download.arrival.question == nil, let place = download.conversation else { return true }
    var draft = Draft()
    (draft.purpose, draft.call) = (.fetched, download.offer.upload)
    return (try? queue(UnsafeRawBufferPointer(start: nil, count: 0), as: draft, in: place, now: now)) != nil
  }
}

// Requests.
extension DirectMessages {
  /// Writes the requests of all downloads, which share the receive buffer equally.
  ///
  /// - Returns: Whether there was room for them.
  mutating func writeRequests(
    ownID: UInt64, now: Instant, counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    let first = long.turn
    for step in long.downloads.indices {
      let index = (first + step) % long.downloads.count
      guard let place = long.downloads[index].conversation else { continue }
      guard effects.datagrams.hasRoom else { return false }
      var writer = beginFrame(ownID: ownID, in: effects)
      writeRequests(of: index, in: place, to: &writer, now: now, counters: &counters)
      if writer.count > Frame.memberHeader {
        finishFrame(&writer, in: place, counters: &counters, into: &effects)
        long.turn = index + 1
      }
      let path = conversations[place].inbound
      long.check(by: long.downloads[index].requests.nextLoss(on: path))
      if long.downloads[index].requests.hasMore, !path.isPaced(now: now) { long.check(by: path.resumesAt) }
    }
    long.areRequestsDue = false
    return true
  }

  private mutating func writeRequests(
    of index: Int, in place: Int, to writer: inout Writer, now: Instant, counters: inout Counters
  ) {
    let share = max(2, long.pieceBudget / long.downloads.count)
    long.downloads[index].requests.findLosses(on: &conversations[place].inbound, now: now)
    while writer.remaining >= PieceRequest.lengthLimit,
      let next = long.downloads[index].requests.nextRequest(
        limit: share, on: &conversations[place].inbound, now: now)
    {
      let (upload, held) = (long.downloads[index].offer.upload, long.downloads[index].requests.held)
      PieceRequest(upload: upload, held: held, pieces: next.pieces).write(to: &writer)
      if next.isRepeated { counters.directPiecesLost &+= UInt64(next.pieces.count) }
    }
  }
}

// Time.
extension DirectMessages {
  /// Repeats requests and deliveries, and drops the messages that made no progress or whose sender is gone.
  mutating func checkDownloads(
    _ members: borrowing MemberTable, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    for index in long.downloads.indices.reversed() {
      if now >= long.downloads[index].deadline {
        drop(index, counters: &counters)
      } else if long.downloads[index].requests.isComplete {
        complete(index, now: now, counters: &counters, into: &effects)
      } else if let place = conversation(of: index, members, now: now) {
        if follow(place, members) {
          long.areRequestsDue = true
        } else {
          drop(index, counters: &counters)
        }
      }
    }
    if !long.downloads.isEmpty { long.check(by: now + LongMessages.checkInterval) }
  }

  /// Returns the conversation with the sender, and begins it when the sender of a broadcast has become known.
  private mutating func conversation(of index: Int, _ members: borrowing MemberTable, now: Instant) -> Int? {
    if let place = long.downloads[index].conversation { return place }
    let record = long.downloads[index].arrival.record
    guard let member = members.find(record.sender.value), members[member].run == record.run.value,
      let place = place(of: members[member], now: now)
    else { return nil }
    conversations[place].lastUsed = now
    long.downloads[index].conversation = place
    return place
  }
}
