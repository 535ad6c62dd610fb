// Whether the oracle of messages notices late messages, late gaps, and gaps that a member could have prevented.

import GrapevineCore
import Testing

@testable import GrapevineSimulator

/// Three linked members, of which member 0 sends. Member 1 has a downlink of 1 MB/s.
private final class Cluster {
  let ledger = DeliveryLedger()
  var limits = RunLimits(downlinks: [1: 1e6], waitsForReturningMembers: false, isFullyLinked: true)

  init() { for member in 0..<3 { start(member, at: 0) } }

  var verdict: Verdict { ledger.judge(limits) }
  var broken: Set<MessageFailure> { verdict.failures.kinds }

  func start(_ member: Int, at second: Double) {
    ledger.didStart(member, PlannedMember(hasDirectory: true, topics: [0]), at: Instant(second: second))
    ledger.didConnect(member, at: Instant(second: second))
  }

  func kill(_ member: Int, at second: Double) {
    let time = Instant(second: second)
    ledger.didEnd(member, .killed, during: time...time, unread: []) { _ in true }
  }

  func isolate(_ member: Int, from start: Double, to end: Double) {
    let sides = (0..<3).map { $0 == member ? 1 : 0 }
    ledger.note(Outage(time: Instant(second: start)...Instant(second: end), sides: sides))
  }

  /// Sends a message, which some members receive at once, and returns its index.
  @discardableResult
  func send(_ length: Int, at second: Double, order: MessageOrder = .unordered, reaching members: [Int])
    -> Int
  {
    let (index, time) = (ledger.history.messages.count, Instant(second: second))
    ledger.didSend(
      id(index), Burst.Message(length: length, topic: 0, order: order), from: 0, waiting: time...time)
    for member in members { deliver(index, to: member, at: second) }
    return index
  }

  func deliver(_ message: Int, to member: Int = 1, at second: Double) {
    ledger.didDeliver(message, to: member, isIntact: true, traits: [], at: Instant(second: second))
  }

  /// Lets member 1 report a message that it could have requested during some seconds.
  func lose(_ message: Int, at second: Double, offered: ClosedRange<Double>? = nil) {
    for time in offered.map({ [$0.lowerBound, $0.upperBound] }) ?? [] {
      ledger.didOffer(message, to: 1, at: Instant(second: time), continuing: 1_000)
    }
    let number = id(message).sequence
    ledger.didLose(number...number, of: MemberID(7), at: 1, time: Instant(second: second)) { _ in GapFinding()
    }
  }

  func pass(_ message: Int, without missing: Int, at second: Double) {
    deliver(message, at: second)
    ledger.didPass(id(message), without: id(missing), at: 1, time: Instant(second: second))
  }

  private func id(_ message: Int) -> MessageID {
    MessageID(origin: MemberID(7), sequence: UInt64(message + 1))
  }
}

struct TimingOracleTests {
  private let cluster = Cluster()

  /// The link needs 10 s. So the member has 10 s to link, 30 s to fetch, and 3 s more.
  @Test(arguments: [92.0, 94.0]) func `a backlog may take three times as long as the link needs`(
    second: Double
  ) {
    cluster.isolate(1, from: 10, to: 50)
    cluster.deliver(cluster.send(10_000_000, at: 20, reaching: [2]), at: second)
    #expect(cluster.broken == (second == 92 ? [] : [.slowCatchUp]))
    #expect(cluster.verdict.exceptions.uses == (second == 92 ? [.catchingUp: 1] : [:]))
  }

  /// New messages use half of the link, so the 33 s double.
  @Test(arguments: [124.0, 128.0]) func `a backlog gets only the spare rate of the link`(second: Double) {
    cluster.isolate(1, from: 10, to: 50)
    let missed = cluster.send(10_000_000, at: 20, reaching: [2])
    for time in 60..<140 { cluster.send(500_000, at: Double(time), reaching: [1, 2]) }
    cluster.deliver(missed, at: second)
    #expect(cluster.broken == (second == 124 ? [] : [.slowCatchUp]))
  }

