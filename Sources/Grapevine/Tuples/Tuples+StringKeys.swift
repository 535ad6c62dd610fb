// Overloads that accept a key in a string variable.
//
// They are disfavoured, so a literal still selects the method that takes a `TupleKey`.

import GrapevineCore

extension Tuples {
  /// Returns the tuple for a string key; nil if the key does not exist.
  @_disfavoredOverload
  public nonisolated(nonsending) func tuple(_ key: some StringProtocol) async -> Tuple? {
    await tuple(TupleKey(key))
  }

  /// Returns the tuple or tombstone for a string key; nil if neither exists.
  @_disfavoredOverload
  public nonisolated(nonsending) func stored(_ key: some StringProtocol) async -> StoredTuple? {
    await stored(TupleKey(key))
  }

  /// Returns the value of a string key; nil if the key does not exist.
  @_disfavoredOverload
  public nonisolated(nonsending) func value(_ key: some StringProtocol) async -> [UInt8]? {
    await value(TupleKey(key))
  }

  /// Returns the value of a string key as text; nil if the key does not exist or its value is not valid UTF-8.
  @_disfavoredOverload
  public nonisolated(nonsending) func text(_ key: some StringProtocol) async -> String? {
    await text(TupleKey(key))
  }

  /// Decodes the value of a string key; nil if the key does not exist.
  @_disfavoredOverload
  public nonisolated(nonsending) func value<Value: Decodable>(_ key: some StringProtocol, as type: Value.Type)
    async throws(CodingFailure) -> Value?
  {
    try await value(TupleKey(key), as: type)
  }

  /// Returns the tuples whose keys start with a string, sorted by key.
  @_disfavoredOverload
  public nonisolated(nonsending) func all(prefix: some StringProtocol) async -> [Tuple] {
    await all(prefix: TupleKey(prefix))
  }

  /// Returns a self-updating view of the tuples whose keys start with a string.
  @_disfavoredOverload
  public nonisolated(nonsending) func mirror(_ prefix: some StringProtocol) async -> Mirror {
    await mirror(TupleKey(prefix))
  }

  /// Sets the value of a string key to bytes.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func publish(
    _ key: some StringProtocol, _ value: [UInt8], lifetime: TupleLifetime = .permanent,
    if condition: TupleCondition? = nil, acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(TupleKey(key), value, lifetime: lifetime, if: condition, acknowledged: acknowledged)
  }

  /// Sets the value of a string key to UTF-8 text.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func publish(
    _ key: some StringProtocol, _ text: String, lifetime: TupleLifetime = .permanent,
    if condition: TupleCondition? = nil, acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(TupleKey(key), text, lifetime: lifetime, if: condition, acknowledged: acknowledged)
  }

  /// Sets the value of a string key to a `Codable` value.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func publish<Value: Encodable>(
    _ key: some StringProtocol, encoding value: Value, lifetime: TupleLifetime = .permanent,
    if condition: TupleCondition? = nil, acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(
      TupleKey(key), encoding: value, lifetime: lifetime, if: condition, acknowledged: acknowledged)
  }

  /// Sets the value of a string key to bytes with a TTL.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func publish(
    _ key: some StringProtocol, _ value: [UInt8], expiresAfter time: Duration,
    if condition: TupleCondition? = nil, acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(TupleKey(key), value, expiresAfter: time, if: condition, acknowledged: acknowledged)
  }

  /// Sets the value of a string key to UTF-8 text with a TTL.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func publish(
    _ key: some StringProtocol, _ text: String, expiresAfter time: Duration,
    if condition: TupleCondition? = nil, acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(TupleKey(key), text, expiresAfter: time, if: condition, acknowledged: acknowledged)
  }

  /// Removes the tuple for a string key.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func remove(
    _ key: some StringProtocol, if condition: TupleCondition? = nil,
    acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion? {
    try await remove(TupleKey(key), if: condition, acknowledged: acknowledged)
  }
}

extension TupleScope {
  /// Tuples with keys that begin with a string.
  @_disfavoredOverload
  public static func prefix(_ text: some StringProtocol) -> TupleScope { .prefix(TupleKey(text)) }

  /// The tuple with a string key.
  @_disfavoredOverload
  public static func key(_ text: some StringProtocol) -> TupleScope { .key(TupleKey(text)) }
}
