// A job that runs on one member of a cluster.

import GrapevineCore

extension GossipNode {
  /// Runs a job on one of the members that make this call with the same key. Returns when the node leaves or the task is cancelled.
  ///
  /// ```swift
  /// try await node.runAsOwner(of: "cleanup") { term in
  ///   while true {
  ///     print("cleaning up in term \(term)")
  ///     try await Task.sleep(for: .seconds(3_600))
  ///   }
  /// }
  /// ```
  ///
  /// The job starts whenever this member becomes the owner. It is cancelled when another member may be, and that member waits for
  /// it to return. A job that returns by itself keeps the key here, and runs again in the next term.
  ///
  /// - Parameters:
  ///   - key: Up to 195 bytes of UTF-8. The members offer the role `jobs/KEY`.
  ///   - rules: The least number of members, and the timeout of a handover.
  ///   - job: Receives a term for fencing.
  /// - Throws: The job's error, unless it was cancelled; another member then takes over. `ConfigurationError` when this node runs
  ///   the key already; the errors of ``GossipRole/offer()``.
  public nonisolated func runAsOwner(
    of key: String, rules: RoleRules = RoleRules(),
    _ job: @escaping @Sendable (OwnerTerm) async throws -> Void
  ) async throws {
    guard key.utf8.count <= 195 else {
      throw ConfigurationError(description: "the key of a job has \(key.utf8.count) bytes; 195 are allowed")
    }
    let role: GossipRole = try await role("jobs/\(key)")
    guard try await role.offer(rules) else {
      throw ConfigurationError(
        description: "this node runs the job \"\(key)\" already: call runAsOwner once for each key")
    }
    var failure: (any Error)?
    while case let epoch = role.epoch, !Task.isCancelled, !role.hasEnded, failure == nil {
      let (ended, end) = AsyncStream<Never>.makeStream()
      guard let term = role.acquire(key, end: { end.finish() }) else {
        await role.waitForChange(after: epoch)
        continue
      }
      failure = await Self.run(until: ended) { try await job(term) }
      role.release(key)
    }
    await role.withdraw()
    if let failure { throw failure }
  }

  /// Runs a job until a stream ends, and returns the error that it has thrown before.
  private static func run(until ended: AsyncStream<Never>, _ job: @escaping @Sendable () async throws -> Void)
    async -> (any Error)?
  {
    await withTaskGroup(of: (any Error)?.self) { group in
      group.addTask {
        do { try await job() } catch { return Task.isCancelled ? nil : error }
        while !Task.isCancelled { try? await Task.sleep(for: .seconds(86_400)) }
        return nil
      }
      group.addTask {
        for await _ in ended {}
        return nil
      }
      defer { group.cancelAll() }
      return await group.next() ?? nil
    }
  }

  /// Hands over the keys of all roles and finishes the running calls of actors, before the node leaves.
  func drain() async {
    let (roles, host): ([GossipRole], (any ActorHost)?) = (client.roles.offered, client.directInbox.host)
    guard lifecycle == .connected, !client.hasLeft, host != nil || !roles.isEmpty else { return }
    // In a task of its own, which is not cancelled.
    await Task {
      await withDiscardingTaskGroup { group in
        for role in roles { group.addTask { await role.withdraw() } }
        await host?.drain()
      }
    }.value
  }
}
