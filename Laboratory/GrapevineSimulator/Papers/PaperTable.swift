// The papers' tables as data: the experiments, the values measured, and the limits to reach.
//
// An experiment is a function from a seed to numbers. A table takes one or more experiments and tells, row by row,
// which number stands beside which figure of the paper. Threads, progress and output belong to the program that runs
// them.

/// The values that one run of an experiment measured.
package struct PaperSample: Sendable, Equatable {
  /// The figures, by name.
  package var values: [String: Double] = [:]
  /// Curves to plot, by name: points in the order of `x`, averaged over the seeds as `meanCurve` says.
  package var curves: [String: [PaperPoint]] = [:]
  /// How often each whole number occurred, by name; added up over the seeds.
  package var histograms: [String: [Int: Int]] = [:]

  /// Creates a sample without a figure.
  package init() {}
}

/// A point of a curve.
package struct PaperPoint: Sendable, Equatable {
  /// Where.
  package var x: Double
  /// How much.
  package var y: Double

  /// Creates a point.
  package init(x: Double, y: Double) {
    self.x = x
    self.y = y
  }
}

/// Something that can be run with any seed.
package struct PaperExperiment: Sendable {
  /// A short name, unique among all tables.
  package var id: String
  /// The experiment, in a few words.
  package var title: String
  /// Runs that the table asks for, each with a seed of its own.
  package var seeds: Int
  /// Whether it is run alone, because it needs most of the machine's memory.
  package var isHeavy: Bool
  /// Runs it once. The closure it is given may be told the share that is done, 0 to 1.
  package var run: @Sendable (_ seed: UInt64, _ progress: (Double) -> Void) throws -> PaperSample

  /// Creates an experiment.
  package init(
    id: String, title: String, seeds: Int, isHeavy: Bool = false,
    run: @escaping @Sendable (_ seed: UInt64, _ progress: (Double) -> Void) throws -> PaperSample
  ) {
    self.id = id
    self.title = title
    self.seeds = seeds
    self.isHeavy = isHeavy
    self.run = run
  }
}

/// The limit for a figure.
package enum PaperReach: Sendable, Equatable {
  /// The mean over the seeds is at most this.
  case atMost(Double)
  /// The mean over the seeds is at least this.
  case atLeast(Double)
  /// The mean over the seeds lies between the two.
  case within(ClosedRange<Double>)
  /// The 95 % confidence interval of ours, widened by the rounding of the reference's last printed digit, holds the
  /// reference.
  case reference(Double, rounding: Double)
  /// Printed, and not judged.
  case shown
}

/// One line of a table.
package struct PaperRow: Sendable {
  /// The experiment that measures it, or the trend; one of the same table.
  package var experiment: String
  /// The name of the figure in the experiment's samples, or of the trend.
  package var value: String
  /// The measured quantity, in words.
  package var title: String
  /// The paper's figure as it is known, with how it is known; empty when there is none.
  package var paper: String
  /// A bound for any protocol; empty when none is known.
  package var limit: String
  /// The limit for our value.
  package var reach: PaperReach

  /// Creates a row.
  package init(
    _ title: String, experiment: String, value: String, paper: String = "", limit: String = "",
    reach: PaperReach
  ) {
    self.title = title
    self.experiment = experiment
    self.value = value
    self.paper = paper
    self.limit = limit
    self.reach = reach
  }
}

/// A table of a paper, with its experiments.
package struct PaperTable: Sendable {
  /// A short name for the command line.
  package var id: String
  /// The table's subject.
  package var title: String
  /// Authors, venue, year and table.
  package var source: String
  /// The conditions, in a sentence or a few: sizes, delays, the quantities counted.
  package var setup: String
  /// The experiments to run.
  package var experiments: [PaperExperiment]
  /// The rows to print.
  package var rows: [PaperRow]
  /// Lines through the figures of several experiments, which rows may name instead of an experiment.
  package var trends: [PaperTrend]
  /// The plots of the report; curves and histograms that are in no plot are drawn behind these.
  package var plots: [PaperPlot]

  /// Creates a table.
  package init(
    id: String, title: String, source: String, setup: String, experiments: [PaperExperiment],
    rows: [PaperRow], trends: [PaperTrend] = [], plots: [PaperPlot] = []
  ) {
    self.id = id
    self.title = title
    self.source = source
    self.setup = setup
    self.experiments = experiments
    self.rows = rows
    self.trends = trends
    self.plots = plots
  }
}
