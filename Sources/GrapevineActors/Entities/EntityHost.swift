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

  /// A call that runs on an actor, until it is passed to `endCall`.
  typealias Call = (instance: EntityInstance, entity: Entity)

  private struct State {
    var entities: [ExactKey: Entity] = [:]
    var delays: EntityDelays
    /// Whether a task looks at `delays`.
    var isTiming: Bool = false
    /// The calls to all entities, if the role can be cut off.
    var calls: Set<IncomingKey> = []
    /// When a failed start may next raise the terms.
    var raiseAt: ContinuousClock.Instant = .now
    /// The tasks that run until the node has left.
    var tasks: [Task<Void, Never>] = []
  }

  let dueAlarms: Mutex<DueAlarms>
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
    dueAlarms = Mutex(DueAlarms(callLimit: system.configuration.callLimit))
    state = Mutex(State(delays: EntityDelays(rules, lease: role.leaseTime)))
  }

  /// Begins a call to the actor of a key. While the key is handed over, a call without a chain waits here. Other callers ask
  /// again, since they may have to turn to the old instance.
  ///
  /// - Throws: `Refusal` when another member is to have the call; the error of `make`.
  nonisolated(nonsending) func beginCall(to key: String, from chain: CallChain, receivedAt: Instant)
    async throws -> Call
  {
    let call: Call = try await waitForInstance(of: key, from: chain)
    // The caller may have reported a failure during a pause of this member. A caller that still waits asks again.
    guard !role.hasResumed(since: receivedAt) else {
      endCall(to: call.entity)
      throw Refusal(.unknownActor)
    }
    return call
  }

  private nonisolated(nonsending) func waitForInstance(of key: String, from chain: CallChain) async throws
    -> Call
  {
    guard key.utf8.count <= GossipActorSystem.keyLimit else {
      throw Refusal(.badArguments, "the key is too long")
    }
    while case let epoch = role.epoch, !role.isPaused, !Task.isCancelled {
      guard let (entity, phase) = try enter(key, from: chain) else {
        guard chain.isEmpty, role.isOwner(of: key) else { throw Refusal(.unknownActor) }
        await role.waitForChange(after: epoch)
        continue
      }
      if case .running(let instance) = phase { return (instance, entity) }
      if case .starting(_, let scope, let gate) = phase {
        scope.add(chain)
        await gate.wait(0)
      }
      let (next, isStopping): (Entity.Phase, Bool) = state.withLock { _ in (entity.phase, entity.isStopping) }
      if case .running(let instance) = next, !isStopping, !role.isPaused, !Task.isCancelled {
        return (instance, entity)
      }
      endCall(to: entity)
      if case .failed(let error?) = next { throw error }
    }
    throw Refusal(.unknownActor)
  }

  /// Begins a call to an actor that has running calls, also if it is ending; see `CallChain`.
  ///
  /// - Throws: `Refusal`; with a text when the caller must not wait, since the entity may be waiting for it.
  func joinCalls(to key: String) throws -> Call {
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
      countCall(to: entity, in: &state)
      return (instance, entity)
    }
  }

  func endCall(to entity: Entity) {
    state.withLock { state in
      if rules.hasQuorum, let call = IncomingKey.current { state.calls.remove(call) }
      (entity.calls, entity.idleSweeps) = (entity.calls - 1, 0)
      if entity.isStopping, entity.calls == 0 { end(entity, in: &state) }
    }
  }

  /// Counts a call of an entity, which it starts if need be; nil when the key cannot run here now.
  private func enter(_ key: String, from chain: CallChain) throws -> (Entity, Entity.Phase)? {
    try state.withLock { state in
      guard let entity = try state.entities[ExactKey(key)] ?? start(key, from: chain, in: &state) else {
        return nil
      }
      guard !entity.isStopping else {
        // The caller may be moving, and then the calls of an idle entity's stop hold up that move.
        if !chain.isEmpty { role.announceEnd(of: key) }
        return nil
      }
      countCall(to: entity, in: &state)
      return (entity, entity.phase)
    }
  }

  /// Counts the call that the present task runs, and records it so that it can be cancelled when the role is cut off.
  private func countCall(to entity: Entity, in state: inout State) {
    entity.calls += 1
    if rules.hasQuorum, let call = IncomingKey.current { state.calls.insert(call) }
  }
}

