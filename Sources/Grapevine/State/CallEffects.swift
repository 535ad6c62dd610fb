// Whether a call that has failed may be repeated as a whole.

import Synchronization

/// Counts the updates and the remote calls of one call, except for those that have certainly had no effect.
package final class CallEffects: Sendable {
  /// The effects of the call that the present task runs.
  @TaskLocal package static var current: CallEffects?

  private let count: Atomic<Int> = Atomic(0)

  package init() {}

  package func begin() { count.add(1, ordering: .relaxed) }

  /// Records that an update has not counted, or that a call has not run.
  package func retract() { count.subtract(1, ordering: .relaxed) }

  /// Returns the error for the caller of the present call. Effects that were not counted may exist.
  package static func widen(_ error: StateError) -> StateError {
    guard !error.mayHaveCounted, current?.count.load(ordering: .relaxed) != 0 else { return error }
    return StateError(
      mayHaveCounted: true,
      cause: "a step of the call has failed, and other steps may have been committed: \(error.cause)")
  }
}
