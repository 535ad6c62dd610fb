// Notifications of the end of actors. A watch of a remote actor is a call that returns when the actor is released.

public import Distributed
public import Grapevine

/// The reason why an actor has terminated.
public enum ActorTermination: Sendable {
  /// Its last reference was released, or it is an entity that takes no more calls. Its `entityWillStop` may still run.
  case released
  /// Its member has failed, left or restarted. A member that was only partitioned may return with the actor.
  case memberGone
}

extension GossipActorSystem {
  /// The time after which a watch is sent again, in case its notification was lost. Chosen here.
  private static var watchRenewal: Duration { .seconds(30) }
  /// The time until a refused watch is sent again. Chosen here.
  private static var watchRetry: Duration { .seconds(1) }

  /// Waits until an actor has terminated, and returns the reason. It does not keep the actor alive.
  ///
  /// - Throws: `RemoteCallError` with `notConnected` when this node is no member, and with `unknownActor` for the key of an entity; `CancellationError`.
  @discardableResult
  public func waitForTermination(of id: ActorID) async throws -> ActorTermination {
    guard id.isInstance else {
      throw RemoteCallError(
        .unknownActor, "a key has no end: watch a reference that the entity returns for itself")
    }
    if id.run == node.identity {
      try await registry.waitForRelease(of: id.number)
      return .released
    }
    while true {
      if let termination = try await watchOnce(id) { return termination }
    }
  }

  /// Sends one watch; returns nil when it is to be sent again.
  private func watchOnce(_ id: ActorID) async throws -> ActorTermination? {
    var message = MessageWriter(.watch)
    message.write(id.number)
    do {
      _ = try await exchange(message, with: id.run, timeout: Self.watchRenewal)
      return .released
    } catch let error as RemoteCallError where error.reason != .notConnected {
      if error.reason == .unknownActor { return .released }
      if error.reason == .memberGone { return .memberGone }
      if error.reason != .timedOut { try await Task.sleep(for: Self.watchRetry) }
      return nil
    }
  }
}

/// A distributed actor that is notified when other actors terminate.
public protocol LifecycleWatch: DistributedActor where ActorSystem == GossipActorSystem {
  /// Handles the termination of a watched actor. It is called once for each watch.
  func terminated(actor id: GossipActorID, reason: ActorTermination) async
}

extension LifecycleWatch {
  /// Starts watching an actor, which may have terminated already. The watch keeps neither of the two alive.
  ///
  /// To watch an instance of an entity, use a reference that it has returned for itself. One from `Entities` names only a
  /// key, and gives the notice `keyNotWatched`.
  public func watchTermination<Other: DistributedActor>(of other: Other) where Other.ID == GossipActorID {
    let (system, watcher, watched) = (actorSystem, id.number, other.id)
    if let entity = watched.entity, !watched.isInstance {
      return system.notices.report(.keyNotWatched, name: entity.kind, to: system.node)
    }
    system.registry.addWatch(of: watched, by: watcher) {
      Task.detached { [weak self] in
        let reason = try? await system.waitForTermination(of: watched)
        guard !Task.isCancelled, !system.registry.removeWatches(of: watched, by: watcher).isEmpty,
          let reason
        else { return }
        await self?.whenLocal { await $0.terminated(actor: watched, reason: reason) }
      }
    }
  }

  /// Stops watching an actor; for a reference from `Entities`, all instances of that key.
  public func unwatchTermination<Other: DistributedActor>(of other: Other) where Other.ID == GossipActorID {
    for task in actorSystem.registry.removeWatches(of: other.id, by: id.number) { task.cancel() }
  }
}

extension Notice.Kind {
  /// `watchTermination` was called with a reference from `Entities`. Such a reference names a key, which
  /// never terminates, so the call has no effect. `name` is the kind of entity.
  ///
  /// To watch one instance, use a reference that the entity returns for itself.
  public static let keyNotWatched: Notice.Kind = Notice.Kind("keyNotWatched") { notice in
    """
    a key of \(notice.name ?? "") cannot be watched, because a key never terminates: watch a reference that \
    the entity returns for itself
    """
  }
}
