// One place where messages of many kinds are received.
//
// Separate readers for each kind would lose the order between messages of two kinds. A router reads all of them in
// order, and calls the handler for the tag of each.

import GrapevineCore

/// Dispatches messages to a handler for each type, in delivery order.
///
/// Use a router when the order between messages of different types matters.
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
/// The router reads the next message only after the previous handler has returned.
public struct MessageRouter: Sendable {
  private struct Handler {
    let scope: TypeScope
    let run: @Sendable (ArraySlice<UInt8>, Message, CodingContext?) async throws -> Void
  }

  /// By tag. Types with the same name in different enclosing types share a tag.
  private var handlers: [String: [Handler]] = [:]
  private var fallback: @Sendable (Message) async throws -> Void = { _ in }

  /// Creates a router that ignores every message.
  public init() {}

  /// Sets the handler for messages of one type, replacing any earlier handler.
  ///
  /// - Parameters:
  ///   - type: The type to decode.
  ///   - tag: The tag to match, if it differs from the type's own tag. For example, pass the tag that an
  ///     earlier version of your program sends.
  ///   - handler: Receives the decoded value and the original message.
  public mutating func on<Value: GossipMessage>(
    _ type: Value.Type, tag: String? = nil,
    _ handler: @escaping @Sendable (Value, Message) async throws -> Void
  ) {
    let scope: TypeScope = tag == nil ? TypeLabel.of(type).scope : .unspecified
    let decoding: Handler = Handler(scope: scope) { body, message, coding in
      try await handler(try BinaryCoding.decode(type, from: body, context: coding), message)
    }
    let tag: String = tag ?? type.tag
    handlers[tag] = handlers[tag, default: []].filter { $0.scope != scope } + [decoding]
  }

  /// Sets the handler for messages without a tag, and for tags that have no handler.
  public mutating func otherwise(_ handler: @escaping @Sendable (Message) async throws -> Void) {
    fallback = handler
  }

  /// Dispatches one message to its handler.
  ///
  /// - Throws: The handler's error, or `CodingFailure` if the tag has a handler but the value cannot be
  ///   decoded.
  public func route(_ message: Message) async throws { try await route(message, coding: nil) }

  private func route(_ message: Message, coding: CodingContext?) async throws {
    guard message.isTagged else { return try await fallback(message) }
    let scope: TypeScope = message.payload.withUnsafeBytes { TypeScope(message: $0) }
    guard let (tag, body) = MessageEnvelope.split(Array(message.payload)), let candidates = handlers[tag],
      let handler = candidates.last(where: { $0.scope == scope })
        ?? candidates.last(where: { $0.scope.matches(scope) })
    else { return try await fallback(message) }
    try await handler.run(body, message, coding)
  }

  /// Dispatches messages until the sequence finishes or a handler throws.
  ///
  /// The router skips messages that cannot be decoded, and the node reports the notice `undecodable`.
  public func run(_ messages: Messages) async throws {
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
