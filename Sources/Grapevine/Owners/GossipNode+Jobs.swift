// A job that runs on one member of a cluster.

import GrapevineCore

extension GossipNode {
  /// Runs a job on one of the members that make this call with the same key. Returns when the node leaves or the task is cancelled.
  ///
  /// ```swift
  /// try await node.runAsOwner(of: "cleanup", restartAfter: .seconds(1)) { term in
  ///   while true {
  ///     print("cleaning up in term \(term)")
  ///     try await Task.sleep(for: .seconds(3_600))
  ///   }
  /// }
  /// ```
  ///
  /// The job starts whenever this member becomes the owner. It is cancelled when another member may be, and that member waits for
  /// it to return. A job that returns by itself keeps the key here, and runs again in the next term. A job that throws gives the
  /// notice `jobFailed`, and starts again. One that ignores its cancellation is left behind a second after `handoverTimeout`.
  ///
  /// - Parameters:
  ///   - key: Up to 195 bytes of UTF-8. The members offer the role `jobs/KEY`.
  ///   - restartAfter: The pause after a failure. It doubles with each further one, up to a minute. A job that has run for a
  ///     minute begins with this pause again.
  ///   - rules: The least number of members, and the timeout of a handover.
  ///   - job: Receives a term for fencing.
  /// - Throws: `ConfigurationError` when this node runs the key already; the errors of ``GossipRole/offer()``.
  public nonisolated func runAsOwner(
    of key: String, restartAfter: Duration, rules: RoleRules = RoleRules(),
    _ job: @escaping @Sendable (OwnerTerm) async throws -> Void
  ) async throws {
    try await OwnedJob(key, of: self, rules, restartAfter: restartAfter).run(job)
  }

  /// Runs a job with stored state, as ``runAsOwner(of:restartAfter:rules:_:)`` runs one with a term.
  ///
  /// ```swift
  /// try await node.runAsOwner(of: "import", storing: 0, in: MemoryStateStore()) { position in
  ///   while true {
  ///     print("importing from", position.value)
  ///     try await position.update { $0 += 100 }
  ///   }
  /// }
  /// ```
  ///
  /// Each start claims the key and loads its value. A failed save cancels the job, and counts as its failure.
  ///
  /// - Parameters:
  ///   - key: Up to 195 bytes of UTF-8.
  ///   - initial: The value before the first save.
  ///   - store: The same on all members.
  ///   - restartAfter: The first pause after a failure.
  ///   - rules: The least number of members, and the timeouts.
  ///   - job: Receives the state.
  /// - Throws: `ConfigurationError` also when the other members use another store.
  public nonisolated func runAsOwner<Value: Codable & Sendable>(
    of key: String, storing initial: Value, in store: any StateStore, restartAfter: Duration = .seconds(1),
    rules: RoleRules = RoleRules(), _ job: @escaping @Sendable (StoredState<Value>) async throws -> Void
  ) async throws {
    try await OwnedJob(key, of: self, rules, restartAfter: restartAfter).run(storing: initial, in: store, job)
  }

  /// Runs a job as ``runAsOwner(of:restartAfter:rules:_:)`` does, until it throws. Another member then takes over.
  ///
  /// An error that all members meet, such as a second without the database, ends the job on all of them. This member waits without
  /// a limit for a job that it has cancelled.
  ///
  /// - Throws: The job's error, unless it was cancelled. `ConfigurationError` when this node runs the key already; the errors of
  ///   ``GossipRole/offer()``.
  public nonisolated func runAsOwner(
    of key: String, rules: RoleRules = RoleRules(),
    _ job: @escaping @Sendable (OwnerTerm) async throws -> Void
  ) async throws {
    try await OwnedJob(key, of: self, rules, restartAfter: nil).run(job)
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
      await finishClaims()
    }.value
  }
}
