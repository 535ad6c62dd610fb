// Actors that are addressed by key, and start on the member that owns it.

public import Distributed
public import Grapevine

/// The entities of one kind. Their references never become stale: each call finds the key's owner, and starts the actor there.
public struct Entities<Act: DistributedActor>: Sendable where Act.ActorSystem == GossipActorSystem {
  fileprivate let system: GossipActorSystem
  fileprivate let kind: String
  /// The members that host these entities, and the owner of each key.
  public let role: GossipRole

  /// Returns a reference to the entity of a key, of up to 1,024 bytes of UTF-8. Keys are compared byte by byte.
  public subscript(key: String) -> Act {
    get throws { try Act.resolve(id: GossipActorID(EntityAddress(kind: kind, key: key)), using: system) }
  }
}

/// An entity that has work to do before it ends, such as saving its state.
public protocol StoppingEntity: DistributedActor where ActorSystem == GossipActorSystem {
  /// Called after its last call has returned. The next instance waits for it up to `RoleRules.handoverTimeout`, when it is
  /// cancelled.
  func entityWillStop() async
}

/// An entity with work that lives as long as its instance, such as a timer.
public protocol RunningEntity: DistributedActor where ActorSystem == GossipActorSystem {
  /// Starts with the instance, and is cancelled when that is to stop. It does not keep an idle entity alive. An error gives the
  /// notice `runFailed`, and starts it again after a second, and after twice as long each further time.
  func run() async throws
}

/// An entity with stored state that is called when its `AlarmValue` is due, or at a time which it has set in an update.
public protocol AlarmEntity: DistributedActor where ActorSystem == GossipActorSystem {
  /// Called at least once when the alarm is due; the entity starts if need be. After an error or `callTimeout`, the host gives the notice
  /// `alarmFailed`, and calls again after a second, and after twice as long each further time, up to a minute.
  ///
  /// With an `AlarmValue`, the function is called for as long as the saved value is due. A return without a change counts as an error.
  ///
  /// An alarm that an update has set is cleared on return, unless an update has set another time, or another call has updated the
  /// alarm meanwhile. So end the function with an update that sets `max(next, .now)` or nil.
  func alarm() async throws
}

extension GossipActorSystem {
  /// Makes this member a host of entities, and returns them.
  ///
  /// If the node has joined or is joining, this method waits until the node is ready. You can also call it before `join` or
  /// `run()`, as for `GossipRole.offer()`. The member then begins to host when it becomes ready. Until then, calls to entities
  /// wait for the join, up to their timeout.
  ///
  /// ```swift
  /// import GrapevineActors
  ///
  /// distributed actor Room {
  ///   typealias ActorSystem = GossipActorSystem
  ///   distributed func post(_ text: String) { print(text) }
  /// }
  ///
  /// let system = try await GossipActorSystem(node)
  /// let rooms = try await system.entities(Room.self) { key, term in Room(actorSystem: system) }
  /// try await rooms["lobby"].post("hello")
  /// ```
  ///
  /// - Parameters:
  ///   - type: The actor.
  ///   - name: The name of the kind, by default that of the type. The hosts offer the role `entities/NAME`.
  ///   - idleAfter: An entity ends when it has had no call for this time, at most a quarter later; nil for never.
  ///   - rules: The least number of hosts, and the timeouts.
  ///   - make: Creates the actor of a key, with a term for fencing. It must return the first actor of that type that it
  ///     creates. Its error goes to the calls that wait for it: as it is if it is `Codable`, and
  ///     otherwise as `unknownActor` with its text. It is cancelled when the key moves, and at `RoleRules.startTimeout`.
  /// - Throws: `ConfigurationError` when this system hosts the kind already; the errors of `GossipRole.offer()`.
  public func entities<Act: DistributedActor>(
    _ type: Act.Type, as name: String? = nil, idleAfter: Duration? = nil, rules: RoleRules = RoleRules(),
    make: @escaping @Sendable (_ key: String, _ term: OwnerTerm) async throws -> Act
  ) async throws -> Entities<Act> where Act.ActorSystem == GossipActorSystem {
    try await host(entities(type, as: name), idleAfter: idleAfter, rules, store: nil) { key, term, _ in
      EntityInstance(try await make(key, term))
    }
  }

