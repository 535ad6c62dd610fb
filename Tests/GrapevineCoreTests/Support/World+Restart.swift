// Members that stop and start again with what their disks kept.

@testable import GrapevineCore

/// The content of a member's data directory.
struct Disk {
  var members: MemberSnapshot
  var tuples: [StoredTuple]
  var history: TupleHistory
  var removedKeys: [RemovedKeysPage]

  init(of member: Member) {
    (members, removedKeys) = (member.node.memberSnapshot, member.node.removedKeys)
    (tuples, history) = (member.node.storedTuples.filter { !$0.isRemovedKey }, member.node.tupleHistory)
  }
}

extension World {
  /// Stops a member, cleanly or not.
  ///
  /// - Returns: What its disk has.
  func stop(_ member: Member, isKill: Bool = false) -> Disk {
    var disk = Disk(of: member)
    if !isKill {
      leave(member)
      _ = run(5_000) { member.node.lifecycle == .disconnected }
      disk.history = member.node.tupleHistory
    }
    crash(member)
    return disk
  }

  /// Starts a member as a driver does that has a data directory; without contacts, it returns to the members that it knew.
  func start(
    _ number: Int, id: UInt64, with disk: Disk, _ configuration: Configuration, clockError: Int64 = 0,
    contacts: [Endpoint] = []
  ) throws -> Member {
    let member = try add(number, id: id, configuration: configuration, knowsAddress: true)
    member.clockError = clockError
    member.node.setTimeOfDay(milliseconds: timeOfDay(member), now: now)
    member.node.recall(disk.members)
    member.node.recall(disk.removedKeys)
    _ = member.node.recall(disk.tuples, disk.history, isWhole: true, now: now, into: &member.effects)
    member.node.rejoin(contacts, now: now, into: &member.effects)
    settle(member)
    return member
  }
}
