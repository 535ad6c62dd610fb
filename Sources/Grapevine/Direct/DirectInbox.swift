// Direct messages on the node's thread: readers receive incoming ones, and senders are notified of the
// outcome of theirs.

import GrapevineCore
import GrapevineTransport

/// The application's side of direct messages, questions and receipts. One thread uses it, and nothing reenters it.
final class DirectInbox {
  private struct Ask {
    var until: Instant
    /// The number of members that were sent the question, and have neither answered nor reported a failure.
    var remaining: Int
    /// The members that can still answer, by their runs.
    var awaited: [MemberID: StableID]
    let missing: MissingAnswers
    /// Whether the asker runs on the node's thread.
    var isOnLoop: Bool
    /// The members that have answered, while others are missing.
    var answered: Set<MemberID> = []
    var continuation: AsyncStream<MemberAnswer>.Continuation
  }

  /// A sent message; its outcome may be known before a task waits for it.
  private enum Sent {
    case underWay
    case known(DirectFailure?)
    case awaited(CheckedContinuation<DirectFailure?, Never>)
  }

  /// The progress callback of a long message, and the byte count that it last received.
  private struct Progress {
    let report: @Sendable (Int) -> Void
    var bytes = 0
  }

  let messages = DirectMailboxes<DirectMessage>()
  let questions = DirectMailboxes<MemberQuestion>(dropsOldest: true)
  /// Questions of agents to this one, if it is one.
  let inquiries = DirectMailboxes<MemberQuestion>(dropsOldest: true)
  /// The router of actor calls and requests to roles, once the program uses either.
  @exclusivity(unchecked) var router: CallRouter?
  /// Answers questions on the node's thread, and the questions that it has not seen yet.
  @exclusivity(unchecked) var responder: Responder?
  @exclusivity(unchecked) var forResponder: [MemberQuestion] = []
  var node = WeakNode(node: nil)
  /// Called for all messages and questions; see `GossipNode.overhear`.
  @exclusivity(unchecked) var overhear: (@Sendable (Overheard) -> Void)?
  @exclusivity(unchecked) private var asks: [UInt64: Ask] = [:]
  @exclusivity(unchecked) private var counts:
    [UInt64: (until: Instant, continuation: AsyncStream<Int>.Continuation)] = [:]
  @exclusivity(unchecked) private var sent: [UInt64: Sent] = [:]
  @exclusivity(unchecked) private var progress: [UInt64: Progress] = [:]
  private var isFinished = false
  /// Whether a member has changed while questions were open, so that `dropDeparted` has work.
  @exclusivity(unchecked) private var mayHaveDeparted: Bool = false
  /// Questions that are answered or expired, and still open in the core.
  @exclusivity(unchecked) var endedAsks: [UInt64] = []
  /// Questions dropped because the application has never read any.
  var unread: UInt64 { messages.unreadCount &+ questions.unreadCount &+ inquiries.unreadCount }

  /// The next deadline of a question, a count of receipts, or a call of an actor.
  var nextDeadline: Instant {
    var deadline = router?.nextDeadline ?? .never
    guard isCalling else { return deadline }
    if mayHaveDeparted { return Instant() }
    for ask in asks.values { deadline = min(deadline, ask.until) }
    for count in counts.values { deadline = min(deadline, count.until) }
    return deadline
  }

  /// Whether this node has asked something, or counts receipts.
  private var isCalling: Bool { !asks.isEmpty || !counts.isEmpty }

  /// Runs a step of the router, and reports the progress of long messages.
  func step(_ node: inout Node) {
    router?.step(&node, now: MonotonicClock.now())
    guard !progress.isEmpty else { return }
    for (token, known) in progress {
      guard let bytes = node.progress(ofDirect: token), bytes > known.bytes else { continue }
      progress[token]?.bytes = bytes
      known.report(bytes)
    }
  }

  /// Notifies the router and the open questions of changes of members.
  func note(_ event: Event) {
    if case .member = event, !asks.isEmpty { mayHaveDeparted = true }
    switch event {
    case .member, .lifecycle: router?.membersDidChange()
    default: break
    }
  }

