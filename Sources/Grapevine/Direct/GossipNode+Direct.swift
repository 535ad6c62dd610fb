// Messages to one member, questions to many, and receipts.

import GrapevineCore

// Messages to one member.
extension GossipNode {
  /// The messages that members send only to this member. The sequence finishes when the node leaves.
  public nonisolated var directMessages: DirectSequence<DirectMessage> {
    DirectSequence(mailbox: client.directInbox.messages.general)
  }

  /// Sends bytes, text or a typed value directly to one member, and returns once that member has acknowledged
  /// it.
  ///
  /// The node retransmits the message until it is acknowledged, and the member delivers it at most once. This
  /// method waits while too many messages are unacknowledged.
  ///
  /// - Parameters:
  ///   - content: The message, up to `largeLimit` bytes.
  ///   - member: The recipient: a `Member.id`, or the `sender` of a direct message. It may be this member.
  /// - Throws: `DirectError` or `CodingFailure` if nothing was sent. `DirectFailure` if the member did not
  ///   acknowledge the message. `CancellationError` if the task is cancelled, which also cancels a large
  ///   message. After the last two errors, the member may still have received the message.
  public nonisolated(nonsending) func send(_ content: some MessageContent, to member: StableID) async throws {
    let message: EncodedMessage = try content.encodedMessage()
    try await acquainted(with: [member]) { try await sendConfirmed { try $0.send(message, to: member) } }
  }

  /// Sends bytes, text or a typed value to one member, and reports the progress.
  ///
  /// - Parameters:
  ///   - content: The message, up to `largeLimit` bytes.
  ///   - member: The recipient: a `Member.id`, or the `sender` of a direct message.
  ///   - onProgress: Called with the number of bytes that the member has received so far, and the total. It
  ///     runs on the node's thread and must not block. After the acknowledgement, it runs once more in your
  ///     task, with both numbers equal.
  /// - Throws: The same errors as `send` without `onProgress`.
  public nonisolated(nonsending) func send(
    _ content: some MessageContent, to member: StableID,
    onProgress: @escaping @Sendable (_ bytes: Int, _ total: Int) -> Void
  ) async throws {
    let message: EncodedMessage = try content.encodedMessage()
    let total = message.bytes.count
    try await acquainted(with: [member]) {
      try await sendConfirmed { try $0.send(message, to: member) { if $0 < total { onProgress($0, total) } } }
    }
    onProgress(total, total)
  }

  /// Sends bytes, text or a typed value to the sender of a broadcast.
  ///
  /// For example: `try await node.send("thanks", to: message.sender)`.
  ///
  /// - Throws: The same errors as the other `send` methods, including `DirectError.unknownMember` if the
  ///   sender has since left, failed or restarted.
  public nonisolated(nonsending) func send(_ content: some MessageContent, to sender: MemberID) async throws {
    let member = try await acquainted(with: []) {
      if let member = await members.member(sender) { return member }
      throw await lifecycle == .connected ? DirectError.unknownMember : DirectError.notConnected
    }
    try await send(content, to: member.id)
  }

  /// The timeout for a member's announcement to arrive after its first message. Chosen here: several times
  /// the usual delay.
  private static var acquaintanceTime: Nanoseconds { 1_000_000_000 }

  /// Retries `body` while a member is unknown, since its announcement may be about to arrive.
  ///
  /// - Parameter members: The receivers. If one is known, it is no longer living, so there is
  ///   nothing to wait for.
  nonisolated(nonsending) func acquainted<Done>(
    with members: [StableID], _ body: nonisolated(nonsending) () async throws -> Done
  ) async throws -> Done {
    let end = MonotonicClock.now() + Self.acquaintanceTime
    while true {
      do {
        return try await body()
      } catch DirectError.unknownMember {
        guard MonotonicClock.now() < end, await !isAnyKnown(of: members) else {
          // The member may have become known just after the refusal.
          return try await body()
        }
        try await Task.sleep(for: .milliseconds(20))
      }
    }
  }

  private func isAnyKnown(of members: [StableID]) -> Bool {
    members.contains { client.driver.node.formerMember($0) != nil }
  }

  /// Sends a direct message, and waits until it is acknowledged.
  nonisolated(nonsending) func sendConfirmed(
    _ send: @Sendable (NodeClient) throws -> Attempt<UInt64>
  ) async throws {
    while case .mustWait(let epoch) = try await attemptConfirmed(send) { try await waitForRoom(epoch) }
  }

  /// Sends and waits in one visit to the node's thread.
  private func attemptConfirmed(
    _ send: @Sendable (NodeClient) throws -> Attempt<UInt64>
  ) async throws -> Attempt<Void> {
    switch try send(client) {
    case .mustWait(let epoch): return .mustWait(since: epoch)
    case .done(let token):
      let failure = await withTaskCancellationHandler {
        await withCheckedContinuation { client.directInbox.wait(for: token, $0) }
      } onCancel: {
        Task { await self.stopWaiting(for: token) }
      }
      try Task.checkCancellation()
      if let failure { throw failure }
      return .done(())
    }
  }

