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
  /// Whether it draws deploys, meetings, successions and tides after those.
  package var drawsOperations: Bool = true
  /// Whether it is a small and short run, for tests.
  package var isShort: Bool
  /// Rules that are left out on purpose.
  package var ablations: Ablations = []

  /// Creates the run of a seed.
  package init(seed: UInt64, isShort: Bool = false) {
    self.seed = seed
    self.isShort = isShort
  }

  /// Runs it.
  ///
  /// - Parameter log: Told the conditions, the faults and all reports of the nodes, when it is wanted.
  package func run(log: ((String) -> Void)?) throws(ConfigurationError) -> MessageReport {
    var plan = MessagePlan(
      seed: seed, isShort: isShort, access: DrawnNetwork(seed: seed, isUsed: drawsLinks),
      hasHardships: drawsHardships)
    if drawsHardships, drawsOperations {
      plan.drawOperations()
      plan.drawSuccessions()
      plan.drawTides()
    }
    plan.configuration.ablations = ablations
    return try MessageRun(plan, seed: seed, log: log).play()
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
  case lossAtLeave = "lost at a leave without a notice"
  case disorder = "out of order without an orderGap"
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
  /// Those of them that a running member had which was no neighbour.
  package var lossesElsewhere: Int = 0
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
