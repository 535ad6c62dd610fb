// Messages to one member, questions to many, and receipts.

import GrapevineCore

// Messages to one member.
extension GossipNode {
  /// The messages that other members sent to this one alone. Ends when the node leaves.
  public nonisolated var directMessages: DirectSequence<DirectMessage> {
    DirectSequence(mailbox: client.directInbox.messages.general)
  }

  /// Sends bytes, text or a value to one member, straight to its address; returns when that has confirmed it.
  ///
  /// It is sent again until then and delivered there once. Waits while too much is unconfirmed.
  ///
  /// - Parameters:
  ///   - content: Up to `largeLimit` bytes.
  ///   - member: `Member.id`, or the `sender` of something that it said.
  /// - Throws: `DirectError` or `CodingFailure`, and nothing was sent. `DirectFailure` when the member did not confirm
  ///   it; it may have got it. `CancellationError`; a long message is withdrawn, but the member may have it.
  public nonisolated(nonsending) func send(_ content: some MessageContent, to member: StableID) async throws {
    let message = try content.encodedMessage()
    try await acquainted(with: [member]) { try await sendConfirmed { try $0.send(message, to: member) } }
  }

  /// Sends bytes, text or a value to one member, and reports how much of it has arrived.
  ///
  /// - Parameters:
  ///   - content: Up to `largeLimit` bytes.
  ///   - member: `Member.id`, or the `sender` of something that it said.
  ///   - onProgress: Gets the growing number of bytes that the member has, and their total. It runs on the node's thread
  ///     and must not block. After the confirmation it runs once more, in the caller's task, with both numbers equal.
  /// - Throws: As `send` without progress.
  public nonisolated(nonsending) func send(
    _ content: some MessageContent, to member: StableID,
    onProgress: @escaping @Sendable (_ bytes: Int, _ total: Int) -> Void
  ) async throws {
    let message = try content.encodedMessage()
    let total = message.bytes.count
    try await acquainted(with: [member]) {
      try await sendConfirmed { try $0.send(message, to: member) { if $0 < total { onProgress($0, total) } } }
    }
    onProgress(total, total)
  }

  /// Sends bytes, text or a value to the member that sent a broadcast: `try await node.send("thanks", to: message.sender)`.
  ///
  /// - Throws: as the other `send`, with `DirectError.unknownMember` when the sender has gone since, or begun another run.
  public nonisolated(nonsending) func send(_ content: some MessageContent, to sender: MemberID) async throws {
    let member = try await acquainted(with: []) {
      guard let member = await members.member(sender) else { throw DirectError.unknownMember }
      return member
    }
    try await send(content, to: member.id)
  }

  /// The time in which news of a member comes that has said something already. Chosen here: several times what it takes.
  private static var acquaintanceTime: Nanoseconds { 1_000_000_000 }

  /// Tries something again while a member is unknown that may be about to become known.
  ///
  /// - Parameter members: The members that are meant. One that is known is gone, or this node itself: there is nothing to
  ///   wait for.
  nonisolated(nonsending) func acquainted<Done>(
    with members: [StableID], _ body: nonisolated(nonsending) () async throws -> Done
  ) async throws -> Done {
    let end = MonotonicClock.now() + Self.acquaintanceTime
    while true {
      do {
        return try await body()
      } catch DirectError.unknownMember {
        guard MonotonicClock.now() < end, await !isAnyKnown(of: members) else {
          throw DirectError.unknownMember
        }
        try await Task.sleep(for: .milliseconds(20))
      }
    }
  }

  private func isAnyKnown(of members: [StableID]) -> Bool {
    members.contains { client.driver.node.formerMember($0) != nil }
  }

  /// Sends a message, and waits until it is confirmed.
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
  /// The questions that other members ask this one. Ends when the node leaves.
  public nonisolated var questions: DirectSequence<MemberQuestion> {
    DirectSequence(mailbox: client.directInbox.questions.general)
  }

  /// Asks members a question, and returns their answers as they come.
  ///
  /// ```swift
  /// for await answer in try await node.ask("load?", of: .tagged(key: "role", value: "web")) {
  ///   print(await node.members.label(of: answer.sender), answer.text)
  /// }
  /// ```
  ///
  /// - Parameters:
  ///   - content: Bytes, text or a value, of up to `largeLimit` bytes.
  ///   - audience: The members to ask. Named members are asked directly. Other questions are broadcast; their answers
  ///     are spread over up to a quarter of `time`.
  ///   - time: How long to take answers, from a millisecond to a day.
  /// - Throws: `DirectError` or `CodingFailure`, and no member was asked; `CancellationError`.
  public nonisolated(nonsending) func ask(
    _ content: some MessageContent, of audience: Audience = .all, within time: Duration = .seconds(5)
  ) async throws -> MemberAnswers {
    let message = try content.encodedMessage()
    let (endCall, isOnLoop) = (callEnder, isOnLoop)
    let ask: @Sendable (NodeClient) throws -> Attempt<MemberAnswers> = {
      try $0.ask(message, audience, lifetime: time, isOnLoop: isOnLoop, onCancel: endCall)
    }
    guard case .members(let members) = audience else { return try await retry(ask) }
    return try await acquainted(with: members) { try await retry(ask) }
  }

  /// Ends a question or a count of receipts from any thread, when its reader stops early.
  nonisolated var callEnder: @Sendable (UInt64) -> Void {
    { [weak self] call in Task { [weak self] in await self?.endCall(call) } }
  }

  private func endCall(_ call: UInt64) { client.endCall(call) }
}

// Receipts.
extension GossipNode {
  /// Broadcasts bytes, text or a value to all members, and says how many of them have it, whenever that changes.
  ///
  /// Members count that are connected and have all of it, whether or not their applications have read it; this node does
  /// not. Each counts once as soon as nothing changes any more. The numbers are added up along the tree, so that few
  /// datagrams tell them. Ends when the time is over or the node leaves; a slow reader sees the newest number only.
  ///
  /// - Throws: as `broadcast`.
  public nonisolated(nonsending) func broadcastCounting(
    _ content: some MessageContent, within time: Duration = .seconds(10)
  ) async throws -> AsyncStream<Int> {
    try await CountedBroadcast.send(content, by: self, within: time).counts
  }
}

extension CountedBroadcast {
  /// As `GossipNode.broadcastCounting`, with the message's number.
  package static nonisolated(nonsending) func send(
    _ content: some MessageContent, by node: GossipNode, within time: Duration
  ) async throws -> CountedBroadcast {
    let message = try content.encodedMessage()
    let endCall = node.callEnder
    guard message.bytes.count > node.payloadLimit else {
      return try await node.retry { try $0.broadcastCounted(message, lifetime: time, onEnd: endCall) }
    }
    let limit = node.largeLimit
    guard message.bytes.count <= limit else { throw BroadcastError.tooLarge(limit: limit) }
    guard let large = message.bytes.withUnsafeBytes({ LargeContent(copying: $0) }) else {
      throw BroadcastError.wouldBlock
    }
    return try await node.retry {
      try $0.broadcastCounted(large, isTagged: message.isTagged, lifetime: time, onEnd: endCall)
    }
  }
}
