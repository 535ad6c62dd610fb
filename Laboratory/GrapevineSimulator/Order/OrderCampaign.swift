// Is order kept under all faults?
//
// A preset of the campaign of messages, with a report of its own: a few nodes talk in a few topics, in every order there is, and
// answer each other, while the network loses, doubles and splits and processes crash, come back and leave.

import GrapevineCore

/// A run that tests topics and order. The seed determines all of it.
package struct OrderCampaign: Campaign {
  /// The option of `grapevine simulate` that chooses it.
  package static let flag = "--order"

  /// The seed.
  package var seed: UInt64
  /// Whether the seed also draws access links; see `DrawnNetwork`.
  package var drawsLinks: Bool = true
  /// Whether it draws deaths and restarts during a cut, mostly among agents, and tides.
  package var drawsSuccessions: Bool = true
  /// Whether it is a small and short run, for tests.
  package var isShort: Bool
  /// Rules that are left out on purpose.
  package var ablations: Ablations = []

  /// Creates the run of a seed.
  package init(seed: UInt64, isShort: Bool = false) {
    self.seed = seed
    self.isShort = isShort
  }
}

/// The result of a run.
package struct OrderCampaignReport: CampaignReport, Equatable {
  /// Broken promises, in words; empty when all were kept.
  package var failures: [String] = []
  /// Nodes that took part.
  package var nodes = 0
  /// Messages broadcast.
  package var messages = 0
  /// Of these, causal ones.
  package var causal = 0
  /// Deliveries.
  package var deliveries = 0
  /// Deliveries of causal messages and of FIFO ones: none of these may be late unless that was announced.
  package var judged = 0
  /// Late deliveries of causal and FIFO messages that an event had announced.
  package var announced = 0
  /// Of these, deliveries of messages sent before the node joined or in the five seconds after.
  package var historic = 0
  /// Messages that waited for others, and of these the ones that went on without.
  package var heldBack: UInt64 = 0
  /// Messages that went on without their missing dependencies.
  package var orderGaps: UInt64 = 0
  /// Messages with dependencies that were forgotten before the node joined.
  package var forgotten: UInt64 = 0
  /// Messages that repair gave up.
  package var lost: UInt64 = 0
  /// Bytes that causal messages took for their order, those ahead of them included.
  package var causalBytes: UInt64 = 0
  /// Bytes that vector clocks would have taken: for each member that runs 8 and its number.
  package var vectorBytes: UInt64 = 0
  /// The longest time that a message took to be delivered, in seconds.
  package var longestDelay = 0.0
  /// Crashes, leaves and partitions.
  package var faults = 0
  /// The exceptions that the oracles have used in one run.
  package var exceptions: ExceptionCounts = ExceptionCounts()
  /// Events handled.
  package var events: UInt64 = 0
  /// The hash of the run.
  package var trace: UInt64 = 0

  /// Creates a report of nothing.
  package init() {}

  /// Adds the result of another run; its trace takes the place of this one's.
  package mutating func add(_ other: OrderCampaignReport) {
    failures += other.failures
    nodes += other.nodes
    messages += other.messages
    causal += other.causal
    deliveries += other.deliveries
    judged += other.judged
    announced += other.announced
    historic += other.historic
    heldBack += other.heldBack
    orderGaps += other.orderGaps
    forgotten += other.forgotten
    lost += other.lost
    causalBytes += other.causalBytes
    vectorBytes += other.vectorBytes
    longestDelay = max(longestDelay, other.longestDelay)
    faults += other.faults
    events += other.events
    trace = other.trace
  }
}

extension OrderCampaignReport {
  /// Adds the counters of a node.
  mutating func add(_ counters: Counters) {
    heldBack += counters.heldBack
    orderGaps += counters.orderGaps
    forgotten += counters.orderForgotten
    lost += counters.messagesLost
  }
}

extension OrderCampaign {
  /// Runs it.
  ///
  /// - Parameter log: Told the conditions, the faults and all reports of the nodes, when it is wanted.
  package func run(log: ((String) -> Void)?) throws(ConfigurationError) -> OrderCampaignReport {
    var plan: MessagePlan = MessagePlan(
      conversation: seed, isShort: isShort, access: DrawnNetwork(seed: seed, isUsed: drawsLinks))
    if drawsSuccessions, !isShort, plan.drawSuccessions() { plan.drawAgents() }
    if drawsSuccessions, !isShort { plan.drawTides() }
    plan.configuration.ablations = ablations
    let result: MessageReport = try MessageRun(plan, seed: seed, log: log).play()
    var report: OrderCampaignReport = result.order
    (report.failures, report.nodes, report.messages) = (result.failures, plan.founders, result.messages)
    (report.deliveries, report.events, report.trace) = (result.deliveries, result.events, result.trace)
    report.exceptions = result.exceptions
    report.faults = plan.faults.count { if case .changeTopic = $0.kind { false } else { true } }
    return report
  }
}
