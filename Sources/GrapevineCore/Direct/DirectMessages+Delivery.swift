// Delivers received messages, questions and answers to the driver.

/// A message of another member, without its bytes.
struct DirectArrival {
  var record: DirectBuffer.Record
  /// Set for a question, which is opened when it is delivered.
  var question: Question?

  /// Creates the arrival of a SAY.
  init(_ header: SayHeader, id: UInt64, run: UInt64, now: Instant) {
    record = DirectBuffer.Record(
      kind: header.purpose == .answer ? .answer : .message, isTagged: header.isTagged, sender: StableID(id),
      run: MemberID(run), call: header.call, isForActors: header.purpose == .actor, offset: 0, length: 0)
    (record.isExpired, record.isTruncated) = (header.isExpired, header.isTruncated)
    record.isFailure = header.isFailure
    guard header.purpose == .question else { return }
    record.kind = .question
    question = Question(
      asker: id, run: run, call: header.call, until: now + header.lifetime &* 1_000_000, spread: 0)
  }

  /// Creates the arrival of a question that was broadcast.
  init(_ question: Question, isTagged: Bool, isInquiry: Bool) {
    self.question = question
    record = DirectBuffer.Record(
      kind: .question, isTagged: isTagged, sender: StableID(question.asker), run: MemberID(question.run),
      call: 0, isInquiry: isInquiry, offset: 0, length: 0)
  }
}

extension DirectMessages {
  /// Appends a message to the driver's buffer, or drops it when it has no reader.
  ///
  /// - Parameter body: The bytes of a long message; `payload` is its head.
  /// - Returns: False when there is no room.
  mutating func deliver(
    _ arrival: DirectArrival, _ payload: UnsafeRawBufferPointer, body: [UInt8]? = nil, now: Instant,
    counters: inout Counters, into effects: inout Effects
  ) -> Bool {
    var record = arrival.record
    guard effects.direct.hasRoom(for: payload.count, isAwaited: record.kind == .answer || record.isForActors)
    else { return false }
    if record.kind == .message, !record.isForActors, let hasRoom = effects.hasRoomForDirect {
      guard body?.withUnsafeBytes({ hasRoom($0, record.isTagged) }) ?? hasRoom(payload, record.isTagged)
      else {
        return false
      }
    }
    guard isWanted(record, now: now, counters: &counters) else { return true }
    if let question = arrival.question {
      record.call = calls.open(question, now: now, counters: &counters)
    }
    if record.isTruncated { effects.add(Notice(.answerTruncated, member: record.run)) }
    effects.direct.append(record, payload: payload, body: body)
    counters.directReceived &+= 1
    return true
  }

  /// Returns whether a message has a reader, and counts it otherwise.
  private func isWanted(_ record: DirectBuffer.Record, now: Instant, counters: inout Counters) -> Bool {
    if record.kind == .answer, !calls.isAsked(record.call, now: now) {
      counters.answersLate &+= 1
    } else if record.isForActors, !hasActors {
      counters.droppedInvalid &+= 1
    } else {
      return true
    }
    return false
  }
}
