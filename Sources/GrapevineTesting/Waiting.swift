// Bounded waits for what other members, threads and tasks do.

/// The error of a wait that timed out. Its description says what the test waited for, and where.
public struct WaitTimeout: Error, CustomStringConvertible {
  /// What did not happen, the timeout, and the source location of the wait.
  public let description: String
}

/// Waits until a condition is true, and checks it every few milliseconds.
///
/// ```swift
/// import GrapevineTesting
///
/// try await waitUntil("the flag has arrived") { await node.tuples.text("flags/new") != nil }
/// ```
///
/// - Parameters:
///   - what: The condition in words, for the error message.
///   - timeout: How long to wait. A test that passes does not wait this long, so be generous.
///   - fileID: The file for the error message.
///   - line: The line for the error message.
///   - condition: Returns whether the wait is over. The timeout does not interrupt a call of the closure.
/// - Throws: ``WaitTimeout``, the error of `condition`, or `CancellationError`.
public nonisolated(nonsending) func waitUntil(
  _ what: String, timeout: Duration = .seconds(10), fileID: String = #fileID, line: Int = #line,
  _ condition: nonisolated(nonsending) () async throws -> Bool
) async throws {
  if try await poll(for: timeout, condition) { return }
  try Task.checkCancellation()
  throw WaitTimeout(description: "\(fileID):\(line): timed out after \(timeout) waiting until \(what)")
}

/// Waits until a closure returns the expected value. If it times out, the error shows the last value.
///
/// ```swift
/// import GrapevineTesting
///
/// try await waitFor(.failed) { await node.members.member(named: "web-2")?.status }
/// ```
///
/// - Parameters:
///   - expected: The value to wait for.
///   - timeout: How long to wait.
///   - fileID: The file for the error message.
///   - line: The line for the error message.
///   - value: Returns the current value. The timeout does not interrupt a call of the closure.
/// - Throws: ``WaitTimeout``, the error of `value`, or `CancellationError`.
public nonisolated(nonsending) func waitFor<Value: Equatable>(
  _ expected: Value, timeout: Duration = .seconds(10), fileID: String = #fileID, line: Int = #line,
  _ value: nonisolated(nonsending) () async throws -> Value
) async throws {
  var last: Value = expected
  let isReached: Bool = try await poll(for: timeout) {
    last = try await value()
    return last == expected
  }
  if isReached { return }
  try Task.checkCancellation()
  let values: String = "waiting for \(text(of: expected)); the last value was \(text(of: last))"
  throw WaitTimeout(description: "\(fileID):\(line): timed out after \(timeout) \(values)")
}

/// Describes a value without the word `Optional`.
private func text(of value: Any) -> String {
  let mirror = Mirror(reflecting: value)
  guard mirror.displayStyle == .optional else { return value is String ? "\"\(value)\"" : "\(value)" }
  return mirror.children.first.map { text(of: $0.value) } ?? "nil"
}

/// Checks a condition until it is true. Returns false on timeout, or if the task is cancelled.
package nonisolated(nonsending) func poll(
  for timeout: Duration, _ condition: nonisolated(nonsending) () async throws -> Bool
) async rethrows -> Bool {
  let start: ContinuousClock.Instant = .now
  var pause: Duration = .milliseconds(1)
  while start.duration(to: .now) < timeout, !Task.isCancelled {
    if try await condition() { return true }
    try? await Task.sleep(for: pause)
    pause = min(pause * 2, .milliseconds(10))
  }
  return try await condition()
}
