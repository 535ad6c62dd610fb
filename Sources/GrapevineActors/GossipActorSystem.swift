// The actor system: what Swift's runtime calls to create, find and invoke distributed actors (SE-0344).

@_exported public import Distributed
public import Grapevine
import Synchronization

/// Runs distributed actors on the members of a cluster.
///
/// ```swift
/// import Grapevine
/// import GrapevineActors
///
/// distributed actor Greeter {
///   typealias ActorSystem = GossipActorSystem
///   distributed func greet(_ name: String) -> String { "Hello, \(name)" }
/// }
///
/// let system = try await GossipActorSystem(node)
/// try await system.publish(Greeter(actorSystem: system), as: "greeters")
/// for await greeter in system.actors(Greeter.self, as: "greeters") { print(try await greeter.greet("Ann")) }
/// ```
///
/// A node has one system at a time. The system ends when the node leaves.
public final class GossipActorSystem: Sendable {
  /// The node that carries the calls.
  public let node: GossipNode
  /// The limits and times of this system.
  public let configuration: Configuration

  let registry = ActorRegistry()
  let types = TypeNames()
  let targets = TargetCheck()
  let entityKinds: EntityKinds = EntityKinds()
  let notices: MistakeNotices = MistakeNotices()
  let router: CallRouter

  /// The timeout that `withCallTimeout` has set for the current task.
  @TaskLocal private static var taskTimeout: Duration?

  /// Text that travels with each remote call of the current task, such as the `traceparent` of W3C Trace Context.
  ///
  /// The callee's function finds it here, and so passes it on to its own calls. Keys and values may have 8 KiB together.
  @TaskLocal public static var callContext: [String: String] = [:]

  /// Creates the actor system of a node. Calls to other members need the node to have joined.
  ///
  /// - Throws: `ConfigurationError` when a limit is invalid or the node has a system already. `DirectError` when the node
  ///   has left or has no direct messages.
  public init(_ node: GossipNode, configuration: Configuration = .init()) async throws {
    try configuration.validate()
    (self.node, self.configuration, router) = (node, configuration, try await node.callRouter())
    try router.attach(self, limits: configuration.callLimits)
    node.coding.set(self, at: .actorSystemKey)
  }

  /// Creates a system on a cluster of one node in memory, for tests with all actors in one process.
  ///
  /// - Throws: `ConfigurationError` when a limit is invalid; `TransportError` when the process has no more descriptors.
  public convenience init(configuration: Configuration = .init()) async throws {
    let node = try await GossipNode(on: MemoryNetwork())
    try await node.join()
    try await self.init(node, configuration: configuration)
  }

  /// Runs `body` with another timeout for each remote call in it, also in its child tasks.
  public static nonisolated(nonsending) func withCallTimeout<Result>(
    _ timeout: Duration, _ body: nonisolated(nonsending) () async throws -> Result
  ) async rethrows -> Result {
    try await $taskTimeout.withValue(timeout) { try await body() }
  }

  /// The counters of this system.
  public var statistics: Statistics {
    get async { complete(await router.statistics()) }
  }

  /// Adds the counts of actors to those of calls.
  func complete(_ totals: CallTotals) -> Statistics {
    var statistics: Statistics = Statistics(
      outgoing: CallCounters(totals.outgoing), incoming: CallCounters(totals.incoming),
      bytesSent: totals.bytesSent,
      bytesReceived: totals.bytesReceived, messagesDropped: totals.messagesDropped)
    (statistics.actors, statistics.publications) = registry.counts
    statistics.entities = entityKinds.entityCount
    for host in entityKinds.hosts {
      let (count, age): (Int, Duration) = host.dueAlarms.withLock { ($0.count, $0.oldestAge(now: .now)) }
      statistics.dueAlarms += count
      statistics.oldestAlarmAge = max(statistics.oldestAlarmAge, age)
    }
    return statistics
  }

  /// Returns a coder whose values may contain distributed actors.
  var coder: ValueCoder { ValueCoder(system: self) }
}

// Actors.
extension GossipActorSystem: DistributedActorSystem {
  /// The address of an actor.
  public typealias ActorID = GossipActorID
  /// The requirement for arguments and results.
  public typealias SerializationRequirement = Codable