  /// Makes this member a host of entities with stored state, as ``entities(_:as:idleAfter:rules:make:)`` does for others.
  ///
  /// ```swift
  /// distributed actor Counter {
  ///   typealias ActorSystem = GossipActorSystem
  ///   let count: StoredState<Int>
  ///   init(_ count: StoredState<Int>, actorSystem: ActorSystem) {
  ///     self.count = count
  ///     self.actorSystem = actorSystem
  ///   }
  ///   distributed func add() async throws -> Int { try await count.update { $0 += 1; return $0 } }
  /// }
  ///
  /// let counters = try await system.entities(Counter.self, as: "counters", storing: 0, in: MemoryStateStore()) { key, count in
  ///   Counter(count, actorSystem: system)
  /// }
  /// ```
  ///
  /// Each start claims the key in the store, and loads its value. A save that fails or is refused stops the entity.
  ///
  /// - Parameters:
  ///   - type: The actor.
  ///   - name: The name of the kind, which is part of each `StateKey`. It must never change, so it has no default.
  ///   - initial: The value of a key before its first save.
  ///   - store: The same on all hosts.
  ///   - idleAfter: An entity ends when it has had no call for this time; nil for never.
  ///   - rules: The least number of hosts, and the timeouts.
  ///   - make: Creates the actor of a key.
  /// - Throws: The store's errors. `ConfigurationError` also when the other hosts use another store.
  public func entities<Act: DistributedActor, Value: Codable & Sendable>(
    _ type: Act.Type, as name: String, storing initial: Value, in store: any StateStore,
    idleAfter: Duration? = nil, rules: RoleRules = RoleRules(),
    make: @escaping @Sendable (_ key: String, _ state: StoredState<Value>) async throws -> Act
  ) async throws -> Entities<Act> where Act.ActorSystem == GossipActorSystem {
    let entities: Entities<Act> = try await entities(type, as: name)
    let (store, hasAlarm): (RoleStore, Bool) = (
      RoleStore(store, of: entities.role, rules), type is any AlarmEntity.Type
    )
    if hasAlarm { try AlarmValues.refuseFields(of: initial) } else { try AlarmValues.refuse(Value.self) }
    guard store.hasRows || !hasAlarm else {
      throw ConfigurationError(
        description:
          "the store of \(type) has no alarms: use MemoryStateStore, SQLiteStateStore or PostgresStateStore")
    }
    return try await host(entities, idleAfter: idleAfter, rules, store: store) {
      [role = entities.role] key, _, didFail in
      let state: StoredState<Value>
      do {
        state = try await StoredState(
          claiming: key, in: store, initial: initial, hasAlarm: hasAlarm, didFail: didFail)
      } catch  where !Task.isCancelled {
        role.reportKey(Notice(.claimFailed, name: "\(name)/\(key)", cause: "\(error)"))
        throw error
      }
      // `make` comes first, since it may copy the stored alarm into the value.
      let loaded: AlarmTime? = state.alarm
      let actor: Act = try await make(key, state)
      try await state.correctAlarm(loaded: loaded)
      return EntityInstance(actor, state: state)
    }
  }

  /// Returns the entities that other members host.
  ///
  /// - Throws: `ConfigurationError` when the name has more than 191 bytes.
  public func entities<Act: DistributedActor>(_ type: Act.Type, as name: String? = nil) async throws
    -> Entities<Act>
  where Act.ActorSystem == GossipActorSystem {
    let kind: String = name ?? "\(type)"
    return Entities(system: self, kind: kind, role: try await role(ofKind: kind))
  }

  /// Ends a local entity once its running calls have returned. The next call starts it with a new term.
  ///
  /// An entity calls it when its store has refused its term.
  public func stopEntity<Act: DistributedActor>(_ actor: Act) where Act.ActorSystem == GossipActorSystem {
    if let kind = actor.id.entity?.kind { entityKinds.host(of: kind)?.supersede(actor.id) }
  }
}

// Hosting.
extension GossipActorSystem {
  private func host<Act>(
    _ entities: Entities<Act>, idleAfter: Duration?, _ rules: RoleRules, store: RoleStore?,
    make: @escaping EntityHost.Make
  ) async throws -> Entities<Act> {
    guard idleAfter ?? .seconds(1) > .zero else {
      throw ConfigurationError(description: "idleAfter must be greater than 0")
    }
    try rules.validate()
    let host: EntityHost = EntityHost(
      entities.role, kind: entities.kind, type: Act.self, of: self, rules, make: make)
    try entityKinds.add(host, as: entities.kind)
    do {
      let identity: UInt64? = try await store?.identify()
      try await entities.role.offerOrDefer(rules, store: identity)
      if let store, let identity { tend(store, identity: identity, for: host, of: entities) }
    } catch {
      entityKinds.removeHost(of: entities.kind)
      guard error is ConfigurationError, let fault = store?.sharingFault else { throw error }
      throw ConfigurationError(description: "\(error); \(fault)")
    }
    if let idleAfter { host.stopEntities(idleFor: idleAfter) }
    return entities
  }

