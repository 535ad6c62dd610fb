// Messages from one member to another, as applications read them.

import GrapevineCore

/// Content that a member sent to this one: bytes, text or a typed value.
public protocol DirectContent {
  /// Its bytes.
  var payload: [UInt8] { get }
  /// Whether it is a typed message: a tag and its encoded value, see `MessageEnvelope`.
  var isTagged: Bool { get }
}

extension DirectContent {
  /// The payload as text; bytes that are not UTF-8 become U+FFFD.
  public var text: String { String(decoding: payload, as: UTF8.self) }

  /// Returns the value if this is a typed message of this type; otherwise nil.
  ///
  /// - Throws: `CodingFailure` when the tag is this type's and the body does not fit it.
  public func decode<Value: GossipMessage>(_ type: Value.Type) throws(CodingFailure) -> Value? {
    guard isTagged else { return nil }
    return try MessageEnvelope.decode(type, from: payload)
  }
}

/// A message to this member alone.
public struct DirectMessage: DirectContent, Sendable {
  /// The sender; `GossipNode.send` accepts it.
  public let sender: StableID
  /// The sender's run.
  public let run: MemberID
  /// Its bytes.
  public let payload: [UInt8]
  /// Whether it is a typed message.
  public let isTagged: Bool
}

/// A question of another member.
public struct MemberQuestion: DirectContent, Sendable {
  /// The member that asks.
  public let sender: StableID
  /// The asker's run.
  public let run: MemberID
  /// Its bytes.
  public let payload: [UInt8]
  /// Whether it is a typed message.
  public let isTagged: Bool
  let call: UInt64
  let node: WeakNode

  /// Answers with bytes, text or a value, once; returns when the asker has confirmed it.
  ///
  /// - Throws: `DirectError`: `notOpen` when the question was already answered or has timed out,
  ///   `notConnected` when the node has left. `DirectFailure` when the answer did not arrive, as far as is
  ///   known. `CodingFailure` when a value cannot be encoded. `CancellationError`.
  public nonisolated(nonsending) func answer(_ content: some MessageContent) async throws {
    guard let node = node.node else { throw DirectError.notConnected }
    let message = try node.encode(content)
    try await node.sendConfirmed { try $0.answer(call, with: message) }
  }
}

/// A reference that does not keep the node alive: unread questions must not.
struct WeakNode: Sendable {
  weak let node: GossipNode?
}

/// An answer to a question of this member's.
public struct MemberAnswer: DirectContent, Sendable {
  /// The member that answers.
  public let sender: StableID
  /// The answerer's run.
  public let run: MemberID
  /// Its bytes.
  public let payload: [UInt8]
  /// Whether it is a typed message.
  public let isTagged: Bool
}

/// The answers to a question, in order of arrival.
///
/// Ends when all members that were asked have answered, on timeout, or when the node leaves. It supports one
/// reader, and the question ends when that stops reading.
public struct MemberAnswers: AsyncSequence, Sendable {
  /// The element.
  public typealias Element = MemberAnswer

  /// The members that could answer, as far as the node knew when it asked.
  public let expected: Int
  let stream: AsyncStream<MemberAnswer>

  /// Creates an iterator.
  public func makeAsyncIterator() -> AsyncStream<MemberAnswer>.Iterator { stream.makeAsyncIterator() }
}

/// Messages or questions to this member, in order of arrival. Each is delivered to one reader.
///
/// While 1,024 of them or 64 MiB are queued for readers, the node acknowledges no more, and senders wait.
/// Before the first reader exists, the oldest are dropped instead; `GossipNode.Statistics.unread` counts
/// them.
public struct DirectSequence<Element: Sendable>: AsyncSequence, Sendable {
  let mailbox: Mailbox<Element>

  /// Creates an iterator, which from now on has a claim on the elements.
  public func makeAsyncIterator() -> Iterator { Iterator(reading: DirectReading(mailbox)) }

  /// Waits for elements.
  public struct Iterator: AsyncIteratorProtocol {
    fileprivate let reading: DirectReading<Element>

    /// Returns the next element; nil when the node has left or the task is cancelled.
    public mutating func next() async -> Element? { await reading.mailbox.next() }

    /// Returns the next element; nil when the node has left or the task is cancelled.
    public mutating func next(isolation: isolated (any Actor)?) async -> Element? {
      await reading.mailbox.next()
    }
  }
}

/// Registers a reader for its lifetime.
private final class DirectReading<Element: Sendable>: Sendable {
  let mailbox: Mailbox<Element>

  init(_ mailbox: Mailbox<Element>) {
    self.mailbox = mailbox
    mailbox.addReader()
  }

  deinit { mailbox.removeReader() }
}
