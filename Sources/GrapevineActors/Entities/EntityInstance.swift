// One instance of an entity, with the work and the state that end with it.

import Distributed
import Grapevine

/// The actor of a key, as its closure has made it.
struct EntityInstance {
  let actor: any DistributedActor
  let state: (any HostedState)?
  private var work: Task<Void, Never>?

  /// The first pause after a failure of `run`. Chosen here, as for jobs.
  private static var restartPause: Duration { .seconds(1) }

  init(_ actor: any DistributedActor, state: (any HostedState)? = nil) {
    (self.actor, self.state) = (actor, state)
  }

  /// Starts its `run`, if it has one, and starts that again whenever it throws.
  mutating func startWork(reportingTo role: GossipRole) {
    guard let entity = actor as? any RunningEntity else { return }
    work = Task.detached {
      var backoff: RestartBackoff = RestartBackoff(first: Self.restartPause)
      repeat {
        let start: ContinuousClock.Instant = .now
        do { return try await entity.runLocally() } catch {
          guard !Task.isCancelled else { return }
          let pause: Duration = backoff.pause(afterStartAt: start)
          role.reportKey(Notice(.runFailed, name: "\(entity.id)", cause: "\(error)", amount: pause))
          await Task.pause(for: pause)
        }
      } while !Task.isCancelled
    }
  }

  /// Calls its `alarm` if that is due.
  func ring() async throws {
    guard let entity = actor as? any AlarmEntity, let state else { throw Refusal(.unknownTarget) }
    try await state.ring { try await entity.ringLocally() }
  }

  func cancelWork() { work?.cancel() }

  /// Waits for its `run`, its `entityWillStop` and its last save, one after the other.
  func end(as address: EntityAddress, in role: GossipRole) async {
    work?.cancel()
    await work?.value
    if let entity = actor as? any StoppingEntity, !role.hasCrashed {
      await ChainScope(CallChain().entering(address)).run { await entity.notifyOfStop() }
    }
    await state?.close()
  }
}

extension StoppingEntity {
  fileprivate nonisolated func notifyOfStop() async { await whenLocal { await $0.entityWillStop() } }
}

extension RunningEntity {
  fileprivate nonisolated func runLocally() async throws { try await whenLocal { try await $0.run() } }
}

extension AlarmEntity {
  fileprivate nonisolated func ringLocally() async throws { try await whenLocal { try await $0.alarm() } }
}
