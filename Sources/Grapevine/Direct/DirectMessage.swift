// Messages from one member to another, as applications read them.

import GrapevineCore
import GrapevineTransport

/// The content of a direct message, a request or a reply: bytes, text or a typed value.
public protocol DirectContent {
  /// The raw bytes of the content.
  var payload: [UInt8] { get }
  /// Whether the payload is a typed message, consisting of a tag and an encoded value; see `MessageEnvelope`.
  var isTagged: Bool { get }
}

extension DirectContent {
  /// The payload as text. Invalid UTF-8 is replaced with U+FFFD.
  public var text: String { String(decoding: payload, as: UTF8.self) }

  /// Decodes the payload as the given type. Returns nil if the payload is not a message of that type.
  ///
  /// - Throws: `CodingFailure` if the tag matches the type but the value cannot be decoded.
  public func decode<Value: GossipMessage>(_ type: Value.Type) throws(CodingFailure) -> Value? {
    guard isTagged else { return nil }
    return try MessageEnvelope.decode(type, from: payload)
  }
}

/// A message that a member sent only to this member.
public struct DirectMessage: DirectContent, Sendable {
  /// The member that sent the message. Pass it to `GossipNode.send` to respond.
  public let sender: StableID
  /// The sender's process instance.
  public let run: MemberID
  /// The raw bytes of the message.
  public let payload: [UInt8]
  /// Whether the payload is a typed message.
  public let isTagged: Bool
}

/// A request from a member, which may be this member. Reply to it with ``answer(_:)``.
public struct MemberQuestion: DirectContent, Sendable {
  /// The member that sent the request.
  public let sender: StableID
  /// The sender's process instance.
  public let run: MemberID
  /// The raw bytes of the request.
  public let payload: [UInt8]
  /// Whether the payload is a typed message.
  public let isTagged: Bool
  let call: UInt64
  let node: WeakNode

  /// Replies with bytes, text or a typed value, and returns once the requester has acknowledged the reply.
  ///
  /// You can reply to each request only once.
  ///
  /// - Throws: `DirectError.notOpen` if the request was already answered or has timed out,
  ///   `DirectError.notConnected` if the node has left, `DirectFailure` if the reply was not acknowledged,
  ///   `CodingFailure` if the value cannot be encoded, or `CancellationError`.
  public nonisolated(nonsending) func answer(_ content: some MessageContent) async throws {
    try await answer(content, truncation: AnswerTruncation())
  }

  /// Replies with content that is, or may become, truncated.
  package nonisolated(nonsending) func answer(_ content: some MessageContent, truncation: AnswerTruncation)
    async throws
  {
    guard let node = node.node else { throw DirectError.notConnected }
    let message: EncodedMessage = try content.encodedMessage()
    try await node.sendConfirmed { try $0.answer(call, with: message, truncation: truncation) }
  }
}

/// A reference that does not keep the node alive: unread questions must not.
struct WeakNode: Sendable {
  weak let node: GossipNode?
}

/// A reply to a request that this member sent.
public struct MemberAnswer: DirectContent, Sendable {
  /// The member that replied.
  public let sender: StableID
  /// The process instance that replied.
  public let run: MemberID
  /// The raw bytes of the reply.
  public let payload: [UInt8]
  /// Whether the payload is a typed message.
  public let isTagged: Bool
  /// Whether `payload` is only the beginning of the reply. The node also reports the notice
  /// `answerTruncated`.
  ///
  /// Only an agent truncates a reply, for example when its `--answer` command prints more than 1 MiB. Agents
  /// before 0.9.0 truncate without setting this flag.
  public internal(set) var isTruncated: Bool = false
}

/// The replies to a request, in order of arrival.
///
/// The sequence finishes when every addressed member has replied, reported a failure, left or failed. It also
/// finishes when the request times out, or when the node leaves. Afterwards, ``unanswered`` and ``failures``
/// tell you which members did not reply, and why.
///
/// The sequence supports one reader. If you stop reading, the node closes the request.
public struct MemberAnswers: AsyncSequence, Sendable {
  /// A reply.
  public typealias Element = MemberAnswer

  /// The number of members that could reply, according to the member list when the request was sent.
  public let expected: Int
  let stream: AsyncStream<MemberAnswer>
  let missing: MissingAnswers

  /// The addressed members that did not reply, including the members in ``failures``. The list is complete once
  /// the sequence has finished.
  public var unanswered: [StableID] { missing.members }

  /// The reason for each member whose handler threw an error, or whose `--answer` command failed.
  ///
  /// Members of release 0.9.0 and earlier report no failures, so the request waits for them until its timeout.
  public var failures: [StableID: String] { missing.failures }

  /// Creates an iterator.
  public func makeAsyncIterator() -> AsyncStream<MemberAnswer>.Iterator { stream.makeAsyncIterator() }
}

/// Incoming direct messages or requests, in order of arrival. Each element goes to one reader.
///
/// If 1,024 elements or 64 MiB are waiting to be read, the node stops acknowledging new elements, which
/// applies back pressure to the senders: `send` throws `timedOut` unless you read in time.
///
/// While there is no reader, the node acknowledges up to 32 MiB of direct messages. It keeps the newest 1,024
/// requests, and counts the dropped requests in `GossipNode.Statistics.unread`.
public struct DirectSequence<Element: Sendable>: AsyncSequence, Sendable {
  let mailbox: Mailbox<Element>

  /// Creates an iterator. From now on, the node queues elements for it.
  public func makeAsyncIterator() -> Iterator {
    mailbox.addReader()
    return Iterator(reading: Subscription(mailbox) { [mailbox] in mailbox.removeReader() })
  }

  /// Waits for elements.
  public struct Iterator: AsyncIteratorProtocol {
    fileprivate let reading: Subscription<Mailbox<Element>>

    /// Returns the next element; nil when the node has left or the task is cancelled.
    public mutating func next() async -> Element? { await reading.queue.next() }

    /// Returns the next element; nil when the node has left or the task is cancelled.
    public mutating func next(isolation: isolated (any Actor)?) async -> Element? {
      await reading.queue.next()
    }
  }
}
