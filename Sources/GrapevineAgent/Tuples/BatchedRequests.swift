// The control socket's requests that read, write or remove one tuple.
//
// Pipelined requests of the same kind form a batch. A batch takes one turn on the node's thread, so its writes share
// datagrams and a commit. Each request still receives its own answer, in order.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore

extension ControlRequest {
  private typealias Write = (write: TupleWrite, value: [UInt8])

  /// The most requests in a batch. The answers to so many writes stay far below `ControlServer.outputLimit`.
  private static let batchLimit: Int = 256
  /// A batch of reads pauses after values of this size, until the client has room for more.
  private static let readBytes: Int = 64 << 10

  static func tupleGet(_ node: GossipNode) -> ControlRequest {
    let usage = "tuple-get KEY"
    return .ofBytes("tuple-get", usage: usage) { call, answer in
      guard call.words.count == 1 else {
        throw ControlFailure("found \(call.words.count) arguments; usage: \(usage)")
      }
      let more: [(TupleKey, [UInt8])] = await answer.server.takeFollowing(
        "tuple-get", of: answer.client, limit: batchLimit - 1
      ) { $0.count == 1 ? (TupleKey($0[0]), 0) : nil }
      var keys: ArraySlice<TupleKey> = [TupleKey(call.words[0])] + more.map(\.0)
      while !keys.isEmpty {
        var answered: Int = 1
        try await reporting(answer) {
          let (tuples, state): ([Tuple?], ReadState) = try await readFirst(of: keys, at: node)
          answered = tuples.count
          try await answer.send { writer in
            for tuple in tuples {
              if let tuple { writer.object { TupleReport.fields(of: tuple, &$0) } }
              end(&writer) {
                $0.field("found", tuple != nil)
                $0.fields(of: state)
              }
            }
          }
        }
        keys = keys.dropFirst(answered)
        if !keys.isEmpty { try await answer.room() }
      }
    }
  }

  /// Reads the first keys, until their values reach `readBytes`.
  private static func readFirst(of keys: ArraySlice<TupleKey>, at node: isolated GossipNode) async throws
    -> ([Tuple?], ReadState)
  {
    let state: ReadState = try node.tupleReadState()
    var (tuples, bytes): ([Tuple?], Int) = ([], 0)
    for key in keys where bytes < readBytes {
      let tuple: Tuple? = await node.tuples.tuple(key)
      tuples.append(tuple)
      bytes += tuple?.value.count ?? 0
    }
    return (tuples, state)
  }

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
      let more: [Write] = await following(first, named: "tuple-put", answer) { try? read($0) }
      let results: [Result<HeldTuples.Outcome, any Error>] = await apply(
        [(first, call.value)] + more, at: node
      ) {
        node, write, value in try await held.publish(write, value, for: call.holder, at: node)
      }
      try await report(results, to: answer, node) { $0.fields(of: $1) }
    }
  }

  static func tupleRemove(_ node: GossipNode, _ held: HeldTuples) -> ControlRequest {
    .ofBytes("tuple-remove", usage: TupleWrite.removeUsage) { call, answer in
      let first: TupleWrite = try TupleWrite(remove: call.words)
      var batch: [Write] = [(first, [])]
      if await node.isReady {
        batch += await following(first, named: "tuple-remove", answer) { try? TupleWrite(remove: $0) }
      } else {
        // Whether a removal must wait for readiness depends on its key, so each one takes its own turn.
        if await node.tuples.tuple(first.key) == nil { try await awaitWholeMap(node, for: "find the tuple") }
        if first.needsWholeMap { try await awaitWholeMap(node, for: "check a condition") }
      }
      let results: [Result<HeldTuples.Outcome, any Error>] = await apply(batch, at: node) { node, write, _ in
        try await held.remove(write, at: node)
      }
      try await report(results, to: answer, node) { object, outcome in
        object.field("found", outcome.version != nil)
        object.fields(of: outcome)
      }
    }
  }

  /// Takes the pipelined requests that can join the batch of `first`.
  private nonisolated(nonsending) static func following(
    _ first: TupleWrite, named name: String, _ answer: ControlAnswer,
    read: @Sendable ([[UInt8]]) -> TupleWrite?
  ) async -> [Write] {
    await answer.server.takeFollowing(name, of: answer.client, limit: batchLimit - 1) {
      // No answer waits for the readiness, or the disk, that only a later write needs.
      guard let next = read($0), next.acknowledgement == first.acknowledgement,
        first.needsWholeMap || !next.needsWholeMap
      else { return nil }
      return (next, next.length)
    }
  }

  /// Applies a batch on the node's thread, and then waits for one commit if the batch asks for that.
  private static func apply(
    _ batch: [Write], at node: isolated GossipNode,
    _ step: @Sendable (isolated GossipNode, TupleWrite, [UInt8]) async throws -> HeldTuples.Outcome
  ) async -> [Result<HeldTuples.Outcome, any Error>] {
    var (results, written): ([Result<HeldTuples.Outcome, any Error>], [Int]) = ([], [])
    // This task prefers the control socket's executor, so each `await` would otherwise enqueue it again.
    await withTaskExecutorPreference(node.executor) {
      for (write, value) in batch where !Task.isCancelled {
        do {
          let outcome: HeldTuples.Outcome = try await step(node, write, value)
          if outcome.version != nil { written.append(results.count) }
          results.append(.success(outcome))
        } catch {
          results.append(.failure(error))
        }
      }
    }
    guard !written.isEmpty, batch[0].write.acknowledgement == .stored else { return results }
    do { try await node.commitTuples() } catch { for index in written { results[index] = .failure(error) } }
    return results
  }

  /// Sends one answer for each write of a batch.
  private nonisolated(nonsending) static func report(
    _ results: [Result<HeldTuples.Outcome, any Error>], to answer: ControlAnswer, _ node: GossipNode,
    fields: (inout JSONWriter, HeldTuples.Outcome) -> Void
  ) async throws {
    var rest: ArraySlice<Result<HeldTuples.Outcome, any Error>> = results[...]
    while !rest.isEmpty {
      try await answer.post { writer in
        while case .success(let outcome)? = rest.first {
          end(&writer) { fields(&$0, outcome) }
          rest.removeFirst()
        }
      }
      if let failure = rest.popFirst() { try await reporting(answer) { _ = try failure.get() } }
    }
  }
}

extension TupleWrite {
  fileprivate var needsWholeMap: Bool { condition != nil || resumes }
}
