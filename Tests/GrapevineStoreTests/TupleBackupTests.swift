import Foundation
import Grapevine
import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineStore

@Suite("Backups of tuples", .timeLimit(.minutes(5)))
struct TupleBackupTests {
  let directory: TemporaryDirectory
  let written = LoadedTuples(
    tuples: records(200) + [record([1], [], clock: 9, isTombstone: true)], sharedAt: TupleClock(bits: 5))

  init() throws { directory = try TemporaryDirectory() }

  func failure(_ body: () throws -> Void) -> String {
    do {
      try body()
      return "no failure"
    } catch {
      return "\(error)"
    }
  }

  @Test(arguments: [("/", "a directory"), ("/dev/null", "a pipe or a device")])
  func `a backup that is no file is refused as what it is`(path: String, kind: String) {
    let error = #expect(throws: TupleStoreError.self) { try TupleBackup.read(path) }
    #expect(error?.description.hasPrefix("the backup \(path) is \(kind); name a file") == true)
  }

  @Test("a backup is one file for the owner only, and a node can start with it")
  func start() throws {
    try TupleBackup.write(written, to: directory.store)
    #expect(directory.names == ["tuples"])
    let attributes = try FileManager.default.attributesOfItem(atPath: directory.store)
    #expect(attributes[.posixPermissions] as? Int == 0o600)
    let read = try TupleBackup.read(directory.store)
    #expect(read.tuples.sorted == written.tuples.sorted && read.sharedAt == written.sharedAt)
    #expect(directory.names == ["tuples"])
    let storage = SQLiteTupleStorage(path: directory.store)
    defer { storage.close() }
    let loaded = try storage.load()
    #expect(loaded.tuples.sorted == written.tuples.sorted && loaded.sharedAt == written.sharedAt)
  }

  @Test("a file that exists is replaced only when that is wanted")
  func existing() throws {
    try directory.write([1], to: "tuples")
    let text = failure { try TupleBackup.write(written, to: directory.store) }
    #expect(text.contains("exists already: name another file, or replace it with --force"), "\(text)")
    #expect(try directory.read("tuples") == [1])
    #expect(directory.names == ["tuples"])
    try TupleBackup.write(written, to: directory.store, replaces: true)
    #expect(try TupleBackup.read(directory.store).tuples.count == 201)
  }

  @Test("neither a pipe nor the store of a node that runs is replaced")
  func kept() throws {
    mkfifo(directory.store, 0o600)
    let pipe = failure { try TupleBackup.write(written, to: directory.store, replaces: true) }
    #expect(pipe.contains("is a link, a pipe or a device: name a file"), "\(pipe)")
    unlink(directory.store)
    let storage = SQLiteTupleStorage(path: directory.store)
    defer { storage.close() }
    _ = try storage.load()
    let store = failure { try TupleBackup.write(written, to: directory.store, replaces: true) }
    #expect(store.contains("is the store of a node that runs"), "\(store)")
    try storage.save([record([1])], forgetting: [], sharedAt: .zero)
  }

  @Test("a path that cannot be written names the cause and leaves nothing behind")
  func places() throws {
    let missing = failure { try TupleBackup.write(written, to: directory.path + "/no/file") }
    #expect(missing.contains("create its directory first"), "\(missing)")
    let taken = failure { try TupleBackup.write(written, to: directory.path, replaces: true) }
    #expect(taken.contains("that is a directory: name a file in it"), "\(taken)")
    #expect(directory.names.isEmpty)
    #expect(!FileManager.default.fileExists(atPath: directory.path + ".part"))
  }

  @Test("damaged records of a backup are named, and the others are read")
  func damaged() throws {
    try TupleBackup.write(written, to: directory.store)
    var bytes = try directory.read("tuples")
    let key = Array("key/77".utf8)
    let place = try #require(bytes.indices.first { bytes[$0...].starts(with: key) })
    bytes[place + key.count] ^= 1
    try directory.write(bytes, to: "tuples")
    let read = try TupleBackup.read(directory.store)
    #expect(read.tuples.count == 200)
    #expect(read.findings.damagedKeys == [key])
    #expect(try directory.read("tuples") == bytes)
  }

  @Test("a backup whose structure is damaged returns its readable records")
  func cut() throws {
    try TupleBackup.write(
      LoadedTuples(tuples: records(500, value: 200)), to: directory.store)
    var bytes = try directory.read("tuples")
    bytes.replaceSubrange(8 * 4_096..<9 * 4_096, with: [UInt8](repeating: 0xa5, count: 4_096))
    try directory.write(bytes, to: "tuples")
    let read = try TupleBackup.read(directory.store)
    #expect(read.damage?.reason.contains("malformed") == true)
    #expect((400..<500).contains(read.tuples.count))
  }

  @Test("a file that is no backup is refused with an explanation")
  func refused() throws {
    #expect(failure { _ = try TupleBackup.read(directory.store) }.contains("No such file"))
    try directory.write(
      Array("this is no database, but it is long enough to be looked at".utf8), to: "tuples")
    #expect(failure { _ = try TupleBackup.read(directory.store) }.contains("file is not a database"))
    try TupleBackup.write(written, to: directory.store, replaces: true)
    try Connection(directory.store).run("PRAGMA user_version=3")
    #expect(failure { _ = try TupleBackup.read(directory.store) }.contains("its format is 3"))
  }
}
