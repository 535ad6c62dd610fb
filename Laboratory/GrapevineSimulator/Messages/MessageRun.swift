// One run of the campaign: its traffic, its faults, and the reports of its nodes.

import GrapevineCore
import GrapevinePlatform

/// A run that is going on.
final class MessageRun {
  /// Seconds that repair may take after the last fault or message, besides the time for the traffic. Chosen here: six times
  /// the longest timeout.
  private static let patience: Double = 180
  /// Seconds for which a complete run continues, so that repetitions show. Chosen here: longer than `gapPatience`.
  private static let epilogue: Double = 6
  /// Chosen here: after every conversation, and before most of the wait for a dead sender.
  private static let lastAnswer = Instant(second: 40)
  /// Payloads are parts of these bytes, and begin at one of so many offsets.
  private static let offsets: Int = 65_521
  private static let bytes: [UInt8] = {
    var generator = Generator(seed: 1)
    return (0..<MessagePlan.longest + offsets).map { _ in UInt8(truncatingIfNeeded: generator.next()) }
  }()

  @exclusivity(unchecked) private var plan: MessagePlan
  let simulation: Simulation
  private let ledger: DeliveryLedger = DeliveryLedger()
  private let members: MessageMembers
  private let operations: MessageOperator
  private var arrivals: ArrivalWitness
  private var limits: RunLimits
  private let log: ((String) -> Void)?
  /// The payload of each message of the history.
  @exclusivity(unchecked) private var payloads: [ArraySlice<UInt8>] = []
  private var queued: Int = 0
  /// Answers cause further answers, so a run limits them. Chosen here: most runs have far fewer.
  private var answersLeft: Int = 5_000
  /// When the last planned message is queued and the last outage ends.
  private var end: Instant = Instant()
  private var partitionEnd: Instant = Instant()
  /// The messages before this one are owed to nobody.
  private var settled: Int = 0

  init(_ plan: MessagePlan, seed: UInt64, log: ((String) -> Void)?) throws(ConfigurationError) {
    var configuration: Configuration = plan.configuration
    if let view = plan.view { (configuration.viewTarget, configuration.viewCapacity) = (view, view) }
    simulation = try Simulation(seed: seed, configuration: configuration, model: plan.network)
    simulation.relay = plan.relay
    simulation.adjustment = { plan.members[$0].adjust(&$1) }
    // The first of January 2025.
    simulation.epoch = 1_735_689_600_000
    simulation.startsBurstsSlowly = true
    simulation.use(plan.access, log: log)
    for line in plan.conditions { log?(line) }
    (self.plan, self.log) = (plan, simulation.timed(log))
    members = MessageMembers(plan, simulation, ledger, log: self.log)
    operations = MessageOperator(simulation, members, ledger)
    limits = RunLimits(plan)
    arrivals = ArrivalWitness(simulation, ledger, isFullyLinked: limits.isFullyLinked)
  }

  /// Runs until every message is delivered or reported, or the time for that is over.
  func play() -> MessageReport {
    observe()
    for member in 0..<plan.founders { at(0.1 * Double(member)) { $0.members.start(member) } }
    for burst in plan.bursts { schedule(burst) }
    for fault in plan.faults { at(fault.start) { $0.inflict(fault.kind) } }
    let bytes = plan.bursts.joinedMessages.reduce(0) { $0 + $1.length }
    let limit = Self.patience + Double(bytes) / plan.leastRate + readingTime
    // Repair gets a chance in the end.
    if plan.isHostile {
      limits.hostileUntil = end
      simulation.at(end) { $0.model = .hostile(loss: 0.02) }
    }
    var isOpen: Bool { simulation.now <= end || !isComplete && simulation.now < end.moved(by: limit) }
    // A delivery in the epilogue can make a message owed to the others.
    repeat {
      while isOpen { run(for: 1) }
      run(for: Self.epilogue)
    } while isOpen
    return report()
  }

  /// Seconds that the slowest reader needs for all messages.
  private var readingTime: Double {
    plan.members.compactMap(\.readRate).min().map { Double(plan.bursts.joinedMessages.count / $0) } ?? 0
  }

  private func at(_ second: Double, _ action: @escaping (MessageRun) -> Void) {
    end = max(end, Instant(second: second))
    simulation.at(Instant(second: second)) { [unowned self] _ in action(self) }
  }

  private func run(for seconds: Double) {
    for _ in 0..<Int(seconds / MessageMembers.tick) {
      simulation.run(until: simulation.now.moved(by: MessageMembers.tick))
      members.step()
      arrivals.step()
    }
  }