// Starting.
extension EntityHost {
  private func start(_ key: String, from chain: CallChain, in state: inout State) throws -> Entity? {
    guard system.entityKinds.entityCount < system.configuration.entityLimit else {
      throw Refusal(.overloaded, RemoteCallError.manyEntities)
    }
    let entity: Entity = Entity(key)
    guard let term = role.acquire(key, end: { self.move(entity) }) else { return nil }
    system.entityKinds.count.add(1, ordering: .relaxed)
    let scope: ChainScope = ChainScope(chain.entering(EntityAddress(kind: kind, key: key)))
    let gate: BackPressure = BackPressure()
    let start: Task<Void, Never> = Task.detached {
      await scope.run { await self.start(entity, term) }
      gate.finish()
    }
    (entity.phase, state.entities[ExactKey(key)]) = (.starting(start, scope, gate: gate), entity)
    time(.starting, of: entity, in: &state)
    return entity
  }

  private func start(_ entity: Entity, _ term: OwnerTerm) async {
    defer { endCall(to: entity) }
    do {
      var instance: EntityInstance = try await create(entity, term)
      state.withLock { state in
        if !entity.isStopping { instance.startWork(reportingTo: role) }
        entity.phase = .running(instance)
        state.delays.remove(entity)
      }
    } catch {
      raiseTermsAfterFailure()
      let failure: any Error =
        error is any Encodable
        ? error : Refusal(.unknownActor, "the entity could not start: " + "\(error)".excerpt)
      state.withLock { _ in
        (entity.phase, entity.isStopping) = (.failed(Task.isCancelled ? nil : failure), true)
      }
    }
  }