  private func stopWaiting(for token: UInt64) {
    client.driver.node.cancelLongDirect(token)
    client.directInbox.stopWaiting(for: token)
  }
}

// Questions.
extension GossipNode {
  /// Whether a request is unanswered, and its requester is alive and has not timed out.
  package func isAwaited(_ question: MemberQuestion) -> Bool {
    !client.hasLeft && client.driver.node.isAwaited(question.call, now: MonotonicClock.now())
  }

  /// The requests that members send to this member. The sequence finishes when the node leaves.
  ///
  /// To handle requests concurrently, use ``answerQuestions(atOnce:_:)`` instead.
  public nonisolated var questions: DirectSequence<MemberQuestion> {
    DirectSequence(mailbox: client.directInbox.questions.general)
  }

  /// Sends a request to one or more members, and returns their replies as they arrive (request/reply).
  ///
  /// ```swift
  /// for await answer in try await node.ask("load?", of: .tagged(key: "role", value: "web")) {
  ///   print(await node.members.label(of: answer.sender), answer.text)
  /// }
  /// ```
  ///
  /// - Parameters:
  ///   - content: The request: bytes, text or a typed value, up to `largeLimit` bytes.
  ///   - audience: The members to ask. A request to specific members is sent to them directly, and may
  ///     name this member. A request to all members or to a tag is broadcast to the other members, and the
  ///     replies are spread over up to a quarter of `time`.
  ///   - time: How long to wait for replies, from a millisecond to a day.
  /// - Throws: `DirectError` or `CodingFailure` if no request was sent, or `CancellationError`.
  public nonisolated(nonsending) func ask(
    _ content: some MessageContent, of audience: Audience = .all, within time: Duration = .seconds(5)
  ) async throws -> MemberAnswers {
    let message: EncodedMessage = try content.encodedMessage()
    let (endCall, isOnLoop) = (callEnder, isOnLoop)
    let ask: @Sendable (NodeClient) throws -> Attempt<MemberAnswers> = {
      try $0.ask(message, audience, lifetime: time, isOnLoop: isOnLoop, onCancel: endCall)
    }
    guard case .members(let members) = audience else { return try await retry(ask) }
    return try await acquainted(with: members) { try await retry(ask) }
  }

  /// Ends a question or a count of receipts from any thread, when its reader stops early.
  nonisolated var callEnder: @Sendable (UInt64) -> Void {
    { [weak self] call in Task { [weak self] in await self?.runIsolated { $0.endCall(call) } } }
  }
}

// Receipts.
extension GossipNode {
  /// Broadcasts bytes, text or a typed value, and returns a stream of the number of members that have
  /// received it (delivery receipts).
  ///
  /// A member is counted if it is connected and has received the whole message, even if its program has not
  /// read the message yet. This node is not counted. Once the count is stable, it includes each member
  /// exactly once. Counts are summed along the broadcast tree, so they need few datagrams.
  ///
  /// The message is delivered in per-sender order, like other broadcasts.
  ///
  /// The stream finishes at the timeout, or when the node leaves. A slow reader sees only the latest count.
  ///
  /// - Throws: The same errors as `broadcast`.
  public nonisolated(nonsending) func broadcastCounting(
    _ content: some MessageContent, within time: Duration = .seconds(10)
  ) async throws -> AsyncStream<Int> {
    try await CountedBroadcast.send(content, order: .fifo, by: self, within: time).counts
  }
}

extension CountedBroadcast {
  /// Broadcasts as `GossipNode.broadcastCounting` does, and also returns the message's number.
  package static nonisolated(nonsending) func send(
    _ content: some MessageContent, order: MessageOrder, by node: GossipNode, within time: Duration
  ) async throws -> CountedBroadcast {
    let message: EncodedMessage = try content.encodedMessage()
    let endCall = node.callEnder
    if order != .unordered { try await node.flushStage() }
    let length: Int = message.bytes.count
    guard length > node.outbox.shortLimit(topicLength: 0, order: order), !node.outbox.stagesLong(length)
    else {
      return try await node.retry {
        try $0.broadcastCounted(message, order: order, lifetime: time, onEnd: endCall)
      }
    }
    let limit = node.largeLimit
    guard message.bytes.count <= limit else { throw BroadcastError.tooLarge(limit: limit) }
    guard let large = message.bytes.withUnsafeBytes({ LargeContent(copying: $0) }) else {
      throw BroadcastError.wouldBlock
    }
    return try await node.retry {
      try $0.broadcastCounted(
        large, LargeHandling(isTagged: message.isTagged, order: order), lifetime: time, onEnd: endCall)
    }
  }
}
