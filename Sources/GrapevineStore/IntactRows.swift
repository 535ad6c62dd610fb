// The rows that SQLite still finds in a damaged file.

import CGrapevineSQLite

/// Reads the rows of a file from its beginning and, if it is damaged, from its end, each up to the first damage. Damaged pages,
/// and all pages between them, are skipped.
final class IntactRows {
  private let tables: StoreTables
  private let hasChecksums: Bool
  /// The orders that are left to try, and the query of the first.
  private var orders: [String] = ["", " DESC"]
  private var query: Statement?
  /// The last damage so far.
  private(set) var damage: StoreFault?

  init(_ tables: StoreTables, hasChecksums: Bool) {
    (self.tables, self.hasChecksums) = (tables, hasChecksums)
  }

  /// Returns the next row; nil at the end.
  func next() throws(StoreFault) -> StoreRow? {
    while let order = orders.first {
      do throws(StoreFault) {
        if query == nil { query = try tables.query(hasChecksums: hasChecksums, order: order) }
        if let row = try query?.nextRow(hasChecksum: hasChecksums) { return row }
        orders = []
      } catch {
        // SQLite reports a missing table as an error of the statement.
        guard error.isDamage || error.code == SQLITE_ERROR else { throw error }
        damage = error
        orders.removeFirst()
      }
      query = nil
    }
    return nil
  }
}
