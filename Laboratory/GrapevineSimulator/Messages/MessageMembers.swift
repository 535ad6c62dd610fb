// The members of a run: they start, read, leave and crash as programs do that use the library.

import GrapevineCore

/// Drives the processes of a simulation, and enters their starts and ends into the ledger.
final class MessageMembers {
  private enum Phase {
    case down
    case up
    /// It sends its last messages before it leaves.
    case stopping
    case leaving
  }

  private struct State {
    var phase: Phase = .down
    var directory: ProcessDirectory = ProcessDirectory()
    var reader: MessageReader?
    var stop: Instant = .never
    var hasWarned: Bool = false
    var runs: Int = 0
    /// The bytes that its messages have taken for their order.
    var orderBytes: UInt64 = 0
    /// Seconds between its end and its next start; nil when it stays away.
    var absence: Double?
  }

  /// Seconds between two calls of `step`.
  static let tick: Double = 0.02
  /// Seconds that a leave may take. Chosen here: far more than any transfer of a run.
  private static let leaveLimit: Double = 120

  private let plan: MessagePlan
  private let simulation: Simulation
  private let ledger: DeliveryLedger
  private let log: ((String) -> Void)?
  @exclusivity(unchecked) private var states: [State]
  /// Members that have ended and will start again.
  private var returning: Int = 0
  /// The figures of order, with the counters of the runs that have ended.
  private var figures: OrderCampaignReport = OrderCampaignReport()
  private(set) var logs: LogWitness
  /// Whether the two clusters of a meeting have become one.
  private var isOneCluster: Bool = false

  init(_ plan: MessagePlan, _ simulation: Simulation, _ ledger: DeliveryLedger, log: ((String) -> Void)?) {
    (self.plan, self.simulation, self.ledger, self.log) = (plan, simulation, ledger, log)
    states = plan.members.map { _ in State() }
    logs = LogWitness(plan, simulation, ledger)
    for _ in plan.members { _ = simulation.addProcess() }
  }

  /// Whether a member is connected, and does not stop.
  func isUp(_ member: Int) -> Bool {
    states[member].phase == .up && simulation.lifecycle(of: member) == .connected
  }

  /// Whether a member is connected and not paused.
  func isFree(_ member: Int) -> Bool { isUp(member) && !simulation.isPaused(member) }

  /// Whether a member is free, and leaves another one to return to.
  func mayStop(_ member: Int) -> Bool { isFree(member) && contacts(of: member).count > 1 }

  func didConnect(_ member: Int) {
    ledger.didConnect(member, at: simulation.now)
    logs.didConnect(member)
  }

  /// A member that still joins, leaves or has messages to send; nil when there is none.
  var busy: Int? {
    states.indices.first { states[$0].phase != .down && (!isUp($0) || simulation.waitingCount(at: $0) > 0) }
  }

  /// Whether no member is about to change.
  var areSettled: Bool { returning == 0 && busy == nil }

  func didDeliver(_ message: Int?, to member: Int) {
    states[member].reader?.add(message, now: simulation.now)
    if states[member].reader?.isBehind == true { simulation.setReadersBehind(true, at: member) }
  }

  func didSend(_ order: MessageOrder, from member: Int) {
    guard order != .unordered else { return }
    let bytes: UInt64 = simulation.counters(of: member).orderBytesSent
    defer { states[member].orderBytes = bytes }
    guard order == .causal else { return }
    figures.causal += 1
    figures.causalBytes += bytes - states[member].orderBytes
    figures.vectorBytes += ledger.vectorBytes(at: member, members: states.count { $0.phase != .down })
  }

  /// The figures of order that the nodes have counted.
  var orderFigures: OrderCampaignReport {
    states.indices.reduce(into: figures) {
      if states[$1].phase != .down { $0.add(simulation.counters(of: $1)) }
    }
  }

  /// Subscribes a member to a topic, or ends its subscription.
  func change(_ topic: Int, at member: Int) {
    if ledger.change(topic, at: member, time: simulation.now) {
      simulation.subscribe(MessagePlan.topics[topic], at: member)
    } else {
      simulation.unsubscribe(MessagePlan.topics[topic], at: member)
    }
  }

  /// Records that a pause or a partition begins, and when it ends.
  func willCut(until end: Instant) {
    // Members that are joining may connect with neighbours on the other side.
    let fetchers: [Int] = logs.fetchers + states.indices.filter { states[$0].phase == .up && !isUp($0) }
    logs.didBeginOutage(interrupting: fetchers)
    simulation.at(end) { [unowned self] _ in logs.didEndOutage(interrupting: fetchers) }
  }

  func didWarn(_ member: Int) { states[member].hasWarned = true }

