// Reads a list of a store page by page.

import Grapevine

/// One pass over the due alarms or the empty rows of a role. It ends when the host has no offer.
struct RowPages {
  private let store: RoleStore
  private let dueBefore: AlarmTime?
  /// The row with which the next page begins; nil after the last page.
  private var first: StateRow? = StateRow(claim: 0)

  /// - Parameter dueBefore: Nil for the empty rows.
  init(of store: RoleStore, dueBefore: AlarmTime? = nil) { (self.store, self.dueBefore) = (store, dueBefore) }

  mutating func next() async throws -> [StateRow]? {
    guard store.role.isOffering, let start = first.take() else { return nil }
    let request: RowRequest =
      dueBefore.map { .listDue(from: start.alarm ?? AlarmTime(milliseconds: 0), before: $0) } ?? .listEmpty
    var rows: [StateRow] = try await store.run(request, at: start.name)
    if rows.count == StateRow.pageSize { first = rows.popLast() }
    return rows
  }
}
