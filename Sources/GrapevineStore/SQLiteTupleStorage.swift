// Tuples kept in a file of SQLite.
//
// Each batch is one transaction in a write-ahead log, synced to the disk before the batch counts as written
// (`synchronous=FULL`). The file belongs to one node. A lock beside it keeps other nodes out, before any of
// them may find it damaged and move it. SQLite's own exclusive lock keeps other programs out.

import CGrapevineSQLite
import Grapevine
import GrapevineCore
import GrapevinePlatform

/// Keeps the tuples of one node in one file of SQLite 3.
///
/// Beside `NAME` there are `NAME.lock`, and while it is open `NAME-wal`. A copy of these files is damaged
/// when the node writes meanwhile; `TupleBackup` makes consistent ones. New files are for the owner only
/// (mode 0600).
///
/// Each record has a checksum. A damaged one is moved to the table `damaged` and skipped. A file with a
/// damaged structure is renamed to `NAME.damaged-TIME`, together with its companions, and a new one is
/// created with the readable records. A file of an earlier version is upgraded. A file that is deleted while
/// the node runs is recreated with the next batch; one that is replaced is left unchanged, for the next
/// start.
///
/// Tuples that the node drops for removals of long ago go to `NAME.dropped`, which is a backup.
///
/// After a power failure, the batches written are as safe as the disk makes `fsync`.
public final class SQLiteTupleStorage: TupleStorage, RemovalStorage, @unchecked Sendable {
  /// The file.
  public let path: String
  /// The maximum number of pages in the file; nil for SQLite's own limit. Tests use small limits to simulate
  /// a full disk.
  private let pageLimit: Int?
  /// The memory of the node; nil when a store of any size is loaded.
  private let fit: StoreFit?
  private var lock: StoreLock?
  private var open: OpenStore?
  /// The open file and its log, unless they were deleted.
  private var place = StorePlace()

  /// Names the file, which is created when it is missing; its directory must exist. Nothing is opened yet.
  public convenience init(path: String) { self.init(path: path, pageLimit: nil) }

  /// Names a file that is loaded only if it fits.
  package convenience init(path: String, fit: StoreFit?) { self.init(path: path, pageLimit: nil, fit: fit) }

  init(path: String, pageLimit: Int?, fit: StoreFit? = nil) {
    self.path = path
    self.fit = fit
    self.pageLimit = pageLimit
  }

  /// Opens the file, or creates it, and reads all of it.
  ///
  /// - Throws: `TupleStoreError` when another node uses it, a newer version of the program or something else
  ///   wrote it, or it cannot be created, read or written. Then it is unchanged.
  public func load() throws(TupleStoreError) -> LoadedTuples {
    var loaded: LoadedTuples = try loadPacked()
    while let records = loaded.packed.take() { loaded.tuples += records }
    return loaded
  }

  package func loadPacked() throws(TupleStoreError) -> LoadedTuples {
    lock = try StoreLock(for: path)
    do throws(StoreFault) {
      StoreLog.removeForeign(beside: path)
      try checkSilentDamage()
      return try begin()
    } catch {
      open = nil
      guard error.isDamage else { throw error.error(path) }
      return try replaceDamaged(error)
    }
  }

  /// Refuses a file that `load` would refuse for its content. It changes nothing, and a node in another process may be using the
  /// file. Damage is no reason to refuse, since `load` repairs it.
  package func inspect() throws(TupleStoreError) {
    guard FileIdentity(following: path) != nil else { return }
    do throws(StoreFault) {
      try StoreFiles.examine(path, isReadOnly: true)
      // SQLite would delete the log of an empty file.
      guard StoreFiles.hasHeader(path) else { return }
      let tables = StoreTables(try Connection(unlocked: path))
      let version: UInt32 = try OpenStore.version(of: tables.connection)
      guard var fit = fit else { return }
      let rows = IntactRows(tables, hasChecksums: version > 1)
      while let row = try rows.next() { if row.isWhole { _ = fit.add(row.stored) } }
      try fit.check()
    } catch {
      guard error.isDamage else { throw error.error(path) }
    }
  }

  /// Detects damage that SQLite does not report.
  private func checkSilentDamage() throws(StoreFault) {
    // SQLite would treat an empty file as a new one.
    if lock?.wasThere == true, StoreFiles.isEmpty(path) {
      throw StoreFault(code: SQLITE_CORRUPT, "has nothing in it")
    }
    // Rows without checksums could not be salvaged.
    guard StoreFiles.hasChecksums(path), StoreLog.isDamaged(beside: path) else { return }
    throw StoreFault(code: SQLITE_CORRUPT, "has a damaged log, without what was written last")
  }

  private func begin() throws(StoreFault) -> LoadedTuples {
    try reopen()
    var fit: StoreFit? = fit
    let loaded = try open?.load { fit?.add($0) ?? true } ?? LoadedTuples()
    try fit?.check()
    open?.noteContent(of: path)
    return loaded
  }

  private func reopen() throws(StoreFault) {
    try StoreReplacement(path: path).resume()
    try StoreFiles.examine(path)
    open = try OpenStore.openAndUpgrade(path, pageLimit: pageLimit)
    open?.noteContent(of: path)
    place = StorePlace(of: path)
  }

