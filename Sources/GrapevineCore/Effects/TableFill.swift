// Warnings about tables that cannot make room, because all of their content is in use.

/// How full such a table is.
package struct TableFill: Sendable {
  /// Its name in metrics.
  package let table: String
  package let percent: Int
  fileprivate let remedy: String

  package init(_ table: String, used: Int, of limit: Int, remedy: String) {
    (self.table, percent, self.remedy) = (table, 100 * used / max(1, limit), remedy)
  }
}

/// Warns when a table reaches three quarters of its limit.
package struct FillWatch {
  private var warned: [String] = []

  /// The percentage of the warning, and the one below which a table warns again. Chosen here.
  private static var marks: (high: Int, low: Int) { (75, 65) }

  package init() {}

  /// Returns the warning about a table if it is due.
  package mutating func check(_ fill: TableFill) -> Notice? {
    if let index = warned.firstIndex(of: fill.table) {
      if fill.percent < Self.marks.low { warned.remove(at: index) }
      return nil
    }
    guard fill.percent >= Self.marks.high else { return nil }
    warned.append(fill.table)
    var notice = Notice(.nearlyFull, name: fill.table)
    (notice.count, notice.subject) = (fill.percent, fill.remedy)
    return notice
  }
}

extension Notice.Kind {
  /// The table `name`, such as `tuples` or `members`, has reached `count` percent of its limit. The warning
  /// appears at 75 %, and new entries are refused at 100 %.
  ///
  /// Remove entries, or raise the limit that the message names.
  public static let nearlyFull: Notice.Kind = Notice.Kind("nearlyFull") { notice in
    """
    the limit '\(notice.name ?? "")' is \(notice.count ?? 0) % used, and new entries are refused at 100 %: \
    \(notice.subject ?? "raise it")
    """
  }
}