  private var isComplete: Bool {
    guard members.areSettled, operations.unfinished == 0 else { return false }
    let history = ledger.history
    func isOwed(_ message: Int) -> Bool { history.lives.indices.contains { history.isOwed(message, to: $0) } }
    while settled < history.messages.count, !isOwed(settled) { settled += 1 }
    guard settled == history.messages.count else { return false }
    // A message of a sender that is gone becomes owed when a member delivers it.
    settled = history.messages.indices.first(where: isOwed) ?? settled
    return settled == history.messages.count && !isAnythingUnderWay
  }

  /// Whether a node holds messages back or is receiving a large one, so that more may still be delivered.
  private var isAnythingUnderWay: Bool {
    plan.members.indices.contains {
      simulation.heldBackCount(at: $0) > 0 || simulation.isReceivingLargeMessage($0)
    }
  }

  private func report() -> MessageReport {
    if let member = members.busy {
      let state = simulation.lifecycle(of: member).map { "\($0)" } ?? "gone"
      let count = simulation.waitingCount(at: member)
      ledger.fail(
        .stuck, "member \(member) is \(state) at \(simulation.now.text), and \(count) messages wait")
    }
    var report = MessageReport()
    let verdict: Verdict = ledger.judge(limits)
    (report.failures, report.broken) = (verdict.failures.lines, verdict.failures.kinds)
    (report.reportedLosses, report.exceptions) = (verdict.reportedLosses, verdict.exceptions)
    (report.messages, report.bytes) = (payloads.count, payloads.reduce(0) { $0 + $1.count })
    (report.deliveries, report.faults) = (ledger.deliveries, plan.faults.count)
    (report.needlessMarks, report.earlyLosses) = (ledger.needlessMarks, ledger.earlyLosses)
    report.order = members.orderFigures
    ledger.addOrderFigures(to: &report.order)
    (report.events, report.trace) = (simulation.eventCount, simulation.trace)
    return report
  }
}

// Traffic and faults.
extension MessageRun {
  private func schedule(_ burst: Burst) {
    at(burst.start) { $0.log?(burst.text) }
    guard burst.interval > 0 else { return at(burst.start) { $0.send(burst.messages, from: burst.sender) } }
    for (number, message) in burst.messages.enumerated() {
      at(burst.start + burst.interval * Double(number)) { $0.send([message], from: burst.sender) }
    }
  }

  private func send(_ shapes: [Burst.Message], from member: Int) {
    guard members.isUp(member) else { return }
    simulation.enqueue(shapes.map { outgoing($0, from: member) }, from: member)
  }

  private func outgoing(_ shape: Burst.Message, from member: Int) -> OutgoingMessage {
    queued += 1
    let payload = Self.bytes[(queued % Self.offsets)...].prefix(shape.length)
    let (topic, time) = (MessagePlan.topics[shape.topic], simulation.now)
    return OutgoingMessage(payload, topic: topic, order: shape.order) { [unowned self] id in
      payloads.append(payload)
      ledger.didSend(id, shape, from: member, waiting: time...simulation.now) {
        simulation.keeps($0, isLarge: false, at: member)
      }
      members.didSend(shape.order, from: member)
      if plan.isHostile { log?("\(ledger.history.name(payloads.count - 1)) has left") }
    }
  }

  /// Lets a fault happen, unless its member or the network is still in another one.
  private func inflict(_ fault: PlannedFault.Kind) {
    switch fault {
    case .restart(let member, let isKill, let seconds) where members.mayStop(member):
      members.stop(member, isKill: isKill, absence: seconds)
    case .stop(let member, let isKill) where members.mayStop(member):
      members.stop(member, isKill: isKill, absence: nil)
    case .join(let member): members.start(member)
    case .pause(let member, let seconds) where members.isFree(member):
      simulation.pause(member, for: .nanoseconds(Int(seconds * 1e9)))
      noteOutage(of: member, seconds: seconds)
    case .changeTopic(let member, let topic) where members.isFree(member): members.change(topic, at: member)
    case .partition(let groups, let isOneWay, let seconds) where simulation.now > partitionEnd:
      simulation.partition(isOneWay: isOneWay) { $0 < groups.count ? groups[$0] : 0 }
      partitionEnd = simulation.now.moved(by: seconds)
      simulation.at(partitionEnd) { $0.heal() }
      noteOutage(of: nil, seconds: seconds, sides: groups)
    case .deploy(let order, let absence, let pause):
      operations.deploy(order[...], absence: absence, pause: pause)
    case .meet(let member, let other): operations.meet(member, other)
    default: return
    }
    log?("fault: \(fault)")
  }

  private func noteOutage(of member: Int?, seconds: Double, sides: [Int] = []) {
    let time = simulation.now...simulation.now.moved(by: seconds)
    end = max(end, time.upperBound)
    members.willCut(until: time.upperBound)
    ledger.note(Outage(member: member, time: time, sides: sides))
  }
}