  /// Creates a new file with the readable records of the damaged one, which keeps its name until the new one
  /// is complete.
  private func replaceDamaged(_ fault: StoreFault) throws(TupleStoreError) -> LoadedTuples {
    do throws(StoreFault) {
      let replacement = StoreReplacement(path: path)
      let findings = try OpenStore.openAndUpgrade(try replacement.begin(), pageLimit: pageLimit).salvage(
        from: path)
      try replacement.complete()
      let setAside = try StoreFiles.setAside(path)
      var loaded = try begin()
      loaded.damage = TupleStoreDamage(reason: fault.text, setAside: setAside)
      loaded.findings = findings
      return loaded
    } catch {
      open = nil
      throw error.error(path)
    }
  }

  /// Writes a batch in one transaction.
  ///
  /// - Throws: `TupleStoreError` when there is no room, or the disk or the file is faulty; then the file is
  ///   unchanged.
  public func save(
    _ tuples: [StoredTuple], forgetting keys: [[UInt8]], sharedAt: TupleClock
  ) throws(TupleStoreError) {
    try save(tuples, forgetting: keys, history: TupleHistory(sharedAt: sharedAt))
  }

  /// Writes a batch in one transaction, and updates the history of removals.
  public func save(
    _ tuples: [StoredTuple], forgetting keys: [[UInt8]], history: TupleHistory
  ) throws(TupleStoreError) {
    try save(tuples, forgetting: keys, history: history, remains: TupleRemains())
  }

  package func save(
    _ tuples: [StoredTuple], forgetting keys: [[UInt8]], history: TupleHistory, remains: TupleRemains
  ) throws(TupleStoreError) {
    guard lock != nil else { throw TupleStoreError(.closed, "the store \(path) is not open") }
    do throws(StoreFault) {
      if open == nil { try reopen() }
      let found = StorePlace(of: path)
      guard !isReplaced(found) else {
        throw StoreFault(
          code: 0,
          "was replaced while the node runs, and gets no more tuples: restart the node, which begins with the "
            + "new file",
          reason: .other)
      }
      if !place.holds(found) { try makeAnew(found) }
      defer { open?.noteContent(of: path) }
      if !remains.dropped.isEmpty { try setAside(remains.dropped) }
      try open?.save(tuples, forgetting: keys, history: history, removedKeys: remains.removedKeys)
      if place.log == nil { place.log = StorePlace(of: path).log }
    } catch {
      throw error.error(path)
    }
  }

  /// Adds tuples to `NAME.dropped`. A file of that name that is damaged or foreign is renamed.
  private func setAside(_ tuples: [StoredTuple]) throws(StoreFault) {
    func add(to file: String) throws(StoreFault) {
      try StoreFiles.examine(file)
      let store = try OpenStore.openAndUpgrade(file, pageLimit: nil)
      try store.save(tuples, forgetting: [], history: TupleHistory())
      try store.settle()
    }
    do throws(StoreFault) {
      try add(to: path + ".dropped")
    } catch {
      guard error.isDamage || error.reason == .foreign || error.reason == .newerVersion else { throw error }
      _ = try StoreFiles.setAside(path + ".dropped")
      try add(to: path + ".dropped")
    }
  }

  /// Whether the open file was replaced by another one, or its content was overwritten.
  private func isReplaced(_ found: StorePlace) -> Bool {
    guard let open, found.file != nil else { return false }
    return found.file != place.file || !open.isOwn(path)
  }

  /// Recreates a deleted file: changes of a deleted file are lost when the program ends.
  ///
  /// SQLite's open connection still has all of its content.
  private func makeAnew(_ found: StorePlace) throws(StoreFault) {
    let replacement = StoreReplacement(path: path)
    try StoreFiles.createDirectory(of: path)
    try keepLock()
    try open?.copy(to: try replacement.begin())
    try replacement.complete()
    // Close first: SQLite removes the log by its name when it closes the file.
    open = nil
    // A leftover log has the name of the new file's log, which then would not start.
    unlink(path + "-wal")
    try replacement.take()
    try reopen()
  }

  private func keepLock() throws(StoreFault) {
    guard FileIdentity(following: path + ".lock") != lock?.identity else { return }
    do throws(TupleStoreError) {
      lock = try StoreLock(for: path)
    } catch {
      throw StoreFault(code: 0, "was deleted, and its name is taken: \(error)", reason: error.reason)
    }
  }

  /// Closes the file, and releases the lock for other nodes. A deleted file is recreated first, if possible;
  /// a replaced one is left unchanged.
  ///
  /// A node reports a file that could not be recreated as a failed write.
  public func close() { try? finish() }

  package func finish() throws(TupleStoreError) {
    defer {
      open = nil
      lock = nil
    }
    let found = StorePlace(of: path)
    if isReplaced(found) {
      open?.abandon()
      open = nil
      // SQLite would read it into the new file.
      if let log = place.log, log == found.log { unlink(path + "-wal") }
    } else if open != nil, !place.holds(found) {
      do throws(StoreFault) { try makeAnew(found) } catch { throw error.error(path) }
    }
  }
}
