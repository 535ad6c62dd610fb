// A job that runs on one member of a cluster.

import GrapevineCore

extension GossipNode {
  /// Runs a singleton job on one of the members that call this method with the same key.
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
  /// The job starts whenever this member becomes the key's owner. When ownership may have moved, the job is
  /// cancelled, and the new owner waits for it to return. If the job ignores the cancellation, the wait stops
  /// one second after `handoverTimeout`.
  ///
  /// If the job returns on its own, this member remains the owner, and runs the job again in its next term of
  /// ownership. If the job throws, the node reports the notice `jobFailed` and restarts the job.
  ///
  /// This method waits for the node to join, and returns when the node leaves or the task is cancelled. In a
  /// server, call it in its own task next to `run()`.
  ///
  /// - Parameters:
  ///   - key: The job's name, up to 195 bytes of UTF-8. The members offer the role `jobs/KEY`.
  ///   - restartAfter: The delay before a failed job restarts. It doubles with each further failure, up to a
  ///     minute, and resets once the job has run for a minute.
  ///   - rules: The quorum and the handover timeout.
  ///   - job: The job, which receives a fencing token.
  /// - Throws: `ConfigurationError` if this node already runs a job with this key, or an error from
  ///   ``GossipRole/offer()``.
  public nonisolated func runAsOwner(
    of key: String, restartAfter: Duration, rules: RoleRules = RoleRules(),
    _ job: @escaping @Sendable (OwnerTerm) async throws -> Void
  ) async throws {
    try await OwnedJob(key, of: self, rules, restartAfter: restartAfter).run(job)
  }

  /// Runs a singleton job like ``runAsOwner(of:restartAfter:rules:_:)``, but with stored state instead of a
  /// fencing token.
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
  /// Each time the job starts, the node claims the key in the store and loads its state. If a save fails, the
  /// job is cancelled and treated as failed.
  ///
  /// - Parameters:
  ///   - key: The job's name, up to 195 bytes of UTF-8.
  ///   - initial: The state to use if none has been saved yet.
  ///   - store: The store for the state. All members must use the same store.
  ///   - restartAfter: The initial delay before a failed job restarts.
  ///   - rules: The quorum and the timeouts.
  ///   - job: The job, which receives the state.
  /// - Throws: The same errors as a job without state, and `ConfigurationError` if the other members use a
  ///   different store.
  public nonisolated func runAsOwner<Value: Codable & Sendable>(
    of key: String, storing initial: Value, in store: any StateStore, restartAfter: Duration = .seconds(1),
    rules: RoleRules = RoleRules(), _ job: @escaping @Sendable (StoredState<Value>) async throws -> Void
  ) async throws {
    try await OwnedJob(key, of: self, rules, restartAfter: restartAfter).run(storing: initial, in: store, job)
  }

  /// Runs a singleton job like ``runAsOwner(of:restartAfter:rules:_:)``, but rethrows the job's error instead
  /// of restarting it. Another member then takes over.
  ///
  /// An error that affects every member, such as a one-second database outage, therefore stops the job on all
  /// members. When this member cancels the job, it waits for the job to return without a timeout.
  ///
  /// - Throws: The job's error, unless the job was cancelled; `ConfigurationError` if this node already runs
  ///   a job with this key; or an error from ``GossipRole/offer()``.
  public nonisolated func runAsOwner(
    of key: String, rules: RoleRules = RoleRules(),
    _ job: @escaping @Sendable (OwnerTerm) async throws -> Void
  ) async throws {
    try await OwnedJob(key, of: self, rules, restartAfter: nil).run(job)
  }

  /// Hands over the keys of all roles and finishes the running calls and requests, before the node leaves.
  func drain() async {
    let (roles, router): ([GossipRole], CallRouter?) = (client.roles.offered, client.directInbox.router)
    guard lifecycle == .connected, !client.hasLeft, router != nil || !roles.isEmpty else { return }
    // In a task of its own, which is not cancelled.
    await Task {
      await withDiscardingTaskGroup { group in
        for role in roles { group.addTask { await role.withdraw() } }
        await router?.drain()
      }
      await finishClaims()
    }.value
  }
}
