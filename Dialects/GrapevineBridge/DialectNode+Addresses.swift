// Addresses as text, and messages to one member.

import GrapevineCore
import GrapevineDialect
import GrapevineTransport

extension DialectNode where Engine: ~Copyable {
  /// Joins a cluster through contacts that are written as `host:port` or as multiaddresses.
  ///
  /// - Throws: `AddressError` for a text that is no address, or as `join` with endpoints does.
  @_disfavoredOverload
  public nonisolated func join(_ contacts: [String], limit: Duration? = nil) async throws {
    try await join(contacts.map(resolve), limit: limit)
  }

  /// Looks an address up, and prefers the family of this node. It may block, so it stays off the node's thread.
  nonisolated func resolve(_ text: String) throws -> Endpoint {
    let found = try Endpoint.resolve(text)
    return found.first { ($0.ipv4 == nil) == (localEndpoint.ipv4 == nil) } ?? found[0]
  }
}

extension DialectNode where Engine: AddressingDialectEngine & ~Copyable {
  /// Sends bytes to one member; waits while too much is under way. The system decides whether that member forwards them.
  ///
  /// - Returns: The message's number among those of this node.
  /// - Throws: As `broadcast`, and `DialectError.nobodyKnown` for an address that is not in `members`.
  @discardableResult
  public func send(_ payload: [UInt8], to member: Endpoint) async throws -> UInt64 {
    try await submit(payload) { engine, bytes, now throws(DialectError) in
      try engine.send(bytes, toMember: member, now: now)
    }
  }

  /// Sends text, as UTF-8, to a member that is written as `host:port` or as a multiaddress.
  @discardableResult
  public nonisolated func send(_ text: String, to member: String) async throws -> UInt64 {
    try await send(Array(text.utf8), to: resolve(member))
  }
}