  /// Lets readers read, and continues joins and leaves.
  func step() {
    for member in states.indices where states[member].phase != .down && !simulation.isPaused(member) {
      states[member].reader?.read(for: Self.tick, now: simulation.now)
      if states[member].reader?.isBehind == false { simulation.setReadersBehind(false, at: member) }
      let isDisconnected = simulation.lifecycle(of: member) == .disconnected
      if states[member].phase == .up, isDisconnected {
        simulation.rejoin(member, contacts: contacts(of: member))
      }
      guard states[member].phase == .leaving else { continue }
      if isDisconnected {
        var directory: ProcessDirectory = states[member].directory
        simulation.close(&directory, of: member)
        states[member].directory = directory
        end(member, states[member].hasWarned ? .warned : .left)
      } else if simulation.now > states[member].stop.moved(by: Self.leaveLimit) {
        ledger.fail(.stuck, "member \(member) began to leave at \(states[member].stop.text) and never ended")
        end(member, .killed)
      }
    }
  }

  /// The connected members of a member's cluster.
  private func contacts(of member: Int) -> [Int] {
    states.indices.filter { isUp($0) && (isOneCluster || !areStrangers($0, member)) }
  }
}

// Two clusters.
extension MessageMembers {
  private func areStrangers(_ one: Int, _ other: Int) -> Bool {
    plan.members[one].cluster != plan.members[other].cluster
  }

  /// Returns a member if it is free, or else another free one of its cluster.
  func free(like member: Int) -> Int? { isFree(member) ? member : contacts(of: member).first(where: isFree) }

  /// Whether a link joins the two clusters.
  var areLinked: Bool {
    states.indices.contains { member in
      simulation.neighbours(of: member).contains { areStrangers($0, member) }
    }
  }

  /// Whether a link joins them, and no member is on its way into one of them.
  var areMerged: Bool { areLinked && states.indices.allSatisfy { states[$0].phase == .down || isFree($0) } }

  /// Gives all members the same contacts.
  func merge() { isOneCluster = true }
}

// Starting and stopping.
extension MessageMembers {
  func start(_ member: Int) {
    let planned = plan.members[member]
    log?("member \(member) starts")
    ledger.didStart(member, planned, at: simulation.now)
    let (directory, others) = (states[member].directory, contacts(of: member))
    let run: Int = states[member].runs
    states[member] = State(
      phase: .up, directory: directory, reader: planned.readRate.map(MessageReader.init), runs: run + 1)
    if run < planned.clockErrors.count {
      simulation.setTimeOfDay(of: member, ahead: .seconds(planned.clockErrors[run]))
    }
    if planned.hasDirectory {
      // Some programs name their contacts at each start. Others rely on the directory, which must then know a running member.
      // It omits members that have left: contacting their addresses could merge two clusters.
      let known: [Endpoint] = directory.members?.members.map(\.endpoint) ?? []
      let knowsAny: Bool = others.contains { known.contains(Simulation.endpoint(of: $0)) }
      let isNamed: Bool = !knowsAny || member.isMultiple(of: 2) || planned.isBare
      simulation.start(member, with: directory, since: Instant(), contacts: isNamed ? others : []) {
        [unowned self] in (states[member].reader?.unread ?? []).map { ledger.history.messages[$0].id }
      }
    } else {
      simulation.restart(member, contacts: others)
    }
    for topic in ledger.topics(of: member) where topic != 0 {
      simulation.subscribe(MessagePlan.topics[topic], at: member)
    }
    log?("member \(member) is \(simulation.identity(of: member) ?? MemberID(0))")
  }

  /// Stops a member.
  ///
  /// - Parameter absence: Seconds between its end and its next start; nil when it stays away.
  func stop(_ member: Int, isKill: Bool, absence: Double?) {
    (states[member].phase, states[member].stop) = (.stopping, simulation.now)
    states[member].absence = absence
    guard isKill else { return leaveWhenSent(member) }
    saveMembers(member)
    end(member, .killed)
  }

  /// Leaves once the node has taken all waiting messages, or after `leaveTimeout`.
  private func leaveWhenSent(_ member: Int) {
    let latest = states[member].stop + simulation.configuration.leaveTimeout.asNanoseconds
    guard simulation.waitingCount(at: member) == 0 || simulation.now >= latest else {
      return simulation.at(simulation.now.moved(by: Self.tick)) { [unowned self] _ in leaveWhenSent(member) }
    }
    log?("member \(member) begins to leave")
    saveMembers(member)
    states[member].phase = .leaving
    simulation.leave(member)
  }

  private func saveMembers(_ member: Int) {
    if plan.members[member].hasDirectory { simulation.saveMembers(member, to: &states[member].directory) }
  }

  private func end(_ member: Int, _ ending: MemberRun.Ending) {
    log?("member \(member) ends: \(ending)")
    let state = states[member]
    logs.willEnd(member, isKill: ending == .killed)
    ledger.didEnd(member, ending, during: state.stop...simulation.now, unread: state.reader?.unread ?? []) {
      simulation.holds($0, at: member)
    }
    figures.add(simulation.counters(of: member))
    simulation.crash(member)
    states[member].phase = .down
    guard let absence = state.absence else { return }
    returning += 1
    simulation.at(simulation.now.moved(by: absence)) { [unowned self] _ in
      returning -= 1
      start(member)
    }
  }
}