  private func create(_ entity: Entity, _ term: OwnerTerm) async throws -> EntityInstance {
    let address: EntityAddress = EntityAddress(kind: kind, key: entity.key)
    let birth: EntityBirth = EntityBirth(of: address, type: type)
    defer { birth.finish() }
    let instance: EntityInstance = try await EntityBirth.$current.withValue(birth) {
      try await make(entity.key, term) { [weak self, weak entity] error in
        if let self, let entity { didFail(error, toSave: entity) }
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

  private func didFail(_ error: StateError, toSave entity: Entity) {
    role.reportKey(Notice(.saveFailed, name: "\(kind)/\(entity.key)", cause: error.cause))
    supersede(entity.key) { $0 === entity }
  }

  private func supersede(_ key: String, if isMeant: (Entity) -> Bool) {
    let phase: Entity.Phase? = state.withLock { state in
      guard let entity = state.entities[ExactKey(key)], isMeant(entity) else { return nil }
      role.supersede(key)
      return stop(entity, in: &state)
    }
    if case .running = phase { phase?.cancel() }
  }

  /// Stops an entity whose key moves, and cancels its start.
  private func move(_ entity: Entity) { state.withLock { stop(entity, in: &$0) }?.cancel() }

  /// Lets an entity take no more calls, and ends it after those that run.
  ///
  /// - Returns: Its phase until now; nil when it was ending.
  private func stop(_ entity: Entity, in state: inout State) -> Entity.Phase? {
    let phase: Entity.Phase = entity.phase
    if case .ending = phase { return nil }
    guard !exchange(&entity.isStopping, with: true) else { return phase }
    if entity.calls == 0 {
      end(entity, in: &state)
    } else if case .running = phase {
      time(.draining, of: entity, in: &state)
    }
    return phase
  }

  /// Notifies an entity without calls, and its watchers, of its end.
  private func end(_ entity: Entity, in state: inout State) {
    time(.ending, of: entity, in: &state)
    entity.phase = .ending(
      Task.detached { [self, phase = entity.phase] in
        if case .running(let instance) = phase, let id = instance.actor.id as? GossipActorID {
          system.resignID(id)
          await instance.end(as: EntityAddress(kind: kind, key: entity.key), in: role)
        }
        self.state.withLock { state in
          state.delays.remove(entity)
          release(entity, in: &state)
        }
      })
  }

  /// Lets the next instance of a key start, unless that was done. Under the lock, no call starts the key in between.
  private func release(_ entity: Entity, in state: inout State) {
    guard state.entities[ExactKey(entity.key)] === entity else { return }
    state.entities[ExactKey(entity.key)] = nil
    system.entityKinds.count.subtract(1, ordering: .relaxed)
    role.release(entity.key)
  }

  /// Stops entities that have had no call for some time, from now on.
  func stopEntities(idleFor time: Duration) {
    runBeside { [self] in
      while await Task.pause(for: time / Int(Self.sweeps)), !role.hasEnded { sweep() }
    }
  }

  /// Runs work until the node has left.
  func runBeside(_ work: @escaping @Sendable () async -> Void) {
    let task: Task<Void, Never> = Task.detached(operation: work)
    state.withLock { $0.tasks.append(task) }
  }

  func hasInstance(of key: String) -> Bool { state.withLock { $0.entities[ExactKey(key)] != nil } }

  /// Returns the stored state of a key's instance, unless that is stopping.
  func storedState(of key: String) -> (any HostedState)? {
    state.withLock { state in
      guard let entity = state.entities[ExactKey(key)], !entity.isStopping,
        case .running(let instance) = entity.phase
      else { return nil }
      return instance.state
    }
  }

  /// Ends the idle entities.
  private func sweep() {
    state.withLock { state in
      for entity in state.entities.values where entity.calls == 0 && !entity.isStopping {
        if entity.idleSweeps < Self.sweeps { entity.idleSweeps += 1 } else { _ = stop(entity, in: &state) }
      }
    }
  }

  /// Cancels the tasks, since the node has left.
  func finish() { for task in state.withLock({ exchange(&$0.tasks, with: []) }) { task.cancel() } }
}

// Starts and stops that take long.
extension EntityHost {
  private func time(_ step: EntityDelays.Step, of entity: Entity, in state: inout State) {
    state.delays.begin(step, of: entity, now: MonotonicClock.now())
    guard !exchange(&state.isTiming, with: true) else { return }
    Task.detached { [self, pause = state.delays.pause] in
      repeat { await Task.pause(for: pause) } while takeMeasures()
    }
  }

  /// Takes the measures that are due, and returns whether any entity is still timed.
  private func takeMeasures() -> Bool {
    let isCutOff: Bool = role.isCutOff
    var (notices, cancelled, calls): ([Notice], [Entity.Phase], Set<IncomingKey>) = ([], [], [])
    let isTiming: Bool = state.withLock { state in
      for (entity, measure) in state.delays.measures(isCutOff: isCutOff, now: MonotonicClock.now()) {
        switch measure {
        case .report(let notice, let time):
          notices.append(Notice(notice, name: "\(kind)/\(entity.key)", amount: time))
        case .cancelCalls: calls.formUnion(exchange(&state.calls, with: []))
        case .cancel: cancelled.append(stop(entity, in: &state) ?? entity.phase)
        case .abandon: release(entity, in: &state)
        }
      }
      state.isTiming = !state.delays.isEmpty
      return state.isTiming
    }
    for notice in notices { role.reportKey(notice) }
    for phase in cancelled { phase.cancel() }
    if !calls.isEmpty { system.router.interrupt(calls) }
    return isTiming
  }
}
