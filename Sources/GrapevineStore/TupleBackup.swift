// Copies of a node's tuples in files of their own.

import Grapevine
import GrapevineCore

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
    let writer: BackupWriter = try BackupWriter(path, replaces: replaces)
    try writer.add(records.tuples, forgetting: [])
    _ = try writer.finish(with: records)
  }

  /// Reads a copy, or the store of a node that does not run; the file is not modified.
  ///
  /// - Returns: The intact records; `findings` and `damage` describe the rest.
  /// - Throws: `TupleStoreError` when the file cannot be read, is no store, or was written by a newer version of the
  ///   program.
  public static func read(_ path: String) throws(TupleStoreError) -> LoadedTuples {
    let reader: BackupReader = try BackupReader(path)
    var loaded: LoadedTuples = reader.rest()
    loaded.tuples = try reader.next(bytes: .max)
    (loaded.findings, loaded.damage) = (reader.findings, reader.damage)
    return loaded
  }
}
