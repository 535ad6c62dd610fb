// Moves the keys away from a host that cannot reach the store while other hosts can.
//
// A host whose probe fails puts a question into its offer, numbered above all that it has read. The other hosts probe the store, and
// answer with that number. The host withdraws when enough have answered and a later probe of its own has failed too. A store that is down
// for all hosts brings no answer, so no key moves.

import GrapevineCore
import Synchronization

/// One host's probes, questions and answers. It sleeps until a call of the store fails, or another host asks.
package struct StoreWatch {
  private let store: RoleStore
  private let identity: UInt64
  /// The least time without an offer. Chosen here: with the doubling, a flapping link soon moves keys only once a minute.
  private var absence = RestartBackoff(first: .seconds(2))
  private var offeredAt: ContinuousClock.Instant = .now

  /// The time between two probes. Chosen here: little load for a store that is recovering.
  private static var pause: Duration { .seconds(1) }

  private var role: GossipRole { store.role }
  private var isOver: Bool { role.hasEnded || Task.isCancelled }

  /// Watches a store until the node has left or the task is cancelled.
  package static func run(_ store: RoleStore, identity: UInt64) async {
    var watch = StoreWatch(store: store, identity: identity)
    while !watch.isOver { await watch.step() }
  }

  private mutating func step() async {
    let epoch: UInt64 = role.epoch
    guard let poll = role.ownership.withLock({ $0.storePoll }), store.takeFailure() || poll.isAsked else {
      return await role.waitForChange(after: epoch)
    }
    do {
      try await store.probe()
      role.change { $0.didReachStore(answering: poll.highest) }
    } catch {
      guard !isOver else { return }
      if poll.isAnswered { await standAside(after: error) } else { role.change { $0.didMissStore() } }
    }
    await Task.pause(for: Self.pause)
  }

  /// Withdraws the offer until the store answers again.
  private mutating func standAside(after error: any Error) async {
    role.report(Notice(.storeUnreachable, name: role.name, cause: "\(error)"))
    let pause: Duration = absence.pause(afterStartAt: offeredAt)
    await role.suspendOffer()
    await Task.pause(for: pause)
    while !isOver, (try? await store.probe()) == nil { await Task.pause(for: Self.pause) }
    // The map of tuples may be full for a while.
    while !isOver {
      do { return try await resume() } catch {
        role.reportKey(Notice(.storeUnreachable, name: role.name, cause: "\(error)"))
        await Task.pause(for: absence.pause(afterStartAt: .now))
      }
    }
  }

  private mutating func resume() async throws {
    try await role.resumeOffer(store: identity)
    offeredAt = .now
  }
}

/// What the offers of a role say about its store.
struct StorePoll {
  /// The highest number of a question or an answer.
  let highest: UInt32
  /// Whether another host waits for this host's answer.
  let isAsked: Bool
  /// Whether enough other hosts have reached the store since this host asked.
  let isAnswered: Bool

  init(own: RoleRecord, others: [RoleRecord], leastMembers: Int) {
    highest = (others + [own]).reduce(0) { max($0, $1.asks ?? 0, $1.answers ?? 0) }
    isAsked = others.contains { $0.asks ?? 0 > own.answers ?? 0 }
    let question: UInt32 = own.asks ?? .max
    isAnswered = others.count { $0.asks == nil && $0.answers ?? 0 >= question } >= max(1, leastMembers)
  }
}
