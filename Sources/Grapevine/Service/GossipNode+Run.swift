// A node as a service: one call that joins, serves and leaves.

import GrapevineCore

extension GossipNode {
  /// Joins through ``Configuration/contacts``, runs until the task is cancelled, and then leaves gracefully.
  ///
  /// A node that has already joined stays in its cluster. This method also returns if another task calls
  /// `leave`. With swift-service-lifecycle, use ``run(until:)``, because a graceful shutdown cancels no task.
  ///
  /// - Throws: The same errors as `join`, or `JoinError.nameTaken` if the node later loses its name to
  ///   another member. The node has left by the time the error is thrown.
  public nonisolated func run() async throws {
    do {
      try await serve()
    } catch  where !(error is CancellationError) && error as? JoinError != .hasLeft {
      client.log?.add(LogEntry(.error, "\(error)", ["event": "failure"]))
      await leave()
      throw error
    } catch {}
    await leave()
  }

  /// Runs the node like ``run()``, until the task is cancelled or `shutdown` returns or throws.
  ///
  /// With swift-service-lifecycle, `ClosureService { try await node.run(until: gracefulShutdown) }` shuts the
  /// node down gracefully on SIGTERM.
  ///
  /// - Parameter shutdown: A closure that returns when the node should leave. It must also finish when its
  ///   task is cancelled.
  public nonisolated func run(until shutdown: @escaping @Sendable () async throws -> Void) async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask { try await self.run() }
      group.addTask { try? await shutdown() }
      try await group.next()
      group.cancelAll()
      try await group.waitForAll()
    }
  }

  /// Joins if necessary, and returns when the task is cancelled or the node has left.
  private func serve() async throws {
    try Task.checkCancellation()
    do { try await join() } catch JoinError.alreadyJoined {}
    let events = events()
    try checkMembership()
    for await _ in events { try checkMembership() }
  }

  /// Throws when the node is disconnected without having been told to leave.
  private func checkMembership() throws(JoinError) {
    guard lifecycle == .disconnected, !client.hasLeft else { return }
    throw client.nameHolder.map(nameTaken) ?? JoinError(unanswered: contacts, refusals: client.refusals)
  }
}
