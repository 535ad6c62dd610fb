// Short runs of the campaign of messages, and whether its oracle notices a spoilt history.

import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineSimulator

@Suite(
  "Messages of every length: exactly once or reported",
  .enabled(if: SlowTests.areEnabled, "\(SlowTests.reason)"))
struct MessageCampaignTests {
  init() { omitBacktraces() }

  private func withoutOperations(_ seed: UInt64) -> MessageCampaign {
    var campaign = MessageCampaign(seed: seed)
    campaign.drawsOperations = false
    return campaign
  }

  @Test("every promise holds", arguments: 1...6 as ClosedRange<UInt64>)
  func holds(seed: UInt64) throws {
    let campaign = MessageCampaign(seed: seed, isShort: true)
    let report = try campaign.run()
    #expect(report.holds, "\(campaign.replayCommand): \(report.failures)")
    #expect(report.deliveries > 0)
  }

  /// In turn: a flood of long messages, a restart among them, a gap of an unknown sender, messages behind an undelivered one,
  /// a leave during a transfer, a transfer that waited for room, and a slow reader whose floor stood still.
  @Test("every promise holds in whole runs that broke one", arguments: [15, 98, 151, 63, 109, 6, 1_312])
  func regressions(seed: UInt64) throws {
    var campaign = MessageCampaign(seed: seed, isShort: false)
    (campaign.drawsLinks, campaign.drawsHardships) = (false, false)
    let report = try campaign.run()
    #expect(report.holds, "\(campaign.replayCommand): \(report.failures)")
  }

  @Test func `a sender that has left all its neighbours behind evicts no message that they all lack`() throws
  {
    #expect(try MessageCampaign(seed: 143_000_125).run().failures == [])
  }

  @Test func `members that return together with the same hole do not stall the sender`() throws {
    #expect(try MessageCampaign(seed: 143_000_444).run().failures == [])
  }

  @Test func `a run lasts until a member that does not subscribe has passed a large message on`() throws {
    #expect(try MessageCampaign(seed: 155_100_209).run().failures == [])
  }

  @Test func `a newcomer fetches the history that the supplier of its copy still lacked`() throws {
    #expect(try MessageCampaign(seed: 156_500_014).run().failures == [])
  }

  @Test("a member that was paused fetches a large message, though it has measured a long round trip")
  func pausedFetcher() throws {
    var campaign = MessageCampaign(seed: 52_074)
    campaign.drawsHardships = false
    let report = try campaign.run()
    #expect(report.holds, "\(report.failures)")
  }

  /// In turn: a transfer behind unannounced ones, one whose source's link has ended, and three relays that wait for far members.
  @Test(
    "nothing is given up that a member on the way still waits for",
    arguments: [880_553, 860_055, 1_010_434, 1_011_374, 1_020_601])
  func waiting(seed: UInt64) throws {
    let report = try withoutOperations(seed).run()
    #expect(report.holds, "\(report.failures)")
  }

  /// In turn: a sender whose neighbours are all behind its log, a member that is behind one neighbour's log and is supplied by
  /// another, and a transfer whose links were replaced.
  @Test("messages are kept for a neighbour whose link is new", arguments: [1_090_807, 1_070_491, 1_101_661])
  func newLinks(seed: UInt64) throws {
    let report = try withoutOperations(seed).run()
    #expect(report.holds, "\(report.failures)")
  }

  @Test("a large message is kept for a slow neighbour that has not reached its announcement")
  func slowFetcher() throws {
    let report = try withoutOperations(1_210_016).run()
    #expect(report.holds, "\(report.failures)")
  }

  @Test("messages behind one that a crashed sender never sent do not make all neighbours count as stalled")
  func stranded() throws {
    let report = try withoutOperations(1_070_106).run()
    #expect(report.holds, "\(report.failures)")
  }

  @Test(
    "members with three neighbours each that a join, a trade or a crash closed off find the others again",
    arguments: [24_641, 1_060_035, 1_102_055])
  func closedGroup(seed: UInt64) throws {
    let report = try withoutOperations(seed).run()
    #expect(report.holds, "\(report.failures)")
  }

  @Test(
    "a member that is far behind in a flood loses nothing when its links are replaced",
    arguments: [1_021_964, 1_103_169])
  func replacedLinks(seed: UInt64) throws {
    let report = try withoutOperations(seed).run()
    #expect(report.holds, "\(report.failures)")
  }

  @Test("members that were away for more large messages than a table holds report the oldest ones")
  func fullTable() throws {
    let report = try withoutOperations(1_290_429).run()
    #expect(report.holds, "\(report.failures)")
  }

  @Test("nodes that deliver messages in order of arrival are detected")
  func ablation() throws {
    let isCaught = try (1...12 as ClosedRange<UInt64>).contains { seed in
      var campaign = MessageCampaign(seed: seed, isShort: true)
      campaign.ablations = .order
      return try campaign.run().broken.contains(.disorder)
    }
    #expect(isCaught)
  }

