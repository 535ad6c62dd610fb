// The roles of a node, on its thread: it steps their rules, and writes their records.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// The names of the roles that the node's thread has to look at. Any thread may add one.
final class DueRoles: Sendable {
  private let names: Mutex<Set<String>> = Mutex([])

  /// Adds a name, and returns whether it is new.
  @discardableResult
  func insert(_ name: String) -> Bool { names.withLock { $0.insert(name).inserted } }

  func take() -> Set<String> { names.withLock { exchange(&$0, with: []) } }
}

/// The roles that a program holds or offers.
final class NodeRoles {
  private struct Entry {
    weak let role: GossipRole?
    /// Keeps a role that is offered.
    var offered: GossipRole?
    var written: RoleRecord?
    /// When the last write was made or refused.
    var wroteAt: Instant = Instant()
    /// The time from the first change of a record until all changes are read.
    var batchTime: Nanoseconds = 0
  }

  @exclusivity(unchecked) private var entries: [String: Entry] = [:]
  /// Only these roles are looked at in a step, so that idle ones cost nothing.
  let due: DueRoles = DueRoles()
  @exclusivity(unchecked) private var deadlines: [String: Instant] = [:]
  /// No deadline is earlier, so that most steps of the node need not read them.
  private var earliest: Instant = .never
  private var hasEnded: Bool = false
  /// The questions for an owner that this node will answer with itself, once the others have answered.
  var pendingClaims: Int = 0
  /// When a least number of some hosts last heard this node, and none objected.
  var accepted: (hosts: KeyPlacement, least: Int, heardAt: Instant)?

  /// Returns the least time from a write to one that only changes the ending keys. Chosen here: 250 KB/s at most.
  private static func writePause(ending count: Int) -> Nanoseconds { 20_000 * Nanoseconds(max(1_000, count)) }
  /// The time in which members that offer a new role together learn of each other, besides four round trips. Chosen here.
  private static var introductionTime: Nanoseconds { 200_000_000 }

  /// The shortest batch that is waited for. Chosen here: up to ten hosts read each change at once.
  private static var leastBatchTime: Nanoseconds { 5_000_000 }

  var isEmpty: Bool { entries.isEmpty }
  var offered: [GossipRole] { entries.values.compactMap(\.offered) }

  /// Returns the role of a name, which `make` creates when the program holds none.
  func role(_ name: String, driver: NodeDriver, make: () -> GossipRole) -> GossipRole {
    if let role = entries[name]?.role { return role }
    let role: GossipRole = make()
    guard !hasEnded else {
      role.changes.finish()
      return role
    }
    entries[name] = Entry(role: role)
    driver.wantChanges(true)
    _ = step(role, driver: driver)
    return role
  }

  /// Offers a role, and returns false when it is offered already.
  func offer(_ role: GossipRole, _ rules: RoleRules, store: UInt64?, driver: NodeDriver) throws(TupleError)
    -> Bool
  {
    guard !hasEnded, driver.node.lifecycle == .connected else { throw .ended }
    guard let own = driver.ownMember else { throw .membershipNeeded }
    guard !role.ownership.withLock({ $0.isOffering }) else { return false }
    let introducedAt: Instant = Self.introductionEnd(driver)
    role.ownership.withLock {
      $0.offer(as: KeyOwner(id: own.id, run: own.run), rules, store: store, introducedAt: introducedAt)
    }
    guard let failure = step(role, driver: driver), failure != .wouldBlock else { return true }
    role.ownership.withLock { $0.withdraw(now: MonotonicClock.now()) }
    _ = step(role, driver: driver)
    throw failure
  }

  private static func introductionEnd(_ driver: NodeDriver) -> Instant {
    MonotonicClock.now() + (introductionTime + 4 * (driver.node.roundTrips.values.max() ?? 0))
  }

  /// Notes a change of a tuple.
  func didChange(_ key: UnsafeRawBufferPointer) {
    guard key.starts(with: RoleRecord.root), key.count > RoleRecord.root.count + 17 else { return }
    let name: String = String(decoding: key.dropFirst(RoleRecord.root.count).dropLast(17), as: UTF8.self)
    guard let time = entries[name]?.batchTime else { return }
    let readAt: Instant = time < Self.leastBatchTime ? Instant() : MonotonicClock.now() + time
    (deadlines[name], earliest) = (min(deadlines[name] ?? .never, readAt), min(earliest, readAt))
  }

