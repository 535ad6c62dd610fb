// The entities of one kind that run on this member, from their first call to their end.

import Distributed
import Grapevine
import Synchronization

/// Starts the actors of keys that this member owns, and ends them when they move or are idle.
final class EntityHost: Sendable {
  /// Creates the instance of a key. It calls `didFail` when a save of its state has failed.
  typealias Make =
    @Sendable (_ key: String, OwnerTerm, _ didFail: @escaping @Sendable (StateError) -> Void) async throws ->
    EntityInstance

  private typealias Start = Task<any DistributedActor, any Error>

  private struct Entity {
    enum Phase {
      /// Callers wait at the gate, since a wait for the task could not be cancelled.
      case starting(Start, ChainScope, gate: BackPressure)
      case running(EntityInstance)
      /// No call is left.
      case ending(Task<Void, Never>)
    }

    var phase: Phase
    /// The number of its term, which tells it from later instances.
    let term: Int64
    /// The calls that run on it or wait for its start; the start counts as one.
    var calls: Int = 2
    /// The sweeps since its last call.
    var idleSweeps: UInt8 = 0
    /// Whether it takes no more calls.
    var isStopping: Bool = false
  }

  private struct State {
    var entities: [ExactKey: Entity] = [:]
    var delays: EntityDelays
    /// Whether a task looks at `delays`.
    var isTiming: Bool = false
    /// The calls to all entities, if the role can be cut off.
    var calls: Set<IncomingKey> = []
    /// When a failed start may next raise the terms.
    var raiseAt: ContinuousClock.Instant = .now
    var sweeper: Task<Void, Never>?
  }

  private let role: GossipRole
  private let kind: String
  private let type: ObjectIdentifier
  private let system: GossipActorSystem
  private let rules: RoleRules
  private let make: Make
  private let state: Mutex<State>

  /// Sweeps within the idle time. Chosen here: a sweep reads all entities.
  private static var sweeps: UInt8 { 4 }

  init(
    _ role: GossipRole, kind: String, type: any DistributedActor.Type, of system: GossipActorSystem,
    _ rules: RoleRules, make: @escaping Make
  ) {
    (self.role, self.kind, self.type, self.system) = (role, kind, ObjectIdentifier(type), system)
    (self.rules, self.make) = (rules, make)
    state = Mutex(State(delays: EntityDelays(rules)))
  }

  /// Returns the actor of a key, which stays until `endCall`. While the key is handed over, a call without a chain
  /// waits here. Other callers ask again, since they may have to turn to the old instance.
  ///
  /// - Throws: `Refusal` when another member is to have the call; the error of `make`.
  nonisolated(nonsending) func beginCall(to key: String, from chain: CallChain) async throws
    -> any DistributedActor
  {
    guard key.utf8.count <= GossipActorSystem.keyLimit else {
      throw Refusal(.badArguments, "the key is too long")
    }
    while case let epoch = role.epoch, !role.isPaused, !Task.isCancelled {
      switch try enter(key, from: chain) {
      case .running(let instance): return instance.actor
      case .starting(let start, let scope, let gate):
        scope.add(chain)
        await gate.wait(0)
        let result: Result<any DistributedActor, any Error>? = gate.isFinished ? await start.result : nil
        if case .success(let actor) = result,
          state.withLock({ $0.entities[ExactKey(key)]?.isStopping == false }),
          !role.isPaused, !Task.isCancelled
        {
          return actor
        }
        endCall(to: key)
        if !start.isCancelled { _ = try result?.get() }
      case .ending, nil:
        guard chain.isEmpty, role.isOwner(of: key) else { throw Refusal(.unknownActor) }
        await role.waitForChange(after: epoch)
      }
    }
    throw Refusal(.unknownActor)
  }

  /// Returns an actor that has running calls, also if it is ending; see `CallChain`. It stays until `endCall`.
  ///
  /// - Throws: `Refusal`; with a text when the caller must not wait, since the entity may be waiting for it.
  func joinCalls(to key: String) throws -> any DistributedActor {
    try state.withLock { state in
      guard !role.isPaused, let entity = state.entities[ExactKey(key)], entity.calls > 0,
        case .running(let instance) = entity.phase
      else { throw Refusal(.unknownActor) }
      guard !role.isSuperseded(key) else {
        throw Refusal(
          .unknownActor,
          "the entity was stopped or may have been replaced, and may be waiting for this call: let the outermost call fail, and repeat it if that is harmless"
        )
      }
      state.entities[ExactKey(key)]?.calls += 1
      noteCall(in: &state)
      return instance.actor
    }
  }

