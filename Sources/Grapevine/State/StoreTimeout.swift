// Bounds the wait for a store.

import GrapevineCore

/// A store has not answered within `RoleRules.storeTimeout`.
struct StoreTimeout: Error, CustomStringConvertible {
  let limit: Duration
  var cause: String?

  var description: String {
    "the store has not answered within \(limit): " + (cause ?? "check it, or raise storeTimeout")
  }
}

/// Runs a call of a store, and cancels it after a time or with the present task.
///
/// It does not wait for the cancelled call, which may hang on a dead connection. Claims make that safe: a late save is refused
/// after the next claim, and a late claim only makes the next save fail.
func withStoreTimeout<Value: Sendable>(
  _ limit: Duration, _ call: @escaping @Sendable () async throws -> Value
)
  async throws -> Value
{
  let (results, ends) = AsyncStream.makeStream(of: Result<Value, any Error>.self)
  let work: Task<Void, Never> = Task {
    do { ends.yield(.success(try await call())) } catch { ends.yield(.failure(error)) }
  }
  let timer: Task<Void, Never> = Task {
    if await Task.pause(for: limit) { ends.yield(.failure(StoreTimeout(limit: limit))) }
  }
  defer { for task in [work, timer] { task.cancel() } }
  for await result in results { return try result.get() }
  throw CancellationError()
}

extension Task<Never, Never> {
  /// Sleeps, and returns false when the task is cancelled. Any duration is allowed: `sleep` traps when its deadline overflows.
  @discardableResult
  package static func pause(for time: Duration) async -> Bool {
    (try? await sleep(for: min(time, .seconds(Int32.max)))) != nil
  }
}
