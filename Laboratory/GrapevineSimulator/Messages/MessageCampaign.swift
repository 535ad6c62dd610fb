// Does every message arrive exactly once, or is its loss reported, whatever its length and rate?
//
// Each seed draws the conditions of a small cluster with the default configuration: lengths, rates, topics, orders, readers
// and the network. Some seeds add faults, deploys and meetings. An account of every message at every member judges the run.

import GrapevineCore

/// A run that tests the promises of messages. The seed determines all of it.
package struct MessageCampaign: Campaign {
  /// The option of `grapevine simulate` that chooses it.
  package static let flag: String = "--messages"

  /// The seed.
  package var seed: UInt64
  /// Whether the seed also draws access links; see `DrawnNetwork`.
  package var drawsLinks: Bool = true
  /// Whether the seed also draws quiet spells, relays, wrong clocks and the like.
  package var drawsHardships: Bool = true
  /// Whether it draws deploys, meetings, successions and tides after those, or a backlog instead of them all.
  package var drawsOperations: Bool = true
  /// Whether every seed draws a member that returns over a slow link to a backlog of small and large messages.
  package var isBacklog: Bool = false
  /// Whether it is a small and short run, for tests.
  package var isShort: Bool
  /// Rules that are left out on purpose.
  package var ablations: Ablations = []

  /// Creates the run of a seed.
  package init(seed: UInt64, isShort: Bool = false) {
    self.seed = seed
    self.isShort = isShort
  }

  /// Its options besides the seed.
  package var options: String { isBacklog ? " --backlog" : isShort ? " --short" : "" }

  /// Runs it.
  ///
  /// - Parameter log: Told the conditions, the faults and all reports of the nodes, when it is wanted.
  package func run(log: ((String) -> Void)?) throws(ConfigurationError) -> MessageReport {
    var plan: MessagePlan = drawPlan()
    plan.configuration.ablations = ablations
    return try MessageRun(plan, seed: seed, log: log).play()
  }

  private func drawPlan() -> MessagePlan {
    let drawsAll: Bool = !isShort && drawsLinks && drawsHardships && drawsOperations
    if isBacklog || drawsAll && MessagePlan.drawsBacklog(seed: seed) { return MessagePlan(backlog: seed) }
    var plan = MessagePlan(
      seed: seed, isShort: isShort, access: DrawnNetwork(seed: seed, isUsed: drawsLinks),
      hasHardships: drawsHardships)
    if drawsHardships, drawsOperations {
      plan.drawOperations()
      plan.drawSuccessions()
      plan.drawTides()
    }
    return plan
  }
}

/// A way in which a run breaks a promise.
package enum MessageFailure: String, CaseIterable, Sendable {
  case wrong = "wrong delivery"
  case twice = "delivered twice"
  case silentLoss = "lost in silence"
  case silentLossAtRestart = "missed in silence over a restart"
  case lossWhileHealthy = "lost at a healthy member"
  case needlessLoss = "lost though a log could have had it"
  case lossBySlowness = "lost by fetching too slowly"
  case lateGap = "gap reported too late"
  case lossAtLeave = "lost at a leave without a notice"
  case disorder = "out of order without an orderGap"
  case needlessOrderGap = "orderGap without a reason"
  case slowCatchUp = "caught up too slowly"
  case stall = "stalled at a healthy member"
  case unheard = "unheard between running members"
  case stuck = "stuck"
}

/// The result of a run.
package struct MessageReport: CampaignReport, Equatable {
  /// One line for each kind of failure, with an example; empty when all promises were kept.
  package var failures: [String] = []
  /// The kinds of these.
  package var broken: Set<MessageFailure> = []
  /// Messages broadcast, and their bytes.
  package var messages: Int = 0
  package var bytes: Int = 0
  /// Deliveries.
  package var deliveries: Int = 0
  /// Messages that a member lacks and has reported.
  package var reportedLosses: Int = 0
  /// The exceptions that the oracles have used.
  package var exceptions: ExceptionCounts = ExceptionCounts()
  /// Deliveries that were marked as possible repetitions and were none.
  package var needlessMarks: Int = 0
  /// Messages from before a member's join that its gaps named.
  package var earlyLosses: Int = 0
  /// Restarts, leaves, crashes, newcomers, pauses and partitions that were planned.
  package var faults: Int = 0
  /// The figures that `--order` reports.
  var order: OrderCampaignReport = OrderCampaignReport()
  /// Events handled.
  package var events: UInt64 = 0
  /// The hash of the run.
  package var trace: UInt64 = 0

  /// Creates a report of nothing.
  package init() {}
}
