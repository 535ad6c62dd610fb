// Blocking work, for callers on threads that must not block.

import GrapevineTransport

/// Runs a closure on a thread of its own, which ends with it; on the caller's where the system provides none.
func blocking<Result: Sendable>(_ name: String, _ body: @escaping @Sendable () -> Result) async -> Result {
  await withCheckedContinuation { continuation in
    // The stack has room for modules of the name service, and for the longest answer of a name server.
    let error = startThread(name: name, stackBytes: 1 << 20) { continuation.resume(returning: body()) }
    if error != 0 { continuation.resume(returning: body()) }
  }
}

/// The same for at most a time; nil when it was not enough. Then the work continues unobserved.
func blocking<Result: Sendable>(
  _ name: String, atMost limit: Duration, _ body: @escaping @Sendable () -> Result
) async -> Result? {
  let (results, ends) = AsyncStream.makeStream(of: Result?.self)
  Task { ends.yield(await blocking(name, body)) }
  Task {
    try? await Task.sleep(for: limit)
    ends.yield(nil)
  }
  for await result in results { return result }
  return nil
}