  /// Returns the actor if it lives in this system and has the type; nil makes Swift create a remote reference.
  public func resolve<Act: DistributedActor>(id: ActorID, as actorType: Act.Type) throws -> Act?
  where Act.ID == ActorID {
    id.run == node.identity && id.entity == nil ? registry.actor(id.number) as? Act : nil
  }

  /// Returns the address for a new actor. Swift calls it.
  public func assignID<Act: DistributedActor>(_ actorType: Act.Type) -> ActorID where Act.ID == ActorID {
    let number: UInt64 = registry.reserve()
    return ActorID(
      run: node.identity, number: number,
      entity: EntityBirth.current?.claim(for: actorType, number: number, in: registry))
  }

  /// Makes an initialised actor callable. Swift calls it.
  public func actorReady<Act: DistributedActor>(_ actor: Act) where Act.ID == ActorID {
    registry.activate(actor, as: actor.id.number)
  }

  /// Notifies the watchers of a released actor, and withdraws its names. Swift calls it.
  public func resignID(_ id: ActorID) {
    let keys = registry.remove(id.number)
    guard !keys.isEmpty else { return }
    // A removal fails only when the node has left, which removes the tuples too.
    Task { [tuples = node.tuples] in for key in keys { _ = try? await tuples.remove(key) } }
  }
}

// Calls.
extension GossipActorSystem {
  /// Returns an encoder for one call. Swift calls it.
  public func makeInvocationEncoder() -> InvocationEncoder { InvocationEncoder(coder: coder) }

  /// Calls a function of a remote actor, and returns its result. Swift calls it.
  public func remoteCall<Act: DistributedActor, Err: Error, Res: Codable>(
    on actor: Act, target: RemoteCallTarget, invocation: inout InvocationEncoder, throwing: Err.Type,
    returning: Res.Type
  ) async throws -> Res where Act.ID == ActorID {
    var result = try await call(actor.id, target: target, invocation: invocation)
    do {
      return try invocation.coder.read(Res.self, from: &result)
    } catch {
      throw RemoteCallError(.badResult, "\(error)").about(actor.id, target)
    }
  }

  /// Calls a function of a remote actor that has no result. Swift calls it.
  public func remoteCallVoid<Act: DistributedActor, Err: Error>(
    on actor: Act, target: RemoteCallTarget, invocation: inout InvocationEncoder, throwing: Err.Type
  ) async throws where Act.ID == ActorID {
    _ = try await call(actor.id, target: target, invocation: invocation)
  }

  /// Sends a call, and returns the reply at its result.
  private nonisolated(nonsending) func call(
    _ actor: ActorID, target: RemoteCallTarget, invocation: InvocationEncoder
  ) async throws -> MessageReader {
    let timeout: Duration = Self.taskTimeout ?? configuration.callTimeout
    let effects: CallEffects? = CallEffects.current
    effects?.begin()
    do {
      var message: MessageWriter = invocation.message(to: actor, target: target)
      CallChain.current.write(to: &message)
      try message.write(context: Self.callContext)
      if let entity = actor.entity { return try await exchange(message, with: entity, timeout: timeout) }
      return try await exchange(message, with: actor.run, timeout: timeout)
    } catch let error as RemoteCallError {
      if !error.mayHaveRun { effects?.retract() }
      throw error.about(actor, target)
    } catch let error as StateError where !error.mayHaveCounted {
      effects?.retract()
      throw error
    }
  }

  /// Sends a call or a watch, and returns the reply at its result.
  ///
  /// - Throws: The callee's error, `RemoteCallError` or `CancellationError`.
  nonisolated(nonsending) func exchange(_ message: MessageWriter, with run: MemberID, timeout: Duration)
    async throws -> MessageReader
  {
    var reply: MessageReader
    do {
      reply = try await router.call(message, to: run, timeout: timeout)
    } catch let failure as CallFailure {
      let reason: RemoteCallError.Reason =
        RemoteCallError.Reason(rawValue: failure.reason.rawValue) ?? .notConnected
      throw RemoteCallError(reason, failure.detail, wasSent: failure.wasSent)
    }
    guard reply.kind == .returned else { throw coder.readError(from: &reply) }
    return reply
  }
}
