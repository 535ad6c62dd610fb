// Ephemeral tuples that end with the connection that wrote them.

import Grapevine
import GrapevineCore
import Synchronization

/// The connections that hold tuples. It changes only on the node's thread, in the order of the writes.
///
/// A version cannot identify a held tuple, since the node renews ephemeral tuples after a long partition.
final class HeldTuples: Sendable {
  private struct State {
    /// The connection that last wrote each key at this agent.
    var holders: [TupleKey: Int] = [:]
    var keys: [Int: Set<TupleKey>] = [:]
    /// The number of holders at which those of replaced and removed tuples are discarded.
    var sweepAt: Int = HeldTuples.sweepMargin

    mutating func set(_ key: TupleKey, holder: Int?) {
      if let old = holders[key] { keys[old]?.remove(key) }
      holders[key] = holder
      if let holder { keys[holder, default: []].insert(key) }
    }
  }

  /// Chosen here: few enough that their keys take under a mebibyte.
  private static let sweepMargin: Int = 1_024

  private let state: Mutex<State> = Mutex(State())

  /// The number of keys that are remembered.
  var count: Int { state.withLock { $0.holders.count } }

  /// Records a write at this agent.
  ///
  /// - Parameter holder: The connection with which the tuple ends; nil for any other write.
  func didWrite(_ key: TupleKey, holder: Int?) { state.withLock { $0.set(key, holder: holder) } }

  /// Whether the keys have doubled since the last sweep.
  var needsSweep: Bool { state.withLock { $0.holders.count >= $0.sweepAt } }

  /// Discards the keys whose tuples were replaced or removed, so that the limit of the map bounds this table too.
  func sweep(at node: isolated GossipNode) {
    let ended: [TupleKey] = state.withLock { $0.holders.keys }.filter { node.ownEphemeralVersion($0) == nil }
    state.withLock { state in
      for key in ended { state.set(key, holder: nil) }
      state.sweepAt = 2 * state.holders.count + Self.sweepMargin
    }
  }

  /// Removes the tuples of a connection that has ended, unless another writer has replaced them.
  func release(_ holder: Int, at node: isolated GossipNode) async {
    for key in state.withLock({ $0.keys[holder] }) ?? [] {
      while state.withLock({ $0.holders[key] == holder }) {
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
        state.withLock { if $0.holders[key] == holder { $0.set(key, holder: nil) } }
      }
    }
    state.withLock { $0.keys[holder] = nil }
  }
}
