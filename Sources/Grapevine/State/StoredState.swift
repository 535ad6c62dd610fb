// The state of one instance of an entity or a job.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// A value that a store keeps for the key of an entity or a job. The library loads it when an instance starts.
///
/// Updates need no lock, also when calls overlap: they apply one after the other, and one save runs at a time. When a save fails
/// or another instance has claimed the key, this instance stops.
public final class StoredState<Value: Codable & Sendable>: Sendable {
  private typealias Content = StateContent<Value>

  /// It has only values that are safe to send, so the closure of an update cannot tie it to its caller.
  private struct State: ~Copyable, WaitedFor, @unchecked Sendable {
    var queue: SaveQueue<Content>
    /// The tasks that wait for a save, marked with the number of their update.
    var waiters: Waiters<Void> = Waiters()
    var isClosed: Bool = false
    var isRinging: Bool = false
    /// The alarm to which a ring has last followed a `dueAt` that had moved without an update.
    var followed: AlarmTime?
  }

  private let state: Mutex<State>
  /// Under a lock of its own, so that the closure of an update may read it.
  private let saved: Mutex<Content>
  private let store: RoleStore
  private let name: String
  private let claim: Int64
  private let initial: Value
  private let hasAlarm: Bool
  private let didFail: @Sendable (StateError) -> Void

  /// Claims a key, and loads its value.
  ///
  /// - Parameters:
  ///   - hasAlarm: Whether an alarm would ring.
  ///   - didFail: Called once, when a save has failed, and before its callers learn of that.
  package init(
    claiming name: String, in store: RoleStore, initial: Value, hasAlarm: Bool,
    didFail: @escaping @Sendable (StateError) -> Void
  ) async throws {
    let (claim, content): (Int64, Content) = try await store.claim(name, initial: initial)
    state = Mutex(State(queue: SaveQueue(content)))
    saved = Mutex(content)
    (self.store, self.name, self.claim) = (store, name, claim)
    (self.initial, self.hasAlarm, self.didFail) = (initial, hasAlarm, didFail)
  }

  /// The value that was saved last. While two instances overlap, the other one may have saved a newer one.
  public var value: Value { saved.withLock { $0.value } }

  /// The alarm that was saved last.
  public var alarm: AlarmTime? { saved.withLock { $0.alarm } }

  /// Returns the value once the store has confirmed that no other instance has the key. Unlike an update, it creates no key.
  ///
  /// - Throws: `StateError`, which has not counted.
  public nonisolated(nonsending) func confirmedValue() async throws -> Value {
    try await apply(isRead: true) { $0.value }
  }

  /// Changes the value, and returns once the store has accepted a save that contains the change.
  ///
  /// - Parameter change: Runs at once, on the value with all earlier updates. When it throws, its changes are dropped.
  /// - Throws: `StateError`, which says whether the update may have counted. The error of `change`, once a save has confirmed the
  ///   value that it has seen.
  @discardableResult
  public nonisolated(nonsending) func update<Output: Sendable, Failure: Error>(
    _ change: (inout Value) throws(Failure) -> Output
  ) async throws -> Output {
    try await write { content throws(Failure) in
      let before: Content? = content.followsValue && !content.isHandled && isHandler ? content : nil
      let output: Output = try content.update { (value, _) throws(Failure) in try change(&value) }
      if let before, !content.hasValue(of: before) { content.didHandle() }
      return output
    }
  }

  /// Changes the value and the alarm in one save. Nil is no alarm. New programs are simpler with an ``AlarmValue``.
  ///
  /// An alarm that this update leaves set rings after it, also when the handler is running in another call, and when the update has
  /// changed nothing. The handler itself must set another time than the time that rings, such as `max(next, .now)`.
  ///
  /// - Throws: The errors of an update of the value alone. `ConfigurationError` unless the state belongs to an `AlarmEntity`, and
  ///   for an `AlarmValue`.
  @discardableResult @_disfavoredOverload
  public nonisolated(nonsending) func update<Output: Sendable, Failure: Error>(
    _ change: (_ value: inout Value, _ alarm: inout AlarmTime?) throws(Failure) -> Output
  ) async throws -> Output {
    guard hasAlarm else {
      throw ConfigurationError(
        description: "nothing would handle this alarm: use an entity that conforms to AlarmEntity")
    }
    guard !followsValue else {
      throw ConfigurationError(
        description:
          "the alarm of \(Value.self) follows its dueAt, so an update cannot set it too: update the value alone, or remove AlarmValue"
      )
    }
    return try await write { content throws(Failure) in
      if isHandler { content.didHandle() } else { content.renewAlarm() }
      return try content.update(change)
    }
  }

