// The task in which a test cluster runs the user's program for one node.

import Grapevine
import Synchronization

/// Runs a program, and remembers whether it has returned or thrown.
final class ProgramTask: Sendable {
  /// Why the cluster ends a program.
  enum Ending {
    /// The test crashes the node. A killed process reports no error.
    case crash
    /// The test is over. The program may have failed just before, so its own errors still count.
    case cleanup
  }

  private struct State {
    var task: Task<Void, Never>?
    var hasEnded: Bool = false
    var ending: Ending?
    var error: (any Error)?
  }

  @TaskLocal private static var current: ObjectIdentifier?
  private let state: Mutex<State> = Mutex(State())

  init(_ program: @escaping TestCluster.Program, on node: GossipNode) {
    let task: Task<Void, Never> = Task {
      do {
        try await Self.$current.withValue(ObjectIdentifier(self)) { try await program(node) }
      } catch {
        state.withLock { if !Self.isExpected(error, after: $0.ending) { $0.error = error } }
      }
      state.withLock { $0.hasEnded = true }
    }
    state.withLock { $0.task = task }
  }

  private static func isExpected(_ error: any Error, after ending: Ending?) -> Bool {
    guard ending == .cleanup else { return ending == .crash }
    // By name, because this library does not depend on GrapevineActors.
    let module: Substring = String(reflecting: type(of: error)).prefix { $0 != "." }
    return error is CancellationError || ["Grapevine", "GrapevineCore", "GrapevineActors"].contains(module)
  }

  /// Whether the caller is this program, or one of its tasks.
  var isCurrent: Bool { Self.current == ObjectIdentifier(self) }

  /// Returns the program's error, once.
  func takeError() -> (any Error)? { state.withLock { $0.error.take() } }

  /// Ignores the errors that an ending causes from now on. The first ending counts.
  func expect(_ ending: Ending) { state.withLock { $0.ending = $0.ending ?? ending } }

  func cancel() { state.withLock { $0.task }?.cancel() }

  /// Returns whether the program ended within the timeout.
  func waitForEnd(timeout: Duration) async -> Bool {
    // In a task of its own, because the test's task may be cancelled.
    await Task { await poll(for: timeout) { state.withLock { $0.hasEnded } } }.value
  }
}
