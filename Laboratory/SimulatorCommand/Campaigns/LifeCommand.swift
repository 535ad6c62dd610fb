// `grapevine simulate --life`: days and months of a small cluster in virtual time, seed after seed.

import GrapevineConsole
import GrapevineSimulator

/// Runs simulated lives.
enum LifeCommand {
  static let month = "--month"

  static let table = CampaignCommand<LifeTally>.table(
    summary: """
      Runs a small cluster in virtual time through ordinary events: rolling deploys, short-lived senders, members that are
      offline, power failures, wrong clocks, full disks, tuples that are written and removed. After each quiet time it checks
      every member: the tuples, the messages, the members, free space in tables, idle traffic and steps.
      """,
    runs: 1_000,
    options: [
      Option(
        name: month, value: .flag,
        help: "A month with the usual horizon and member memory, and not a day with shorter ones")
    ],
    notes: """
      A life that fails is run again with fewer and fewer of its events, until each is needed. Docs/simulator.md says what
      is checked.
      """,
    kept: "every life was as it must be", broken: "at least one life was not")

  static func main(_ list: [String]) throws(UsageError) -> Int32 {
    try CampaignCommand<LifeTally>.main(list, table) { life, arguments in
      life.isMonth = arguments.has(month)
    }
  }
}

/// The sums over the lives.
struct LifeTally: CampaignTally {
  typealias Subject = LifeCampaign

  private var total = LifeReport()

  init() {}

  mutating func add(_ report: LifeReport) {
    total.days += report.days
    total.happenings += report.happenings
    total.jobs += report.jobs
    total.reportedLosses += report.reportedLosses
    total.earlyLosses += report.earlyLosses
    total.forgottenNotices += report.forgottenNotices
    total.needlessNotices += report.needlessNotices
    total.writes += report.writes
  }

  func rows(_ batch: BatchCount) -> [(name: String, value: String)] {
    [
      ("lives", "\(batch.finished), \(batch.failed) failed"),
      ("simulated days", Fixed.text(total.days, decimals: 1)),
      ("events in them", "\(total.happenings), and \(total.jobs) short-lived senders"),
      ("settings", "\(total.writes) written or removed"),
      ("messages", "\(total.reportedLosses) unconfirmed when their sender left, and reported by it"),
      ("reported, from before a join", "\(total.earlyLosses)"),
      ("forgotten senders", "\(total.forgottenNotices) notices, \(total.needlessNotices) of them needless"),
    ]
  }

  func verdict(_ batch: BatchCount) -> String {
    batch.failed == 0
      ? "All clusters kept every promise."
      : "\(batch.failed) of \(batch.finished) lives were not as they must be; the lines above repeat them."
  }
}
