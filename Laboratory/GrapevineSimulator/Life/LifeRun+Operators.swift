// What operators do to a cluster, by intention or by mistake.

import GrapevineCore

/// An action of an operator. Times are in seconds.
enum OperatorEvent: Equatable {
  /// A member's tuples and members are copied, and put back later. `isReleased`: a program of 0.3.0 has written the copy.
  case restore(member: Int, after: Int, isReleased: Bool)
  /// All members but one are stopped for a time.
  case scaleToOne(survivor: Int, for: Int)
  /// A machine joins with the store of another, older cluster. It was last in touch with that `age` ago.
  case foreigner(age: Int)

  static func draw(members: Int, horizon: Int, using generator: inout Generator) -> OperatorEvent {
    let seconds = 5 + Int(Double(horizon) * [0.01, 0.3, 0.9, 1.3][generator.below(4)])
    return switch generator.below(3) {
    case 0: .restore(member: generator.below(members), after: seconds, isReleased: generator.chance(0.2))
    // The first two have directories.
    case 1: .scaleToOne(survivor: generator.below(2), for: seconds)
    default: .foreigner(age: seconds)
    }
  }
}

extension LifeRun {
  func happen(_ event: OperatorEvent) {
    switch event {
    case .restore(let member, let seconds, let isReleased):
      guard members[member].hasDirectory else { return }
      var copy = members[member].directory
      if isReleased { copy.store.rollBack() }
      after(Double(seconds)) { $0.restore(member, from: copy) }
    case .scaleToOne(let survivor, let seconds):
      guard isKeeper(survivor, for: up) else { return }
      for member in up where member != survivor { leaveFor(seconds, member, isKill: false) }
    case .foreigner(let age): joinForeigner(age: age)
    }
  }

  /// Whether a member has on its disk what others have.
  private func isKeeper(_ member: Int, for others: [Int]) -> Bool {
    let own = simulation.tupleFingerprint(at: members[member].process)
    return isConnected(member) && members[member].hasDirectory && !members[member].directory.isFull
      && others.allSatisfy { simulation.tupleFingerprint(at: members[$0].process) == own }
  }

  private func restore(_ member: Int, from copy: ProcessDirectory) {
    // Tuples that only this disk has are lost with it.
    guard isConnected(member), up.contains(where: { $0 != member && isKeeper($0, for: [member]) }) else {
      return
    }
    stop(member, isKill: false) { run in
      guard !run.members[member].isUp else { return }
      run.members[member].directory.store = copy.store
      run.members[member].directory.members = copy.members ?? run.members[member].directory.members
      // The copy may list members that have gone since: "An older copy lists them again".
      let present: [StableID] = run.members.map { Simulation.stableID(of: $0.process) }
      let others: Int = copy.members?.members.count { !present.contains($0.id) } ?? 0
      run.restoredDepartures += repeatElement(run.time, count: others)
      run.lastDeparture = max(run.lastDeparture, run.simulation.now)
      // "If it lists no member that still runs, give the agent a contact."
      let running: [StableID] = run.up.map { present[$0] }
      if copy.members?.members.contains(where: { running.contains($0.id) }) == false {
        run.members[member].strangers.formUnion(run.up)
      }
      run.start(member)
    }
  }

  /// The foreigner must keep its setting, and the cluster must keep its own and get that one.
  private func joinForeigner(age: Int) {
    // "While its store is from 0.3.0 or earlier, a member yields."
    guard let contact = up.first, up.allSatisfy({ simulation.tupleHistory(at: members[$0].process).isProven })
    else { return }
    let (process, key, value) = (simulation.addProcess(), text("foreign"), text("value"))
    let shared = TupleClock(milliseconds: simulation.rightTime - UInt64(age) * 1_000)
    let version = TupleVersion(
      clock: TupleClock(bits: shared.bits - 1), writer: MemberID(generator.next() | 1))
    var image = TupleStoreImage()
    image.tuples[key] = StoredTuple(Tuple(key: key, value: value, version: version))
    image.history = TupleHistory(sharedAt: shared, sharedSince: TupleClock(milliseconds: 1))
    image.history.isProven = true
    jobStarts.append(time)
    _ = simulation.restart(process, contacts: [members[contact].process], recalled: image)
    after(20) { run in
      if run.simulation.tuple(key, at: process) == nil {
        run.fail(.settings, "the foreigner has dropped its setting")
      }
      let isKept = run.up.contains {
        run.isKeeper($0, for: []) && run.simulation.tuple(key, at: run.members[$0].process) != nil
      }
      if isKept {
        run.settings.note(value, at: key, seen: nil, by: -1, writers: (version.writer, []), second: run.time)
      }
      run.lastDeparture = max(run.lastDeparture, run.simulation.now)
      run.simulation.leave(process)
      run.after(15) { $0.simulation.crash(process) }
    }
  }
}
