// One life: members that stop and start as real ones do, and what happens to them.

import GrapevineCore

/// A permanent member of a simulated cluster.
struct LifeMember {
  var process: Int
  let hasDirectory: Bool
  var directory = ProcessDirectory()
  var isUp = false
  /// When its machine started, and its node.
  var boot = Instant()
  var start = Instant()
  /// Whether another member was forgotten while its disk was full, so that its directory still lists that one.
  var missedForget = false
  /// The second since which its clock is so far ahead that others refuse its writes.
  var aheadSince: UInt64?
  /// The members that were away when this one or they got a new address.
  var strangers: Set<Int> = []
  /// When its disk last became full.
  var fullSince: UInt64 = 0
  /// By key, the runs whose removals it has received since the last check.
  var removers: [[UInt8]: Set<MemberID>] = [:]

  /// Whether its next run knows which messages it has, and so gets those that it missed.
  var remembersMessages: Bool { directory.files.record.map { $0.joinedAt != 0 } ?? false }
}

/// A life that is going on.
final class LifeRun {
  static let second: Nanoseconds = 1_000_000_000
  static let keys = (0..<8).map { Array("key\($0)".utf8) }

  let plan: LifePlan
  let simulation: Simulation
  var generator: Generator
  var members: [LifeMember]
  var settings = SettingsLedger()
  var messages = MessageLedger()
  private(set) var failures: [String] = []
  /// The promises that were broken.
  private(set) var broken: Set<LifePromise> = []
  var log: ((String) -> Void)?
  private var number = 0
  /// Members of processes, as messages and tuples come to processes.
  private var memberOf: [Int: Int] = [:]
  /// When somebody was last missed who may come back, and when clocks were last in question.
  var lastDeparture = Instant()
  /// The second since which no member reaches another.
  var cutOffSince: UInt64?
  /// The seconds at which short-lived senders started.
  var jobStarts: [UInt64] = []
  /// For each departed member in a restored list, when that was restored.
  var restoredDepartures: [UInt64] = []
  var replacements = 0
  /// Messages that nobody had received when their sender left and reported them.
  var reportedLosses = 0
  /// The cost of a member when nothing had happened yet.
  var baseline: IdleCost?

  init(_ plan: LifePlan, _ simulation: Simulation, _ generator: Generator) {
    (self.plan, self.simulation, self.generator) = (plan, simulation, generator)
    members = plan.hasDirectory.map { LifeMember(process: simulation.addProcess(), hasDirectory: $0) }
    for (index, member) in members.enumerated() { memberOf[member.process] = index }
  }

  var time: UInt64 { simulation.now.nanoseconds / Self.second }
  var up: [Int] { members.indices.filter { isConnected($0) } }

  func isConnected(_ member: Int) -> Bool {
    members[member].isUp && simulation.lifecycle(of: members[member].process) == .connected
  }

  func fail(_ promise: LifePromise, _ text: String) {
    log?("FAILED: \(text)")
    broken.insert(promise)
    if failures.count < 20 { failures.append("after \(time) s: \(text)") }
  }

  func after(_ seconds: Double, _ body: @escaping (LifeRun) -> Void) {
    let due = simulation.now + Nanoseconds(seconds * Double(Self.second))
    simulation.at(due) { [unowned self] _ in body(self) }
  }

  /// Looks every `seconds` whether a condition holds, up to `limit` times, and goes on then.
  func wait(
    _ seconds: Double, limit: Int, until condition: @escaping (LifeRun) -> Bool,
    then body: @escaping (LifeRun) -> Void
  ) {
    guard limit > 0, !condition(self) else { return body(self) }
    after(seconds) { $0.wait(seconds, limit: limit - 1, until: condition, then: body) }
  }
}

