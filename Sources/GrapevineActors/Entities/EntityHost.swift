// The entities of one kind that run on this member, from their first call to their end.

import Distributed
import Grapevine
import Synchronization

/// Starts the actors of keys that this member owns, and ends them when they move or are idle.
final class EntityHost: Sendable {
  private typealias Start = Task<any DistributedActor, any Error>

  private struct Entity {
    enum Phase {
      case starting(Start, ChainScope)
      case running(any DistributedActor)
    }

    var phase: Phase
    /// The calls that run on it or wait for its start; the start counts as one.
    var calls: Int = 2
    /// The sweeps since its last call.
    var idleSweeps: UInt8 = 0
    /// Whether it takes no more calls.
    var isStopping: Bool = false
  }

  private struct State {
    var entities: [ExactKey: Entity] = [:]
    /// When a failed start may next raise the terms.
    var raiseAt: ContinuousClock.Instant = .now
    var sweeper: Task<Void, Never>?
  }

  private let role: GossipRole
  private let kind: String
  private let type: ObjectIdentifier
  private let system: GossipActorSystem
  private let make: @Sendable (String, OwnerTerm) async throws -> any DistributedActor
  private let state: Mutex<State> = Mutex(State())

  /// Sweeps within the idle time. Chosen here: a sweep reads all entities.
  private static var sweeps: UInt8 { 4 }

  init<Act: DistributedActor>(
    _ role: GossipRole, kind: String, of system: GossipActorSystem,
    make: @escaping @Sendable (String, OwnerTerm) async throws -> Act
  ) {
    (self.role, self.kind, type, self.system) = (role, kind, ObjectIdentifier(Act.self), system)
    self.make = make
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
      case .running(let actor): return actor
      case .starting(let start, let scope):
        scope.add(chain)
        let result: Result<any DistributedActor, any Error> = await start.result
        if case .success(let actor) = result,
          state.withLock({ $0.entities[ExactKey(key)]?.isStopping == false }),
          !role.isPaused, !Task.isCancelled
        {
          return actor
        }
        endCall(to: key)
        if !start.isCancelled { _ = try result.get() }
      case nil:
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
        case .running(let actor) = entity.phase
      else { throw Refusal(.unknownActor) }
      guard !role.isSuperseded(key) else {
        throw Refusal(
          .unknownActor,
          "the entity was stopped or may have been replaced, and may be waiting for this call: let the outermost call fail, and repeat it if that is harmless"
        )
      }
      state.entities[ExactKey(key)]?.calls += 1
      return actor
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
        return state.entities.values[index].phase
      }
      guard system.entityKinds.entityCount < system.configuration.entityLimit else {
        throw Refusal(.overloaded, RemoteCallError.manyEntities)
      }
      guard let term = role.acquire(key, end: { self.move(key) }) else { return nil }
      system.entityKinds.count.add(1, ordering: .relaxed)
      let address: EntityAddress = EntityAddress(kind: kind, key: key)
      let scope: ChainScope = ChainScope(chain.entering(address))
      let start: Start = Task.detached { try await scope.run { try await self.start(address, term) } }
      let phase: Entity.Phase = .starting(start, scope)
      state.entities[ExactKey(key)] = Entity(phase: phase)
      return phase
    }
  }

  private func start(_ address: EntityAddress, _ term: OwnerTerm) async throws -> any DistributedActor {
    let key: String = address.key
    defer { endCall(to: key) }
    do {
      let actor: any DistributedActor = try await create(address, term)
      state.withLock { $0.entities[ExactKey(key)]?.phase = .running(actor) }
      return actor
    } catch {
      raiseTermsAfterFailure()
      stop(key)
      throw error is any Encodable
        ? error : Refusal(.unknownActor, "the entity could not start: \("\(error)".prefix(1_024))")
    }
  }

  private func create(_ address: EntityAddress, _ term: OwnerTerm) async throws -> any DistributedActor {
    let birth: EntityBirth = EntityBirth(of: address, type: type)
    defer { birth.finish() }
    let actor: any DistributedActor = try await EntityBirth.$current.withValue(birth) {
      try await make(address.key, term)
    }
    guard let id = actor.id as? GossipActorID, id.entity == address,
      system.registry.actor(id.number) === actor
    else {
      throw ConfigurationError(
        description:
          "the closure of `entities` must return the first actor of its type that it creates, with the same system"
      )
    }
    return actor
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
    let isOver: Bool = state.withLock { state in
      guard let index = state.entities.index(forKey: ExactKey(key)) else { return false }
      state.entities.values[index].calls -= 1
      state.entities.values[index].idleSweeps = 0
      return state.entities.values[index].isStopping && state.entities.values[index].calls == 0
    }
    if isOver { end(key) }
  }
}

