// Serving the requests to a role.

import GrapevineCore
import Synchronization

extension GossipRole {
  /// Offers the role, and replies to its requests with the result of a handler, until you call ``withdraw()``
  /// or the node leaves.
  ///
  /// ```swift
  /// try await node.role("greeter").serve { request in "Hello, \(request.text)" }
  /// ```
  ///
  /// This method returns once the role is offered, as ``offer()`` does. A second call replaces the handler.
  ///
  /// Each request runs in its own task, which is cancelled if the caller stops waiting. If the handler throws,
  /// the caller receives the error's description. When the node leaves, it first finishes the running requests,
  /// and callers send new requests to other hosts.
  ///
  /// - Throws: `DirectError` if the node has left, or an error from ``offer()``.
  public func serve<Reply: MessageContent>(_ handler: @escaping @Sendable (Request) async throws -> Reply)
    async throws
  {
    try await connectRouter().setHandler(RequestHandler { try await handler($0).encodedMessage() }, for: name)
    change { $0.isServing = true }
    do {
      try await offer()
    } catch {
      stopServing()
      throw error
    }
  }

  /// Serves requests of one type, like ``serve(_:)``. A request of any other type is refused.
  public func serve<Value: GossipMessage, Reply: MessageContent>(
    _ type: Value.Type, _ handler: @escaping @Sendable (Value) async throws -> Reply
  ) async throws {
    try await serve { request in
      let value: Value?
      do { value = try request.decode(type) } catch { throw CallFailure(.badArguments, "\(error)") }
      guard let value else { throw CallFailure(.badArguments, "the handler expects a \(type)") }
      return try await handler(value)
    }
  }

  /// Refuses new requests, so that callers try other hosts. Running requests finish, and the offer stays.
  package func stopServing() {
    requests.withLock { $0.router }?.setHandler(nil, for: name)
    change { $0.isServing = false }
  }
}
