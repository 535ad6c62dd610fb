// The papers' plots as data: which curves, histograms and figures stand in one picture.

/// A picture of a table.
package struct PaperPlot: Sendable {
  /// How the series are drawn.
  package enum Kind: Sendable, Equatable {
    /// Lines of the mean over the seeds, with a band from the least to the greatest run.
    case curve
    /// The share of the counts at each whole number, over all runs.
    case histogram
  }

  /// The plot's subject, in words.
  package var title: String
  /// The horizontal axis with its unit.
  package var xLabel: String
  /// The vertical axis with its unit.
  package var yLabel: String
  /// How the series are drawn.
  package var kind: Kind
  /// The series of the plot.
  package var series: [PaperSeries]
  /// Whether the horizontal axis is logarithmic. Only values above 0 are drawn then.
  package var isLogarithmicX: Bool
  /// Whether the vertical axis is logarithmic. Only values above 0 are drawn then.
  package var isLogarithmicY: Bool

  /// Creates a plot.
  package init(
    title: String, xLabel: String, yLabel: String, kind: Kind = .curve, series: [PaperSeries],
    isLogarithmicX: Bool = false, isLogarithmicY: Bool = false
  ) {
    self.title = title
    self.xLabel = xLabel
    self.yLabel = yLabel
    self.kind = kind
    self.series = series
    self.isLogarithmicX = isLogarithmicX
    self.isLogarithmicY = isLogarithmicY
  }
}

/// One line or histogram of a plot.
package struct PaperSeries: Sendable {
  /// Where its points come from.
  package enum Source: Sendable {
    /// The curve `name` of an experiment's samples.
    case curve(experiment: String, name: String)
    /// The histogram `name` of an experiment's samples.
    case histogram(experiment: String, name: String)
    /// The figure `value` of several experiments, each at its `x`.
    case figures(value: String, at: [PaperPlace])
    /// Points that were not measured, such as a law or a paper's figures; drawn dashed.
    case known([PaperPoint])
  }

  /// Its name in the legend.
  package var label: String
  /// Where its points come from.
  package var source: Source

  /// Creates a series.
  package init(_ label: String, _ source: Source) {
    self.label = label
    self.source = source
  }
}

/// Where an experiment stands on an axis, such as its number of nodes.
package struct PaperPlace: Sendable, Equatable {
  /// Where.
  package var x: Double
  /// The experiment's `id`.
  package var experiment: String

  /// Creates a place.
  package init(_ x: Double, _ experiment: String) {
    self.x = x
    self.experiment = experiment
  }
}

/// A line by least squares through one figure of all runs of several experiments.
///
/// A row is judged on that line when its `experiment` is the `id` of a trend and its `value` is `PaperTrend.slope` or
/// `PaperTrend.intercept`. The confidence interval is that of the slope.
package struct PaperTrend: Sendable {
  /// The name of a trend's slope in a row.
  package static let slope = "slope"
  /// The name of a trend's value at 0 in a row.
  package static let intercept = "intercept"

  /// A short name, different from those of all experiments.
  package var id: String
  /// The name of the figure in the experiments' samples.
  package var value: String
  /// The experiments, each with its `x`.
  package var places: [PaperPlace]

  /// Creates a trend.
  package init(id: String, value: String, places: [PaperPlace]) {
    self.id = id
    self.value = value
    self.places = places
  }
}
