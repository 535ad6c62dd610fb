// The options and the batches of campaigns: `grapevine simulate --tuples` and `--order`.

import GrapevineConsole
import GrapevineSimulator

/// The sums over the runs of a campaign.
protocol CampaignTally: Sendable {
  associatedtype Subject: Campaign

  init()

  mutating func add(_ report: Subject.Report)

  /// The rows about all runs, without the events and the trace.
  func rows(_ batch: BatchCount) -> [(name: String, value: String)]

  /// The result, in a line.
  func verdict(_ batch: BatchCount) -> String
}

/// Reads the options of a campaign and has it run.
enum CampaignCommand<Tally: CampaignTally> {
  /// The table of a campaign's options.
  ///
  /// - Parameters:
  ///   - runs: The runs by default.
  ///   - options: Further options.
  ///   - kept: The meaning of the result when every run kept all promises.
  ///   - broken: The meaning when one did not.
  static func table(
    summary: String, runs: Int = 10_000, options: [Option] = [], notes: String, kept: String, broken: String
  ) -> CommandLineTable {
    CommandLineTable(
      name: "simulate \(Tally.Subject.flag)",
      summary: summary,
      options: SeedRange.options(runs: runs, most: 10_000_000) + options + [
        Option(name: "--short", value: .flag, help: "Small, short runs, as in the tests"),
        Option(name: "--trace", value: .flag, help: "Print every event. Requires a single run"),
        Option(name: Tally.Subject.flag, value: .flag, help: "Selects this simulation"),
      ],
      notes: notes,
      exitCodes: [
        (ExitCode.success, kept),
        (ExitCode.failure, "the simulation could not be set up"),
        (ExitCode.broken, broken),
        (ExitCode.usage, "invalid command line"),
      ],
      example: "grapevine simulate \(Tally.Subject.flag) --runs 1000")
  }

  /// - Parameter adjust: Applies the further options to each run.
  static func main(
    _ list: [String], _ table: CommandLineTable,
    adjust: (inout Tally.Subject, Arguments) -> Void = { _, _ in }
  ) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let seeds = try SeedRange(arguments, table)
    guard !arguments.has("--trace") || seeds.runs == 1 else {
      throw table.failure("--trace requires a single run, but got \(seeds.runs)")
    }
    var subject = Tally.Subject(seed: 0, isShort: arguments.has("--short"))
    adjust(&subject, arguments)
    Batch.run(CampaignWork<Tally>(subject, isTracing: arguments.has("--trace")), seeds)
  }
}

/// A campaign with a range of seeds.
struct CampaignWork<Tally: CampaignTally>: BatchWork {
  private let subject: Tally.Subject
  let isTracing: Bool
  private var events: UInt64 = 0
  private var trace: UInt64 = 0
  private var tally = Tally()

  /// - Parameter subject: A run with the options of all.
  init(_ subject: Tally.Subject, isTracing: Bool) {
    self.subject = subject
    self.isTracing = isTracing
  }

  private func subject(of seed: UInt64) -> Tally.Subject {
    var subject = subject
    subject.seed = seed
    return subject
  }

  func title(_ seeds: SeedRange) -> String { "" }

  func run(seed: UInt64, progress: (Int) -> Void) throws -> Tally.Subject.Report {
    try subject(of: seed).run(log: isTracing ? { Standard.output($0 + "\n") } : nil)
  }

  func holds(_ report: Tally.Subject.Report) -> Bool { report.holds }

  mutating func add(_ report: Tally.Subject.Report) {
    events += report.events
    trace = report.trace
    tally.add(report)
  }

  func text(of report: Tally.Subject.Report, seed: UInt64, _ batch: BatchCount) -> String {
    guard !report.holds else { return "" }
    let cause =
      report.cause.isEmpty ? "" : "\n  It takes: " + report.cause.joined(separator: "\n            ")
    return "seed \(seed) failed: \(report.failures.joined(separator: "\n  "))\(cause)\n"
      + "  \(subject(of: seed).replayCommand)\n"
  }

  func summary(_ batch: BatchCount) -> String {
    var rows = tally.rows(batch)
    rows.append(batch.row(events: events))
    if batch.runs == 1 { rows.append(("trace", hexadecimal(trace))) }
    return table(rows) + tally.verdict(batch) + "\n"
  }
}
