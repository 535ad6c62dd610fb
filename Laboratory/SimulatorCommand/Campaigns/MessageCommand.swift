// `grapevine simulate --messages`: messages of every length and rate in virtual time, seed after seed.

import GrapevineConsole
import GrapevineSimulator

/// Runs the campaign of messages.
enum MessageCommand {
  static let table: CommandLineTable = CampaignCommand<MessageTally>.table(
    summary: """
      Runs 3 to 12 members in virtual time that send messages of 1 byte to 4 MiB, steadily and at maximum load, while some read
      slowly, pause, leave, crash, restart, are deployed or meet another cluster; then checks that each message arrived
      once, or was reported as lost when no neighbour had retained it.
      """,
    runs: 1_000,
    options: [
      Option(
        name: "--backlog", value: .flag,
        help: "Only runs in which a member returns over a slow link to a backlog of small and large messages")
    ],
    notes: "Docs/concepts.md says what is promised, and Docs/simulator.md what is checked.",
    kept: "every run kept every promise", broken: "at least one run broke a promise")

  /// Whether a command line asks for this campaign. With a value, its option counts the messages of the default one.
  static func isChosen(by list: [String]) -> Bool {
    guard let index = list.firstIndex(of: MessageCampaign.flag) else { return false }
    return list.dropFirst(index + 1).first.map { $0.hasPrefix("--") || $0 == "-h" } ?? true
  }

  static func main(_ list: [String]) throws(UsageError) -> Int32 {
    try CampaignCommand<MessageTally>.main(list, table) { $0.isBacklog = $1.has("--backlog") }
  }
}

/// The sums over the runs of the campaign of messages.
struct MessageTally: CampaignTally {
  typealias Subject = MessageCampaign

  private var total: MessageReport = MessageReport()
  /// The number of runs with each kind of failure.
  private var broken: [MessageFailure: Int] = [:]
  private var exceptions: ExceptionTotals = ExceptionTotals()

  init() {}

  mutating func add(_ report: MessageReport) {
    total.messages += report.messages
    total.bytes += report.bytes
    total.deliveries += report.deliveries
    total.reportedLosses += report.reportedLosses
    exceptions.add(report.exceptions)
    total.needlessMarks += report.needlessMarks
    total.earlyLosses += report.earlyLosses
    total.faults += report.faults
    for kind in report.broken { broken[kind, default: 0] += 1 }
  }

  func rows(_ batch: BatchCount) -> [(name: String, value: String)] {
    [
      ("runs", "\(batch.finished), \(batch.failed) failed; \(total.faults) faults"),
      ("messages", "\(total.messages), \(total.bytes / 1_000_000) MB"),
      ("deliveries", "\(total.deliveries)"),
      ("lost and reported", "\(total.reportedLosses)"),
      ("reported, from before a join", "\(total.earlyLosses)"),
      ("marked, not repeated", "\(total.needlessMarks)"),
    ] + MessageFailure.allCases.compactMap { kind in broken[kind].map { (kind.rawValue, "in \($0) runs") } }
      + exceptions.rows(OracleException.ofMessages)
  }

  func verdict(_ batch: BatchCount) -> String {
    batch.failed == 0
      ? "Every message arrived once, or was reported where the manual allows a loss."
      : "\(batch.failed) of \(batch.finished) runs broke a promise; the lines above repeat them."
  }
}