  /// Ends all instances, since other members may have taken over their keys.
  func lapse(driver: NodeDriver, where isAffected: (GossipRole) -> Bool = { _ in true }) {
    for role in offered where isAffected(role) {
      let introducedAt: Instant = Self.introductionEnd(driver)
      role.ownership.withLock { $0.lapse(now: MonotonicClock.now(), introducedAt: introducedAt) }
      _ = step(role, driver: driver)
    }
  }

  /// Steps the roles that are due, and returns when to step again: at once when a record is to be sent.
  func step(driver: NodeDriver, now: Instant) -> Instant {
    var (names, hasWritten): (Set<String>, Bool) = (due.take(), false)
    guard now >= earliest || !names.isEmpty else { return earliest }
    for (name, deadline) in deadlines where now >= deadline { names.insert(name) }
    for name in names {
      guard let entry = entries[name], let role = entry.role else {
        (entries[name], deadlines[name]) = (nil, nil)
        continue
      }
      _ = step(role, driver: driver)
      if entries[name]?.written != entry.written { hasWritten = true }
    }
    earliest = deadlines.values.min() ?? .never
    // The roll call may have pings to send.
    return hasWritten ? now : min(earliest, driver.node.nextDeadline)
  }

  /// Steps one role, and returns why its record was not written.
  private func step(_ role: GossipRole, driver: NodeDriver) -> TupleError? {
    guard var entry = entries[role.name] else { return nil }
    let now: Instant = MonotonicClock.now()
    var deadline: Instant = .never
    let (record, key, ends, notices) = role.ownership.withLock { ownership in
      ownership.step(driver.node, now: now, milliseconds: WallClock.milliseconds())
      (deadline, entry.batchTime) = (ownership.deadline, ownership.batchTime)
      driver.node.callRoll(of: ownership.calledHosts, now: now)
      return (ownership.record, ownership.key, ownership.takeEnds(), ownership.takeNotices())
    }
    for end in ends { end() }
    for notice in notices { role.report(notice) }
    var failure: TupleError?
    if let key, record != entry.written {
      let pause: Nanoseconds = Self.writePause(ending: record?.ending.count ?? 0)
      if now >= entry.wroteAt + pause || record?.view != entry.written?.view
        || record?.agreed != entry.written?.agreed
      {
        failure = write(record, at: key, driver: driver)
        entry.wroteAt = now
        if failure == nil { entry.written = record }
      }
      if record != entry.written { deadline = min(deadline, entry.wroteAt + pause) }
    }
    entry.offered = record == nil && entry.written == nil ? nil : role
    (entries[role.name], deadlines[role.name]) = (entry, deadline == .never ? nil : deadline)
    earliest = min(earliest, deadline)
    role.changes.open()
    return failure
  }

  private func write(_ record: RoleRecord?, at key: TupleKey, driver: NodeDriver) -> TupleError? {
    do throws(TupleError) {
      if let value = record.flatMap({ try? BinaryCoding.encode($0) }) {
        _ = try driver.publish(value, at: key, lifetime: .ephemeral, if: nil)
      } else {
        _ = try driver.removeTuple(key, if: nil)
      }
      return nil
    } catch {
      return error
    }
  }

  /// Tells all roles that a test has crashed the node. Call it before `finish`.
  func didCrash() { for entry in entries.values { entry.role?.didCrash() } }

  /// Ends all instances and all waits, since the node has left.
  func finish() {
    (hasEnded, deadlines) = (true, [:])
    for role in exchange(&entries, with: [:]).values.compactMap(\.role) {
      let ends: [@Sendable () -> Void] = role.ownership.withLock { ownership in
        ownership.withdraw(now: Instant())
        return ownership.takeEnds()
      }
      for end in ends { end() }
      role.changes.finish()
    }
  }
}

extension NodeClient {
  /// Ends the instances of keys if the node was paused or declared failed. Call it before calls are delivered.
  ///
  /// - Parameter now: The time of `PauseWatch`.
  func checkStanding(now: Instant) {
    if let pause = pauses.pause(now: now) {
      roles.lapse(driver: driver)
      pauses.expect(now)
      // With a short probe interval, a busy machine causes such pauses all the time.
      guard pause >= PauseWatch.usualLimit || !roles.offered.isEmpty else { return }
      notices.send(Notice(.wasPaused, amount: .nanoseconds(Int64(clamping: pause))))
    } else if !roles.isEmpty, driver.effects.notices.contains(where: { $0.kind == .declaredFailed }) {
      // The verdict may be that of a returning minority. In a role with a quorum, the lease tells who was cut off.
      roles.lapse(driver: driver) { !$0.rules.hasQuorum }
    }
  }
}