// Starting and stopping.
extension LifeRun {
  func start(_ index: Int) {
    guard !members[index].isUp else { return }
    log?("member \(index) starts")
    members[index].isUp = true
    members[index].start = simulation.now
    let others = members.indices.filter { $0 != index }.map { members[$0].process }
    // The first start names others, but for the founder's; later ones have the directory alone.
    let isFirst = members[index].directory.members == nil && time > 0
    if members[index].hasDirectory {
      // "A machine with a new address and one that was away meanwhile know nothing of each other."
      let met = members[index].strangers.intersection(up)
      for other in met { members[other].strangers.remove(index) }
      members[index].strangers.subtract(met)
      let contacts = isFirst ? others : met.sorted().map { members[$0].process }
      simulation.start(
        members[index].process, with: members[index].directory, since: members[index].boot, contacts: contacts
      )
    } else {
      simulation.restart(members[index].process, contacts: others)
    }
    keepJoining(index)
    if members[index].missedForget { lastDeparture = max(lastDeparture, simulation.now) }
    // It may not know of members that left while it was away.
    if simulation.now < lastDeparture + UInt64(plan.horizon) * Self.second {
      lastDeparture = max(lastDeparture, simulation.now)
    }
  }

  /// A member that no contact answers is started again and again.
  private func keepJoining(_ index: Int) {
    let start = members[index].start
    after(3) { run in
      guard run.members[index].isUp, run.members[index].start == start, !run.isConnected(index) else {
        return
      }
      if run.simulation.lifecycle(of: run.members[index].process) == .disconnected {
        let others = run.members.indices.filter { $0 != index }.map { run.members[$0].process }
        run.simulation.rejoin(run.members[index].process, contacts: others)
      }
      run.keepJoining(index)
    }
  }

  /// Stops a member.
  ///
  /// - Parameter body: Called when it has stopped.
  func stop(_ index: Int, isKill: Bool, then body: @escaping (LifeRun) -> Void = { _ in }) {
    guard members[index].isUp else { return }
    log?("member \(index) \(isKill ? "is killed" : "leaves"), \(histories)")
    // The next run of each may not know that the other is gone.
    if members.contains(where: { !$0.isUp }) { lastDeparture = max(lastDeparture, simulation.now) }
    save(index, isComplete: false)
    guard !isKill else {
      // Its last changes of members are not on the disk.
      return after(Double(generator.below(20)) / 10) { run in
        run.end(index, wasKilled: true)
        body(run)
      }
    }
    simulation.leave(members[index].process)
    wait(0.05, limit: 100, until: { $0.simulation.lifecycle(of: $0.members[index].process) == .disconnected })
    {
      run in
      run.save(index, isComplete: true)
      run.end(index, wasKilled: false)
      body(run)
    }
  }

  private func save(_ index: Int, isComplete: Bool) {
    guard members[index].hasDirectory else { return }
    if !members[index].directory.isFull { members[index].missedForget = false }
    let process: Int = members[index].process
    if isComplete {
      simulation.close(&members[index].directory, of: process)
    } else {
      simulation.saveMembers(process, to: &members[index].directory)
    }
  }

  private func end(_ index: Int, wasKilled: Bool) {
    guard members[index].isUp else { return }
    simulation.crash(members[index].process)
    members[index].directory.store.crash()
    members[index].isUp = false
    let isKept = members[index].hasDirectory && !members[index].directory.isFull
    let taken: [TakenMessages.Origin] = members[index].directory.files.record?.taken.origins ?? []
    messages.end(
      index, isClean: isKept && !wasKilled, returns: members[index].remembersMessages, running: Set(up)
    ) { id in taken.contains { $0.member == id.origin && $0.floor >= id.sequence } }
    if wasKilled { messages.loseUnheard(from: index) }
    // Writes that others refuse for their date are only in its own store.
    let refusedSince = isKept ? time : members[index].aheadSince ?? time
    if wasKilled || !isKept { settings.lose(member: index, since: min(refusedSince, time - min(time, 10))) }
    // Writes that it could not share are away with it.
    if let cutOffSince { settings.lose(member: index, since: cutOffSince) }
    // "Writes that only this member has are lost if it stops before the disk has them."
    if members[index].directory.isFull, up.isEmpty {
      settings.lose(member: index, since: members[index].fullSince)
    }
    if !members[index].hasDirectory {
      (members[index].directory, members[index].removers) = (ProcessDirectory(), [:])
    }
  }
}