  /// Deletes the value and the alarm. The instance continues with the initial value, and a later update creates the key again.
  ///
  /// - Parameter isDeleted: Runs at once, on the value with all earlier updates.
  /// - Returns: The result of `isDeleted`.
  /// - Throws: `StateError`, as an update does.
  @discardableResult
  public nonisolated(nonsending) func delete(if isDeleted: (Value) -> Bool = { _ in true }) async throws
    -> Bool
  {
    try await apply { content in
      guard isDeleted(content.value) else { return false }
      content.delete(leaving: initial)
      return true
    }
  }
}

/// Stored state of any type, as the host of its entity uses it.
package protocol HostedState: Sendable {
  /// The alarm that was saved last, and whether it is the value's `dueAt`.
  var alarm: AlarmTime? { get }
  var followsValue: Bool { get }
  /// Runs a handler if the alarm is due. An alarm that an update has set is cleared when the handler has returned.
  func ring(_ handler: @Sendable () async throws -> Void) async throws
  /// Refuses further updates, and waits until the earlier ones are saved or the task is cancelled.
  func close() async
}

private enum AlarmHandler {
  /// The state whose alarm the present task handles.
  @TaskLocal static var state: ObjectIdentifier?
}

extension StoredState: HostedState {
  package var followsValue: Bool { saved.withLock { $0.followsValue } }
  private var isHandler: Bool { AlarmHandler.state == ObjectIdentifier(self) }

  /// Saves the value's `dueAt` if the store has another time, as after a save by an older host.
  ///
  /// - Parameter loaded: The alarm before any update of this instance.
  package func correctAlarm(loaded: AlarmTime?) async throws {
    let found: Content = saved.withLock { $0 }
    if found.alarm != found.dueAt { try await apply(isRead: true) { $0.correctAlarm() } }
    if found.followsValue, let old = loaded, alarm.map({ $0 > max(old, .now) }) ?? true {
      store.report(.alarmCorrected, about: name)
    }
  }

  package func ring(_ handler: @Sendable () async throws -> Void) async throws {
    guard !state.withLock({ exchange(&$0.isRinging, with: true) }) else {
      throw ConfigurationError(
        description: "the last call of alarm() still runs: let it end when it is cancelled")
    }
    defer { state.withLock { $0.isRinging = false } }
    // Another instance may have changed the alarm, and so may an update during the save.
    let due: AlarmTime? = try await apply(isRead: true) { $0.beginRing(now: .now) }
    guard !followsValue else { return try await ringForValue(handler) }
    guard let due, state.withLock({ $0.queue.value.alarm }) == due else { return }
    try await AlarmHandler.$state.withValue(ObjectIdentifier(self)) { try await handler() }
    if alarm == due, try await apply({ $0.didRing(due) }) { store.report(.alarmCleared, about: name) }
  }

  private func ringForValue(_ handler: @Sendable () async throws -> Void) async throws {
    let before: Content = saved.withLock { $0 }
    guard let due = before.alarm(before: .now) else { return }
    if before.dueAt.map({ $0 > .now }) ?? true { try await followMove(from: due) }
    guard let next = state.withLock({ $0.queue.value.dueAt }), next <= .now else { return }
    try await AlarmHandler.$state.withValue(ObjectIdentifier(self)) { try await handler() }
    let after: Content = state.withLock { $0.queue.value }
    guard !after.isHandled, after.dueAt == before.alarm || after.hasValue(of: before) else { return }
    throw ConfigurationError(
      description:
        "alarm() has returned without changing the value, which is still due: record its work in an update, so that dueAt moves on"
    )
  }

