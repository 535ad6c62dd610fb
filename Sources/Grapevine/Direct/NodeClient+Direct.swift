// Direct messages, questions and receipts, on the node's thread.

import GrapevineCore
import GrapevineTransport

extension NodeClient {
  /// Runs an operation that may find no room.
  func attempt<Done: Sendable>(
    _ body: (inout Node, Instant) throws(DirectError) -> Done
  ) throws(DirectError) -> Attempt<Done> {
    do throws(DirectError) {
      return .done(try body(&driver.node, MonotonicClock.now()))
    } catch .wouldBlock {
      return .mustWait(since: room.epoch)
    }
  }

  func send(_ message: EncodedMessage, to id: StableID, onProgress: (@Sendable (Int) -> Void)? = nil)
    throws(DirectError) -> Attempt<UInt64>
  {
    try transmit(message, onProgress: onProgress) { node, bytes, now throws(DirectError) in
      try node.send(bytes, to: id, isTagged: message.isTagged, now: now)
    }
  }

  func answer(_ call: UInt64, with message: EncodedMessage, truncation: AnswerTruncation) throws(DirectError)
    -> Attempt<UInt64>
  {
    try transmit(message) { node, bytes, now throws(DirectError) in
      try node.answer(call, with: bytes, isTagged: message.isTagged, truncation: truncation, now: now)
    }
  }

  private func transmit(
    _ message: EncodedMessage, onProgress: (@Sendable (Int) -> Void)? = nil,
    _ body: (inout Node, UnsafeRawBufferPointer, Instant) throws(DirectError) -> UInt64
  ) throws(DirectError) -> Attempt<UInt64> {
    try attempt { node, now throws(DirectError) in
      let token = try message.bytes.withRawBytes { bytes throws(DirectError) in try body(&node, bytes, now) }
      directInbox.expect(token, onProgress: onProgress)
      return token
    }
  }

  func ask(
    _ message: EncodedMessage, _ audience: Audience, lifetime: Duration, isOnLoop: Bool,
    onCancel: @escaping @Sendable (UInt64) -> Void
  ) throws(DirectError) -> Attempt<MemberAnswers> {
    try attempt { node, now throws(DirectError) in
      let question = try message.bytes.withRawBytes { bytes throws(DirectError) in
        try node.ask(
          bytes, audience, isTagged: message.isTagged, lifetime: lifetime, acceptsFailures: true, now: now)
      }
      return directInbox.answers(
        to: question, from: node.addressees(of: audience), until: now + lifetime.asNanoseconds,
        isOnLoop: isOnLoop
      ) {
        onCancel(question.call)
      }
    }
  }

  /// Sends an inquiry to agents.
  func inquire(
    _ payload: [UInt8], _ audience: Audience, lifetime: Duration, onEnd: @escaping @Sendable (UInt64) -> Void
  ) throws(DirectError) -> Attempt<MemberAnswers> {
    try attempt { node, now throws(DirectError) in
      let question = try payload.withRawBytes { bytes throws(DirectError) in
        try node.inquire(bytes, audience, lifetime: lifetime, now: now)
      }
      return directInbox.answers(
        to: question, from: node.addressees(of: audience), until: now + lifetime.asNanoseconds
      ) { onEnd(question.call) }
    }
  }

  /// Broadcasts a message, and counts the members that have it.
  func broadcastCounted(
    _ message: EncodedMessage, order: MessageOrder, lifetime: Duration,
    onEnd: @escaping @Sendable (UInt64) -> Void
  ) throws -> Attempt<CountedBroadcast> {
    try countReceipts(lifetime: lifetime, onEnd: onEnd) { () throws(BroadcastError) in
      updateLongReports()
      return try message.bytes.withRawBytes { bytes throws(BroadcastError) in
        let handling: Outbox.Handling = Outbox.Handling(isTagged: message.isTagged, order: order)
        let sequence: UInt64 = try driver.broadcast(bytes, handling, now: MonotonicClock.now())
        echo(bytes, handling, sequence: sequence)
        return sequence
      }
    }
  }

  /// Broadcasts a large message, and counts the members that have all of it.
  func broadcastCounted(
    _ content: LargeContent, _ handling: LargeHandling, lifetime: Duration,
    onEnd: @escaping @Sendable (UInt64) -> Void
  ) throws -> Attempt<CountedBroadcast> {
    try countReceipts(lifetime: lifetime, onEnd: onEnd) { () throws(BroadcastError) in
      let id = try driver.broadcast(large: content, handling)
      echo(content, handling, id: id)
      return id.sequence
    }
  }

  /// Calls `broadcast`, which returns the number of its message, and counts the receipts for that message.
  private func countReceipts(
    lifetime: Duration, onEnd: @escaping @Sendable (UInt64) -> Void,
    of broadcast: () throws(BroadcastError) -> UInt64
  ) throws(BroadcastError) -> Attempt<CountedBroadcast> {
    guard driver.node.canCountReceipts(now: MonotonicClock.now()) else { return .mustWait(since: room.epoch) }
    let sequence: UInt64
    do { sequence = try broadcast() } catch .wouldBlock { return .mustWait(since: room.epoch) }
    let now: Instant = MonotonicClock.now()
    guard let call = try? driver.node.requestReceipts(for: sequence, lifetime: lifetime, now: now) else {
      // The message is under way; its receipts cannot be counted, as without a list of members.
      return .done(CountedBroadcast(sequence: sequence, counts: AsyncStream { $0.finish() }))
    }
    let counts: AsyncStream<Int> = directInbox.counts(of: call, until: now + lifetime.asNanoseconds) {
      onEnd(call)
    }
    return .done(CountedBroadcast(sequence: sequence, counts: counts))
  }

  /// Passes arrived messages and outcomes to their readers, and ends the questions that are answered or expired.
  func deliverDirect() {
    directInbox.handOut(&driver.effects)
    directInbox.dropDeparted(driver.node)
    if !directInbox.forResponder.isEmpty { respond() }
    while let call = directInbox.endedAsks.popLast() { driver.node.endAsk(call) }
  }

  /// Ends a question, or a count of receipts.
  func endCall(_ call: UInt64) {
    directInbox.forget(call)
    driver.node.endAsk(call)
    driver.node.endReceipts(call)
  }
}

extension [UInt8] {
  /// Calls `body` with the bytes, and keeps the type of its errors.
  func withRawBytes<Result, Failure: Error>(
    _ body: (UnsafeRawBufferPointer) throws(Failure) -> Result
  ) throws(Failure) -> Result {
    try withUnsafeBufferPointer { bytes throws(Failure) in try body(UnsafeRawBufferPointer(bytes)) }
  }
}
