import Foundation
import Grapevine
import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineStore

@Suite("A store that is deleted while it is open is recreated", .timeLimit(.minutes(5)))
struct StorePlaceTests {
  let directory: TemporaryDirectory
  let storage: SQLiteTupleStorage

  init() throws {
    directory = try TemporaryDirectory()
    storage = SQLiteTupleStorage(path: directory.store)
    _ = try storage.load()
    try storage.save(records(500), forgetting: [], sharedAt: TupleClock(bits: 5))
  }

  /// The tuples that a node finds after a crash.
  func afterCrash() throws -> LoadedTuples {
    let copy = try TemporaryDirectory()
    for name in ["tuples", "tuples-wal"] { try copy.write(directory.read(name), to: name) }
    let other = SQLiteTupleStorage(path: copy.store)
    defer { other.close() }
    return try other.load()
  }

  @Test(
    "whatever was deleted, the next batch and all before it are there after a crash",
    arguments: [[""], ["tuples"], ["tuples-wal"], ["tuples", "tuples-wal", "tuples.lock"]])
  func deleted(names: [String]) throws {
    for name in names { try FileManager.default.removeItem(atPath: directory.path + "/" + name) }
    try storage.save([record([1])], forgetting: [], sharedAt: TupleClock(bits: 6))
    #expect(try afterCrash().tuples.sorted == ([record([1])] + records(500)).sorted)
    try storage.save([record([2])], forgetting: [[1]], sharedAt: TupleClock(bits: 7))
    let loaded = try afterCrash()
    #expect(loaded.tuples.sorted == ([record([2])] + records(500)).sorted)
    #expect(loaded.sharedAt == TupleClock(bits: 7))
    #expect(directory.names == ["tuples", "tuples-wal", "tuples.lock"])
    let attributes = try FileManager.default.attributesOfItem(atPath: directory.store)
    #expect(attributes[.posixPermissions] as? Int == 0o600)
    // It still belongs to one node.
    #expect(throws: TupleStoreError.self) { _ = try SQLiteTupleStorage(path: directory.store).load() }
    storage.close()
  }

  @Test("deleted files are recreated when the node ends")
  func closed() throws {
    try FileManager.default.removeItem(atPath: directory.path)
    storage.close()
    let again = SQLiteTupleStorage(path: directory.store)
    defer { again.close() }
    #expect(try again.load().tuples.count == 500)
  }

  @Test("a changed byte in the log is damage, and the intact part before it is read")
  func log() throws {
    // The file has its tables; the log, two transactions.
    storage.close()
    let again = SQLiteTupleStorage(path: directory.store)
    _ = try again.load()
    for key in 1...2 as ClosedRange<UInt8> {
      try again.save([record([key])], forgetting: [], sharedAt: .zero)
    }
    let (file, log) = (try directory.read("tuples"), try directory.read("tuples-wal"))
    again.close()
    for place in [20, 40, 60, 1_000, log.count - 100] {
      let copy = try TemporaryDirectory()
      var changed = log
      changed[place] ^= 1
      try copy.write(file, to: "tuples")
      try copy.write(changed, to: "tuples-wal")
      let damaged = SQLiteTupleStorage(path: copy.store)
      defer { damaged.close() }
      let loaded = try damaged.load()
      #expect(loaded.damage?.reason.contains("has a damaged log") == true)
      #expect(loaded.tuples.count == (place == log.count - 100 ? 501 : 500), "\(place)")
    }
  }

  @Test("a file that was emptied is damaged, and not a new one")
  func emptied() throws {
    storage.close()
    try directory.write([], to: "tuples")
    let again = SQLiteTupleStorage(path: directory.store)
    defer { again.close() }
    let loaded = try again.load()
    #expect(loaded.tuples.isEmpty && loaded.damage?.reason == "has nothing in it")
  }