// Reports of the nodes.
extension MessageRun {
  private func observe() {
    simulation.deliveryObserver = { [unowned self] in didDeliver($1, topic: $2, payload: $3, to: $0) }
    simulation.observer = { [unowned self] observation, _ in
      if case .event(let member, let event) = observation { didReport(event, at: member) }
    }
    simulation.transferObserver = { [unowned self] member, update in
      guard case .failed(let id, let reason) = update else { return }
      log?("member \(member): transfer \(id.sequence) of \(id.origin) failed, \(reason)")
      didLose(id.sequence...id.sequence, of: id.origin, at: member)
    }
    simulation.noticeObserver = { [unowned self] member, notice in
      log?("member \(member): \(notice)")
      if notice.kind == .messagesNotHandedOver { members.didWarn(member) }
      if notice.kind == .memberLeftBehind, notice.member == nil {
        ledger.didLeaveBehind(member, at: simulation.now)
      }
    }
  }

  private func didDeliver(
    _ record: DeliveryBuffer.Record, topic: UnsafeRawBufferPointer, payload: UnsafeRawBufferPointer,
    to member: Int
  ) {
    guard let message = ledger.index(of: record.id) else {
      return ledger.fail(
        .wrong, "member \(member) got \(record.sequence) of \(record.origin), which nobody sent")
    }
    if plan.isHostile { log?("member \(member) delivers \(record.sequence) of \(record.origin)") }
    let isIntact =
      payloads[message].withUnsafeBytes { $0.hasSameBytes(as: payload) }
      && topic.elementsEqual(MessagePlan.topics[ledger.history.messages[message].shape.topic])
    // A message that arrives before the start of its stream is known has no mark.
    let isHistory: Bool =
      record.traits.contains(.history) || ledger.history.messages[message].sentAt < ledger.joinedAt(member)
      || ledger.isBeforeMeeting(message, at: member)
    let past: OrderWitness.Past? = isHistory ? OrderWitness.Past(simulation.counters(of: member)) : nil
    let isNew = ledger.didDeliver(
      message, to: member, isIntact: isIntact, traits: record.traits, past: past,
      at: simulation.now)
    members.didDeliver(isNew ? message : nil, to: member)
    if plan.answers > 0, answersLeft > 0, simulation.now < min(end, Self.lastAnswer),
      plan.generator.chance(plan.answers)
    {
      answer(from: member)
    }
  }

  private func answer(from member: Int) {
    answersLeft -= 1
    let message: Burst.Message = plan.drawRemark(.causal)
    simulation.at(simulation.now.moved(by: plan.generator.seconds(0, 1) / 50)) { [unowned self] _ in
      send([message], from: member)
    }
  }

  private func didReport(_ event: Event, at member: Int) {
    switch event {
    case .lifecycle(.connected):
      log?("member \(member) is connected")
      members.didConnect(member)
    case .gap(let origin, let first, let last, let missing, _):
      log?("member \(member): gap of \(missing) from \(first) to \(last) of \(origin)")
      didLose(first...max(first, last), of: origin, at: member)
    case .orderGap(let origin, let sequence, let other, let missing):
      log?("member \(member): orderGap, \(sequence) of \(origin) passes \(missing) of \(other)")
      ledger.didPass(
        MessageID(origin: origin, sequence: sequence), without: MessageID(origin: other, sequence: missing),
        at: member, time: simulation.now)
    case .neighbourUp(let other, _):
      log?("member \(member): link to \(other)")
      operations.didLink(member, to: other)
    case .neighbourDown(let other, _, let cause):
      log?("member \(member): link to \(other) \(cause)")
    default: break
    }
  }

  private func didLose(_ numbers: ClosedRange<UInt64>, of origin: MemberID, at member: Int) {
    let neighbours = simulation.neighbours(of: member)
    ledger.didLose(numbers, of: origin, at: member, time: simulation.now) {
      members.logs.judge($0, at: member, neighbours: neighbours)
    }
  }
}

extension Burst {
  /// The burst in words.
  fileprivate var text: String {
    let lengths = messages.map(\.length)
    let pace = interval > 0 ? "over \(Instant(second: interval * Double(lengths.count)).text)" : "at once"
    return
      "member \(sender) sends \(lengths.count) messages of \(lengths.min() ?? 0) to \(lengths.max() ?? 0) B, "
      + "\(lengths.reduce(0, +)) B in all, \(pace)"
  }
}

extension [Burst] {
  fileprivate var joinedMessages: [Burst.Message] { flatMap(\.messages) }
}

extension UnsafeRawBufferPointer {
  fileprivate func hasSameBytes(as other: UnsafeRawBufferPointer) -> Bool {
    guard count == other.count, let own = baseAddress, let others = other.baseAddress else {
      return isEmpty && other.isEmpty
    }
    return memcmp(own, others, count) == 0
  }
}