  /// Stops waiting for members that have left, failed or restarted. Call it after `handOut`, so that their last
  /// answers count.
  func dropDeparted(_ node: borrowing Node) {
    guard exchange(&mayHaveDeparted, with: false) else { return }
    for (call, ask) in asks {
      for (run, id) in ask.awaited where !node.canAnswer(id, run: run) {
        asks[call]?.awaited[run] = nil
        ask.missing.add(id)
      }
      if asks[call]?.awaited.isEmpty == true { end(call) }
    }
  }

  /// Returns whether all that arrived are answers to askers on the node's thread.
  func hasOnlyAnswersForLoop(_ buffer: borrowing DirectBuffer) -> Bool {
    guard buffer.count > 0, !asks.isEmpty else { return false }
    for index in 0..<buffer.count {
      let record = buffer.record(index)
      guard record.kind == .answer, asks[record.call]?.isOnLoop == true else { return false }
    }
    return true
  }

  /// Delivers received messages to readers, as far as they have room.
  func handOut(_ effects: inout Effects) {
    if effects.direct.count > 0 || !effects.outcomes.isEmpty || isCalling {
      settle(&effects, now: MonotonicClock.now())
    }
  }

  private func settle(_ effects: inout Effects, now: Instant) {
    // A full mailbox does not block the others.
    var kept: [Int] = []
    for index in 0..<effects.direct.count where !handOut(index, of: effects.direct) { kept.append(index) }
    effects.removeDirect(except: kept)
    if effects.hasRoomForDirect == nil { effects.hasRoomForDirect = messages.hasRoom }
    if !kept.isEmpty {
      messages.reopen()
      questions.reopen()
      inquiries.reopen()
    }
    for outcome in effects.outcomes { report(outcome) }
    effects.removeOutcomes()
    guard isCalling else { return }
    for (call, ask) in asks where ask.until <= now { end(call) }
    for (call, count) in counts where count.until <= now {
      counts[call] = nil
      count.continuation.finish()
    }
  }

  /// Delivers one record, and returns whether its reader had room.
  private func handOut(_ index: Int, of buffer: borrowing DirectBuffer) -> Bool {
    let record = buffer.record(index)
    if record.isForActors {
      router?.receive(
        buffer.head(index), body: buffer.body(index), from: record.run, isExpired: record.isExpired)
      return true
    }
    let isInline: Bool =
      responder != nil && record.kind == .question && !record.isInquiry
      && !questions.isClaimed(buffer.payload(index), isTagged: record.isTagged)
    guard isInline || admits(record, buffer.payload(index)) else { return false }
    put(record, buffer.body(index) ?? Array(buffer.payload(index)), isInline: isInline)
    return true
  }

  private func admits(_ record: DirectBuffer.Record, _ payload: UnsafeRawBufferPointer) -> Bool {
    switch record.kind {
    case .message: messages.admits(payload, isTagged: record.isTagged)
    case .question:
      (record.isInquiry ? inquiries : questions).admits(payload, isTagged: record.isTagged)
    case .answer: true
    }
  }

  private func put(_ record: DirectBuffer.Record, _ payload: [UInt8], isInline: Bool) {
    switch record.kind {
    case .message:
      let message = DirectMessage(
        sender: record.sender, run: record.run, payload: payload, isTagged: record.isTagged)
      overhear?(.direct(message))
      messages.push(message)
    case .question:
      let question = MemberQuestion(
        sender: record.sender, run: record.run, payload: payload, isTagged: record.isTagged,
        call: record.call, node: node)
      if !record.isInquiry { overhear?(.question(question)) }
      guard !isInline else { return forResponder.append(question) }
      (record.isInquiry ? inquiries : questions).push(question)
    case .answer:
      let answer = MemberAnswer(
        sender: record.sender, run: record.run, payload: payload, isTagged: record.isTagged,
        isTruncated: record.isTruncated)
      take(answer, isFailure: record.isFailure, to: record.call)
    }
  }

  /// Accepts one answer or failure from each member.
  private func take(_ answer: MemberAnswer, isFailure: Bool, to call: UInt64) {
    guard let index = asks.index(forKey: call), !asks.values[index].answered.contains(answer.run) else {
      return
    }
    // A broadcast also reaches members that this node did not know, or has given up.
    let wasAwaited: Bool = asks.values[index].awaited.removeValue(forKey: answer.run) != nil
    if wasAwaited { asks.values[index].remaining -= 1 }
    if isFailure {
      asks.values[index].missing.add(answer.sender, failure: answer.text)
    } else {
      if !wasAwaited { asks.values[index].missing.remove(answer.sender) }
      asks.values[index].continuation.yield(answer)
    }
    guard asks.values[index].remaining > 0, !asks.values[index].awaited.isEmpty else { return end(call) }
    asks.values[index].answered.insert(answer.run)
  }

