// Allowed and required states of tuples: every write with its version, and every process's knowledge of it.
//
// The ledger trusts no node: it gets writes from their writers and everything else from the changes that nodes
// report, and compares these with each other.

import GrapevineCore

/// One write, or the end of a tuple by a removal.
struct TupleWrite {
  var value: [UInt8]
  var isRemoval = false
  var isEphemeral = false
  var isRenewed = false
  /// Whether it is a tombstone that was made anew for a tuple that has expired or departed, and that nobody removed.
  var isRemadeEnd: Bool = false
  /// Dated by a clock that was wrong: others may have given up removals of a later date before they hear of it.
  var isWild = false
  var expiresAt: UInt64 = 0
  /// Milliseconds that it lasts, and every renewal of it; 0 when it does not expire.
  var lifetime: UInt64 = 0
  var process: Int
  /// The processes that have known it; one that lost its memory knows nothing.
  var holders: UInt64 = 0
  /// The version that its writer knew, which it replaces.
  var follows: TupleVersion?
  /// The version that it had before a wrong clock was set right.
  var original: TupleVersion?
}

/// The writes by key and version. Tuples of two keys may have one version once a wrong clock was set right.
struct TupleWrites {
  private struct Name: Hashable {
    var key: [UInt8]
    var version: TupleVersion
  }

  private var all: [Name: TupleWrite] = [:]

  var count: Int { all.count }

  subscript(key: [UInt8], version: TupleVersion) -> TupleWrite? {
    get { all[Name(key: key, version: version)] }
    set { all[Name(key: key, version: version)] = newValue }
  }
}

/// The state of one process, from its changes.
struct TupleSeat {
  /// Its present versions, removals included.
  var present: [[UInt8]: (version: TupleVersion, isTombstone: Bool)] = [:]
  /// The versions that its watchers see.
  var shown: [[UInt8]: TupleVersion] = [:]
  /// The greatest version of each key that it ever held, and the greatest removal that it has given up.
  var floors: [[UInt8]: TupleVersion] = [:]
  var givenUp: [[UInt8]: TupleVersion] = [:]
  var store = TupleStoreModel()
  var storedFloors: [[UInt8]: TupleVersion] = [:]
  var storedGivenUp: [[UInt8]: TupleVersion] = [:]
  var hasDisk = false
  var isRunning = false
  /// Its time of day is wrong by more than is allowed, or was. Its handling of tuples is not judged then.
  var isWild = false
}

/// Everything that was written and seen in one run.
final class TupleLedger {
  private(set) var writes = TupleWrites()
  private(set) var versions: [[UInt8]: [TupleVersion]] = [:]
  var seats: [TupleSeat] = []
  /// Keys with an open end: a node wrote them with a wrong clock.
  private(set) var contested: Set<[UInt8]> = []
  private(set) var failures: [String] = []
  private(set) var changeCount = 0
  private(set) var yields = 0
  private(set) var lateReturns = 0
  var exceptions: ExceptionCounts = ExceptionCounts()
  var hadWildClock = false
  /// Milliseconds by which clocks that are right differ at most.
  var slack: UInt64 = 0
  /// The write that is being made: its version comes with the change.
  var pending: (key: [UInt8], write: TupleWrite)?
  var log: ((String) -> Void)?

  func fail(_ text: String, _ simulation: Simulation) {
    log?("FAILED: \(text)")
    guard failures.count < 20 else { return }
    failures.append("at \(Double(simulation.now.nanoseconds) / 1e9) s: \(text)")
  }

  private func name(_ key: [UInt8]) -> String { String(decoding: key, as: UTF8.self) }
}

// The nodes' reports.
extension TupleLedger {
  func observe(_ process: Int, _ change: TupleObservation, in simulation: Simulation) {
    changeCount += 1
    seats[process].store.note(change)
    guard !change.record.isRemovedKey else { return }
    let (record, key) = (change.record, Array(change.key))
    log?(
      "\(process) \(record.kind) \(name(key)) \(record.version)\(record.isTombstone ? " tombstone" : "")"
        + "\(record.isTold ? "" : " untold")\(record.isStored ? "" : " unstored") expires \(record.expiresAt)"
    )
    if record.isStored, record.kind == .forgotten { return forget(process, key, record, simulation) }
    if writes[key, record.version] == nil { enterRemade(key, record) }
    if writes[key, record.version] == nil { enterDatedAnew(process, key, record, isBack: true, simulation) }
    if writes[key, record.version] == nil { enter(process, key, change, simulation) }
    if writes[key, record.version] == nil { enterDatedAnew(process, key, record, isBack: false, simulation) }
    guard let write = writes[key, record.version] else {
      return fail("\(process) has \(name(key)) \(record.version), which nobody wrote", simulation)
    }
    settleFloor(process, key, record.version)
    check(process, key, change, write, simulation)
    if record.isTold { show(process, key, record) }
    guard record.isStored else { return }
    seats[process].present[key] = (record.version, record.isTombstone)
    seats[process].floors[key] = max(record.version, seats[process].floors[key] ?? record.version)
    writes[key, record.version]?.holders |= 1 << UInt64(process)
    // After a restart it has the version from the store.
    guard record.lead > 0 else { return }
    enter(
      record.storedVersion, as: record.version, key, expiresAt: record.storedExpiresAt ?? 0,
      isRemoval: record.isTombstone)
  }

