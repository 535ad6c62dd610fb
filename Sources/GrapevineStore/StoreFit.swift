// Whether the tuples of a store fit into the memory of their node.

import Grapevine
import GrapevineCore
import GrapevinePlatform

/// Counts the records of a store while it is loaded. A node with more than it has room for would refuse every new value, and serve
/// old ones.
package struct StoreFit: Sendable {
  private let budget: Int
  private let rules: TupleRules
  private let remedy: @Sendable (_ budget: Int) -> String
  /// The time of day in milliseconds since 1970. Tuples that have expired take no room.
  private let start: UInt64 = UInt64(clamping: time(nil)) * 1_000
  private var growth: TupleGrowth = TupleGrowth()

  /// Creates a count.
  ///
  /// - Parameters:
  ///   - budget: The node's `memoryBudget`.
  ///   - remedy: Returns the advice for a store that needs a larger budget.
  package init(budget: Int, rules: TupleRules, remedy: @escaping @Sendable (_ budget: Int) -> String) {
    (self.budget, self.rules, self.remedy) = (budget, rules, remedy)
  }

  /// Counts a record, and returns whether all so far fit.
  mutating func add(_ stored: StoredTuple) -> Bool {
    growth += TupleGrowth(stored, at: start)
    return growth.budget(with: rules) <= budget
  }

  /// Refuses a store that does not fit.
  func check() throws(StoreFault) {
    let needed: Int = growth.budget(with: rules)
    guard needed > budget else { return }
    throw StoreFault(
      code: 0, "has \(growth.keys) tuples, which do not fit the memory: \(remedy(needed))",
      reason: .notPermitted)
  }
}
