// Calls the entities whose alarms are due.
//
// The store is the only schedule. Each host lists the due alarms, and rings its own keys. An alarm stays in its row until its handler
// has returned, so a move or a crash needs no handover. A ring is a call to this member, with the limits and the timeout of any call.

import Distributed
import Grapevine
import Synchronization

/// The alarms of one kind of entities on one host.
final class AlarmRinger: Sendable {
  /// A ring that runs, or waits for its next attempt.
  private struct Attempt {
    /// The first pause is chosen here, as for jobs.
    var backoff = RestartBackoff(first: .seconds(1))
    /// Nil while the ring runs.
    var retryAt: ContinuousClock.Instant?
    /// The last pass that has listed the alarm.
    var pass: UInt64
    var hasFailed: Bool = false
  }

  /// The target of a ring, which no distributed function has.
  static var target: String { "alarm" }

  private let kind: String
  private let store: RoleStore
  private let system: GossipActorSystem
  private let attempts: Mutex<[ExactKey: Attempt]> = Mutex([:])
  /// The running rings that have failed before. They get half of `ringLimit`, so that handlers which hang starve no new alarm.
  private let retries: Atomic<Int> = Atomic(0)

  init(_ kind: String, in store: RoleStore, of system: GossipActorSystem) {
    (self.kind, self.store, self.system) = (kind, store, system)
  }

  private var role: GossipRole { store.role }
  /// The rings at a time. Chosen here: most of `callLimit` stays for callers.
  private var ringLimit: Int { max(2, system.configuration.callLimit / 10) }
  /// The time between two passes. Chosen here: all hosts together send at most 100 queries a second.
  private var pause: Duration { .milliseconds(max(250, 10 * role.placement.members.count)) }

  /// Rings alarms until the node has left.
  func run() async {
    await withTaskGroup(of: Void.self) { group in
      var (pass, rings, hasFailed): (UInt64, Int, Bool) = (0, 0, false)
      while await Task.pause(for: pause), !role.hasEnded {
        pass += 1
        var pages = RowPages(of: store, dueBefore: .now)
        do {
          while let rows = try await pages.next() {
            for row in rows where role.isOwner(of: row.name) && begin(row.name, in: pass) {
              if rings < ringLimit { rings += 1 } else { await group.next() }
              group.addTask { await self.ring(row.name) }
            }
          }
          attempts.withLock { $0 = $0.filter { $1.pass == pass || $1.retryAt == nil } }
          hasFailed = false
        } catch {
          guard !Task.isCancelled, !exchange(&hasFailed, with: true) else { continue }
          role.reportKey(Notice(.alarmFailed, name: kind, cause: "\(error)", amount: pause))
        }
      }
    }
  }

  /// Records a due alarm, and returns whether to ring it now.
  private func begin(_ key: String, in pass: UInt64) -> Bool {
    attempts.withLock { attempts in
      var attempt: Attempt = attempts[ExactKey(key)] ?? Attempt(retryAt: .now, pass: pass)
      let hasRoom: Bool = !attempt.hasFailed || 2 * retries.load(ordering: .relaxed) < ringLimit
      let isDue: Bool = hasRoom && attempt.retryAt.map { $0 <= .now } ?? false
      if isDue, attempt.hasFailed { retries.add(1, ordering: .relaxed) }
      (attempt.pass, attempt.retryAt) = (pass, isDue ? nil : attempt.retryAt)
      attempts[ExactKey(key)] = attempt
      return isDue
    }
  }

  private func ring(_ key: String) async {
    let isRetry: Bool = attempts.withLock { $0[ExactKey(key)]?.hasFailed == true }
    defer { if isRetry { retries.subtract(1, ordering: .relaxed) } }
    let message: MessageWriter = system.makeInvocationEncoder()
      .message(to: GossipActorID(EntityAddress(kind: kind, key: key)), target: RemoteCallTarget(Self.target))
    let deadline: Instant = MonotonicClock.now() + system.configuration.callTimeout.asNanoseconds
    do {
      // Without a reply the key is moving, and the next pass of its owner finds the alarm.
      _ = try await system.attempt(message, on: system.node.identity, until: deadline)
      attempts.withLock { $0[ExactKey(key)] = nil }
    } catch {
      let pause: Duration = attempts.withLock { attempts in
        let pause: Duration = attempts[ExactKey(key)]?.backoff.pause(afterStartAt: .now) ?? .zero
        attempts[ExactKey(key)]?.retryAt = .now + pause
        attempts[ExactKey(key)]?.hasFailed = true
        return pause
      }
      guard !Task.isCancelled, !role.hasEnded else { return }
      let failure: RemoteCallError? = error as? RemoteCallError
      let detail: String? =
        switch failure?.reason {
        case .thrown, .unknownActor: failure?.detail
        case .timedOut: "alarm() has not returned within callTimeout"
        default: nil
        }
      role.reportKey(Notice(.alarmFailed, name: "\(kind)/\(key)", cause: detail ?? "\(error)", amount: pause))
    }
  }
}

extension Notice.Kind {
  /// The alarm of the entity `name` has failed, or the alarms of the kind `name` could not be listed. The host tries again after `amount`.
  public static let alarmFailed: Notice.Kind = Notice.Kind("alarmFailed") { notice in
    "ringing the alarms of \(notice.quotedName) has failed with \(notice.subject ?? ""), and is tried again in \(notice.timeText)"
  }
}
