// Writing a backup piece by piece.

import Grapevine
import GrapevineCore

/// A backup that is being written, by one thread at a time. Unless it is finished, its file is removed.
package final class BackupWriter: @unchecked Sendable {
  private let path: String
  private let replaces: Bool
  private var store: OpenStore?

  /// Begins a backup; see `TupleBackup.write`.
  package init(_ path: String, replaces: Bool) throws(TupleStoreError) {
    (self.path, self.replaces) = (path, replaces)
    try attempt { () throws(StoreFault) in
      try check()
      store = try OpenStore.openAndUpgrade(try replacement.begin(), pageLimit: nil)
    }
  }

  deinit { if store.take() != nil { replacement.cancel() } }

  private var replacement: StoreReplacement { StoreReplacement(path: path) }

  /// Writes records in place of earlier ones of their keys, and deletes those of other keys.
  package func add(_ records: [StoredTuple], forgetting keys: [[UInt8]]) throws(TupleStoreError) {
    try attempt { () throws(StoreFault) in
      try store?.save(records, forgetting: keys, history: TupleHistory())
    }
  }

  /// Writes the history and the removed keys, and gives the file its name.
  ///
  /// - Returns: The number of tuples in it.
  package func finish(with rest: LoadedTuples) throws(TupleStoreError) -> Int {
    try attempt { () throws(StoreFault) -> Int in
      try store?.save([], forgetting: [], history: rest.history, removedKeys: rest.removedKeys)
      let count: Int = try store?.countTuples() ?? 0
      try store?.settle()
      store = nil
      try check()
      try replacement.finish()
      return count
    }
  }

  private func attempt<Value>(_ body: () throws(StoreFault) -> Value) throws(TupleStoreError) -> Value {
    do throws(StoreFault) {
      return try body()
    } catch {
      store = nil
      replacement.cancel()
      throw error.error(path, "backup")
    }
  }

  private func check() throws(StoreFault) {
    guard !StoreFiles.isSpecial(path) else {
      throw StoreFault(code: 0, "is a link, a pipe or a device: name a file", reason: .other)
    }
    guard replaces || FileIdentity(following: path) == nil else {
      throw StoreFault(
        code: 0, "exists already: name another file, or replace it with --force", reason: .other)
    }
    guard !StoreLock.isHeld(for: path) else {
      throw StoreFault(
        code: 0, "is the store of a node that runs: name another file", reason: .inUse)
    }
  }
}
