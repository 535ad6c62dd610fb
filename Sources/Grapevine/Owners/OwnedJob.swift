// Runs a job for as long as its member owns the key, and restarts it after a failure.

import GrapevineCore

/// The pauses before work that has failed is started again.
package struct RestartBackoff: Sendable {
  private let first: Duration
  private var retry: Retry = Retry()

  /// The longest pause, and the time that work must run for to begin with the first again. Chosen here: after an outage of its
  /// database, a job is back within a minute.
  private static var longest: Duration { .seconds(60) }

  package init(first: Duration) { self.first = first }

  /// Returns the pause after a failure of work that has started at an instant.
  package mutating func pause(afterStartAt start: ContinuousClock.Instant) -> Duration {
    if start.duration(to: .now) >= Self.longest { retry = Retry() }
    return .nanoseconds(
      Int64(clamping: retry.next(timeout: first.asNanoseconds, limit: Self.longest.asNanoseconds)))
  }
}

/// One call of `runAsOwner`.
struct OwnedJob {
  /// Ends the present term of a job with an error.
  private typealias Abort = @Sendable (any Error) -> Void

  private let key: String
  private let role: GossipRole
  private let rules: RoleRules
  /// Nil when the first failure ends the call, which then never returns before its job.
  private let backoff: RestartBackoff?

  init(_ key: String, of node: GossipNode, _ rules: RoleRules, restartAfter: Duration?) async throws {
    guard key.utf8.count <= 195 else {
      throw ConfigurationError(description: "the key of a job has \(key.utf8.count) bytes; 195 are allowed")
    }
    guard restartAfter ?? .seconds(1) > .zero else {
      throw ConfigurationError(description: "restartAfter must be greater than 0")
    }
    try rules.validate()
    (self.key, self.rules, backoff) = (key, rules, restartAfter.map(RestartBackoff.init))
    role = try await node.role("jobs/\(key)")
  }

  /// Offers the role, and runs the job in each term, until the node leaves or the task is cancelled.
  func run(_ job: @escaping @Sendable (OwnerTerm) async throws -> Void) async throws {
    try await run(store: nil) { term, _ in try await job(term) }
  }

  private func run(
    store: UInt64?, _ job: @escaping @Sendable (OwnerTerm, @escaping Abort) async throws -> Void
  ) async throws {
    guard try await role.offer(rules, store: store) else {
      throw ConfigurationError(
        description: "this node runs the job \"\(key)\" already: call runAsOwner once for each key")
    }
    var (backoff, failure): (RestartBackoff?, (any Error)?) = (backoff, nil)
    while case let epoch = role.epoch, !Task.isCancelled, !role.hasEnded, failure == nil {
      let (ended, end) = AsyncStream<any Error>.makeStream()
      guard let term = role.acquire(key, end: { end.finish() }) else {
        failure = role.storeConflict
        if failure == nil { await role.waitForChange(after: epoch) }
        continue
      }
      let start: ContinuousClock.Instant = .now
      let work: @Sendable () async throws -> Void = { try await job(term) { end.yield($0) } }
      failure = await run(until: ended) { try await self.backoff == nil ? work() : runApart(work) }
      role.release(key)
      guard let error = failure, let pause = backoff?.pause(afterStartAt: start) else { continue }
      // The job's own store may have refused the term.
      role.raiseTerms()
      await report(error, andWait: pause)
      failure = nil
    }
    await role.withdraw()
    if let failure { throw failure }
  }

  /// Runs a job until a stream ends or has an error, and returns the first error.
  private func run(until ended: AsyncStream<any Error>, _ job: @escaping @Sendable () async throws -> Void)
    async
    -> (any Error)?
  {
    await withTaskGroup(of: (any Error)?.self) { group in
      group.addTask {
        do { try await job() } catch { return Task.isCancelled ? nil : error }
        await Task.pause(for: .seconds(Int32.max))
        return nil
      }
      group.addTask {
        for await error in ended { return error }
        return nil
      }
      let failure: (any Error)? = await group.next() ?? nil
      group.cancelAll()
      let watch: Task<Void, Never> = Task {
        guard await Task.pause(for: rules.handoverTimeout) else { return }
        role.report(Notice(.slowStop, name: key, amount: rules.handoverTimeout))
      }
      await group.waitForAll()
      watch.cancel()
      return failure
    }
  }

  /// Runs a job in a task of its own, which is left behind if it ignores its cancellation.
  private func runApart(_ job: @escaping @Sendable () async throws -> Void) async throws {
    let end: BackPressure = BackPressure()
    let work: Task<Void, any Error> = Task {
      defer { end.finish() }
      try await job()
    }
    await end.wait(0)
    guard Task.isCancelled else { return try await work.value }
    work.cancel()
    let timer: Task<Void, Never> = Task {
      if await Task.pause(for: rules.handoverTimeout + RoleRules.cancelledTime) { end.finish() }
    }
    // In a task that is not cancelled.
    await Task { await end.wait(0) }.value
    timer.cancel()
  }

  /// Gives the notice of a failure, and waits for a time, or until the node has left.
  private func report(_ error: any Error, andWait pause: Duration) async {
    role.report(Notice(.jobFailed, name: key, cause: "\(error)", amount: pause))
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await Task.pause(for: pause) }
      group.addTask {
        while case let epoch = role.epoch, !role.hasEnded, !Task.isCancelled {
          await role.waitForChange(after: epoch)
        }
      }
      await group.next()
      group.cancelAll()
    }
  }
}

// Stored state.
extension OwnedJob {
  func run<Value: Codable & Sendable>(
    storing initial: Value, in store: any StateStore,
    _ job: @escaping @Sendable (StoredState<Value>) async throws -> Void
  ) async throws {
    try AlarmValues.refuse(Value.self)
    let store = RoleStore(store, of: role, rules)
    guard let identity = try await identify(store) else { return }
    let watch: Task<Void, Never> = Task { await StoreWatch.run(store, identity: identity) }
    defer { watch.cancel() }
    try await run(store: identity) { _, abort in
      let state: StoredState<Value> = try await StoredState(
        claiming: key, in: store, initial: initial, hasAlarm: false, didFail: { abort($0) })
      try await job(state)
      await state.close()
    }
  }

  /// Returns the identity of a store, as soon as that answers; nil when the node has left or the task is cancelled.
  private func identify(_ store: RoleStore) async throws -> UInt64? {
    var backoff: RestartBackoff? = backoff
    while !Task.isCancelled, !role.hasEnded {
      do {
        return try await store.identify()
      } catch {
        guard !(error is ConfigurationError), let pause = backoff?.pause(afterStartAt: .now) else {
          throw error
        }
        if !Task.isCancelled { await report(error, andWait: pause) }
      }
    }
    return nil
  }
}
