// Writing tuples.

import GrapevineCore

extension Tuples {
  /// Sets the value of a key. The write is applied on this node when the method returns, and is replicated to
  /// all members.
  ///
  /// You can write before the node has joined; the tuples are then replicated after it joins. If neighbours
  /// cannot keep up, the method waits (back pressure).
  ///
  /// A conditional write waits until the node is ready, and throws `TupleError.notReady` if the node does not join.
  /// The condition is checked only against this node's copy of the map. If two members write the same key
  /// concurrently, both writes succeed, and the higher version eventually wins. A condition therefore avoids
  /// needless writes, and is safe among the tasks of one node. Do not use it for a distributed lock or leader
  /// election, which require consensus.
  ///
  /// - Parameters:
  ///   - key: The key, up to 255 bytes.
  ///   - value: The value, up to `TupleRules.valueLimit` bytes.
  ///   - lifetime: Whether the tuple is permanent, has a TTL, or is ephemeral.
  ///   - condition: A condition for the write, or nil to write unconditionally.
  ///   - acknowledged: Whether to wait until the write is on this node's disk. A node with a `dataDirectory` but
  ///     no `tupleStorage` cannot store tuples, so it throws `ConfigurationError` unless you pass `.taken`.
  /// - Returns: The version of the write.
  /// - Throws: `TupleError` if nothing was written. `TupleStoreError` if the write is applied in the cluster
  ///   but is not on this node's disk yet; the node retries the disk write. `CancellationError` if the task
  ///   is cancelled: during back pressure nothing was written, but during the wait for the disk the write is
  ///   applied.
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
    try checkStorage(for: lifetime, acknowledged)
    if condition != nil { try await requireWholeMap() }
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

  /// Sets the value of a key to UTF-8 text. The `publish` method for bytes describes the details.
  @discardableResult
  public nonisolated(nonsending) func publish(
    _ key: TupleKey, _ text: String, lifetime: TupleLifetime = .permanent,
    if condition: TupleCondition? = nil,
    acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(key, Array(text.utf8), lifetime: lifetime, if: condition, acknowledged: acknowledged)
  }

  /// Sets the value of a key to a `Codable` value, encoded with `BinaryCoding`. The `publish` method for
  /// bytes describes the details.
  ///
  /// - Throws: The same errors as for bytes, or `CodingFailure` if the value cannot be encoded.
  @discardableResult
  public nonisolated(nonsending) func publish<Value: Encodable>(
    _ key: TupleKey, encoding value: Value, lifetime: TupleLifetime = .permanent,
    if condition: TupleCondition? = nil, acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(
      key, try BinaryCoding.encode(value), lifetime: lifetime, if: condition, acknowledged: acknowledged)
  }

  /// Writes bytes with a TTL of 1 ms to 10 years. The tuple expires after `time`, unless you write it again.
  @discardableResult
  public nonisolated(nonsending) func publish(
    _ key: TupleKey, _ value: [UInt8], expiresAfter time: Duration, if condition: TupleCondition? = nil,
    acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(
      key, value, lifetime: .expires(after: time), if: condition, acknowledged: acknowledged)
  }

  /// Writes text with a TTL of 1 ms to 10 years. The tuple expires after `time`, unless you write it again.
  @discardableResult
  public nonisolated(nonsending) func publish(
    _ key: TupleKey, _ text: String, expiresAfter time: Duration, if condition: TupleCondition? = nil,
    acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion {
    try await publish(
      key, Array(text.utf8), lifetime: .expires(after: time), if: condition, acknowledged: acknowledged)
  }

  /// Writes several tuples with the same lifetime, in order. This is cheaper than writing them one by one.
  ///
  /// - Returns: The versions of the writes, in the same order.
  /// - Throws: The same errors as a single `publish`. The batch is not atomic: it stops at the first error,
  ///   and the earlier tuples remain written.
  @discardableResult
  public nonisolated(nonsending) func publish(
    contentsOf tuples: [(key: TupleKey, value: [UInt8])], lifetime: TupleLifetime = .permanent,
    acknowledged: TupleAcknowledgement = .stored
  ) async throws -> [TupleVersion] {
    try checkStorage(for: lifetime, acknowledged)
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

  /// Removes a tuple. The removal is replicated to all members like a write.
  ///
  /// - Returns: The version of the removal; nil if this node knows no such tuple, in which case nothing was
  ///   removed.
  /// - Throws: The same errors as `publish`.
  @discardableResult
  public nonisolated(nonsending) func remove(
    _ key: TupleKey, if condition: TupleCondition? = nil, acknowledged: TupleAcknowledgement = .stored
  ) async throws -> TupleVersion? {
    if !node.client.readiness.isOpen, await node.presentTuple(key) == nil || condition != nil {
      try await requireWholeMap()
    }
    let written = try await node.retry { client in
      try client.writeTuple(acknowledged) { driver throws(TupleError) in
        try driver.removeTuple(key, if: condition)
      }
    }
    if written.result != nil { try await wait(for: written.ticket) }
    return written.result
  }

  /// Imports a record from outside the cluster with its original version, unless this node has a newer
  /// version. The record is replicated to all members.
  ///
  /// Use it to bridge clusters. Clusters that merge each other's records converge to the same map, including
  /// removals and lifetimes. It is safe to run several bridges, and to merge a record repeatedly.
  ///
  /// - Returns: Whether the version was new to this node.
  /// - Throws: The same errors as `publish`, including `TupleError.lifetimeOutOfRange` if the record expires
  ///   before the time at which it was written.
  @discardableResult
  public nonisolated(nonsending) func merge(_ stored: StoredTuple) async throws -> Bool {
    try await node.retry { client in
      try client.writeTuple(.taken) { driver throws(TupleError) in try driver.merge(stored) }
    }.result
  }

  /// Waits until the node is ready, and throws if it does not become ready.
  private nonisolated(nonsending) func requireWholeMap() async throws {
    await node.waitForTuples(isWrite: true)
    guard !node.client.readiness.isOpen else { return }
    try Task.checkCancellation()
    throw await node.withClient { $0.hasLeft ? TupleError.ended : $0.driver.node.clockFailure ?? .notReady }
  }

  /// Throws if a tuple should outlive this run, and the node has a data directory that would not store it.
  private func checkStorage(for lifetime: TupleLifetime, _ acknowledged: TupleAcknowledgement)
    throws(ConfigurationError)
  {
    guard node.lacksTupleStorage, acknowledged == .stored else { return }
    switch lifetime {
    case .ephemeral, .renewed: return
    case .permanent, .expires:
      throw ConfigurationError(
        description:
          "tuples are not saved in dataDirectory: set tupleStorage, for example to a SQLiteTupleStorage of the "
          + "product GrapevineStore. To keep a tuple only in memory, publish it with acknowledged: .taken")
    }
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
  /// The error that writes fail with while most neighbours contradict this node's clock; otherwise nil.
  package var clockFailure: TupleError? { client.driver.node.clockFailure }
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
}
