// Waiting for another thread, process or socket, with a bound.

import Foundation
import GrapevineTesting

/// How long a test waits for something that takes moments on an idle machine.
private let patience: Duration = .seconds(60)

/// Asks again every millisecond until the condition holds; false after a minute. For tests without `async`.
public func blockUntil(_ condition: () throws -> Bool) rethrows -> Bool {
  let end = ContinuousClock.now + patience
  while ContinuousClock.now < end {
    if try condition() { return true }
    usleep(1_000)
  }
  return try condition()
}

/// Waits as `waitUntil` does, but returns false after a minute instead of throwing, for use in `#expect`.
public func eventually(_ condition: () async throws -> Bool) async rethrows -> Bool {
  try await poll(for: patience, condition)
}

/// Runs `body`, and cancels it after a minute. A loop over messages then ends, so a lost message fails the test instead of hanging it.
public func withTimeout<Result: Sendable>(_ body: @escaping @Sendable () async throws -> Result) async throws
  -> Result
{
  let work = Task { try await body() }
  let timer = Task {
    try await Task.sleep(for: patience)
    work.cancel()
  }
  defer { timer.cancel() }
  return try await work.value
}