// Ending.
extension EntityHost {
  /// Stops an instance, unless it has ended: another one may have taken over.
  func supersede(_ id: GossipActorID) {
    guard let key = id.entity?.key else { return }
    let isRunning: Bool = state.withLock { state in
      guard case .running(let actor)? = state.entities[ExactKey(key)]?.phase,
        (actor.id as? GossipActorID)?.instance == id.instance
      else { return false }
      role.supersede(key)
      return true
    }
    if isRunning { stop(key) }
  }

  /// Stops an entity whose key moves, and cancels its start.
  private func move(_ key: String) {
    stop(key)
    if case .starting(let start, _)? = state.withLock({ $0.entities[ExactKey(key)]?.phase }) {
      start.cancel()
    }
  }

  /// Lets an entity take no more calls, and ends it after those that run.
  private func stop(_ key: String) {
    let isOver: Bool = state.withLock { state in
      guard state.entities[ExactKey(key)]?.isStopping == false else { return false }
      state.entities[ExactKey(key)]?.isStopping = true
      return state.entities[ExactKey(key)]?.calls == 0
    }
    if isOver { end(key) }
  }

  private func end(_ key: String) {
    Task.detached { [self] in
      await retire(key)
      // Both under the lock, so that no call starts the key in between.
      let entity: Entity? = state.withLock { state in
        defer { role.release(key) }
        return state.entities.removeValue(forKey: ExactKey(key))
      }
      system.entityKinds.count.subtract(1, ordering: .relaxed)
      withExtendedLifetime(entity) {}
    }
  }

  /// Notifies an entity and its watchers of its end.
  private func retire(_ key: String) async {
    guard case .running(let actor)? = state.withLock({ $0.entities[ExactKey(key)]?.phase }),
      let id = actor.id as? GossipActorID
    else { return }
    system.resignID(id)
    guard let entity = actor as? any StoppingEntity else { return }
    await ChainScope(CallChain().entering(EntityAddress(kind: kind, key: key))).run {
      await entity.notifyOfStop()
    }
  }

  /// Stops entities that have had no call for some time, from now on.
  func stopEntities(idleFor time: Duration) {
    let sweeper: Task<Void, Never> = Task.detached { [self] in
      while (try? await Task.sleep(for: time / Int(Self.sweeps))) != nil, !role.hasEnded {
        for key in sweep() { end(key) }
      }
    }
    state.withLock { $0.sweeper = sweeper }
  }

  /// Returns the keys of idle entities, which take no more calls from now on.
  private func sweep() -> [String] {
    state.withLock { state in
      var idle: [String] = []
      for index in Array(state.entities.indices) {
        guard state.entities.values[index].calls == 0, !state.entities.values[index].isStopping else {
          continue
        }
        if state.entities.values[index].idleSweeps < Self.sweeps {
          state.entities.values[index].idleSweeps += 1
        } else {
          state.entities.values[index].isStopping = true
          idle.append(state.entities[index].key.text)
        }
      }
      return idle
    }
  }

  /// Ends the sweeps, since the node has left.
  func finish() { state.withLock { $0.sweeper.take() }?.cancel() }
}

extension StoppingEntity {
  fileprivate nonisolated func notifyOfStop() async { await whenLocal { await $0.entityWillStop() } }
}