  private func show(_ process: Int, _ key: [UInt8], _ record: ChangeBuffer.Record) {
    let isVisible = record.kind == .published || record.kind == .renewed
    seats[process].shown[key] = isVisible ? record.version : nil
  }

  /// A tombstone that was made anew: it stands just before a version that removed the key, or has ended.
  private func enterRemade(_ key: [UInt8], _ record: ChangeBuffer.Record) {
    guard record.isTombstone, record.version.writer.value == .max,
      let removal = versions[key]?.first(where: { $0.clock.bits == record.version.clock.bits + 1 }),
      var write = writes[key, removal], write.isRemoval || write.isEphemeral || write.expiresAt != 0
    else { return }
    write.isRemadeEnd = write.isRemadeEnd || !write.isRemoval
    (write.isRemoval, write.holders, write.original) = (true, 0, first(removal, of: key))
    writes[key, record.version] = write
    versions[key, default: []].append(record.version)
  }

  /// A version that was dated by a wrong clock, and is dated back; or further ahead, as its clock has gone.
  private func enterDatedAnew(
    _ process: Int, _ key: [UInt8], _ record: ChangeBuffer.Record, isBack: Bool, _ simulation: Simulation
  ) {
    // A process also shows tuples that it does not store.
    let seat = seats[process]
    guard hadWildClock,
      let before = seat.shown[key] ?? seat.present[key]?.version ?? storedVersion(process, key),
      before.writer == record.version.writer, (record.version.clock < before.clock) == isBack
    else { return }
    // By the neighbours' clocks, which may be as far ahead as clocks that are right differ. This one's may be behind now.
    let time = max(simulation.timeOfDay(of: process), simulation.rightTime) + slack
    if record.expiresAt != 0, record.expiresAt > time + (writes[key, before]?.lifetime ?? 0) + 100 {
      fail("\(process) dates \(name(key)) anew to last longer than it was written to", simulation)
    }
    enter(record.version, as: before, key, expiresAt: record.expiresAt, isRemoval: record.isTombstone)
  }

  /// A write that is dated back is the same write, so the floor of the process begins anew.
  private func settleFloor(_ process: Int, _ key: [UInt8], _ version: TupleVersion) {
    guard let floor = seats[process].floors[key], version < floor,
      first(version, of: key) == first(floor, of: key)
    else {
      return
    }
    (seats[process].floors[key], seats[process].storedFloors[key]) = (nil, nil)
  }

  private func storedVersion(_ process: Int, _ key: [UInt8]) -> TupleVersion? {
    seats[process].store.image.tuples[key]?.tuple.version
  }

  /// Enters another version of a write.
  private func enter(
    _ version: TupleVersion, as before: TupleVersion, _ key: [UInt8], expiresAt: UInt64, isRemoval: Bool
  ) {
    guard var write = writes[key, before], writes[key, version] == nil else { return }
    write.original = write.original ?? before
    (write.expiresAt, write.isRemoval) = (expiresAt, isRemoval)
    write.isWild = true
    write.holders = 0
    writes[key, version] = write
    versions[key, default: []].append(version)
    contested.insert(key)
  }

  /// A version that was not known: the write that is being made, or one that a node made to keep a tuple up.
  private func enter(_ process: Int, _ key: [UInt8], _ change: TupleObservation, _ simulation: Simulation) {
    let record = change.record
    guard record.version.writer == simulation.identity(of: process) else { return }
    var write: TupleWrite
    if let pending, pending.key == key, pending.write.isRemoval == record.isTombstone {
      write = pending.write
      self.pending = nil
    } else if let before = seats[process].present[key].flatMap({ writes[key, $0.version] }),
      before.process == process,
      before.isRenewed || before.isEphemeral, !record.isTombstone
    {
      write = before
    } else {
      return
    }
    write.expiresAt = record.expiresAt
    // A renewal keeps the date of its write, and counts from the node's time.
    let start = max(
      record.version.clock.milliseconds, write.lifetime == 0 ? 0 : simulation.tupleTime(at: process))
    let lifetime = record.expiresAt - min(record.expiresAt, start)
    if write.lifetime == 0 { write.lifetime = lifetime }
    if lifetime > write.lifetime + 100 {
      fail("\(process) renews \(name(key)) to last longer than it was written to", simulation)
    }
    write.holders = 0
    write.isWild = seats[process].isWild
    (write.follows, write.original) = (seats[process].present[key]?.version, nil)
    writes[key, record.version] = write
    versions[key, default: []].append(record.version)
    if write.isWild { contested.insert(key) }
  }

