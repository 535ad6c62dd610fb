// Writes the held tuples of an agent's clients again after they reconnect.

import GrapevineCore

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
        let version: TupleVersion = try driver.write(at: key) { key, now throws(TupleError) in
          try value.withRawBytes { value throws(TupleError) in
            try driver.node.resume(
              value, at: key, after: last, if: condition, now: now, into: &driver.effects)
          }
        }
        didWrite()
        return version
      }
    }.result
  }
}
