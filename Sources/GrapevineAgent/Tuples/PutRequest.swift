// The control socket's request that writes tuples.
//
// Writes that a client has sent together take one turn on the node's thread, and so share datagrams and a commit.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore

extension ControlRequest {
  private typealias Put = (write: TupleWrite, value: [UInt8])

  /// The most writes of one turn. Chosen here: their answers stay far below `ControlServer.outputLimit`.
  private static let putsAtOnce: Int = 256

  static func tuplePut(_ node: GossipNode, _ held: HeldTuples, valueLimit: Int) -> ControlRequest {
    @Sendable func read(_ words: [[UInt8]]) throws -> TupleWrite {
      let write = try TupleWrite(put: words)
      guard write.length <= valueLimit else { throw TupleReport.failure(.valueTooLong(limit: valueLimit)) }
      return write
    }
    return .ofBytes("tuple-put", usage: TupleWrite.usage, valueLength: { try read($0).length }) {
      call, answer in
      let first: TupleWrite = try read(call.words)
      if first.needsWholeMap { try await awaitWholeMap(node, for: "check a condition") }
      let more: [Put] = await answer.server.takeFollowing(
        "tuple-put", of: answer.client, limit: putsAtOnce - 1
      ) {
        // No answer waits for the readiness, or the disk, that only a later write needs.
        guard let next = try? read($0), next.acknowledgement == first.acknowledgement,
          first.needsWholeMap || !next.needsWholeMap
        else { return nil }
        return (next, next.length)
      }
      for result in await publish([(first, call.value)] + more, held, for: call.holder, at: node) {
        try await reporting(answer, node) {
          let outcome: HeldTuples.Outcome = try result.get()
          try await end(answer) { $0.fields(of: outcome) }
        }
      }
    }
  }

  private static func publish(
    _ puts: [Put], _ held: HeldTuples, for holder: Int?, at node: isolated GossipNode
  )
    async -> [Result<HeldTuples.Outcome, any Error>]
  {
    var (results, hasWritten): ([Result<HeldTuples.Outcome, any Error>], Bool) = ([], false)
    for (write, value) in puts where !Task.isCancelled {
      do {
        results.append(.success(try await held.publish(write, value, for: holder, at: node)))
        hasWritten = true
      } catch {
        results.append(.failure(error))
      }
    }
    guard hasWritten, puts[0].write.acknowledgement == .stored else { return results }
    do { try await node.commitTuples() } catch { return results.map { $0.flatMap { _ in .failure(error) } } }
    return results
  }
}

extension TupleWrite {
  fileprivate var needsWholeMap: Bool { condition != nil || resumes }
}
