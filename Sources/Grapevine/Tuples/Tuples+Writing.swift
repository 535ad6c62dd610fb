// Writing tuples.

import GrapevineCore

extension Tuples {
  /// Writes a tuple: bytes at a key. It applies locally when this returns, and is sent to all members.
  ///
  /// A node that is not a member may write too; its tuples are sent when it has joined. This waits while
  /// neighbours do not keep up.
  ///
  /// A condition is checked against the tuples that this node knows. Another member may write the same key at
  /// the same time: both writes succeed, and the greater version wins in the end. So a condition saves
  /// useless writes, and is safe among the tasks of one node, but it is neither a lock nor an election. Those
  /// need consensus.
  ///
  /// - Parameters:
  ///   - key: Up to 255 bytes.
  ///   - value: Up to `TupleRules.valueLimit` bytes.
  ///   - lifetime: How long it lives.
  ///   - condition: A condition for the write; nil for none.
  ///   - acknowledged: When to return.
  /// - Returns: The version written.
  /// - Throws: `TupleError`: nothing was written. `TupleStoreError`: the tuple applies in the cluster but is
  ///   not yet on this node's disk; the node retries. `CancellationError`: nothing was written if this was
  ///   waiting for room, and the tuple applies if this was waiting for the disk.
  @discardableResult
  public nonisolated(nonsending) func publish(
    _ key: TupleKey, _ value: [UInt8], lifetime: TupleLifetime = .permanent,
    if condition: TupleCondition? = nil,
    acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(key, value, lifetime: lifetime, if: condition, acknowledged: acknowledged) {}
  }

  /// Writes bytes, and calls `didWrite` on the node's thread as soon as they apply, even if the wait for the disk then fails.
  package nonisolated(nonsending) func publish(
    _ key: TupleKey, _ value: [UInt8], lifetime: TupleLifetime, if condition: TupleCondition?,
    acknowledged: TupleAcknowledgement, didWrite: @Sendable () -> Void
  ) async throws -> TupleVersion {
    let written = try await node.retry { client in
      try client.writeTuple(acknowledged) { driver throws(TupleError) in
        let version: TupleVersion = try driver.publish(value, at: key, lifetime: lifetime, if: condition)
        didWrite()
        return version
      }
    }
    try await wait(for: written.ticket)
    return written.result
  }

  /// Writes text, as UTF-8; see `publish` for bytes.
  @discardableResult
  public nonisolated(nonsending) func publish(
    _ key: TupleKey, _ text: String, lifetime: TupleLifetime = .permanent,
    if condition: TupleCondition? = nil,
    acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(key, Array(text.utf8), lifetime: lifetime, if: condition, acknowledged: acknowledged)
  }

  /// Writes a `Codable` value, as `BinaryCoding` encodes it; see `publish` for bytes.
  ///
  /// - Throws: also `CodingFailure` when the value cannot be encoded.
  @discardableResult
  public nonisolated(nonsending) func publish<Value: Encodable>(
    _ key: TupleKey, encoding value: Value, lifetime: TupleLifetime = .permanent,
    if condition: TupleCondition? = nil, acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(
      key, try BinaryCoding.encode(value), lifetime: lifetime, if: condition, acknowledged: acknowledged)
  }

  /// Writes bytes that expire after `time`, 1 ms to 10 years, unless written again; see `publish`.
  @discardableResult
  public nonisolated(nonsending) func publish(
    _ key: TupleKey, _ value: [UInt8], expiresAfter time: Duration, if condition: TupleCondition? = nil,
    acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(
      key, value, lifetime: .expires(after: time), if: condition, acknowledged: acknowledged)
  }

  /// Writes text that expires after `time`, 1 ms to 10 years, unless written again; see `publish`.
  @discardableResult
  public nonisolated(nonsending) func publish(
    _ key: TupleKey, _ text: String, expiresAfter time: Duration, if condition: TupleCondition? = nil,
    acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(
      key, Array(text.utf8), lifetime: .expires(after: time), if: condition, acknowledged: acknowledged)
  }

