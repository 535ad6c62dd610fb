// A node as a service: one call that joins, serves and leaves.

import GrapevineCore

extension GossipNode {
  /// Joins through ``Configuration/contacts``, serves until the task is cancelled, and leaves the cluster.
  ///
  /// It has the shape of `Service` of swift-service-lifecycle. A node that has joined already keeps its cluster. The call
  /// also returns when another task calls `leave`.
  ///
  /// - Throws: The errors of `join`; `JoinError.nameTaken` when the node loses its name later. The node has left then.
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

  /// Runs as ``run()`` does, until the task is cancelled or `shutdown` returns or throws.
  ///
  /// With swift-service-lifecycle, `ClosureService { try await node.run(until: gracefulShutdown) }` leaves in order at
  /// SIGTERM.
  ///
  /// - Parameter shutdown: Waits until the node is to leave. It must end when its task is cancelled.
  public nonisolated func run(until shutdown: @escaping @Sendable () async throws -> Void) async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask { try await self.run() }
      group.addTask { try? await shutdown() }
      try await group.next()
      group.cancelAll()
      try await group.waitForAll()
    }
  }

  /// Leaves the cluster: ``leave()`` under the name that other server libraries use.
  public func shutdown() async { await leave() }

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
