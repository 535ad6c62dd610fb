// The way of every command to the node's thread: the public function passes a closure, which calls the driver or the
// core there.

extension GossipNode {
  /// Whether the caller is on the node's thread and may call the client as the actor does.
  nonisolated var isOnLoop: Bool { loop.isCurrent && !client.isStepping }

  /// Runs a command on the node's thread; without suspending when the caller is there already.
  nonisolated(nonsending) func withClient<Done: Sendable, Failure: Error>(
    _ command: @Sendable (NodeClient) throws(Failure) -> Done
  ) async throws(Failure) -> Done {
    if isOnLoop { return try command(client) }
    return try await runIsolated(command)
  }

  /// Runs a command as a job of the node's actor, even if the caller is on the node's thread already.
  func runIsolated<Done: Sendable, Failure: Error>(
    _ command: @Sendable (NodeClient) throws(Failure) -> Done
  ) throws(Failure) -> Done {
    try command(client)
  }

  /// Runs a command on the node's thread, and retries it until there is room for it.
  nonisolated(nonsending) func retry<Done: Sendable>(
    _ command: @Sendable (NodeClient) throws -> Attempt<Done>
  ) async throws -> Done {
    while true {
      switch try await withClient({ try $0.inTurn(command) }) {
      case .done(let result): return result
      case .mustWait(let epoch): try await waitForRoom(epoch)
      }
    }
  }

  /// Waits until an epoch of `BackPressure` is over.
  nonisolated(nonsending) func waitForRoom(_ epoch: UInt64) async throws {
    await client.room.wait(epoch)
    try Task.checkCancellation()
  }
}