  /// The oldest message is due at 66 s, whatever follows it.
  @Test(arguments: [65.0, 67.0]) func `a member may not lose a message that it had time to fetch`(
    eviction: Double
  ) {
    cluster.isolate(1, from: 10, to: 50)
    let (oldest, later) = (
      cluster.send(1_000_000, at: 20, reaching: [2]), cluster.send(20_000_000, at: 30, reaching: [2])
    )
    cluster.lose(oldest, at: 75, offered: 51...eviction)
    cluster.deliver(later, at: 80)
    #expect(cluster.broken == (eviction == 65 ? [] : [.lossBySlowness]))
  }

  @Test(arguments: [180.0, 210.0]) func `a gap must be reported within the documented time`(
    second: Double
  ) {
    cluster.isolate(1, from: 10, to: 50)
    cluster.lose(cluster.send(100, at: 20, reaching: [2]), at: second)
    #expect(cluster.broken == (second == 210 ? [.lateGap] : []))
  }

  @Test(arguments: [(true, 170.0, false), (true, 180.0, true), (false, 170.0, true)])
  func `the wait for a gap begins when a member that was alone gets a neighbour`(
    isAlone: Bool, second: Double, isLate: Bool
  ) {
    let message = cluster.send(100, at: 20, reaching: [])
    for member in isAlone ? [0, 2] : [0] { cluster.kill(member, at: 20) }
    cluster.start(3, at: 50)
    cluster.lose(message, at: second)
    #expect(cluster.broken.contains(.lateGap) == isLate)
  }

  @Test func `the partition of a third member excuses neither a delay nor a gap`() {
    cluster.isolate(2, from: 10, to: 50)
    cluster.deliver(cluster.send(100, at: 11, reaching: []), at: 15)
    cluster.lose(cluster.send(100, at: 20, reaching: []), at: 25)
    for message in 0...1 { cluster.deliver(message, to: 2, at: 51) }
    #expect(cluster.broken == [.stall, .lossWhileHealthy])
  }

  @Test(arguments: [(true, 15.0, false), (false, 15.0, true), (false, 25.0, false)])
  func `a crash delays bystanders only until it is detected, and only if they may depend on that member`(
    isFullyLinked: Bool, second: Double, isAllowed: Bool
  ) {
    cluster.limits.isFullyLinked = isFullyLinked
    cluster.kill(2, at: 10)
    cluster.deliver(cluster.send(100, at: 11, reaching: []), at: second)
    #expect(cluster.broken == (isAllowed ? [] : [.stall]))
  }

  @Test(arguments: [(false, 15.0, true), (false, 25.0, false), (true, 15.0, false)])
  func `a slow reader delays bystanders only by its reading time, and only if senders wait for it`(
    leavesSlowMembers: Bool, second: Double, isAllowed: Bool
  ) {
    (cluster.limits.readRates, cluster.limits.leavesSlowMembers) = ([2: 1], leavesSlowMembers)
    cluster.deliver(cluster.send(100, at: 10, reaching: [2]), at: second)
    #expect(cluster.broken == (isAllowed ? [] : [.stall]))
  }

  @Test(arguments: [false, true])
  func `a returning member delays bystanders only if senders wait for it`(waits: Bool) {
    cluster.limits.waitsForReturningMembers = waits
    cluster.isolate(1, from: 10, to: 50)
    cluster.deliver(cluster.send(10_000_000, at: 20, reaching: [2]), at: 70)
    cluster.deliver(cluster.send(100, at: 62, reaching: [1]), to: 2, at: 70)
    #expect(cluster.broken == (waits ? [] : [.stall]))
  }

  @Test(arguments: [MessageOrder.fifo, .unordered]) func `only an ordered message may wait for a lost one`(
    order: MessageOrder
  ) {
    cluster.isolate(1, from: 10, to: 11)
    let (lost, later) = (
      cluster.send(100, at: 10.5, order: order, reaching: [2]),
      cluster.send(100, at: 30, order: order, reaching: [2])
    )
    cluster.lose(lost, at: 40)
    cluster.deliver(later, at: 40)
    #expect(cluster.broken == (order == .fifo ? [] : [.stall]))
  }

