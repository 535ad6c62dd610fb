// One instance of a key, from its first call to its end.

import Distributed
import Grapevine

/// The record of an instance. Only its host uses it, under its lock. It outlives its place there when it ignores a cancellation.
final class Entity: @unchecked Sendable {
  enum Phase {
    /// Callers wait at the gate, since a wait for the task could not be cancelled.
    case starting(Task<Void, Never>, ChainScope, gate: BackPressure)
    case running(EntityInstance)
    /// Its start has failed, with an error for its callers unless it was cancelled.
    case failed((any Error)?)
    /// No call is left.
    case ending(Task<Void, Never>)

    /// Cancels its task. That runs handlers of the program, so call it outside of the lock.
    func cancel() {
      switch self {
      case .starting(let start, _, let gate):
        start.cancel()
        gate.finish()
      case .running(let instance): instance.cancelWork()
      case .ending(let end): end.cancel()
      case .failed: break
      }
    }
  }

  let key: String
  var phase: Phase = .failed(nil)
  /// The calls that run on it or wait for its start; the start counts as one.
  var calls: Int = 1
  /// The sweeps since its last call.
  var idleSweeps: UInt8 = 0
  /// Whether it takes no more calls.
  var isStopping: Bool = false

  init(_ key: String) { self.key = key }
}
