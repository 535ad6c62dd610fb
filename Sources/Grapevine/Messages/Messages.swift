// The public sequences of messages.

import GrapevineCore

/// The broadcasts that a node receives, in delivery order.
///
/// Several iterators share the messages like a work queue: each message goes to one iterator. If every reader
/// needs every message, use `GossipNode.allMessages`. The sequence finishes when the node leaves or is
/// deallocated.
///
/// A slow consumer applies back pressure to the node, and then to its neighbours. Without an iterator, or after your
/// loop has read nothing for 4 s, there is no back pressure, and the node queues up to 32 MiB of messages.
public struct Messages: AsyncSequence, Sendable {
  /// A broadcast message.
  public typealias Element = Message

  let inbox: Inbox

  /// Creates an iterator. From now on, the node queues messages for it.
  public func makeAsyncIterator() -> Iterator { Iterator(inbox) }

  /// Fetches messages from the node in batches, and suspends only between batches.
  public struct Iterator: AsyncIteratorProtocol {
    @usableFromInline let place: ReadingPlace

    init(_ inbox: Inbox) {
      place = ReadingPlace(inbox)
    }

    /// Returns the next message; nil at the end of the sequence or when the task is cancelled.
    @inlinable
    public mutating func next() async -> Message? {
      await next(isolation: #isolation)
    }

    /// Returns the next message; nil at the end of the sequence or when the task is cancelled.
    @inlinable
    public mutating func next(isolation: isolated (any Actor)?) async -> Message? {
      if !Task.isCancelled, let message = place.nextOfBatch() { return message }
      return await place.nextOfNextBatch()
    }

    /// Whether a message counts as handled only after `confirm`, and not already when the next one is asked
    /// for. A process that is killed receives its unhandled messages again.
    package var isConfirmed: Bool {
      get { place.isConfirmed }
      nonmutating set { place.isConfirmed = newValue }
    }

    /// Whether `confirm` is due, since the next messages belong to other readers or have not arrived.
    package var isAtEndOfRun: Bool { place.isAtEndOfRun }

    /// Marks all messages that were returned as handled.
    package func confirm() { place.confirm() }
  }
}

/// The broadcasts of one type that a node receives, decoded.
///
/// While an iterator exists, messages of this type do not appear in `GossipNode.messages`. The node
/// skips messages that cannot be decoded, and reports the notice `undecodable`.
public struct TypedMessages<Value: GossipMessage>: AsyncSequence, Sendable {
  /// A decoded message and its sender.
  public struct Element: DatedMessage, Sendable {
    /// The process instance that broadcast the message.
    public let sender: MemberID
    /// The sequence number, counted for each sender and delivery level.
    public let sequence: UInt64
    /// The decoded value.
    public let value: Value
    /// When the message was sent, in coarse units; see `sentAt`.
    public let sentTime: CoarseTime
    /// Flags that mark the message as history or as a possible duplicate.
    public let traits: DeliveryTraits

    @inlinable
    init(_ value: Value, of raw: Message) {
      (sender, sequence, sentTime, traits) = (raw.sender, raw.sequence, raw.sentTime, raw.traits)
      self.value = value
    }
  }

  let inbox: Inbox
  /// The subscription of a sequence over a topic.
  private var scope: SubscriptionScope?

  init(inbox: Inbox) { self.inbox = inbox }

  init(topic: String, of node: GossipNode, subscribes: Bool) {
    inbox = node.client.inbox
    scope = SubscriptionScope(Self.claim(topic: Array(topic.utf8)), on: node, subscribes: subscribes)
  }

  private static func claim(topic: [UInt8]?) -> Claim {
    let label: TypeLabel = TypeLabel.of(Value.self)
    return Claim(tag: label.tag, scope: label.scope, topic: topic)
  }

  /// Creates an iterator. From now on, the node queues messages of this type for it.
  public func makeAsyncIterator() -> Iterator {
    Iterator(loop: MessageLoop(scope?.reading ?? ClaimedReading(inbox, Self.claim(topic: nil)), scope: scope))
  }

  /// Waits for messages, and decodes them in the caller's task.
  public struct Iterator: AsyncIteratorProtocol {
    @usableFromInline let loop: MessageLoop

    /// Returns the next message; nil at the end of the sequence or when the task is cancelled.
    @inlinable
    public mutating func next() async -> Element? {
      await next(isolation: #isolation)
    }

    /// Returns the next message; nil at the end of the sequence or when the task is cancelled.
    @inlinable
    public mutating func next(isolation: isolated (any Actor)?) async -> Element? {
      if let message = takeMessage() { return message }
      return await nextMessage()
    }

    /// Returns the oldest message without waiting.
    @inlinable
    func takeMessage() -> Element? {
      while let raw = loop.queue.take() {
        if let message = decode(raw) { return message }
      }
      return nil
    }

    @usableFromInline
    nonisolated(nonsending) func nextMessage() async -> Element? {
      while let raw = await loop.queue.next() {
        if let message = decode(raw) { return message }
      }
      return nil
    }

    @inlinable
    func decode(_ raw: Message) -> Element? {
      loop.value(Value.self, of: raw).map { Element($0, of: raw) }
    }
  }
}

extension MessageLoop {
  /// Decodes a message whose tag the claim has compared, or reports why it cannot.
  @usableFromInline
  func value<Value: GossipMessage>(_: Value.Type, of raw: Message) -> Value? {
    raw.payload.withUnsafeBytes { reading.inbox.decode(Value.self, tagged: $0, from: raw.sender) }
  }
}

extension Inbox {
  /// Decodes a message whose tag the caller has compared, or reports why it cannot.
  func decode<Value: Decodable>(_: Value.Type, tagged bytes: UnsafeRawBufferPointer, from sender: MemberID)
    -> Value?
  {
    do {
      let body = UnsafeRawBufferPointer(rebasing: bytes.dropFirst(1 + Int(bytes[0])))
      return try BinaryCoding.decode(Value.self, from: body, context: coding)
    } catch {
      types.didFail(tag: MessageEnvelope.split(Array(bytes))?.tag ?? "", from: sender, error)
      return nil
    }
  }
}