  @Test(arguments: [false, true]) func `an orderGap needs a documented reason`(hasWaited: Bool) {
    cluster.limits.configuration.order.patience = .seconds(hasWaited ? 1 : 5)
    for _ in 0...1 { cluster.send(100, at: 10, order: .fifo, reaching: [2]) }
    cluster.pass(1, without: 0, at: 11.5)
    cluster.deliver(0, at: 12)
    #expect(cluster.broken == (hasWaited ? [] : [.needlessOrderGap]))
  }

  @Test(arguments: [false, true]) func `internal messages may wait from when the first message is queued`(
    hasWaited: Bool
  ) {
    cluster.limits.configuration.order.patience = .seconds(1)
    let ids = (1...3).map { MessageID(origin: MemberID(7), sequence: $0) }
    cluster.ledger.didPass(ids[1], without: ids[0], at: 1, time: Instant(second: hasWaited ? 11.5 : 10.5))
    cluster.ledger.didSend(
      ids[2], Burst.Message(length: 100, topic: 0, order: .causal), from: 0,
      waiting: Instant(second: 10)...Instant(second: 20))
    for member in 1...2 { cluster.deliver(0, to: member, at: 20) }
    #expect(cluster.broken.contains(.needlessOrderGap) == !hasWaited)
  }

  @Test(arguments: [0, 1]) func `a lost message excuses no orderGap about a later message`(missing: Int) {
    for _ in 0...2 { cluster.send(100, at: 10, order: .causal, reaching: [2]) }
    cluster.lose(0, at: 10.5)
    cluster.pass(missing + 1, without: missing, at: 11)
    cluster.deliver(2 - missing, at: 11.5)
    #expect(cluster.broken.contains(.needlessOrderGap) == (missing == 1))
  }

  @Test(arguments: [7, 8]) func `an orderGap names the delivered message only after eight others`(count: Int)
  {
    for _ in 0...count { cluster.send(100, at: 10, order: .causal, reaching: [2]) }
    for message in 0..<count { cluster.lose(message, at: 10.5) }
    cluster.deliver(count, at: 11)
    let delivered = MessageID(origin: MemberID(7), sequence: UInt64(count + 1))
    for number in 1...delivered.sequence {
      let missing = MessageID(origin: delivered.origin, sequence: number)
      cluster.ledger.didPass(delivered, without: missing, at: 1, time: Instant(second: 11))
    }
    // The lost messages of its own sender explain an event that is no summary.
    #expect(cluster.verdict.exceptions.uses[.dependencyLost] == 8)
  }

  @Test(arguments: [false, true])
  func `a killed member excuses an orderGap only if it had received the missing message`(hadReceived: Bool) {
    let missing = cluster.send(100, at: 10, order: .causal, reaching: hadReceived ? [2] : [])
    let later = cluster.send(100, at: 10, order: .causal, reaching: [])
    cluster.kill(2, at: 11)
    cluster.start(2, at: 12)
    cluster.ledger.didSend(
      MessageID(origin: MemberID(9), sequence: 1), Burst.Message(length: 100, topic: 0, order: .causal),
      from: 2,
      waiting: Instant(second: 13)...Instant(second: 13))
    cluster.pass(later, without: missing, at: 17)
    cluster.deliver(missing, at: 18)
    #expect(cluster.broken.contains(.needlessOrderGap) == !hadReceived)
  }

  @Test(arguments: [false, true]) func `the patience of a restarted member begins at its start`(
    hasWaited: Bool
  ) {
    cluster.limits.configuration.order.patience = .seconds(5)
    cluster.kill(1, at: 5)
    for _ in 0...1 { cluster.send(100, at: 10, order: .fifo, reaching: [2]) }
    cluster.start(1, at: 20)
    cluster.pass(1, without: 0, at: hasWaited ? 25 : 21)
    cluster.deliver(0, at: 26)
    #expect(cluster.broken.contains(.needlessOrderGap) == !hasWaited)
  }
}
