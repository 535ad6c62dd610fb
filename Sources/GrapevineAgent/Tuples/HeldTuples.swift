// Ephemeral tuples that end with the connection that wrote them.

import Grapevine
import GrapevineControl
import GrapevineCore
import Synchronization

/// The connections that hold tuples. It changes only on the node's thread, in the order of the writes.
///
/// A version cannot identify a held tuple, since the node renews ephemeral tuples after a long partition.
final class HeldTuples: Sendable {
  private struct State {
    /// The connections that have written each key's present value at this agent.
    var holders: [TupleKey: Set<Int>] = [:]
    var keys: [Int: Set<TupleKey>] = [:]
    /// The number of holders at which those of replaced and removed tuples are discarded.
    var sweepAt: Int = HeldTuples.sweepMargin

    mutating func forget(_ key: TupleKey) {
      for holder in holders.removeValue(forKey: key) ?? [] { keys[holder]?.remove(key) }
    }
  }

  /// Chosen here: few enough that their keys take under a mebibyte.
  private static let sweepMargin: Int = 1_024

  private let state: Mutex<State> = Mutex(State())

  /// The number of keys that are remembered.
  var count: Int { state.withLock { $0.holders.count } }

  /// Writes a tuple. Connections that write the same ephemeral value hold it together, so a program that was started twice, and
  /// fails, leaves the first instance listed.
  ///
  /// - Parameter client: The id of a connection that is kept open.
  func publish(
    _ write: TupleWrite, _ value: [UInt8], for client: Int?, at node: isolated GossipNode
  ) async throws -> TupleVersion {
    let (key, holder): (TupleKey, Int?) = (write.key, write.lifetime == .ephemeral ? client : nil)
    if state.withLock({ $0.holders.count >= $0.sweepAt }) { sweep(at: node) }
    var joins: Bool = holder != nil && node.ownEphemeralVersion(key) != nil
    if joins { joins = await node.tuples.tuple(key)?.value == value }
    return try await node.tuples.publish(
      key, value, lifetime: write.lifetime, if: write.condition, acknowledged: write.acknowledgement
    ) { [joins] in
      state.withLock { state in
        if !joins { state.forget(key) }
        guard let holder else { return }
        state.holders[key, default: []].insert(holder)
        state.keys[holder, default: []].insert(key)
      }
    }
  }

  /// Discards the keys whose tuples were replaced or removed, so that the limit of the map bounds this table too.
  private func sweep(at node: isolated GossipNode) {
    let ended: [TupleKey] = state.withLock { $0.holders.keys }.filter { node.ownEphemeralVersion($0) == nil }
    state.withLock { state in
      for key in ended { state.forget(key) }
      state.sweepAt = 2 * state.holders.count + Self.sweepMargin
    }
  }

  /// Removes the tuples of a connection that has ended, unless another writer has replaced them or holds them too.
  func release(_ holder: Int, at node: isolated GossipNode) async {
    for key in state.withLock({ $0.keys[holder] }) ?? [] {
      while state.withLock({ $0.holders[key] == [holder] }) {
        do {
          if let version = node.ownEphemeralVersion(key) {
            try await node.tuples.remove(key, if: .ifVersion(version), acknowledged: .taken)
          }
        } catch TupleError.conditionFailed {
          // The tuple has changed while the removal waited for room.
          continue
        } catch {
          // A node that has left takes its ephemeral tuples with it.
        }
        state.withLock { if $0.holders[key] == [holder] { $0.forget(key) } }
      }
      state.withLock { _ = $0.holders[key]?.remove(holder) }
    }
    state.withLock { $0.keys[holder] = nil }
  }
}
