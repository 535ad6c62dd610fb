// Runs with a range of seeds, some at a time, and their results.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// The work of a batch: one run for each seed, and their totals.
protocol BatchWork: Sendable {
  associatedtype Outcome: Sendable

  /// Text to print before the first run.
  func title(_ seeds: SeedRange) -> String

  /// One run, on any thread.
  ///
  /// - Parameter progress: Told the simulated second about once a second.
  func run(seed: UInt64, progress: (Int) -> Void) throws -> Outcome

  func holds(_ outcome: Outcome) -> Bool

  /// Text to print after each run.
  func text(of outcome: Outcome, seed: UInt64, _ batch: BatchCount) -> String

  mutating func add(_ outcome: Outcome)

  /// Text to print after the last run.
  func summary(_ batch: BatchCount) -> String
}

/// How far a batch is.
struct BatchCount {
  let runs: Int
  var finished = 0
  var failed = 0
  var seconds = 0.0

  /// Events, and how many there were a second.
  func row(events: UInt64) -> (name: String, value: String) {
    ("events", "\(events), \(Fixed.text(rate(events) / 1e6, decimals: 2)) million per second")
  }

  func rate(_ events: UInt64) -> Double { Double(events) / max(seconds, 1e-9) }
}

/// The runs that `--seed`, `--runs` and `--jobs` ask for.
struct SeedRange {
  /// For titles, such as "3 runs from seed 1".
  var text: String { "\(runs) run\(runs == 1 ? "" : "s") from seed \(first)" }

  let first: UInt64
  let runs: Int
  let jobs: Int

  /// The processors of this machine that are in use.
  static let cores = max(1, min(256, sysconf(Int32(_SC_NPROCESSORS_ONLN))))

  static func options(runs: Int, most: Int) -> [Option] {
    [
      Option(
        name: "--seed", placeholder: "N", value: .integer(0...Int.max, default: 1), help: "The first seed"),
      Option(
        name: "--runs", placeholder: "N", value: .integer(1...most, default: runs),
        help: "Runs, each with the seed after that of the one before"),
      Option(
        name: "--jobs", placeholder: "N", value: .integer(1...256, default: cores),
        help: "Runs at the same time", defaultText: "the number of cores, \(cores) here"),
    ]
  }

  init(_ arguments: Arguments, _ table: CommandLineTable) throws(UsageError) {
    let seed = arguments.integer("--seed")
    runs = arguments.integer("--runs")
    guard seed <= Int.max - runs else {
      throw table.failure("--seed is \(seed); with \(runs) runs it must be at most \(Int.max - runs)")
    }
    first = UInt64(seed)
    jobs = min(runs, arguments.integer("--jobs"))
  }
}

/// Runs its work with each seed and prints the outcome.
actor Batch<Work: BatchWork> {
  private var work: Work
  private let seeds: SeedRange
  private var count: BatchCount
  private let isShowingProgress = Standard.hasTerminal

  private init(_ work: Work, _ seeds: SeedRange) {
    self.work = work
    self.seeds = seeds
    count = BatchCount(runs: seeds.runs)
  }

  /// Runs everything and ends the program.
  static func run(_ work: Work, _ seeds: SeedRange) -> Never {
    Task { exit(Standard.exitCode(await Batch(work, seeds).run())) }
    while true { pause() }
  }

  /// Runs everything; returns the exit code.
  private func run() async -> Int32 {
    Standard.output(work.title(seeds))
    let start = MonotonicClock.now()
    do {
      try await runAll()
    } catch {
      Standard.error("grapevine simulate: \(error)\n")
      return ExitCode.failure
    }
    showProgress(nil)
    count.seconds = Double(MonotonicClock.now().since(start)) / 1e9
    Standard.output(work.summary(count))
    return count.failed == 0 ? ExitCode.success : ExitCode.broken
  }

  /// No further run begins once standard output cannot be written.
  private func runAll() async throws {
    let showsSeconds = isShowingProgress && seeds.runs == 1
    // As it is before the first outcome: a copy of all outcomes for each run would cost more and more.
    let fresh = work
    try await withThrowingTaskGroup(of: (UInt64, Work.Outcome).self) { group in
      for index in 0..<seeds.runs where !Standard.isOutputLost {
        if index >= seeds.jobs, let (seed, outcome) = try await group.next() { finish(seed, outcome) }
        group.addTask { [seed = seeds.first + UInt64(index)] in
          let outcome = try fresh.run(seed: seed) {
            if showsSeconds { Standard.showProgress("simulated second \($0)") }
          }
          return (seed, outcome)
        }
      }
      while let (seed, outcome) = try await group.next() { finish(seed, outcome) }
    }
  }

  private func finish(_ seed: UInt64, _ outcome: Work.Outcome) {
    count.finished += 1
    if !work.holds(outcome) { count.failed += 1 }
    work.add(outcome)
    let text = work.text(of: outcome, seed: seed, count)
    if !text.isEmpty {
      showProgress(nil)
      Standard.output(text)
    }
    showProgress("\(count.finished) of \(count.runs) runs, \(count.failed) failed")
  }

  /// Shows a line in place on a terminal; nil removes it.
  private func showProgress(_ text: String?) {
    if isShowingProgress { Standard.showProgress(text) }
  }
}

extension Standard {
  /// Shows a line in place on a terminal; nil removes it.
  fileprivate static func showProgress(_ text: String?) { error("\r\u{1b}[K" + (text ?? "")) }
}
