// The entities of one kind that run on this member, from their first call to their end.

import Distributed
import Grapevine
import Synchronization

/// Starts the actors of keys that this member owns, and ends them when they move or are idle.
final class EntityHost: Sendable {
  private typealias Start = Task<any DistributedActor, any Error>

  private struct Entity {
    enum Phase {
      case starting(Start)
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
    /// The keys of running actors, by their numbers.
    var keys: [UInt64: String] = [:]
    /// When a failed start may next raise the terms.
    var raiseAt: ContinuousClock.Instant = .now
    var sweeper: Task<Void, Never>?
  }

  private let role: GossipRole
  private let system: GossipActorSystem
  private let make: @Sendable (String, OwnerTerm) async throws -> any DistributedActor
  private let state: Mutex<State> = Mutex(State())

  /// Sweeps within the idle time. Chosen here: a sweep reads all entities.
  private static var sweeps: UInt8 { 4 }

  init(
    _ role: GossipRole, of system: GossipActorSystem,
    make: @escaping @Sendable (String, OwnerTerm) async throws -> any DistributedActor
  ) { (self.role, self.system, self.make) = (role, system, make) }

  /// Returns the actor of a key, which stays until `endCall`. Waits while the key is handed over.
  ///
  /// - Throws: `Refusal` when another member is to have the call; the error of `make`.
  nonisolated(nonsending) func beginCall(to key: String) async throws -> any DistributedActor {
    guard key.utf8.count <= GossipActorSystem.keyLimit else {
      throw Refusal(.badArguments, "the key is too long")
    }
    while case let epoch = role.epoch, !role.isPaused, !Task.isCancelled {
      switch try enter(key) {
      case .running(let actor): return actor
      case .starting(let start):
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
        guard role.isOwner(of: key) else { throw Refusal(.unknownActor) }
        await role.waitForChange(after: epoch)
      }
    }
    throw Refusal(.unknownActor)
  }

  /// Counts a call of an entity, which it starts if need be; nil when the key cannot run here now.
  private func enter(_ key: String) throws -> Entity.Phase? {
    try state.withLock { state in
      if let index = state.entities.index(forKey: ExactKey(key)) {
        guard !state.entities.values[index].isStopping else { return nil }
        state.entities.values[index].calls += 1
        return state.entities.values[index].phase
      }
      guard system.entityKinds.entityCount < system.configuration.entityLimit else {
        throw Refusal(.overloaded, "the callee has reached entityLimit")
      }
      guard let term = role.acquire(key, end: { self.move(key) }) else { return nil }
      system.entityKinds.count.add(1, ordering: .relaxed)
      let phase: Entity.Phase = .starting(Task.detached { try await self.start(key, term) })
      state.entities[ExactKey(key)] = Entity(phase: phase)
      return phase
    }
  }

  private func start(_ key: String, _ term: OwnerTerm) async throws -> any DistributedActor {
    defer { endCall(to: key) }
    do {
      let actor: any DistributedActor = try await make(key, term)
      state.withLock { state in
        state.entities[ExactKey(key)]?.phase = .running(actor)
        if let id = actor.id as? GossipActorID { state.keys[id.number] = key }
      }
      return actor
    } catch {
      raiseTermsAfterFailure()
      stop(key)
      throw error
    }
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
  /// Stops a local actor if it is one of these entities.
  func stop(_ id: GossipActorID) {
    guard id.run == system.node.identity, let key = state.withLock({ $0.keys[id.number] }) else { return }
    role.raiseTerms()
    stop(key)
  }

  /// Stops an entity whose key moves, and cancels its start.
  private func move(_ key: String) {
    stop(key)
    if case .starting(let start)? = state.withLock({ $0.entities[ExactKey(key)]?.phase }) { start.cancel() }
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

  /// Notifies an entity of its end. References to the actor itself then reach it no more.
  private func retire(_ key: String) async {
    guard case .running(let actor)? = state.withLock({ $0.entities[ExactKey(key)]?.phase }),
      let id = actor.id as? GossipActorID
    else { return }
    state.withLock { $0.keys[id.number] = nil }
    if id.run == system.node.identity { system.resignID(id) }
    await (actor as? any StoppingEntity)?.notifyOfStop()
  }

  /// Stops entities that have had no call for some time, from now on.
  func stopEntities(idleFor time: Duration) {
    let sweeper: Task<Void, Never> = Task.detached { [self] in
      while (try? await Task.sleep(for: time / Int(Self.sweeps))) != nil, !role.hasEnded {
        for key in sweep() { stop(key) }
      }
    }
    state.withLock { $0.sweeper = sweeper }
  }

  private func sweep() -> [String] {
    state.withLock { state in
      var idle: [String] = []
      for index in Array(state.entities.indices) where state.entities.values[index].calls == 0 {
        if state.entities.values[index].idleSweeps < Self.sweeps {
          state.entities.values[index].idleSweeps += 1
        } else {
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
