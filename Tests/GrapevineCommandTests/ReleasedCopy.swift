// The files of Tests/Released, for tests that open them.

import Foundation
import GrapevineCore
import GrapevineStore
import TestSupport
import Testing

@testable import Grapevine

/// A copy of the files of all releases, as private as the agents left them.
struct ReleasedCopy {
  private let directory: TemporaryDirectory

  init() throws {
    directory = try TemporaryDirectory()
    let files = FileManager.default
    let released = Repository.root.appending(path: "Tests/Released").path
    for name in try files.contentsOfDirectory(atPath: released) {
      try files.copyItem(atPath: released + "/" + name, toPath: file(name))
    }
    for name in try files.subpathsOfDirectory(atPath: directory.path) {
      var isDirectory: ObjCBool = false
      _ = files.fileExists(atPath: file(name), isDirectory: &isDirectory)
      try directory.setMode(isDirectory.boolValue ? 0o700 : 0o600, of: name)
      if name.hasSuffix("/.gitkeep") { try files.removeItem(atPath: file(name)) }
    }
  }

  func file(_ name: String) -> String { directory.file(name) }

  /// Dates the stop of a directory's agent to this moment, as in an upgrade.
  func redate(_ name: String) throws {
    let directory = try SnapshotDirectory(file(name))
    var record = try #require(try directory.loadMessages().stored)
    record.date(.now)
    try directory.write(record)
  }

  /// The content of the store of a data directory, in the order of the keys.
  func store(_ directory: String) throws -> LoadedTuples {
    let storage = SQLiteTupleStorage(path: file(directory) + "/tuples.sqlite")
    defer { storage.close() }
    var loaded = try storage.load()
    loaded.tuples.sort { $0.tuple.key.lexicographicallyPrecedes($1.tuple.key) }
    return loaded
  }
}

extension TupleHistory {
  /// The history of a store that keeps removed keys.
  static func proven(at: UInt64, since: UInt64, doubt: UInt64) -> TupleHistory {
    var history = TupleHistory(
      sharedAt: TupleClock(bits: at), sharedSince: TupleClock(bits: since), doubt: doubt)
    history.isProven = true
    return history
  }
}
