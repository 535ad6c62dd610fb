// Reading a backup piece by piece.

import Grapevine
import GrapevineCore
import GrapevinePlatform

/// An open backup, for one thread at a time. It stays the same when another file gets its name.
package final class BackupReader: @unchecked Sendable {
  private let path: String
  private let tables: StoreTables
  private let hasChecksums: Bool
  private var rows: IntactRows
  /// The damaged records so far.
  package private(set) var findings: TupleStoreFindings = TupleStoreFindings()

  /// Opens a backup; see `TupleBackup.read`.
  package init(_ path: String) throws(TupleStoreError) {
    var status = stat()
    guard stat(path, &status) != 0 || status.st_mode & S_IFMT == S_IFREG else {
      let kind = status.st_mode & S_IFMT == S_IFDIR ? "a directory" : "a pipe or a device"
      throw TupleStoreError(
        .foreign, "the backup \(path) is \(kind); name a file, such as tuples.sqlite of a data directory")
    }
    do throws(StoreFault) {
      try StoreFiles.checkReadable(path)
      tables = try StoreTables(damaged: path)
      hasChecksums = try OpenStore.version(of: tables.connection) > 1
    } catch {
      throw Self.error(error, path)
    }
    self.path = path
    rows = IntactRows(tables, hasChecksums: hasChecksums)
  }

  /// The damage of the file that was met so far.
  package var damage: TupleStoreDamage? {
    rows.damage.map { TupleStoreDamage(reason: $0.text, setAside: "") }
  }

  /// Returns the history and the removed keys.
  func rest() -> LoadedTuples {
    var loaded: LoadedTuples = LoadedTuples()
    if hasChecksums { loaded.history = (try? tables.history()) ?? TupleHistory() }
    loaded.removedKeys = RemovedKeysTable(connection: tables.connection).read()
    return loaded
  }

  /// Returns the next intact records, until they take `bytes` of memory; none at the end.
  package func next(bytes: Int) throws(TupleStoreError) -> [StoredTuple] {
    var (records, room): ([StoredTuple], Int) = ([], bytes)
    do throws(StoreFault) {
      while room > 0, let row = try rows.next() {
        guard row.isWhole else {
          findings.note(damaged: row)
          continue
        }
        records.append(row.stored)
        room -= row.stored.memory
      }
    } catch {
      throw Self.error(error, path)
    }
    return records
  }

  /// Begins again with the first record.
  package func rewind() {
    (rows, findings) = (IntactRows(tables, hasChecksums: hasChecksums), TupleStoreFindings())
  }

  private static func error(_ fault: StoreFault, _ path: String) -> TupleStoreError {
    guard fault.reason != .foreign else {
      return TupleStoreError(
        .foreign, "the backup \(path) belongs to another program: name a backup of tuples")
    }
    guard fault.isDamage else { return fault.error(path, "backup") }
    return TupleStoreError(.faulty, "the backup \(path) \(fault.text); use another one")
  }
}
