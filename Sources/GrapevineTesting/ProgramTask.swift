// The task in which a test cluster runs the user's program for one node.

import Grapevine
import Synchronization

/// Runs a program, and remembers whether it has returned or thrown.
final class ProgramTask: Sendable {
  private struct State {
    var task: Task<Void, Never>?
    var hasEnded: Bool = false
    var isCrashing: Bool = false
    var error: (any Error)?
  }

  private let state: Mutex<State> = Mutex(State())

  init(_ program: @escaping TestCluster.Program, on node: GossipNode) {
    let task: Task<Void, Never> = Task {
      do { try await program(node) } catch { state.withLock { if !$0.isCrashing { $0.error = error } } }
      state.withLock { $0.hasEnded = true }
    }
    state.withLock { $0.task = task }
  }

  /// Returns the program's error, once.
  func takeError() -> (any Error)? { state.withLock { $0.error.take() } }

  /// Ignores the errors that the program throws from now on, because a crash of its node causes them.
  func expectCrash() { state.withLock { $0.isCrashing = true } }

  /// Cancels the program, and returns whether it ended within the timeout.
  func stop(timeout: Duration) async -> Bool {
    state.withLock { $0.task }?.cancel()
    // In a task of its own, because the test's task may be cancelled.
    return await Task { await poll(for: timeout) { state.withLock { $0.hasEnded } } }.value
  }
}
