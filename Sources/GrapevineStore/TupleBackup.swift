// Copies of a node's tuples in files of their own.

import Grapevine
import GrapevineCore
import GrapevinePlatform

/// A copy of all tuples of a node, in a file that a node can also start with.
///
/// It has the format of `SQLiteTupleStorage`, in one file. `Tuples.records()` returns the records to write.
public enum TupleBackup {
  /// Writes a copy for the owner only (mode 0600). It is on the disk when this returns, and appears at `path`
  /// only when it is complete.
  ///
  /// - Parameters:
  ///   - records: `Tuples.records()` of a node.
  ///   - path: The file to write.
  ///   - replaces: Whether to replace an existing file.
  /// - Throws: `TupleStoreError`; then an earlier file at `path` is unchanged.
  public static func write(
    _ records: LoadedTuples, to path: String, replaces: Bool = false
  ) throws(TupleStoreError) {
    let replacement = StoreReplacement(path: path)
    do throws(StoreFault) {
      try check(path, replaces: replaces)
      try fill(try replacement.begin(), with: records)
      try check(path, replaces: replaces)
      try replacement.finish()
    } catch {
      replacement.cancel()
      throw error.error(path, "backup")
    }
  }

  private static func check(_ path: String, replaces: Bool) throws(StoreFault) {
    guard !StoreFiles.isSpecial(path) else {
      throw StoreFault(code: 0, "is a link, a pipe or a device: name a file", reason: .other)
    }
    guard replaces || FileIdentity(of: path) == nil else {
      throw StoreFault(
        code: 0, "exists already: name another file, or replace it with --force", reason: .other)
    }
    guard !StoreLock.isHeld(for: path) else {
      throw StoreFault(
        code: 0, "is the store of a node that runs: name another file", reason: .inUse)
    }
  }

  private static func fill(_ path: String, with records: LoadedTuples) throws(StoreFault) {
    let store = try OpenStore.openAndUpgrade(path, pageLimit: nil)
    try store.save(records.tuples, forgetting: [], history: records.history, removedKeys: records.removedKeys)
    try store.settle()
  }

  /// Reads a copy, or the store of a node that does not run; the file is not modified.
  ///
  /// - Returns: The intact records; `findings` and `damage` describe the rest.
  /// - Throws: `TupleStoreError` when the file cannot be read, is no store, or was written by a newer version of the
  ///   program.
  public static func read(_ path: String) throws(TupleStoreError) -> LoadedTuples {
    var status = stat()
    guard stat(path, &status) != 0 || status.st_mode & S_IFMT == S_IFREG else {
      let kind = status.st_mode & S_IFMT == S_IFDIR ? "a directory" : "a pipe or a device"
      throw TupleStoreError(
        .foreign, "the backup \(path) is \(kind); name a file, such as tuples.sqlite of a data directory")
    }
    do throws(StoreFault) {
      try StoreFiles.checkReadable(path)
      return try read(StoreTables(damaged: path))
    } catch {
      guard error.isDamage else { throw error.error(path, "backup") }
      throw TupleStoreError(.faulty, "the backup \(path) \(error.text); use another one")
    }
  }

  private static func read(_ tables: StoreTables) throws(StoreFault) -> LoadedTuples {
    let hasChecksums = try OpenStore.version(of: tables.connection) > 1
    var loaded = LoadedTuples()
    if hasChecksums { loaded.history = (try? tables.history()) ?? TupleHistory() }
    loaded.removedKeys = RemovedKeysTable(connection: tables.connection).read()
    let fault = try tables.readFromBothEnds(hasChecksums: hasChecksums) { row in
      if row.isWhole { loaded.tuples.append(row.stored) } else { loaded.findings.note(damaged: row) }
    }
    if let fault { loaded.damage = TupleStoreDamage(reason: fault.text, setAside: "") }
    return loaded
  }
}
