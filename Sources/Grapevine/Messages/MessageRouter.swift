// One place where messages of many kinds are received.
//
// Separate readers for each kind would lose the order between messages of two kinds. A router reads all of them in
// order, and calls the handler for the tag of each.

import GrapevineCore

/// Calls a handler for each message by its tag, in the order in which messages are delivered.
///
/// ```swift
/// struct Ping: GossipMessage { var number: Int }
/// struct Pong: GossipMessage { var number: Int }
///
/// var router = MessageRouter()
/// router.on(Ping.self) { ping, message in try await node.broadcast(Pong(number: ping.number)) }
/// router.on(Pong.self) { pong, message in print("pong", pong.number) }
/// router.otherwise { message in print(message.text) }
/// try await router.run(node.messages)
/// ```
///
/// The next message is read when the previous one's handler has returned.
public struct MessageRouter: Sendable {
  private typealias Handler = @Sendable ([UInt8], Message, CodingContext?) async throws -> Void

  private var handlers: [String: Handler] = [:]
  /// The types that are handled under their own tags.
  private var types: [any GossipMessage.Type] = []
  private var fallback: @Sendable (Message) async throws -> Void = { _ in }

  /// Creates a router that ignores every message.
  public init() {}

  /// Sets the handler for typed messages of one kind, in place of an earlier one.
  ///
  /// - Parameters:
  ///   - type: The kind.
  ///   - tag: The tag that they travel under, where it is not the type's own: for example the tag of an earlier
  ///     version.
  ///   - handler: Receives the decoded value, and the message that carried it.
  public mutating func on<Value: GossipMessage>(
    _ type: Value.Type, tag: String? = nil,
    _ handler: @escaping @Sendable (Value, Message) async throws -> Void
  ) {
    if tag == nil { types.append(type) }
    let tag = tag ?? type.tag
    handlers[tag] = { bytes, message, coding in
      guard let body = MessageEnvelope.body(of: bytes, tagged: tag) else { return }
      try await handler(try BinaryCoding.decode(type, from: body, context: coding), message)
    }
  }

  /// Sets the handler for messages without a tag, and for tags that have no handler.
  public mutating func otherwise(_ handler: @escaping @Sendable (Message) async throws -> Void) {
    fallback = handler
  }

  /// Calls the handler of one message.
  ///
  /// - Throws: The handler's error; `CodingFailure` when the tag is known and the body is no value of its kind.
  public func route(_ message: Message) async throws { try await route(message, coding: nil) }

  private func route(_ message: Message, coding: CodingContext?) async throws {
    guard message.isTagged else { return try await fallback(message) }
    let bytes = Array(message.payload)
    guard let tag = MessageEnvelope.split(bytes)?.tag, let handler = handlers[tag] else {
      return try await fallback(message)
    }
    try await handler(bytes, message, coding)
  }

  /// Calls the handlers of messages until there are no more, or one throws.
  ///
  /// Messages that cannot be decoded are skipped, with the notice `undecodable`.
  public func run(_ messages: Messages) async throws {
    for type in types { messages.inbox.types.didUse(type) }
    for await message in messages {
      do {
        try await route(message, coding: messages.inbox.coding)
      } catch let failure as CodingFailure {
        // The fallback may fail too, and other members choose its tags.
        let tag: String = MessageEnvelope.split(Array(message.payload))?.tag ?? ""
        messages.inbox.types.didFail(tag: handlers[tag] == nil ? "" : tag, from: message.sender, failure)
      }
    }
  }
}
