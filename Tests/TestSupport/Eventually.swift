// Waiting for another thread, process or socket, with a bound.

import Foundation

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

/// Asks again every ten milliseconds until the condition holds; false after a minute. Others get the thread meanwhile.
public func eventually(_ condition: () async throws -> Bool) async rethrows -> Bool {
  let end = ContinuousClock.now + patience
  while ContinuousClock.now < end {
    if try await condition() { return true }
    try? await Task.sleep(for: .milliseconds(10))
  }
  return try await condition()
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