  /// Counts a call of an entity, which it starts if need be; nil when the key cannot run here now.
  private func enter(_ key: String, from chain: CallChain) throws -> Entity.Phase? {
    try state.withLock { state in
      if let index = state.entities.index(forKey: ExactKey(key)) {
        guard !state.entities.values[index].isStopping else {
          // The caller may be moving, and then the calls of an idle entity's stop hold up that move.
          if !chain.isEmpty { role.announceEnd(of: key) }
          return nil
        }
        state.entities.values[index].calls += 1
        noteCall(in: &state)
        return state.entities.values[index].phase
      }
      guard system.entityKinds.entityCount < system.configuration.entityLimit else {
        throw Refusal(.overloaded, RemoteCallError.manyEntities)
      }
      guard let term = role.acquire(key, end: { self.move(key) }) else { return nil }
      system.entityKinds.count.add(1, ordering: .relaxed)
      let address: EntityAddress = EntityAddress(kind: kind, key: key)
      let scope: ChainScope = ChainScope(chain.entering(address))
      let gate: BackPressure = BackPressure()
      let start: Start = Task.detached {
        defer { gate.finish() }
        return try await scope.run { try await self.start(address, term) }
      }
      let phase: Entity.Phase = .starting(start, scope, gate: gate)
      state.entities[ExactKey(key)] = Entity(phase: phase, term: term.number)
      noteCall(in: &state)
      time(.starting, of: key, in: &state)
      return phase
    }
  }

  /// Records the call that the present task runs, so that it can be cancelled when the role is cut off.
  private func noteCall(in state: inout State) {
    if rules.leastMembers > 1, let call = IncomingKey.current { state.calls.insert(call) }
  }

  private func start(_ address: EntityAddress, _ term: OwnerTerm) async throws -> any DistributedActor {
    let key: String = address.key
    defer { endCall(to: key) }
    do {
      var instance: EntityInstance = try await create(address, term)
      state.withLock { state in
        if state.entities[ExactKey(key)]?.isStopping == false { instance.startWork(reportingTo: role) }
        state.entities[ExactKey(key)]?.phase = .running(instance)
        state.delays.remove(key)
      }
      return instance.actor
    } catch {
      raiseTermsAfterFailure()
      stop(key)
      throw error is any Encodable
        ? error : Refusal(.unknownActor, "the entity could not start: " + "\(error)".excerpt)
    }
  }

  private func create(_ address: EntityAddress, _ term: OwnerTerm) async throws -> EntityInstance {
    let birth: EntityBirth = EntityBirth(of: address, type: type)
    defer { birth.finish() }
    let instance: EntityInstance = try await EntityBirth.$current.withValue(birth) {
      try await make(address.key, term) { [weak self] in
        self?.didFail($0, toSave: address.key, term: term.number)
      }
    }
    guard let id = instance.actor.id as? GossipActorID, id.entity == address,
      system.registry.actor(id.number) === instance.actor
    else {
      throw ConfigurationError(
        description:
          "the closure of `entities` must return the first actor of its type that it creates, with the same system"
      )
    }
    return instance
  }

  /// The store may have refused the term. Terms rise once a second at most, chosen here: all members hear of it.
  private func raiseTermsAfterFailure() {
    let isDue: Bool = state.withLock { state in
      guard state.raiseAt <= .now else { return false }
      state.raiseAt = .now + .seconds(1)
      return true
    }
    if isDue { role.raiseTerms() }
  }

  func endCall(to key: String) {
    state.withLock { state in
      if rules.leastMembers > 1, let call = IncomingKey.current { state.calls.remove(call) }
      guard let index = state.entities.index(forKey: ExactKey(key)) else { return }
      state.entities.values[index].calls -= 1
      state.entities.values[index].idleSweeps = 0
      if state.entities.values[index].isStopping, state.entities.values[index].calls == 0 {
        end(key, in: &state)
      }
    }
  }
}

// Ending.
extension EntityHost {
  /// Stops an instance, unless it has ended: another one may have taken over.
  func supersede(_ id: GossipActorID) {
    guard let key = id.entity?.key else { return }
    supersede(key) { entity in
      guard case .running(let instance) = entity.phase else { return false }
      return (instance.actor.id as? GossipActorID)?.instance == id.instance
    }
  }

  private func didFail(_ error: StateError, toSave key: String, term: Int64) {
    role.reportKey(Notice(.saveFailed, name: "\(kind)/\(key)", cause: error.cause))
    supersede(key) { $0.term == term }
  }

  private func supersede(_ key: String, if isMeant: (Entity) -> Bool) {
    let phase: Entity.Phase? = state.withLock { state in
      guard let entity = state.entities[ExactKey(key)], isMeant(entity) else { return nil }
      role.supersede(key)
      return stop(key, in: &state)
    }
    if case .running(let instance) = phase { instance.cancelWork() }
  }

  /// Stops an entity whose key moves, and cancels its start.
  private func move(_ key: String) { cancel(state.withLock { stop(key, in: &$0) }) }

  /// Stops an entity that has failed to start.
  private func stop(_ key: String) { _ = state.withLock { stop(key, in: &$0) } }

