import CGrapevineSQLite
import Grapevine
import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineStore

@Suite("A record that is damaged on the disk is skipped and reported", .timeLimit(.minutes(5)))
struct StoreChecksumTests {
  let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  /// Writes a store and changes bytes of its file.
  func damage(_ written: [StoredTuple], _ change: (inout [UInt8]) throws -> Void) throws {
    let storage = SQLiteTupleStorage(path: directory.store)
    _ = try storage.load()
    try storage.save(written, forgetting: [], sharedAt: TupleClock(bits: 9))
    storage.close()
    var bytes = try directory.read("tuples")
    try change(&bytes)
    try directory.write(bytes, to: "tuples")
  }

  func loaded() throws -> LoadedTuples {
    let storage = SQLiteTupleStorage(path: directory.store)
    defer { storage.close() }
    return try storage.load()
  }

  /// Where text is in bytes, once.
  static func place(of text: String, in bytes: [UInt8]) throws -> Int {
    let wanted = Array(text.utf8)
    let places = bytes.indices.dropLast(wanted.count).filter { bytes[$0...].starts(with: wanted) }
    try #require(places.count == 1, "\(text) is there \(places.count) times")
    return places[0]
  }

  @Test("one changed byte of a value, a key or a removal leaves out that record and no other")
  func single() throws {
    let removal = record(Array("removed".utf8), [], clock: 0x4142_4344_4546, isTombstone: true)
    try damage(records(50) + [record([1], Array("amount=100".utf8)), record(Array("name".utf8)), removal]) {
      $0[try Self.place(of: "amount=100", in: $0) + 7] = UInt8(ascii: "9")
      $0[try Self.place(of: "name", in: $0)] = UInt8(ascii: "z")
      $0[try Self.place(of: "ABCDEF", in: $0)] = 0
    }
    let first = try loaded()
    #expect(first.tuples.sorted == records(50).sorted)
    #expect(first.damage == nil)
    #expect(first.findings.damaged == 3)
    #expect(Set(first.findings.damagedKeys) == [[1], Array("zame".utf8), Array("removed".utf8)])
    #expect(first.sharedAt == TupleClock(bits: 9))
    // They are told once.
    #expect(try loaded() == LoadedTuples(tuples: first.tuples, sharedAt: first.sharedAt))
  }

  @Test("damaged records are kept for inspection, 100 at most")
  func kept() throws {
    try damage(records(150)) { bytes in
      for number in 0..<150 {
        let value = [UInt8](repeating: UInt8(number), count: 40)
        let key = Array("key/\(number)".utf8)
        let place = bytes.indices.first { bytes[$0...].starts(with: key + value) }
        bytes[try #require(place) + key.count + 20] ^= 0x80
      }
    }
    let findings = try loaded().findings
    #expect(findings.damaged == 150)
    #expect(findings.damagedKeys.count == 100)
    let connection = try Connection(directory.store)
    #expect(try connection.number("SELECT count(*) FROM damaged") == 100)
    #expect(try connection.number("SELECT count(*) FROM tuples") == 0)
  }

  @Test("a damaged shared time is ignored")
  func shared() throws {
    try damage(records(3)) { _ in }
    try Connection(directory.store).run("UPDATE shared SET clock = clock + 1")
    #expect(try loaded().sharedAt == .zero)
  }

  @Test("no single changed byte of a file changes or adds a record")
  func everyByte() throws {
    let written = records(20)
    try damage(written) { _ in }
    let sound = try directory.read("tuples")
    for place in stride(from: 100, to: sound.count, by: 37) {
      var bytes = sound
      bytes[place] ^= 0x41
      let copy = try TemporaryDirectory()
      try copy.write(bytes, to: "tuples")
      let storage = SQLiteTupleStorage(path: copy.store)
      defer { storage.close() }
      let loaded = try storage.load()
      #expect(loaded.tuples.allSatisfy(written.contains), "byte \(place)")
    }
  }
}
