// Calls the entities whose alarms are due.
//
// The store is the only schedule. Each host lists the due alarms, and rings its own keys. An alarm stays in its row until its handler
// has returned, so a move or a crash needs no handover. A ring is a call to this member, with the limits and the timeout of any call.

import Distributed
import Grapevine
import Synchronization

/// The alarms of one kind of entities on one host.
struct AlarmRinger {
  /// The target of a ring, which no distributed function has.
  static var target: String { "alarm" }

  let kind: String
  let store: RoleStore
  let host: EntityHost
  let system: GossipActorSystem

  private var role: GossipRole { store.role }

  /// Returns the time between two passes. Chosen here: all hosts together send at most 100 queries a second, and each host takes a
  /// thirtieth of a server's processor, unless alarms would then be over 5 s late.
  static func pause(hosts: Int, pages: Int, serverTime: Duration) -> Duration {
    min(.seconds(5), max(.milliseconds(max(250, 10 * hosts * pages)), serverTime * 30))
  }

  /// Rings alarms until the node has left.
  func run() async {
    await withDiscardingTaskGroup { group in
      var pause: Duration = Self.pause(hosts: 1, pages: 1, serverTime: .zero)
      var (lastTime, hasFailed): (Duration, Bool) = (.zero, false)
      while await Task.pause(for: pause), !role.hasEnded {
        do {
          let before: Duration = store.listTime
          let pages: Int = try await pass(in: &group)
          let time: Duration = store.listTime - before
          // One slow query is no reason to wait.
          pause = Self.pause(
            hosts: role.placement.members.count, pages: pages, serverTime: min(time, lastTime))
          (lastTime, hasFailed) = (time, false)
        } catch {
          guard !Task.isCancelled, !exchange(&hasFailed, with: true) else { continue }
          role.reportKey(Notice(.alarmFailed, name: kind, cause: "\(error)", amount: pause))
        }
      }
    }
  }

  /// Lists the due alarms, starts workers for them, and returns the number of pages.
  private func pass(in group: inout DiscardingTaskGroup) async throws -> Int {
    host.dueAlarms.withLock { $0.beginPass() }
    var (pages, count): (RowPages, Int) = (RowPages(of: store, dueBefore: .now), 0)
    while let rows = try await pages.next() {
      for row in rows where role.isOwner(of: row.name) {
        host.dueAlarms.withLock { $0.didList(row.name, at: row.alarm ?? .now, now: .now) }
      }
      while startWorker(at: .oldest, in: &group) {}
      count += 1
    }
    host.dueAlarms.withLock { $0.endPass() }
    _ = startWorker(at: .newest, in: &group)
    return count
  }

  private func startWorker(at end: DueAlarms.End, in group: inout DiscardingTaskGroup) -> Bool {
    guard let first = host.dueAlarms.withLock({ $0.startWorker(at: end) }) else { return false }
    group.addTask {
      await ring(first)
      while !Task.isCancelled, let key = host.dueAlarms.withLock({ $0.next(at: end) }) { await ring(key) }
    }
    return true
  }

  /// Records a failed ring, and returns the pause before its retry; nil when an update has cleared or postponed the alarm.
  private func didFail(_ key: String) -> Duration? {
    let state: (any HostedState)? = host.storedState(of: key)
    let due: AlarmTime? = state?.dueAlarm
    return host.dueAlarms.withLock { alarms in
      if state == nil || due != nil {
        return alarms.didFail(key, leaving: due, followsValue: state?.followsValue == true, now: .now)
      }
      alarms.didRing(key, stillDue: nil)
      return nil
    }
  }

  private func ring(_ key: String) async {
    let message: MessageWriter = system.makeInvocationEncoder()
      .message(to: GossipActorID(EntityAddress(kind: kind, key: key)), target: RemoteCallTarget(Self.target))
    let deadline: Instant = MonotonicClock.now() + system.configuration.callTimeout.asNanoseconds
    do {
      // Without a reply the key is moving, and the next pass of its owner finds the alarm.
      let hasRung: Bool = try await system.attempt(message, on: system.node.identity, until: deadline) != nil
      let state: (any HostedState)? = hasRung ? host.storedState(of: key) : nil
      let due: AlarmTime? = state?.followsValue == true ? state?.dueAlarm : nil
      host.dueAlarms.withLock { $0.didRing(key, stillDue: due) }
    } catch {
      let pause: Duration? = didFail(key)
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

extension HostedState {
  fileprivate var dueAlarm: AlarmTime? { alarm.flatMap { $0 <= .now ? $0 : nil } }
}

extension Notice.Kind {
  /// The alarm handler of the entity `name` failed, or the alarms of the entity kind `name` could not be
  /// listed. The host retries after `amount`, which is nil if an update has cleared or postponed the alarm.
  ///
  /// Fix the error that the message names. A handler must also change a value that is due, or the alarm
  /// counts as failed.
  public static let alarmFailed: Notice.Kind = Notice.Kind("alarmFailed") { notice in
    if notice.amount == nil {
      """
      the alarm of \(notice.quotedName) failed with \(notice.subject ?? ""): it is not retried, because an \
      update has cleared or postponed it
      """
    } else {
      """
      the alarm of \(notice.quotedName) failed with \(notice.subject ?? ""): it is retried in \
      \(notice.timeText), or when an update sets a new time
      """
    }
  }
}