  /// Lets an entity take no more calls, and ends it after those that run.
  ///
  /// - Returns: Its phase until now; nil when it was ending.
  private func stop(_ key: String, in state: inout State) -> Entity.Phase? {
    guard let entity = state.entities[ExactKey(key)] else { return nil }
    if case .ending = entity.phase { return nil }
    guard !entity.isStopping else { return entity.phase }
    state.entities[ExactKey(key)]?.isStopping = true
    if entity.calls == 0 {
      end(key, in: &state)
    } else if case .running = entity.phase {
      time(.draining, of: key, in: &state)
    }
    return entity.phase
  }

  /// Cancels the task of a phase. That runs handlers of the program, so call it outside of the lock.
  private func cancel(_ phase: Entity.Phase?) {
    switch phase {
    case .starting(let start, _, _): start.cancel()
    case .running(let instance): instance.cancelWork()
    case .ending(let end): end.cancel()
    case nil: break
    }
  }

  /// Notifies an entity without calls, and its watchers, of its end.
  private func end(_ key: String, in state: inout State) {
    guard let entity = state.entities[ExactKey(key)] else { return }
    time(.ending, of: key, in: &state)
    let end: Task<Void, Never> = Task.detached { [self] in
      if case .running(let instance) = entity.phase, let id = instance.actor.id as? GossipActorID {
        system.resignID(id)
        await instance.end(as: EntityAddress(kind: kind, key: key))
      }
      release(key, term: entity.term)
    }
    state.entities[ExactKey(key)]?.phase = .ending(end)
  }

  /// Lets the next instance of a key start, unless that was done.
  private func release(_ key: String, term: Int64) {
    // All under the lock, so that no call starts the key in between.
    state.withLock { state in
      guard state.entities[ExactKey(key)]?.term == term else { return }
      state.entities[ExactKey(key)] = nil
      state.delays.remove(key)
      system.entityKinds.count.subtract(1, ordering: .relaxed)
      role.release(key)
    }
  }

  /// Stops entities that have had no call for some time, from now on.
  func stopEntities(idleFor time: Duration) {
    let sweeper: Task<Void, Never> = Task.detached { [self] in
      while (try? await Task.sleep(for: time / Int(Self.sweeps))) != nil, !role.hasEnded {
        sweep()
      }
    }
    state.withLock { $0.sweeper = sweeper }
  }

  /// Ends the idle entities.
  private func sweep() {
    state.withLock { state in
      var idle: [String] = []
      for index in Array(state.entities.indices) {
        guard state.entities.values[index].calls == 0, !state.entities.values[index].isStopping else {
          continue
        }
        if state.entities.values[index].idleSweeps < Self.sweeps {
          state.entities.values[index].idleSweeps += 1
        } else {
          idle.append(state.entities[index].key.text)
        }
      }
      for key in idle { _ = stop(key, in: &state) }
    }
  }

  /// Ends the sweeps, since the node has left.
  func finish() { state.withLock { $0.sweeper.take() }?.cancel() }
}

// Starts and stops that take long.
extension EntityHost {
  private func time(_ step: EntityDelays.Step, of key: String, in state: inout State) {
    state.delays.begin(step, of: key, now: MonotonicClock.now())
    guard !exchange(&state.isTiming, with: true) else { return }
    Task.detached { [self] in
      repeat { await Task.pause(for: EntityDelays.pause) } while takeMeasures()
    }
  }

  /// Takes the measures that are due, and returns whether any entity is still timed.
  private func takeMeasures() -> Bool {
    let isCutOff: Bool = role.isCutOff
    var (due, calls): ([(key: String, measure: EntityDelays.Measure, entity: Entity)], Set<IncomingKey>) = (
      [], []
    )
    let isTiming: Bool = state.withLock { state in
      for (key, measure) in state.delays.measures(isCutOff: isCutOff, now: MonotonicClock.now()) {
        if case .cancel(.starting) = measure { _ = stop(key, in: &state) }
        if case .cancel(.draining) = measure, calls.isEmpty { calls = exchange(&state.calls, with: []) }
        if let entity = state.entities[ExactKey(key)] { due.append((key, measure, entity)) }
      }
      state.isTiming = !state.delays.isEmpty
      return state.isTiming
    }
    if !calls.isEmpty { system.router.interrupt(calls) }
    for (key, measure, entity) in due {
      switch measure {
      case .report(let notice):
        let limit: Duration = min(rules.handoverTimeout, rules.startTimeout ?? rules.handoverTimeout)
        role.reportKey(
          Notice(notice, name: "\(kind)/\(key)", amount: notice == .slowStart ? limit : rules.handoverTimeout)
        )
      case .cancel: cancel(entity.phase)
      case .abandon: release(key, term: entity.term)
      }
    }
    return isTiming
  }
}