  /// Reports a `dueAt` that has moved without an update. A setting may have changed, so its first move is saved. After a second move
  /// the alarm stays due, and so gets the backoff of a failed ring.
  private func followMove(from due: AlarmTime) async throws {
    if state.withLock({ $0.followed }) != due {
      try await apply(isRead: true) { $0.correctAlarm() }
      let corrected: AlarmTime? = alarm
      state.withLock { $0.followed = corrected }
    }
    throw ConfigurationError(
      description: "dueAt has moved without an update: compute it from stored fields, and not from the clock")
  }

  package func close() async {
    let last: UInt64 = state.withLock { state in
      state.isClosed = true
      return state.queue.updated
    }
    guard await waitForSave(of: last) == nil, store.hasRows, !saved.withLock({ $0.exists }) else { return }
    // The next instance does not wait for this. After a failure, a sweep removes the row.
    Task.detached { [store, name, claim] in _ = try? await store.run(.remove(claim: claim), at: name) }
  }
}

// Saving.
extension StoredState {
  private nonisolated(nonsending) func write<Output: Sendable, Failure: Error>(
    _ change: (inout Content) throws(Failure) -> Output
  ) async throws -> Output {
    guard let check = store.rows?.valueCheck else { return try await apply(change) }
    return try await apply { content in
      let output: Output = try change(&content)
      try check(content.value)
      return output
    }
  }

  /// Queues a change of the content, and waits for its save.
  private nonisolated(nonsending) func apply<Output: Sendable, Failure: Error>(
    isRead: Bool = false, _ change: (inout Content) throws(Failure) -> Output
  ) async throws -> Output {
    guard !Task.isCancelled else { throw StateError(mayHaveCounted: false, cause: "the task is cancelled") }
    let effects: CallEffects? = CallEffects.current
    var mayCount: Bool = false
    effects?.begin()
    defer { if !mayCount { effects?.retract() } }
    let (result, number, next): (Result<Output, Failure>, UInt64, Content?) = try state.withLock { state in
      guard !state.isClosed, state.queue.failure == nil else {
        throw StateError(mayHaveCounted: false, cause: state.queue.failure?.cause ?? "the instance has ended")
      }
      let result: Result<Output, Failure> = Result { () throws(Failure) in try state.queue.update(change) }
      return (result, state.queue.updated, state.queue.beginSave { $0.prepareSave() })
    }
    if let next { Task.detached { await self.saveAll(from: next) } }
    let error: StateError? = await waitForSave(of: number)
    if case .success = result { mayCount = !isRead && error?.mayHaveCounted != false }
    if let error { throw StateError(mayHaveCounted: mayCount, cause: error.cause) }
    return try result.get()
  }

  /// Returns nil once an update is saved, and otherwise why that is not known.
  private nonisolated(nonsending) func waitForSave(of number: UInt64) async -> StateError? {
    await state.wait(cancelled: (), mark: number) { $0.queue.outcome(of: number) == nil ? nil : () }
    switch state.withLock({ $0.queue.outcome(of: number) }) {
    case .success: return nil
    case .failure(let error): return error
    case nil: return StateError(mayHaveCounted: true, cause: "the task is cancelled")
    }
  }

  /// Saves a value, and then the next ones for as long as updates wait.
  private func saveAll(from first: Content) async {
    var next: Content? = first
    while let content = next {
      let failure: StateError? = await store.save(content, at: name, claim: claim)
      if let failure { didFail(failure) } else { saved.withLock { $0 = content } }
      let waiting: [UnsafeContinuation<Void, Never>]
      (waiting, next) = state.withLock { state in
        state.queue.endSave(failure)
        return (
          state.waiters.takeAll(upTo: failure == nil ? state.queue.accepted : .max),
          state.queue.beginSave { $0.prepareSave() }
        )
      }
      waiting.resumeAll()
    }
  }
}

extension String {
  /// The beginning of an error's text, for a notice or another error. Chosen here.
  package var excerpt: String { String(prefix(1_024)) }
}