  /// Starts the tasks that watch a store, remove its empty rows, and ring its alarms.
  private func tend<Act>(
    _ store: RoleStore, identity: UInt64, for host: EntityHost, of entities: Entities<Act>
  ) {
    host.runBeside { await StoreWatch.run(store, identity: identity) }
    guard store.hasRows else { return }
    host.runBeside { await EmptyRows(store: store, host: host).run() }
    guard Act.self is any AlarmEntity.Type else { return }
    host.runBeside { [kind = entities.kind] in
      await AlarmRinger(kind: kind, store: store, host: host, system: self).run()
    }
  }
}

// Calling.
extension GossipActorSystem {
  /// The longest key, in bytes. Chosen here.
  static var keyLimit: Int { 1_024 }
  /// The first and the longest pause before a call looks for the owner again. Chosen here.
  private static var pauses: (first: Duration, longest: Duration) { (.milliseconds(2), .milliseconds(50)) }

  private nonisolated(nonsending) func role(ofKind kind: String) async throws(ConfigurationError)
    -> GossipRole
  {
    if let role = entityKinds.role(of: kind) { return role }
    let role: GossipRole = try await node.role("entities/\(kind)")
    entityKinds.add(role, as: kind)
    return role
  }

  /// Sends a call to the owner of a key. It repeats the call as long as that has certainly not run.
  nonisolated(nonsending) func exchange(
    _ message: MessageWriter, with entity: EntityAddress, timeout: Duration
  ) async throws
    -> MessageReader
  {
    guard entity.key.utf8.count <= Self.keyLimit, let role = try? await role(ofKind: entity.kind) else {
      throw RemoteCallError(
        .badArguments,
        "the key has \(entity.key.utf8.count) bytes, and its kind \(entity.kind.utf8.count); \(Self.keyLimit) and 191 are allowed"
      )
    }
    let deadline: Instant = MonotonicClock.now() + timeout.asNanoseconds
    var pause: Duration = Self.pauses.first
    while MonotonicClock.now() < deadline {
      if let owner = role.owner(of: entity.key),
        let reply = try await attempt(message, on: owner.run, until: deadline)
      {
        return reply
      }
      if let former = role.member(ending: KeyMark(entity.key)), await holdsUpMove(CallChain.current),
        let reply = try await attempt(message.asJoin(), on: former, until: deadline)
      {
        return reply
      }
      guard !role.hasEnded else { throw RemoteCallError(.notConnected) }
      try await Task.sleep(for: pause)
      pause = min(pause * 2, Self.pauses.longest)
    }
    guard await node.lifecycle == .connected else { throw RemoteCallError(.notConnected) }
    let hosts: String = counted(role.placement.members.count, "host")
    throw RemoteCallError(
      .timedOut,
      "no member has taken the key: \(entity.kind.debugDescription) has \(hosts); they may lack a quorum, so see their notices"
    )
  }

  /// Sends a call to one member, and returns nil when that does not have the key now.
  nonisolated(nonsending) func attempt(
    _ message: MessageWriter, on run: MemberID, until deadline: Instant
  )
    async throws -> MessageReader?
  {
    guard case let left = deadline.since(MonotonicClock.now()), left > 0 else { return nil }
    do {
      return try await exchange(message, with: run, timeout: .nanoseconds(Int64(clamping: left)))
    } catch let error as RemoteCallError
      where !error.mayHaveRun
      && (error.reason == .memberGone || error.reason == .unknownActor && error.detail.isEmpty)
    {
      return nil
    }
  }

  /// Returns whether an entity of a chain is ending, and so waits for the chain's call.
  private nonisolated(nonsending) func holdsUpMove(_ chain: CallChain) async -> Bool {
    for link in chain.links where (try? await role(ofKind: link.kind))?.member(ending: link.key) != nil {
      return true
    }
    return false
  }
}
