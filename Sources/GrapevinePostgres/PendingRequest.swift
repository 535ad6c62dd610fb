// A request from its submission to its answer.

import Grapevine
import Synchronization

/// A request, and the task that waits for it.
final class PendingRequest: Sendable {
  typealias Answer = (rows: [StateRow], serverTime: Duration)
  typealias Caller = CheckedContinuation<Answer, any Error>

  private struct State {
    var caller: Caller?
    /// For how long the caller has waited; nil until the request is over.
    var lifetime: Duration?
    var isInDoubt: Bool = false
    var notBefore: ContinuousClock.Instant?
  }

  let request: RowRequest
  let key: StateKey
  /// Rises with each request of a store. A row refuses a save with a lower number than its last save, so a late copy changes nothing.
  let number: Int64
  private let submittedAt: ContinuousClock.Instant = .now
  private let state: Mutex<State> = Mutex(State())

  init(_ request: RowRequest, at key: StateKey, number: Int64) {
    (self.request, self.key, self.number) = (request, key, number)
  }

  /// Whether the caller has its answer, or was cancelled.
  var isOver: Bool { state.withLock { $0.lifetime != nil } }

  func hasEnded(within time: Duration) -> Bool { state.withLock { $0.lifetime.map { $0 <= time } ?? false } }

  var byteCount: Int { if case .save(let row, _) = request { row.value?.count ?? 0 } else { 0 } }

  func isDue(at now: ContinuousClock.Instant) -> Bool { state.withLock { $0.notBefore ?? now <= now } }

  func postpone(by time: Duration) { state.withLock { $0.notBefore = .now + time } }

  /// Records an attempt whose outcome is unknown.
  func didLoseAnswer() { state.withLock { $0.isInDoubt = true } }

  func attach(_ caller: Caller) {
    state.withLock { $0.caller = caller }
    if isOver { fail(CancellationError()) }
  }

  func answer(_ rows: [StateRow], serverTime: Duration) {
    if case .save = request, rows.isEmpty, state.withLock({ $0.isInDoubt }) {
      return fail(
        PostgresStateStore.Failure(
          "a connection was lost during the save, and the key has been claimed since"))
    }
    takeCaller()?.resume(returning: (rows, serverTime))
  }

  func reject(_ fault: PostgresFault) {
    fail(
      PostgresStateStore.Failure(
        fault.text, isRejection: fault.concernsRows && !state.withLock { $0.isInDoubt }))
  }

  func fail(_ error: any Error) { takeCaller()?.resume(throwing: error) }

  private func takeCaller() -> Caller? {
    state.withLock { state in
      state.lifetime = state.lifetime ?? submittedAt.duration(to: .now)
      return state.caller.take()
    }
  }
}