  private func check(
    _ process: Int, _ key: [UInt8], _ change: TupleObservation, _ write: TupleWrite, _ simulation: Simulation
  ) {
    let record = change.record
    let time = simulation.timeOfDay(of: process)
    if record.kind == .published || record.kind == .renewed {
      if !write.value.elementsEqual(change.value) || write.isRemoval || record.isTombstone
        || write.expiresAt != record.expiresAt || write.isEphemeral != record.isEphemeral
      {
        fail("\(process) shows \(name(key)) \(record.version) as it was not written", simulation)
      }
      if record.expiresAt != 0, record.expiresAt <= time {
        fail("\(process) shows \(name(key)) \(record.version) after its time", simulation)
      }
    }
    if record.isTombstone, !write.isRemoval, write.expiresAt == 0, !write.isEphemeral {
      fail("\(process) ends \(name(key)) \(record.version), which lasts", simulation)
    }
    if record.kind == .expired, time + slack < write.expiresAt {
      if hadWildClock {
        exceptions.add(.expiryAtWrongClock)
      } else {
        fail("\(process) ends \(name(key)) \(record.version) before its time", simulation)
      }
    }
    guard let floor = seats[process].floors[key], record.version < floor else { return }
    if repeatsRemoval(record, of: key, at: seats[process]) { return exceptions.add(.olderTombstone) }
    if let removal = seats[process].givenUp[key], record.version < removal,
      writes[key, removal].map({ outlasts(write, record.version, $0) }) == true
    {
      exceptions.add(.returnAfterExpiry)
      lateReturns += 1
      contested.insert(key)
      seats[process].floors[key] = record.version
      return
    }
    fail("\(process) went back from \(floor) of \(name(key)) to \(record.version)", simulation)
  }

  /// An older tombstone of a removed key is kept like any other, and no watcher hears of it. The floor stays where it is.
  private func repeatsRemoval(_ record: ChangeBuffer.Record, of key: [UInt8], at seat: TupleSeat) -> Bool {
    record.isTombstone && !record.isTold && seat.givenUp[key] != nil
      && seat.present[key].map { $0.isTombstone && $0.version <= record.version } ?? true
  }

  /// "A tuple that expires or departs may leave none: an older write that it has not replaced, or that is still renewed, may count
  /// again."
  private func outlasts(_ write: TupleWrite, _ version: TupleVersion, _ ended: TupleWrite) -> Bool {
    guard !ended.isRemadeEnd else { return write.isRenewed }
    return !ended.isRemoval
      && (write.isRenewed || write.isEphemeral || write.isRemoval || ended.follows != version)
  }

  private func forget(
    _ process: Int, _ key: [UInt8], _ record: ChangeBuffer.Record, _ simulation: Simulation
  ) {
    seats[process].present[key] = nil
    if !record.isTombstone {
      yields += 1
      return fail("\(process) gave up \(name(key)) \(record.version)", simulation)
    }
    seats[process].givenUp[key] = record.version
    guard let removal = writes[key, record.version] else { return }
    // "A released tombstone leaves a removed key." A tombstone that was made anew was released before.
    guard removal.isRemoval, record.version.writer.value != .max else { return }
    let date: TupleClock? = simulation.processes[process].node?.pointee.removalDate(of: key)
    if date ?? TupleClock(bits: 0) < record.version.clock {
      fail(
        "\(process) gave up the removal \(record.version) of \(name(key)) without a removed key", simulation)
    }
  }
}

// Starts and ends of processes.
extension TupleLedger {
  /// Commits the changes of a process to its disk.
  func commit(_ process: Int, in simulation: Simulation) {
    guard seats[process].hasDisk else { return }
    simulation.commit(process, to: &seats[process].store)
    seats[process].storedFloors = seats[process].floors
    seats[process].storedGivenUp = seats[process].givenUp
  }

  /// A process ended; call after its last commit.
  func end(_ process: Int, keepsDisk: Bool) {
    let bit = UInt64(1) << UInt64(process)
    var seat = TupleSeat()
    (seat.hasDisk, seat.isWild) = (seats[process].hasDisk, seats[process].isWild)
    if keepsDisk {
      seat.store = seats[process].store
      seat.store.crash()
      (seat.storedFloors, seat.storedGivenUp) = (seats[process].storedFloors, seats[process].storedGivenUp)
      (seat.floors, seat.givenUp) = (seat.storedFloors, seat.storedGivenUp)
    }
    for (key, list) in versions {
      for version in list where seat.floors[key].map({ $0 < version }) ?? true {
        writes[key, version]?.holders &= ~bit
      }
    }
    seats[process] = seat
  }

  /// A process' time of day goes wrong, or right again: it begins to be judged anew.
  func setWild(_ isWild: Bool, _ process: Int) {
    hadWildClock = true
    seats[process].isWild = isWild
    seats[process].floors = [:]
    seats[process].givenUp = [:]
    if !isWild { for (key, value) in seats[process].present { seats[process].floors[key] = value.version } }
  }
}