  @Test("a directory that cannot be recreated is an error each time, and nothing is lost once it can")
  func blocked() throws {
    try FileManager.default.removeItem(atPath: directory.path)
    try Data().write(to: URL(filePath: directory.path))
    for _ in 0..<2 {
      #expect(throws: TupleStoreError.self) {
        try storage.save([record([1])], forgetting: [], sharedAt: .zero)
      }
    }
    try FileManager.default.removeItem(atPath: directory.path)
    try storage.save([record([1])], forgetting: [], sharedAt: .zero)
    #expect(try afterCrash().tuples.count == 501)
    storage.close()
  }

  @Test("another file in its place is left alone, and the error names the remedy")
  func replaced() throws {
    try FileManager.default.removeItem(atPath: directory.store)
    try directory.write([1, 2, 3], to: "tuples")
    let error = #expect(throws: TupleStoreError.self) {
      try storage.save([record([1])], forgetting: [], sharedAt: .zero)
    }
    #expect(error?.description.contains("restart the node") == true)
    #expect(try directory.read("tuples") == [1, 2, 3])
    storage.close()
  }

  /// Another store's content as a backup has it: in one file.
  func backup() throws -> Data {
    let other = try TemporaryDirectory()
    try TupleBackup.write(LoadedTuples(tuples: [record([9])]), to: other.store)
    return Data(try other.read("tuples"))
  }

  /// Writes into the file that is there, as cp(1) does.
  func overwrite(_ content: Data) throws {
    let file = try FileHandle(forWritingTo: URL(filePath: directory.store))
    try file.truncate(atOffset: 0)
    try file.write(contentsOf: content)
    try file.close()
  }

  @Test("a backup that is copied over an open store is an error, and what the next start finds")
  func overwritten() throws {
    let content = try backup()
    try overwrite(content)
    for _ in 0..<2 {
      let error = #expect(throws: TupleStoreError.self) {
        try storage.save([record([1])], forgetting: [], sharedAt: .zero)
      }
      #expect(error?.description.contains("restart the node") == true)
    }
    storage.close()
    #expect(try Data(directory.read("tuples")) == content)
    let again = SQLiteTupleStorage(path: directory.store)
    defer { again.close() }
    #expect(try again.load().tuples == [record([9])])
  }

  @Test("the log of a killed node does not overwrite a backup that is copied over its store")
  func overwrittenAfterCrash() throws {
    let log = try directory.read("tuples-wal")
    #expect(!log.isEmpty)
    storage.close()
    try overwrite(try backup())
    try directory.write(log, to: "tuples-wal")
    let again = SQLiteTupleStorage(path: directory.store)
    defer { again.close() }
    #expect(try again.load().tuples == [record([9])])
  }

  @Test("a store whose modification time is changed keeps working")
  func touched() throws {
    try FileManager.default.setAttributes(
      [.modificationDate: Date.distantPast], ofItemAtPath: directory.store)
    try storage.save([record([1])], forgetting: [], sharedAt: .zero)
    #expect(try afterCrash().tuples.count == 501)
    storage.close()
  }

  @Test("a log that the old file left is not read into the new one")
  func oldLog() throws {
    let log = try directory.read("tuples-wal")
    try storage.save([record([1])], forgetting: records(500).map(\.tuple.key), sharedAt: .zero)
    storage.close()
    try FileManager.default.moveItem(atPath: directory.store, toPath: directory.store + ".new")
    try directory.write(log, to: "tuples-wal")
    let again = SQLiteTupleStorage(path: directory.store)
    defer { again.close() }
    #expect(try again.load().tuples == [record([1])])
  }

  @Test("a crash before the new file has its name loses nothing")
  func unnamed() throws {
    storage.close()
    try FileManager.default.moveItem(atPath: directory.store, toPath: directory.store + ".new")
    let again = SQLiteTupleStorage(path: directory.store)
    defer { again.close() }
    #expect(try again.load().tuples.count == 500)
  }
}