// Reports of the nodes.
extension LifeRun {
  /// Describes a change of a tuple for the log, with its date in milliseconds since the start.
  private func text(of change: TupleObservation) -> String {
    let date =
      Int64(clamping: change.record.version.clock.milliseconds) - Int64(clamping: simulation.epoch ?? 0)
    let (key, value) = (
      String(decoding: change.key, as: UTF8.self), String(decoding: change.value, as: UTF8.self)
    )
    return "\(key) \(change.record.kind) \(value), dated \(date)"
  }

  /// The histories of all members, for the log.
  var histories: String {
    members.indices.map { index in
      let history = simulation.tupleHistory(at: members[index].process)
      let times = [history.sharedSince, history.sharedAt].map { clock in
        "\(Int64(clamping: clock.milliseconds) - Int64(clamping: simulation.epoch ?? 0))"
      }
      return "\(index): \(times.joined(separator: "-")) "
        + "\(simulation.tombstoneCount(at: members[index].process))"
    }.joined(separator: ", ")
  }
}

extension LifeRun {
  func observe(_ process: Int, _ record: DeliveryBuffer.Record, _ payload: UnsafeRawBufferPointer) {
    messages.noteHeld(Array(payload), by: process)
    guard let member = memberOf[process] else { return }
    messages.noteDelivery(Array(payload), to: member, isMarked: record.traits.contains(.repeated))
  }

  func observe(_ observation: Simulation.Observation) {
    switch observation {
    case .event(let process, .gap(let origin, let first, let last, _, _)):
      log?("process \(process) gives up \(first) to \(last) of \(origin)")
      if let member = memberOf[process] {
        messages.noteLoss(first...max(first, last), of: origin, at: member)
      }
    case .event, .delivery: break
    }
  }

  func observe(_ process: Int, _ notice: Notice) {
    log?("process \(process): \(notice)")
    if notice.kind == .sendersForgotten, let member = memberOf[process] { messages.noteForgotten(at: member) }
    guard notice.kind == .messagesNotHandedOver else { return }
    reportedLosses += messages.excuse(notice.count ?? 0, of: process)
  }

  func observe(_ process: Int, _ change: TupleObservation) {
    guard let index = memberOf[process] else { return }
    log?("member \(index): \(text(of: change))")
    if change.record.isTombstone, !change.record.isRemovedKey {
      members[index].removers[Array(change.key), default: []].insert(change.record.version.writer)
    }
    guard members[index].hasDirectory else { return }
    members[index].directory.store.note(change)
    members[index].directory.commit(process, of: simulation)
  }

  /// Gives a member another process, as another machine takes its place.
  func replace(_ index: Int) {
    replacements += 1
    // A deploy may have started the old machine again.
    end(index, wasKilled: true)
    // Its store is gone, and with it the writes that others refused for their date.
    if let since = members[index].aheadSince { settings.lose(member: index, since: since) }
    for other in members.indices where members[other].directory.isFull { members[other].missedForget = true }
    memberOf[members[index].process] = nil
    messages.end(index, isClean: false, returns: false, running: Set(up))
    let process = simulation.addProcess()
    members[index] = LifeMember(process: process, hasDirectory: members[index].hasDirectory)
    memberOf[process] = index
    members[index].strangers = Set(members.indices).subtracting(up + [index])
    for other in members[index].strangers { members[other].strangers.insert(index) }
  }

  /// A text that nobody else sends or writes.
  func text(_ kind: String) -> [UInt8] {
    number += 1
    return Array("\(kind) \(number)".utf8)
  }
}
