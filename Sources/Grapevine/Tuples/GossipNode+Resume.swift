// Writes the held tuples of an agent's clients again after they reconnect.

import GrapevineCore
import GrapevineTransport

extension GossipNode {
  /// Writes an ephemeral tuple as the successor of `last`, so that it loses to any removal after that version.
  ///
  /// - Parameter didWrite: Called on the node's thread as soon as the write is applied.
  package func resumeTuple(
    _ key: TupleKey, _ value: [UInt8], after last: TupleVersion, if condition: TupleCondition?,
    didWrite: @Sendable () -> Void
  ) async throws -> TupleVersion {
    try await retry { client in
      try client.writeTuple(.taken) { driver throws(TupleError) in
        let version: TupleVersion = try driver.resume(value, at: key, after: last, if: condition)
        didWrite()
        return version
      }
    }.result
  }
}

extension NodeDriver {
  /// Resumes a tuple. When the outbox is full, it is sent first.
  fileprivate func resume(
    _ value: [UInt8], at key: TupleKey, after last: TupleVersion, if condition: TupleCondition?
  ) throws(TupleError) -> TupleVersion {
    let now: Instant = MonotonicClock.now()
    func write() throws(TupleError) -> TupleVersion {
      try key.bytes.withUnsafeBufferPointer { key throws(TupleError) -> TupleVersion in
        try value.withUnsafeBufferPointer { value throws(TupleError) -> TupleVersion in
          try node.resume(
            UnsafeRawBufferPointer(value), at: UnsafeRawBufferPointer(key), after: last, if: condition,
            now: now,
            into: &effects)
        }
      }
    }
    do throws(TupleError) {
      return try write()
    } catch .wouldBlock where send(now: now) {
      return try write()
    }
  }
}
