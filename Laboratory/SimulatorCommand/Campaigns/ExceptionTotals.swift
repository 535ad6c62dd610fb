// How often the runs of a campaign used each exception of its oracles.

import GrapevineSimulator

/// The uses of exceptions, summed over runs.
struct ExceptionTotals {
  private var totals: [OracleException: (uses: Int, runs: Int)] = [:]

  mutating func add(_ counts: ExceptionCounts) {
    for (exception, uses) in counts.uses {
      let total: (uses: Int, runs: Int) = totals[exception] ?? (0, 0)
      totals[exception] = (total.uses + uses, total.runs + 1)
    }
  }

  /// Returns a heading, and a row for each exception, even if no run used it.
  func rows(_ exceptions: [OracleException]) -> [(name: String, value: String)] {
    [("exceptions", "uses")]
      + exceptions.map { exception in
        (
          "  " + exception.rawValue,
          totals[exception].map { "\($0.uses) in \($0.runs) run\($0.runs == 1 ? "" : "s")" } ?? "0"
        )
      }
  }
}
