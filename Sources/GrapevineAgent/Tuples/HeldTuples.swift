// Ephemeral tuples that end with the connection that wrote them.
//
// The agent alone decides who holds a tuple. It reports an end to connected holders, and judges the claim of a holder that returns.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevineTransport
import Synchronization

/// The writes and removals of the control socket. Its state changes on the node's thread, in the order of the writes.
final class HeldTuples: Sendable {
  /// The version that was written, and whether the key had a holder before.
  typealias Outcome = (version: TupleVersion?, wasHeld: Bool)

  /// Chosen here: far more than arrive before the holders of an earlier run have returned, in 256 KiB.
  private static let removalLimit: Int = 16_384

  private let holders = Mutex(TupleHolders())
  /// Hashes of the first keys whose removal an absent holder may have missed. The map has no tombstone for an absent tuple, and the
  /// end of a fellow holder leaves one too.
  private let removals = Mutex<Set<Int>>([])

  /// The number of keys that are held.
  var count: Int { holders.withLock { $0.count } }

  /// Writes a tuple, without waiting for the disk.
  ///
  /// - Parameter client: The id of a connection that is kept open.
  func publish(
    _ write: TupleWrite, _ value: [UInt8], for client: Int?, at node: isolated GossipNode
  ) async throws -> Outcome {
    let (key, holder): (TupleKey, Int?) = (write.key, write.lifetime == .ephemeral ? client : nil)
    if holder != nil { observe(node) }
    let wasHeld: Bool = holder == nil && isHeld(node.presentTuple(key), at: node)
    let didWrite: @Sendable () -> Void = { [self] in
      holders.withLock { $0.didWrite(value, at: key, by: holder) }
      if holder != nil { removals.withLock { _ = $0.remove(key.hashValue) } }
    }
    while true {
      let condition: TupleCondition? = write.resumes ? try judge(write, value, at: node) : write.condition
      do {
        if let last = write.resumed {
          return (
            try await node.resumeTuple(key, value, after: last, if: condition, didWrite: didWrite), wasHeld
          )
        }
        let version: TupleVersion = try await node.tuples.publish(
          key, value, lifetime: write.lifetime, if: condition, acknowledged: .taken, didWrite: didWrite)
        return (version, wasHeld)
      } catch TupleError.conditionFailed where write.resumes {
        // The tuple has changed while the write waited for room.
      }
    }
  }

  /// Removes a tuple, also for a holder that is away, without waiting for the disk.
  func remove(_ write: TupleWrite, at node: isolated GossipNode) async throws -> Outcome {
    let present: Tuple? = node.presentTuple(write.key)
    let wasHeld: Bool = isHeld(present, at: node)
    if present?.isEphemeral ?? true,
      write.condition == nil || write.condition == present.map({ .ifVersion($0.version) })
    {
      removals.withLock { if $0.count < Self.removalLimit { $0.insert(write.key.hashValue) } }
    }
    let version: TupleVersion? = try await node.tuples.remove(
      write.key, if: write.condition, acknowledged: .taken)
    // A tuple is only hidden while its agent restarts, or is cut off.
    if version == nil, let hidden = node.storedTuple(at: write.key), !hidden.isTombstone,
      node.presentTuple(write.key) == nil
    {
      let time: UInt64 = max(WallClock.milliseconds(), hidden.tuple.version.clock.milliseconds + 1)
      let later = TupleVersion(clock: TupleClock(milliseconds: time), writer: node.identity)
      let tombstone = Tuple(
        key: write.key.bytes, value: [], version: later, expiresAt: nil, isEphemeral: false)
      if try await node.tuples.merge(StoredTuple(tombstone, isTombstone: true)) { return (later, true) }
    }
    return (version, wasHeld)
  }

  /// Sends a connection a line for each tuple that it holds no longer.
  func report(to answer: ControlAnswer) {
    let take: @Sendable () -> [UInt8] = { [self] in
      var writer = JSONWriter()
      for (key, reason) in holders.withLock({ $0.takeEnds(of: answer.client) }) {
        TupleReport.end(of: key, reason, &writer)
      }
      return writer.bytes
    }
    holders.withLock { $0.report(to: answer.client) { answer.server.interject(take, to: answer.client) } }
  }

  /// Removes the tuples of a connection that has ended, unless another connection holds them too.
  func release(_ holder: Int, at node: isolated GossipNode) async {
    for key in holders.withLock({ $0.keys(of: holder) }) {
      while holders.withLock({ $0.ids(of: key) == [holder] }), let present = node.presentTuple(key) {
        do {
          try await node.tuples.remove(key, if: .ifVersion(present.version), acknowledged: .taken)
        } catch TupleError.conditionFailed {
          // The tuple has changed while the removal waited for room.
        } catch {
          // A node that has left takes its ephemeral tuples with it.
          break
        }
      }
      holders.withLock { $0.drop(key, of: holder) }
    }
    holders.withLock { $0.close(holder) }
  }

  /// Ends the holds of tuples that change. Versions cannot tell, since the node renews ephemeral tuples after a long partition.
  private func observe(_ node: isolated GossipNode) {
    node.observeTuples { [self, run = node.identity] key, read in
      holders.withLock { holders in
        guard !holders.ids(of: key).isEmpty else { return }
        guard let present = read() else { return holders.end(key, .removed) }
        if !present.isEphemeral || present.version.writer != run { holders.end(key, .replaced) }
      }
    }
  }

  /// Whether a tuple ends with a connection here, or with another member.
  private func isHeld(_ tuple: Tuple?, at node: GossipNode) -> Bool {
    guard let tuple, tuple.isEphemeral else { return false }
    return tuple.version.writer != node.identity
      || holders.withLock { !$0.ids(of: TupleKey(tuple.key)).isEmpty }
  }

  /// Returns the condition under which a holder that returns gets its tuple back.
  private func judge(_ write: TupleWrite, _ value: [UInt8], at node: isolated GossipNode)
    throws(ControlFailure)
    -> TupleCondition
  {
    func isForeign(_ version: TupleVersion) -> Bool {
      write.resumed.map { version.writer != $0.writer && version.writer != node.identity } ?? false
    }
    if let present = node.presentTuple(write.key) {
      // A killed agent's tuple stays until its failure is detected.
      guard present.isEphemeral, present.value == value, !isForeign(present.version) else {
        throw HoldEnd.replaced.failure
      }
      return .ifVersion(present.version)
    }
    guard !removals.withLock({ $0.contains(write.key.hashValue) }) else { throw HoldEnd.removed.failure }
    // The tombstones of the holder's former agent may only mean its departure. That agent has reported its removals.
    if let last = node.storedTuple(at: write.key), last.isTombstone, isForeign(last.tuple.version),
      let resumed = write.resumed, resumed < last.tuple.version
    {
      throw HoldEnd.removed.failure
    }
    return .ifAbsent
  }
}
