import Foundation
import Grapevine
import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineStore

@Suite("What removals leave in a store", .timeLimit(.minutes(5)))
struct StoreRemainsTests {
  private let directory: TemporaryDirectory
  private let pages = [
    RemovedKeysPage(number: 3, words: [1, .max]), RemovedKeysPage(number: 1_027, words: []),
  ]

  init() throws { directory = try TemporaryDirectory() }

  private func save(_ remains: TupleRemains) throws {
    let storage = SQLiteTupleStorage(path: directory.store)
    defer { storage.close() }
    _ = try storage.load()
    var history = TupleHistory(sharedAt: TupleClock(bits: 5))
    history.isProven = true
    try storage.save(records(2), forgetting: [], history: history, remains: remains)
  }

  private func load() throws -> LoadedTuples {
    let storage = SQLiteTupleStorage(path: directory.store)
    defer { storage.close() }
    return try storage.load()
  }

  @Test func `removed keys survive a restart and a backup`() throws {
    try save(TupleRemains(removedKeys: [RemovedKeysPage(number: 3, words: [7, 7])]))
    try save(TupleRemains(removedKeys: pages))
    let loaded = try load()
    #expect(loaded.removedKeys == pages && loaded.history.isProven)
    try TupleBackup.write(loaded, to: directory.file("backup"))
    #expect(try TupleBackup.read(directory.file("backup")) == loaded)
  }

  @Test func `a damaged page is left out, and the others stay`() throws {
    try save(TupleRemains(removedKeys: pages))
    try Connection(directory.store).run(
      "UPDATE removed SET words = x'00000000000000010000000000000001' WHERE page = 3")
    #expect(try load().removedKeys == [pages[1]])
  }

  @Test func `a store that a program of 0.3.0 has written since counts as one of that release`() throws {
    try save(TupleRemains(removedKeys: pages))
    try Connection(directory.store).run(
      "INSERT OR REPLACE INTO history(id, clock, since, doubt, sum) SELECT id, clock, since, doubt, sum FROM history"
    )
    let loaded = try load()
    #expect(!loaded.history.isProven && loaded.sharedAt.bits == 5 && loaded.removedKeys == pages)
  }

  @Test(arguments: [false, true])
  func `dropped tuples gather in a backup beside the store, also where a damaged file has its name`(
    isTaken: Bool
  ) throws {
    if isTaken { try directory.write([UInt8](repeating: 1, count: 5_000), to: "tuples.dropped") }
    let dropped = records(10)
    try save(TupleRemains(dropped: Array(dropped[..<4])))
    try save(TupleRemains(dropped: Array(dropped[4...])))
    #expect(try TupleBackup.read(directory.store + ".dropped").tuples.sorted == dropped.sorted)
    #expect(try load().tuples.count == 2)
  }

  @Test func `a deleted store that cannot be made anew at the end is reported`() throws {
    let storage = SQLiteTupleStorage(path: directory.file("data/tuples"))
    _ = try storage.load()
    try storage.save(records(2), forgetting: [], history: TupleHistory())
    try FileManager.default.removeItem(atPath: directory.file("data"))
    try directory.write([1], to: "data")
    #expect(throws: TupleStoreError.self) { try storage.finish() }
  }
}
