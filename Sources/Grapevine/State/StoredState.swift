// The state of one instance of an entity or a job.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// A value that a store keeps for the key of an entity or a job. The library loads it when an instance starts.
///
/// Updates need no lock, also when calls overlap: they apply one after the other, and one save runs at a time. When a save fails
/// or another instance has claimed the key, this instance stops.
public final class StoredState<Value: Codable & Sendable>: Sendable {
  /// It has only values that are safe to send, so the closure of an update cannot tie it to its caller.
  private struct State: ~Copyable, WaitedFor, @unchecked Sendable {
    var queue: SaveQueue<Value>
    /// The tasks that wait for a save, marked with the number of their update.
    var waiters: Waiters<Void> = Waiters()
    var isClosed: Bool = false
  }

  private let state: Mutex<State>
  /// Under a lock of its own, so that the closure of an update may read it.
  private let saved: Mutex<Value>
  private let save: @Sendable (Value) async -> StateError?
  private let didFail: @Sendable (StateError) -> Void

  /// Claims a key, and loads its value.
  ///
  /// - Parameter didFail: Called once, when a save has failed, and before its callers learn of that.
  package init(
    claiming name: String, of role: GossipRole, in store: any StateStore, initial: Value,
    didFail: @escaping @Sendable (StateError) -> Void
  ) async throws {
    let (key, limit): (StateKey, Duration) = (StateKey(role: role.name, name: name), role.rules.storeTimeout)
    let (claim, loaded): (Int64, Value?) = try await StateCoding.$context.withValue(role.coding) {
      do {
        return try await withStoreTimeout(limit) { try await store.claim(key, as: Value.self) }
      } catch  where error is CodingFailure || error is DecodingError {
        throw ConfigurationError(
          description:
            "the stored state of \(key.description.debugDescription) is no \(Value.self) (\(error)): make new fields optional"
        )
      }
    }
    state = Mutex(State(queue: SaveQueue(loaded ?? initial)))
    saved = Mutex(loaded ?? initial)
    self.didFail = didFail
    save = { value in
      do {
        let isAccepted: Bool = try await withStoreTimeout(limit) {
          try await store.save(value, at: key, claim: claim)
        }
        return isAccepted ? nil : .refused
      } catch {
        return StateError(mayHaveCounted: true, cause: "\(error)".excerpt)
      }
    }
  }

  /// The value that was saved last. While two instances overlap, the other one may have saved a newer one.
  public var value: Value { saved.withLock { $0 } }

  /// Changes the value, and returns once the store has accepted a save that contains the change.
  ///
  /// - Parameter change: Runs at once, on the value with all earlier updates. When it throws, its changes are dropped.
  /// - Throws: `StateError`, which says whether the update may have counted. The error of `change`, once a save has confirmed the
  ///   value that it has seen.
  @discardableResult
  public nonisolated(nonsending) func update<Output: Sendable, Failure: Error>(
    _ change: (inout Value) throws(Failure) -> Output
  ) async throws -> Output {
    guard !Task.isCancelled else { throw StateError(mayHaveCounted: false, cause: "the task is cancelled") }
    let (result, number, next): (Result<Output, Failure>, UInt64, Value?) = try state.withLock { state in
      guard !state.isClosed, state.queue.failure == nil else {
        throw StateError(mayHaveCounted: false, cause: state.queue.failure?.cause ?? "the instance has ended")
      }
      let result: Result<Output, Failure> = Result { () throws(Failure) in try state.queue.update(change) }
      return (result, state.queue.updated, state.queue.beginSave())
    }
    if let next { Task.detached { await self.saveAll(from: next) } }
    guard let error = await waitForSave(of: number) else { return try result.get() }
    if case .success = result { throw error }
    throw StateError(mayHaveCounted: false, cause: error.cause)
  }

  /// Refuses further updates, and waits until the earlier ones are saved or the task is cancelled.
  package func close() async {
    let last: UInt64 = state.withLock { state in
      state.isClosed = true
      return state.queue.updated
    }
    _ = await waitForSave(of: last)
  }

  /// Returns nil once an update is saved, and otherwise why that is not known.
  private nonisolated(nonsending) func waitForSave(of number: UInt64) async -> StateError? {
    await state.wait(cancelled: (), mark: number) { $0.queue.outcome(of: number) == nil ? nil : () }
    switch state.withLock({ $0.queue.outcome(of: number) }) {
    case .success: return nil
    case .failure(let error): return error
    case nil: return StateError(mayHaveCounted: true, cause: "the task is cancelled")
    }
  }

  /// Saves a value, and then the next ones for as long as updates wait.
  private func saveAll(from first: Value) async {
    var next: Value? = first
    while let value = next {
      let failure: StateError? = await save(value)
      if let failure { didFail(failure) } else { saved.withLock { $0 = value } }
      let waiting: [UnsafeContinuation<Void, Never>]
      (waiting, next) = state.withLock { state in
        state.queue.endSave(failure)
        return (
          state.waiters.takeAll(upTo: failure == nil ? state.queue.accepted : .max), state.queue.beginSave()
        )
      }
      waiting.resumeAll()
    }
  }
}

extension String {
  /// The beginning of an error's text, for a notice or another error. Chosen here.
  package var excerpt: String { String(prefix(1_024)) }
}
