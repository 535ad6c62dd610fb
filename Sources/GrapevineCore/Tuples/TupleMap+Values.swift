// Sends and receives long values right after their records, in pieces that fill the datagrams.
//
// Neighbours of earlier versions request the parts of each value instead, see `TupleMap+Parts.swift`.

extension TupleMap {
  /// The size of a piece's header, and the shortest piece that is worth one. Chosen here.
  private static var pieceHeader: Int { 1 + 8 + 4 + 4 }
  private static var leastPiece: Int { 64 }

  /// Queues the value of a record that was just written.
  func follow(_ hash: UInt64, on slot: Int) {
    guard links[slot].takesValues else { return }
    (links[slot].sending, links[slot].sent) = (hash, 0)
  }

  /// Writes the next piece of the value that is being sent.
  ///
  /// - Returns: Whether there is nothing more to write of it.
  func writeValue(_ slot: Int, to writer: inout Writer) -> Bool {
    // Its version may have been replaced.
    guard links[slot].sending != 0, let place = table.find(hash: links[slot].sending) else {
      links[slot].sending = 0
      return true
    }
    let rest = table.value(place)[Int(links[slot].sent)...]
    let room = writer.remaining - Self.pieceHeader
    guard room >= min(rest.count, Self.leastPiece) else { return false }
    let piece = rest.prefix(room)
    writer.write(MessageKind.value)
    writer.write(links[slot].sending)
    writer.writeVariable(UInt64(piece.startIndex))
    writer.writeVariable(UInt64(piece.count))
    writer.write(UnsafeRawBufferPointer(rebasing: piece))
    links[slot].sent = UInt32(truncatingIfNeeded: piece.endIndex)
    if piece.count == rest.count { links[slot].sending = 0 }
    return piece.count == rest.count
  }

  /// Extends the timeouts after a part was received: the neighbour is slow, but still responds.
  mutating func noteProgress(of slot: Int, now: Instant) {
    links[slot].sendsUntil = now + links[slot].pieceTime
    guard session.phase != .idle, session.slot == slot else { return }
    session.deadline = max(session.deadline, now + links[slot].answerTime)
    session.arrivals += 1
  }

  /// Handles a piece of a long value.
  mutating func onValue(
    _ cursor: inout Cursor, from slot: Int, now: Instant, counters: inout Counters,
    into changes: inout ChangeBuffer
  ) throws(DecodeError) {
    let hash = try cursor.read(UInt64.self)
    let offset = Int(truncatingIfNeeded: try cursor.readVariable(in: 0...UInt64(UInt32.max)))
    let piece = try cursor.readBytes(try cursor.readVariable())
    guard hash != 0, let index = parts.find(hash), Int(parts.assemblies[index].slot) == slot,
      parts.put(piece, at: offset, index)
    else { return }
    noteProgress(of: slot, now: now)
    parts.assemblies[index].attempts.reset()
    parts.assemblies[index].deadline = now + links[slot].pieceTime
    if parts.assemblies[index].isComplete { finish(index, now: now, counters: &counters, into: &changes) }
  }
}