  @Test("a run is a function of its seed")
  func repeats() throws {
    let campaign = MessageCampaign(seed: 2, isShort: true)
    #expect(try campaign.run() == campaign.run())
  }

  /// In turn: a log that a waiting sender emptied, twice; short messages beside long ones; a minority that knew of a loss; a
  /// paused newcomer; and order that a message of another topic carried across a restart.
  @Test(
    "every promise holds where numbers decide",
    arguments: [141_911, 152_428, 142_128, 143_818, 145_539, 161_045])
  func byNumbers(seed: UInt64) throws {
    var campaign = MessageCampaign(seed: seed)
    campaign.drawsHardships = false
    let report = try campaign.run()
    #expect(report.holds, "\(report.failures)")
  }

  @Test("seeds draw quiet spells, relays, small views, wrong clocks and bare nodes")
  func hardships() {
    let plans = (1...60).map {
      MessagePlan(seed: $0, isShort: true, access: DrawnNetwork(seed: $0, isUsed: false))
    }
    let members = plans.flatMap(\.members)
    #expect(plans.contains { $0.relay != nil } && plans.contains { $0.neighbours == 3 })
    #expect(plans.contains { $0.bursts.contains { $0.start > 80 } })
    #expect(members.contains(where: \.isBare) && members.contains { $0.clockErrors.contains(-3_600) })
  }

  @Test("seeds draw deploys of all members, with and without data directories, and meetings")
  func operations() {
    var (directories, meetings) = (Set<Set<Bool>>(), 0)
    for seed in 1...80 as ClosedRange<UInt64> {
      var plan = MessagePlan(seed: seed, isShort: true, access: DrawnNetwork(seed: seed, isUsed: false))
      plan.drawOperations()
      for fault in plan.faults {
        if case .meet = fault.kind { meetings += 1 }
        guard case .deploy(let members, _, _) = fault.kind else { continue }
        #expect(members.count >= plan.founders - 1)
        directories.insert(Set(members.map { plan.members[$0].hasDirectory }))
      }
    }
    #expect(meetings > 0 && directories.isSuperset(of: [[true], [false]]))
  }

  @Test func `some seeds draw a mixed backlog that nearly fills the retention limit`() throws {
    let seeds = (1...200 as ClosedRange<UInt64>).filter(MessagePlan.drawsBacklog)
    #expect((5...20).contains(seeds.count))
    for plan in seeds.map(MessagePlan.init(backlog:)) {
      let messages = plan.bursts.flatMap(\.messages)
      #expect(messages.contains { $0.length > 256 << 10 } && messages.contains { $0.length <= 100_000 })
      #expect(messages.allSatisfy { $0.order != .unordered })
      let seconds = plan.bursts[0].interval * Double(plan.bursts[0].messages.count)
      let rate = Double(messages.reduce(0) { $0 + $1.length }) / seconds
      let downlink = try #require(RunLimits(plan).downlinks[plan.founders - 1])
      #expect((0.2...0.55).contains(rate / downlink))
    }
  }

  @Test("seeds draw the lengths around each threshold, and floods beyond the logs")
  func conditions() {
    let bursts = (1...30).flatMap {
      MessagePlan(seed: $0, isShort: false, access: DrawnNetwork(seed: $0, isUsed: false)).bursts
    }
    let lengths = Set(bursts.flatMap { $0.messages.map(\.length) })
    for threshold in [Configuration().payloadLimit, 16 << 10, 256 << 10] {
      #expect(lengths.isSuperset(of: threshold - 1...threshold + 1))
    }
    #expect(lengths.contains(1) && lengths.contains { $0 > 2 << 20 })
    #expect(bursts.contains { $0.interval == 0 && $0.messages.count > Configuration().sequenceWindow })
  }
}

/// A history in which member 0 has sent two FIFO messages, at 10 s, that member 1 has yet to get.
private struct TwoMessages {
  private static let planned: PlannedMember = PlannedMember(hasDirectory: true, topics: [0])
  private let ledger: DeliveryLedger = DeliveryLedger()

  init() {
    for member in 0...1 { start(member, at: 0) }
    for message in 0...1 { send(message, at: 10) }
  }

  func send(_ message: Int, at second: Double) {
    let (shape, time) = (Burst.Message(length: 100, topic: 0, order: .fifo), Instant(second: second))
    ledger.didSend(id(message), shape, from: 0, waiting: time...time)
  }

  var broken: Set<MessageFailure> { ledger.judge(RunLimits(uplink: 1e6)).failures.kinds }

  var brokenWithFarLinks: Set<MessageFailure> {
    ledger.judge(RunLimits(uplink: 1e6, roundTrip: 1.2)).failures.kinds
  }

