// Which connections hold which keys, and the ends that they have not read.

import Grapevine
import GrapevineControl
import GrapevineCore

/// The holders at one agent, by the ids of their connections.
struct TupleHolders {
  private var holders: [TupleKey: (valueHash: UInt64, ids: [Int])] = [:]
  private var keys: [Int: Set<TupleKey>] = [:]
  /// The holders that have asked for reports.
  private var readers: [Int: (ends: [TupleKey: HoldEnd], wake: @Sendable () -> Void)] = [:]

  /// The number of held keys.
  var count: Int { holders.count }

  func ids(of key: TupleKey) -> [Int] { holders[key]?.ids ?? [] }
  func keys(of id: Int) -> Set<TupleKey> { keys[id] ?? [] }

  /// Records a write. Connections that write the same ephemeral value hold it together, so a program that was started twice, and
  /// fails, leaves the first instance listed.
  ///
  /// - Parameter id: Nil unless the tuple ends with the writer's connection.
  mutating func didWrite(_ value: [UInt8], at key: TupleKey, by id: Int?) {
    guard let id else { return end(key, .replaced) }
    let hash: UInt64 = value.withUnsafeBytes(TopicFilter.hash)
    drop(key, of: id)
    if holders[key]?.valueHash != hash { end(key, .replaced) }
    holders[key, default: (hash, [])].ids.append(id)
    keys[id, default: []].insert(key)
    readers[id]?.ends[key] = nil
  }

  /// Takes a key from all its holders, and tells them.
  mutating func end(_ key: TupleKey, _ reason: HoldEnd) {
    for id in holders.removeValue(forKey: key)?.ids ?? [] {
      keys[id]?.remove(key)
      if readers[id]?.ends.isEmpty == true { readers[id]?.wake() }
      readers[id]?.ends[key] = reason
    }
  }

  /// Takes a key from one holder.
  mutating func drop(_ key: TupleKey, of id: Int) {
    guard keys[id]?.remove(key) != nil else { return }
    holders[key]?.ids.removeAll { $0 == id }
    if holders[key]?.ids.isEmpty == true { holders[key] = nil }
  }

  /// - Parameter wake: Called when a first end waits for `takeEnds`.
  mutating func report(to id: Int, wake: @escaping @Sendable () -> Void) {
    if readers[id] == nil { readers[id] = ([:], wake) }
  }

  mutating func takeEnds(of id: Int) -> [TupleKey: HoldEnd] {
    defer { readers[id]?.ends = [:] }
    return readers[id]?.ends ?? [:]
  }

  /// Forgets a connection that holds nothing any more.
  mutating func close(_ id: Int) { (keys[id], readers[id]) = (nil, nil) }
}
