// Direct messages and questions of one type, decoded.

import GrapevineCore
import GrapevineTransport

extension GossipNode {
  /// Returns the direct messages of one type, decoded. The sequence finishes when the node leaves.
  public nonisolated func directMessages<Value: GossipMessage>(
    of _: Value.Type
  ) -> TypedDirectSequence<TypedDirectMessage<Value>> {
    TypedDirectSequence(client.directInbox.messages, Value.self, client.inbox, sender: { $0.run }) {
      message, value in
      TypedDirectMessage(sender: message.sender, run: message.run, value: value)
    }
  }

  /// Returns the requests of one type, decoded. The sequence finishes when the node leaves.
  ///
  /// ```swift
  /// struct Square: GossipMessage { var number: Int }
  ///
  /// for await question in node.questions(of: Square.self) {
  ///   try? await question.answer("\(question.value.number * question.value.number)")
  /// }
  /// ```
  public nonisolated func questions<Value: GossipMessage>(
    of _: Value.Type
  ) -> TypedDirectSequence<TypedQuestion<Value>> {
    TypedDirectSequence(client.directInbox.questions, Value.self, client.inbox, sender: { $0.run }) {
      TypedQuestion(question: $0, value: $1)
    }
  }
}

/// A decoded message that a member sent only to this member.
public struct TypedDirectMessage<Value: GossipMessage>: Sendable {
  /// The member that sent the message. Pass it to `GossipNode.send` to respond.
  public let sender: StableID
  /// The sender's process instance.
  public let run: MemberID
  /// The decoded value.
  public let value: Value
}

/// A decoded request from a member.
public struct TypedQuestion<Value: GossipMessage>: Sendable {
  let question: MemberQuestion
  /// The decoded value.
  public let value: Value
  /// The member that sent the request.
  public var sender: StableID { question.sender }
  /// The sender's process instance.
  public var run: MemberID { question.run }

  /// Replies with bytes, text or a typed value, and returns once the requester has acknowledged the reply.
  ///
  /// You can reply to each request only once.
  ///
  /// - Throws: The same errors as `MemberQuestion.answer`.
  public nonisolated(nonsending) func answer(_ content: some MessageContent) async throws {
    try await question.answer(content)
  }
}

/// Incoming direct messages or requests of one type, in order of arrival. Each element goes to one reader.
///
/// While an iterator exists, elements of this type do not appear in `GossipNode.directMessages` or
/// `GossipNode.questions`. The node skips values that cannot be decoded, and reports the notice
/// `undecodable`.
public struct TypedDirectSequence<Element: Sendable>: AsyncSequence, Sendable {
  /// Waits for the next element. A reader claims its type as long as it lives.
  fileprivate typealias Reader = @Sendable (isolated (any Actor)?) async -> Element?

  private let makeReader: @Sendable () -> Reader

  fileprivate init<Raw: DirectContent & Sendable, Value: GossipMessage>(
    _ mailboxes: DirectMailboxes<Raw>, _: Value.Type, _ inbox: Inbox,
    sender: @escaping @Sendable (Raw) -> MemberID,
    wrap: @escaping @Sendable (Raw, Value) -> Element
  ) {
    makeReader = {
      let mailbox: Mailbox<Raw> = mailboxes.claim(TypeLabel.of(Value.self))
      let claim: Subscription<Mailbox<Raw>> = Subscription(mailbox) { mailboxes.release(mailbox) }
      return { (_: isolated (any Actor)?) in
        while let raw = await claim.queue.next() {
          let value: Value? = raw.payload.withUnsafeBytes {
            inbox.decode(Value.self, tagged: $0, from: sender(raw))
          }
          if let value { return wrap(raw, value) }
        }
        return nil
      }
    }
  }

  /// Creates an iterator. From now on, the node queues elements of this type for it.
  public func makeAsyncIterator() -> Iterator { Iterator(reader: makeReader()) }

  /// Waits for elements, and decodes them in the caller's task.
  public struct Iterator: AsyncIteratorProtocol {
    fileprivate let reader: Reader

    /// Returns the next element; nil when the node has left or the task is cancelled.
    public mutating func next() async -> Element? { await reader(nil) }

    /// Returns the next element; nil when the node has left or the task is cancelled.
    public mutating func next(isolation: isolated (any Actor)?) async -> Element? { await reader(isolation) }
  }
}