  private func id(_ message: Int) -> MessageID {
    MessageID(origin: MemberID(7), sequence: UInt64(message + 1))
  }

  func start(_ member: Int, at second: Double) {
    ledger.didStart(member, Self.planned, at: Instant(second: second))
    ledger.didConnect(member, at: Instant(second: second))
  }

  func end(_ member: Int, _ ending: MemberRun.Ending, at second: Double, unread: [Int] = []) {
    ledger.didEnd(member, ending, during: Instant(second: second)...Instant(second: second), unread: unread)
  }

  func deliver(
    _ messages: [Int], to member: Int = 1, at second: Double = 11, isIntact: Bool = true,
    isMarked: Bool = false
  ) {
    for message in messages {
      ledger.didDeliver(
        message, to: member, isIntact: isIntact, traits: isMarked ? .repeated : [],
        at: Instant(second: second))
    }
  }

  func reportGap(
    _ numbers: ClosedRange<UInt64>, of origin: UInt64 = 7, at second: Double = 20, fault: String? = nil
  ) {
    ledger.didLose(numbers, of: MemberID(origin), at: 1, time: Instant(second: second)) { _ in
      GapFinding(fault: fault)
    }
  }

  func leaveBehind(at second: Double) { ledger.didLeaveBehind(1, at: Instant(second: second)) }

  /// Adds a member that gets the first messages in time.
  func addBystander(withMessages count: Int) {
    start(2, at: 0)
    deliver(Array(0..<count), to: 2)
  }

  func reportOrderGap(at second: Double) {
    ledger.didPass(id(1), without: id(0), at: 1, time: Instant(second: second))
  }
}

@Suite("The oracle of messages notices a spoilt history")
struct MessageOracleTests {
  private let history: TwoMessages = TwoMessages()

  @Test("a whole history holds")
  func whole() {
    history.deliver([0, 1])
    #expect(history.broken.isEmpty)
  }

  @Test("other bytes are noticed")
  func damage() {
    history.deliver([0, 1], isIntact: false)
    #expect(history.broken == [.wrong])
  }

  @Test("a delay between healthy members is noticed")
  func stall() {
    history.deliver([0, 1], at: 20)
    #expect(history.broken == [.stall])
  }

  @Test("a gap counts only for its origin and its numbers")
  func otherGaps() {
    history.deliver([0])
    history.reportGap(2...2, of: 8)
    history.reportGap(3...9)
    #expect(history.broken == [.silentLoss])
  }

  @Test("a gap at a member that was never away or left behind is a failure, whatever the logs show")
  func needlessGap() {
    history.deliver([0])
    history.reportGap(2...2)
    #expect(history.broken == [.lossWhileHealthy])
  }

  @Test func `a member that was left behind may not lose a message while it is linked`() {
    history.addBystander(withMessages: 2)
    history.deliver([0])
    history.leaveBehind(at: 15)
    history.reportGap(2...2)
    #expect(history.brokenWithFarLinks == [.lossWhileHealthy])
  }

  @Test("a gap after an absence is allowed where no log could have had the message")
  func allowedGap() {
    history.end(1, .left, at: 9)
    history.start(1, at: 14)
    history.reportGap(1...2)
    #expect(history.broken.isEmpty)
  }

  @Test("what a member missed or left unread stays due over a restart", arguments: [false, true])
  func missed(isReported: Bool) {
    history.deliver([0, 1])
    history.end(1, .left, at: 12, unread: [1])
    history.start(1, at: 14)
    if isReported { history.reportGap(2...2, fault: "its neighbour had it") }
    let expected: MessageFailure = isReported ? .needlessLoss : .silentLossAtRestart
    #expect(history.broken == [expected])
  }

  @Test("a repetition needs a kill and the mark", arguments: [false, true], [false, true])
  func repetition(isKill: Bool, isMarked: Bool) {
    history.deliver([0, 1])
    history.end(1, isKill ? .killed : .left, at: 12)
    history.start(1, at: 14)
    history.deliver([1], at: 15, isMarked: isMarked)
    let expected: Set<MessageFailure> = isKill && isMarked ? [] : [.twice]
    #expect(history.broken == expected)
  }

  @Test("a late message needs an orderGap by then", arguments: [11.0, 12.0])
  func order(second: Double) {
    history.deliver([1, 0])
    history.reportOrderGap(at: second)
    #expect(history.broken.contains(.disorder) == (second == 12))
  }

  @Test("a sender that leaves with messages that nobody has must say so", arguments: [false, true])
  func leave(hasWarned: Bool) {
    history.end(0, hasWarned ? .warned : .left, at: 11)
    let expected: Set<MessageFailure> = hasWarned ? [] : [.lossAtLeave]
    #expect(history.broken == expected)
  }
}
