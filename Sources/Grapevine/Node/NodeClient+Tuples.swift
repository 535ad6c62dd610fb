// Tuples, on the node's thread.

import GrapevineCore

extension NodeClient {
  /// The most writes between two steps, so that a task that only writes on the node's thread leaves time for
  /// the network. Chosen here: some hundred microseconds.
  static var writesPerStep: Int { 512 }

  /// Writes a tuple, if there is room for it.
  func publish(
    _ key: TupleKey, _ value: [UInt8], lifetime: TupleLifetime, if condition: TupleCondition?
  ) throws(TupleError) -> Attempt<TakenTuple> {
    guard beginWrite() else { return .mustWait(since: room.epoch) }
    do throws(TupleError) {
      let version = try driver.publish(value, at: key, lifetime: lifetime, if: condition)
      writesSinceStep += 1
      tellChanges()
      return .done(TakenTuple(version: version, ticket: driver.tupleKeeper?.ticket ?? 0))
    } catch .wouldBlock {
      return .mustWait(since: room.epoch)
    }
  }

  /// Removes a tuple, if there is room for the removal. The result is nil when there is no such tuple.
  func removeTuple(
    _ key: TupleKey, if condition: TupleCondition?
  ) throws(TupleError) -> Attempt<TakenTuple?> {
    guard beginWrite() else { return .mustWait(since: room.epoch) }
    do throws(TupleError) {
      let version = try driver.removeTuple(key, if: condition)
      writesSinceStep += 1
      tellChanges()
      let ticket = driver.tupleKeeper?.ticket ?? 0
      return .done(version.map { TakenTuple(version: $0, ticket: ticket) })
    } catch .wouldBlock {
      return .mustWait(since: room.epoch)
    }
  }

  /// Merges a version from outside of the cluster, if there is room for it.
  func merge(_ stored: StoredTuple) throws(TupleError) -> Attempt<Bool> {
    guard beginWrite() else { return .mustWait(since: room.epoch) }
    do throws(TupleError) {
      let isNews = try driver.merge(stored)
      writesSinceStep += 1
      tellChanges()
      return .done(isNews)
    } catch .wouldBlock {
      return .mustWait(since: room.epoch)
    }
  }

  /// Whether a write may be tried now.
  private func beginWrite() -> Bool {
    driver.wantChanges(tuples.isRead)
    return writesSinceStep < Self.writesPerStep
  }

  /// Notifies readers of changes of tuples.
  func tellChanges() {
    guard driver.effects.changes.count > 0 else { return }
    let queues = tuples.queues
    driver.takeChanges { key, make in
      for queue in queues where queue.scope.contains(key) { queue.put(make())?() }
    }
  }

  /// Returns the present tuples and all later changes.
  func watchTuples(_ scope: TupleScope, renewals: Bool) -> TupleWatch {
    // The present tuples include earlier changes. Reporting those now keeps them out of the new watch.
    tellChanges()
    var present: [Tuple]
    if case .key(let key) = scope {
      present = driver.tuple(at: key).map { [$0] } ?? []
    } else {
      present = driver.node.tuples(prefix: scope.start)
    }
    if driver.node.lifecycle == .destroyed { present = [] }
    let subscription = tuples.subscribe(to: scope, renewals: renewals, present: present)
    driver.wantChanges(true)
    return TupleWatch(subscription: subscription)
  }
}

/// A write that the node has accepted.
struct TakenTuple: Sendable {
  var version: TupleVersion
  /// The ticket to wait for at the store; 0 without one.
  var ticket: UInt64
}