  private func end(_ call: UInt64) {
    removeAsk(call)?.continuation.finish()
    endedAsks.append(call)
  }

  /// Removes a question, and records the members that it was still waiting for.
  private func removeAsk(_ call: UInt64) -> Ask? {
    guard let ask = asks.removeValue(forKey: call) else { return nil }
    for id in ask.awaited.values { ask.missing.add(id) }
    return ask
  }

  private func report(_ outcome: DirectOutcome) {
    switch outcome {
    case .received(let token): settle(token, nil)
    case .failed(let token, let failure) where sent[token] == nil: router?.messageDidFail(token, failure)
    case .failed(let token, let failure): settle(token, failure)
    case .receipts(let call, let count): counts[call]?.continuation.yield(count)
    }
  }

  private func settle(_ token: UInt64, _ failure: DirectFailure?) {
    progress[token] = nil
    switch sent[token] {
    case nil, .known: break
    case .underWay: sent[token] = .known(failure)
    case .awaited(let continuation):
      sent[token] = nil
      continuation.resume(returning: failure)
    }
  }

  /// Keeps the outcome of a message until a task waits for it.
  func expect(_ token: UInt64, onProgress: (@Sendable (Int) -> Void)?) {
    sent[token] = .underWay
    if let onProgress { progress[token] = Progress(report: onProgress) }
  }

  /// Resumes a task when the outcome of its message is known.
  func wait(for token: UInt64, _ continuation: CheckedContinuation<DirectFailure?, Never>) {
    if case .underWay = sent[token], !isFinished {
      sent[token] = .awaited(continuation)
    } else if case .known(let failure) = sent.removeValue(forKey: token) {
      continuation.resume(returning: failure)
    } else {
      continuation.resume(returning: .gone)
    }
  }

  /// Stops waiting for the outcome of a message.
  func stopWaiting(for token: UInt64) {
    progress[token] = nil
    if case .awaited(let continuation) = sent.removeValue(forKey: token) {
      continuation.resume(returning: .timedOut)
    }
  }

  /// Returns the stream of answers to a question.
  func answers(
    to question: AskedQuestion, from members: [MemberID: StableID], until: Instant, isOnLoop: Bool = false,
    onCancel: @escaping @Sendable () -> Void
  ) -> MemberAnswers {
    let (stream, continuation) = AsyncStream.makeStream(of: MemberAnswer.self)
    let missing: MissingAnswers = MissingAnswers()
    if question.expected > 0, !isFinished {
      asks[question.call] = Ask(
        until: until, remaining: question.expected, awaited: members, missing: missing, isOnLoop: isOnLoop,
        continuation: continuation)
      continuation.onTermination = { if case .cancelled = $0 { onCancel() } }
    } else {
      continuation.finish()
    }
    return MemberAnswers(expected: question.expected, stream: stream, missing: missing)
  }

  /// Returns a stream of updates of how many members have received a message.
  func counts(of call: UInt64, until: Instant, onEnd: @escaping @Sendable () -> Void) -> AsyncStream<Int> {
    let (stream, continuation) = AsyncStream.makeStream(of: Int.self, bufferingPolicy: .bufferingNewest(1))
    guard !isFinished else {
      continuation.finish()
      return stream
    }
    counts[call] = (until, continuation)
    continuation.onTermination = { _ in onEnd() }
    return stream
  }

  /// Removes a question, or a count of receipts.
  func forget(_ call: UInt64) {
    _ = removeAsk(call)
    counts.removeValue(forKey: call)?.continuation.finish()
  }

  /// Finishes all streams and resumes all waiting tasks, since the node has left.
  func finish() {
    isFinished = true
    router.take()?.finish()
    responder.take()?.end.finish()
    messages.finish()
    questions.finish()
    inquiries.finish()
    for call in asks.keys { end(call) }
    for count in counts.values { count.continuation.finish() }
    counts = [:]
    for token in sent.keys { settle(token, .gone) }
  }
}
