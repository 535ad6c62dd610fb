// Tuples, on the node's thread.

import GrapevineCore

extension NodeClient {
  /// The most writes between two steps, so that a task that only writes on the node's thread leaves time for
  /// the network. Chosen here: some hundred microseconds.
  static var writesPerStep: Int { 512 }

  var wantsChanges: Bool { tuples.isRead || !roles.isEmpty || tupleObserver != nil }

  /// Runs a write of the driver if there is room for it, and reports its changes.
  func writeTuple<Result: Sendable>(
    _ acknowledged: TupleAcknowledgement, _ write: (NodeDriver) throws(TupleError) -> Result
  ) throws(TupleError) -> Attempt<WrittenTuples<Result>> {
    driver.wantChanges(wantsChanges)
    guard writesSinceStep < Self.writesPerStep else { return .mustWait(since: room.epoch) }
    do throws(TupleError) {
      let result = try write(driver)
      writesSinceStep += 1
      reportChanges()
      let ticket: UInt64? = acknowledged == .stored ? driver.tupleKeeper?.demandCommit() : nil
      return .done(WrittenTuples(result: result, ticket: ticket ?? 0))
    } catch .wouldBlock {
      return .mustWait(since: room.epoch)
    }
  }

  /// Writes as many tuples as there is room for; returns `mustWait` when that is none.
  func publish(
    prefixOf tuples: ArraySlice<(key: TupleKey, value: [UInt8])>, lifetime: TupleLifetime,
    _ acknowledged: TupleAcknowledgement
  ) throws(TupleError) -> Attempt<WrittenTuples<[TupleVersion]>> {
    var all = WrittenTuples<[TupleVersion]>(result: [], ticket: 0)
    for (key, value) in tuples {
      let attempt = try writeTuple(acknowledged) { driver throws(TupleError) in
        try driver.publish(value, at: key, lifetime: lifetime, if: nil)
      }
      guard case .done(let written) = attempt else { break }
      all.result.append(written.result)
      all.ticket = written.ticket
    }
    return all.result.isEmpty ? .mustWait(since: room.epoch) : .done(all)
  }

  /// Notifies readers of changes of tuples.
  func reportChanges() {
    guard driver.effects.changes.count > 0 else { return }
    for walk in tuples.walks(following: driver.effects.changes) { walk.noteChanges(of: driver) }
    driver.takeChanges { key, make in
      if !roles.isEmpty { roles.didChange(key) }
      if let tupleObserver { tupleObserver(TupleKey(Array(key))) { driver.node.tuple(at: key) } }
      // Mirrors come first, because the reader of a watch may look up the change in a mirror.
      for mirror in tuples.mirrors.readers(of: key) { mirror.apply(make()) }
      for queue in tuples.queues(watching: key) { queue.put(make())?() }
    }
  }

  /// Returns the present tuples and all later changes. Until the node is ready, the watch yields nothing.
  func watchTuples(_ scope: TupleScope, renewals: Bool) -> TupleWatch {
    // The present tuples include earlier changes. Reporting those now keeps them out of the new watch.
    reportChanges()
    let subscription: Subscription<TupleQueue> = tuples.subscribe(
      to: scope, renewals: renewals, isWatch: true)
    if readiness.isOpen { begin(subscription.queue) }
    driver.wantChanges(true)
    return TupleWatch(subscription: subscription)
  }

  /// Returns a mirror with the present tuples under a prefix.
  func mirrorTuples(_ prefix: TupleKey) -> Tuples.Mirror {
    reportChanges()
    let present: [Tuple] = driver.node.lifecycle == .destroyed ? [] : driver.node.tuples(prefix: prefix.bytes)
    let contents: MirroredTuples = MirroredTuples(present, prefixLength: prefix.bytes.count)
    let subscription: Subscription<MirroredTuples> = tuples.mirrors.subscribe(contents, to: .prefix(prefix))
    driver.wantChanges(true)
    updateStaleness()
    return Tuples.Mirror(subscription, of: tuples)
  }

  /// Tells waiting reads, watches and mirrors whether the node has the cluster's tuples.
  func reportReadiness() {
    if readiness.follow(driver.node) { beginWatches() }
    if !tuples.mirrors.isEmpty { updateStaleness() }
  }

  private func updateStaleness() {
    let isCurrent: Bool =
      !hasLeft && driver.node.isReady && driver.node.clockFailure == nil && !driver.node.isCutOff
      && !driver.node.lacksTuples
    guard isCurrent != tuples.isCurrent else { return }
    // A mirror must contain all received changes before it stops being stale.
    if isCurrent { reportChanges() }
    tuples.isCurrent = isCurrent
  }

  /// Starts the watches that have waited for the node to become ready.
  private func beginWatches() {
    reportChanges()
    for queue in tuples.queues where queue.awaitsSnapshot { begin(queue) }
  }

  private func begin(_ queue: TupleQueue) {
    guard driver.node.lifecycle != .destroyed else { return }
    guard case .key(let key) = queue.scope else {
      return queue.begin(with: driver.node.tuples(prefix: queue.scope.start))
    }
    queue.begin(with: driver.tuple(at: key).map { [$0] } ?? [])
  }
}

/// The outcome of accepted writes.
struct WrittenTuples<Result: Sendable>: Sendable {
  var result: Result
  /// The ticket to wait for at the store; 0 for none.
  var ticket: UInt64
}
