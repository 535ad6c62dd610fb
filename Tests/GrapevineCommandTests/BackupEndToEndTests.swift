// Backups of running agents, and their uses.

import Foundation
import Grapevine
import GrapevineConsole
import GrapevineCore
import TestSupport
import Testing

@Suite("Backups of tuples, end to end", .serialized, .timeLimit(.minutes(5)))
struct BackupEndToEndTests {
  typealias Pair = TuplesEndToEndTests.Pair

  let directory: TemporaryDirectory
  var file: String { directory.file("tuples.backup") }

  init() throws { directory = try TemporaryDirectory() }

  func text(_ outcome: (output: Data, error: String, code: Int32)) -> String {
    String(decoding: outcome.output, as: UTF8.self) + outcome.error
  }

  @Test("after a restore all agents have the tuples of the backup again, and those with other keys")
  func restore() throws {
    let pair = try Pair()
    for (key, value) in [("same", "1"), ("changed", "1"), ("removed", "1")] {
      try #require(pair.tuples(0, "put", key, value).code == 0)
    }
    try #require(pair.tuples(0, "put", "short", "1", "--expires", "30s").code == 0)
    try #require(pair.tuples(0, "put", "bound", "1", "--ephemeral").code == 0)
    let backup = try pair.tuples(0, "backup", file)
    #expect(text(backup) == "5 tuples are in \(file)\n")
    #expect(try pair.tuples(0, "backup", file).error.contains("exists already"))

    try #require(pair.tuples(0, "put", "changed", "2").code == 0)
    try #require(pair.tuples(0, "put", "new", "1").code == 0)
    try #require(pair.tuples(0, "remove", "removed").code == 0)
    // The watch must not take one of these writes for one of the restore.
    let changed = "bound\t1\nchanged\t2\nnew\t1\nsame\t1\nshort\t1\n"
    try #require(blockUntil { text(try pair.tuples(1, "list")) == changed })
    let watch = try pair.watch(1)
    let trial = try pair.tuples(0, "restore", file, "--dry-run")
    #expect(text(trial).hasPrefix("2 tuples would be written, 2 unchanged, 1 skipped"))
    #expect(try pair.tuples(0, "get", "removed").code == 3)
    let restored = try pair.tuples(0, "restore", file)
    #expect(text(restored).hasPrefix("2 tuples were written, 2 unchanged, 1 skipped"))
    #expect(restored.code == 0)
    #expect(TuplesEndToEndTests.told(watch, "published", "removed") != nil)
    #expect(TuplesEndToEndTests.told(watch, "published", "changed")?["value"]?.text == "1")
    #expect(
      text(try pair.tuples(1, "list")) == "bound\t1\nchanged\t1\nnew\t1\nremoved\t1\nsame\t1\nshort\t1\n")
    #expect(text(try pair.tuples(1, "restore", file)).hasPrefix("0 tuples were written, 4 unchanged"))
    TuplesEndToEndTests.stop(watch)
    pair.end()
  }

  @Test("an import writes what a list has printed, with binary data and TTLs, however an editor saved it")
  func importing() throws {
    let pair = try Pair()
    try #require(pair.tuples(0, "put", "ff00", "-", "--hex", input: Data([0xfe, 0x0a])).code == 0)
    try #require(pair.tuples(0, "put", "short", "\"é\"", "--expires", "600s").code == 0)
    let export = String(decoding: try pair.tuples(0, "list", "--json").output, as: UTF8.self)
    let saved: String = "\u{feff}" + export.replacingOccurrences(of: "\n", with: "\r\n\r\n")
    for bytes in [Data(saved.utf8), Data(saved.utf16.flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] })] {
      try #require(pair.tuples(0, "remove", "ff00", "--hex").code == 0)
      try #require(pair.tuples(0, "remove", "short").code == 0)
      try bytes.write(to: URL(fileURLWithPath: file))
      #expect(text(try pair.tuples(0, "import", file, "--dry-run")).hasPrefix("2 tuples would be written"))
      #expect(text(try pair.tuples(0, "import", file)) == "2 tuples were written, 0 unchanged\n")
      #expect(try pair.tuples(0, "get", "ff00", "--hex").output == Data([0xfe, 0x0a]))
      #expect(text(try pair.tuples(0, "get", "short", "--json")).contains("expiresAt"))
    }
    let again = try pair.tuples(0, "import", "-", input: Data(export.utf8))
    #expect(text(again) == "0 tuples were written, 2 unchanged\n")
    pair.end()
  }

  @Test("an import with an invalid line names its number, and writes nothing")
  func invalidImport() throws {
    let pair = try Pair()
    let good: String = #"{"key":"a","value":"1"}"#
    for line in [
      "b=2", good, #"{"key":"b"}"#, #"{"value":"2"}"#, #"{"key":"b","value":"2","expiresAt":"soon"}"#,
      #"{"key":"b","value":"2","expiresAt":4000000000}"#,
    ] {
      let refused = try pair.tuples(0, "import", "-", input: Data("\(good)\n\n\(line)".utf8))
      #expect(refused.code == 1 && refused.error.contains("line 3 "), "\(line): \(refused.error)")
    }
    #expect(text(try pair.tuples(0, "count")) == "0\n")
    pair.end()
  }

  @Test("a backup leaves on standard output, returns on standard input, and no file stays")
  func streams() throws {
    let pair = try Pair()
    try #require(pair.tuples(0, "put", "k", "v").code == 0)
    let backup = try pair.tuples(0, "backup", "-")
    #expect(backup.code == 0 && backup.error.isEmpty && backup.output.starts(with: "SQLite format 3".utf8))
    try #require(pair.tuples(0, "remove", "k").code == 0)
    #expect(text(try pair.tuples(0, "restore", "-", input: backup.output)).hasPrefix("1 tuple was written"))
    #expect(text(try pair.tuples(0, "get", "k")) == "v")
    #expect(try pair.tuples(0, "restore", "-").error.contains("standard input is empty"))
    #expect(try pair.tuples(0, "restore", "-", input: backup.output.prefix(5_000)).code == 1)
    let names = try FileManager.default.contentsOfDirectory(atPath: pair.directory.path)
    #expect(!names.contains { $0.hasPrefix("standard") }, "\(names)")
    pair.end()
  }

  @Test("a backup that does not fit is refused as a whole, and one that fits once others have shrunk is not")
  func room() throws {
    let socket = directory.file("agent.sock")
    let agent = try WatchedAgent(["--tuple-bytes", "128KiB", "--value-limit", "60000"], control: socket)
    try #require(agent.connects())
    func put(_ key: String, _ length: Int) throws {
      try #require(
        RunningProgram.tuples(["put", key, "-"], at: socket, input: Data(count: length)).code == 0)
    }
    for (key, length) in [("a", 60_000), ("b", 60_000), ("c", 1)] { try put(key, length) }
    try #require(RunningProgram.tuples(["backup", file], at: socket).code == 0)
    for (key, length) in [("a", 1), ("c", 60_000)] { try put(key, length) }
    #expect(
      text(try RunningProgram.tuples(["restore", file], at: socket)).hasPrefix("2 tuples were written"))
    for (key, length) in [("a", 1), ("b", 1), ("d", 60_000)] { try put(key, length) }
    let refused = try RunningProgram.tuples(["restore", file], at: socket)
    #expect(refused.code == 1 && refused.error.contains("nothing was written"), "\(refused)")
    #expect(try RunningProgram.tuples(["get", "a"], at: socket).output.count == 1)
    agent.signal(SIGTERM)
    #expect(agent.finish().code == 0)
  }

  @Test("an agent that starts with a backup as its store founds the cluster with these tuples")
  func start() throws {
    let pair = try Pair()
    try #require(pair.tuples(0, "put", "k", "v").code == 0)
    try #require(pair.tuples(0, "backup", file).code == 0)
    pair.end()
    let data = directory.file("data")
    try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: false)
    try FileManager.default.copyItem(atPath: file, toPath: data + "/tuples.sqlite")
    let socket = directory.file("agent.sock")
    let agent = try WatchedAgent(["--data", data], control: socket)
    try #require(agent.wait { $0.contains { $0["state"]?.text == "connected" } })
    let list = try RunningProgram(["tuples", "list", "--agent", socket]).finish()
    #expect(list.output == "k\tv\n", "\(list)")
    agent.signal(SIGTERM)
    #expect(agent.finish().code == 0)
  }

  @Test
  func `the store of a killed agent is restored with its last writes, and errors name the caller's file`()
    throws
  {
    let (pair, copy) = (try Pair(), try ReleasedCopy())
    #expect(try pair.tuples(0, "restore", copy.file("da3d6380/killed/tuples.sqlite")).code == 0)
    #expect(text(try pair.tuples(0, "get", "third")) == "3")
    let letter = try directory.write(String(repeating: "a letter ", count: 100), to: "letter")
    let refused = try pair.tuples(0, "restore", letter)
    #expect(
      refused.code == 1 && refused.error.contains(letter) && !refused.error.contains("standard-"),
      "\(refused)")
    #expect(!pair.directory.names.contains { $0.hasPrefix("standard") })
    pair.end()
  }

  @Test("a backup that cannot be written or read is an error that names the cause")
  func refused() throws {
    let pair = try Pair()
    let missing = try pair.tuples(0, "backup", directory.file("no/file"))
    #expect(missing.code == 1 && missing.error.contains("create its directory first"), "\(missing.error)")
    let nothing = try pair.tuples(0, "restore", file)
    #expect(nothing.code == 1 && nothing.error.contains("No such file or directory"), "\(nothing.error)")
    pair.end()
  }
}