  /// Writes several tuples of one lifetime in order, which is cheaper than writing them one by one.
  ///
  /// - Returns: Their versions, in the same order.
  /// - Throws: As `publish`; at the first error it stops, and the tuples before that one were written.
  @discardableResult
  public nonisolated(nonsending) func publish(
    contentsOf tuples: [(key: TupleKey, value: [UInt8])], lifetime: TupleLifetime = .permanent,
    acknowledged: TupleAcknowledgement = .stored
  ) async throws -> [TupleVersion] {
    var versions: [TupleVersion] = []
    versions.reserveCapacity(tuples.count)
    var ticket: UInt64 = 0
    while versions.count < tuples.count {
      let rest = tuples[versions.count...]
      let written = try await node.retry { try $0.publish(prefixOf: rest, lifetime: lifetime, acknowledged) }
      versions += written.result
      ticket = written.ticket
    }
    try await wait(for: ticket)
    return versions
  }

  /// Removes a tuple. The removal is sent to all members like a write.
  ///
  /// - Returns: The version of the removal; nil when this node knows no such tuple, and nothing was removed.
  /// - Throws: As `publish`.
  @discardableResult
  public nonisolated(nonsending) func remove(
    _ key: TupleKey, if condition: TupleCondition? = nil, acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion? {
    let written = try await node.retry { client in
      try client.writeTuple(acknowledged) { driver throws(TupleError) in
        try driver.removeTuple(key, if: condition)
      }
    }
    if written.result != nil { try await wait(for: written.ticket) }
    return written.result
  }

  /// Merges a version from outside of the cluster unchanged, unless this node has a later one. It is sent to
  /// all members.
  ///
  /// For bridges: clusters that merge each other's tuples end with the same map, including removals and lifetimes.
  /// Several bridges, and repeated merges, do no harm.
  ///
  /// - Returns: Whether the version was new to this node.
  /// - Throws: As `publish`; `TupleError.lifetimeOutOfRange` for one that ends before it was written.
  @discardableResult
  public nonisolated(nonsending) func merge(_ stored: StoredTuple) async throws -> Bool {
    try await node.retry { client in
      try client.writeTuple(.taken) { driver throws(TupleError) in try driver.merge(stored) }
    }.result
  }

  /// Waits until the store has a write, if the caller wants that.
  private nonisolated(nonsending) func wait(for ticket: UInt64) async throws {
    if ticket > 0 { try await node.tupleWriter?.written(ticket) }
  }
}

// On the node's thread.
extension GossipNode {
  package func storedTuple(at key: TupleKey) -> StoredTuple? {
    key.bytes.withUnsafeBytes { client.driver.node.storedTuple(at: $0) }
  }
  package func presentTuple(_ key: TupleKey) -> Tuple? { client.driver.tuple(at: key) }

  /// Waits until all writes so far are in the store.
  package func commitTuples() async throws {
    guard let ticket = client.driver.tupleKeeper?.demandCommit(), ticket > 0 else { return }
    try await tupleWriter?.written(ticket)
  }

  /// Calls a function for each changed key, before the next write. `read` returns the key's present tuple.
  package func observeTuples(_ observer: @escaping @Sendable (TupleKey, _ read: () -> Tuple?) -> Void) {
    client.tupleObserver = observer
  }

  func tuples(prefix: TupleKey) -> [Tuple] { client.driver.node.tuples(prefix: prefix.bytes) }
  var tupleRecords: LoadedTuples { client.driver.backup(of: client.driver.node.storedTuples) }
  var tupleCount: Int { client.driver.node.tupleCount }
  var tupleRemovals: TupleRemovals? { client.driver.node.removals }

  func watchTuples(_ scope: TupleScope, renewals: Bool) -> TupleWatch {
    client.watchTuples(scope, renewals: renewals)
  }
}
