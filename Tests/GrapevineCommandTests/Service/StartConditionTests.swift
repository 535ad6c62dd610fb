// `--check` and a start agree on what an agent can start with.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("The check and the start have the same conditions", .timeLimit(.minutes(5)))
struct StartConditionTests {
  private let directory: TemporaryDirectory
  private var socket: String { directory.file("agent.sock") }
  /// With signs that have a meaning in a URI of SQLite.
  private let data = "da ta?%41#"

  init() throws {
    directory = try TemporaryDirectory()
    try FileManager.default.createDirectory(atPath: directory.file(data), withIntermediateDirectories: false)
    try #require(RunningProgram(["keygen", directory.file("keys")]).finish().code == 0)
  }

  private var options: [String] {
    ["--data", directory.file(data), "--keys", directory.file("keys"), "--value-limit", "1MiB"]
  }

  private func check(_ more: String...) throws -> (output: String, error: String, code: Int32) {
    try RunningProgram(["agent", "--bind", "127.0.0.1:0", "--check"] + options + more).finish()
  }

  /// The content of each file of the data directory.
  private func files() throws -> [String: [UInt8]] {
    let names = try FileManager.default.contentsOfDirectory(atPath: directory.file(data))
    return Dictionary(uniqueKeysWithValues: names.map { ($0, (try? directory.read("\(data)/\($0)")) ?? []) })
  }

  /// The header of a file of SQLite, with a `user_version` and an `application_id`.
  private static func database(version: UInt8, of program: String) -> [UInt8] {
    var header = Array("SQLite format 3\0".utf8) + [UInt8](repeating: 0, count: 84)
    header[63] = version
    header[68..<72] = Array(program.utf8)[...]
    return header
  }

  @Test(arguments: [
    ("tags", Array("role=db".utf8), "are invalid"),
    ("plaintext", Array("sealed".utf8), "is invalid"),
    ("cluster", Array(#"{"name":"other"}"#.utf8), "belongs to the cluster"),
    ("members", Array("GVMEMBER".utf8) + [0, 3] + [UInt8](repeating: 9, count: 200), "their format is 3"),
    ("tuples.sqlite", database(version: 3, of: "GVTP"), "newer version"),
    ("tuples.sqlite", database(version: 1, of: "ELSE"), "another program"),
  ])
  func `a file that stops the start fails the check, which changes nothing`(
    name: String, bytes: [UInt8], cause: String
  ) throws {
    try directory.write(bytes, to: "\(data)/\(name)")
    let checked = try check()
    #expect(checked.code == 64 && checked.error.contains(cause), "\(checked)")
    #expect(try files() == [name: bytes])
    let started = try WatchedAgent(options).finish()
    #expect(started.code == 1 && started.error.contains(cause), "\(started)")
  }

  @Test(arguments: [
    ("tags", [UInt8](repeating: 0, count: 40)), ("members", [1, 2, 3]), ("tuples.sqlite", []),
    ("tuples.sqlite", database(version: 2, of: "GVTP")),
  ])
  func `a file that the start repairs passes the check`(name: String, bytes: [UInt8]) throws {
    try directory.write(bytes, to: "\(data)/\(name)")
    let checked = try check("--memory", "64MiB")
    #expect(checked.code == 0, "\(checked)")
    #expect(try files() == [name: bytes])
    let agent = try WatchedAgent(options)
    #expect(agent.connects())
    agent.signal(SIGTERM)
    #expect(agent.finish().code == 0)
  }

  @Test(arguments: [SIGTERM, SIGKILL])
  func `the check counts the store of an agent that runs or has ended, with its log`(signal: Int32) throws {
    let agent = try WatchedAgent(options, control: socket)
    try #require(agent.connects())
    for key in ["a", "b", "c"] {
      try #require(
        RunningProgram.tuples(["put", key, "-"], at: socket, input: Data(count: 1 << 20)).code == 0)
    }
    func expectVerdicts() throws {
      #expect(try check("--memory", "26MiB").code == 0)
      let refused = try check("--memory", "26MiB", "--redis", "127.0.0.1:0")
      #expect(refused.code == 64 && refused.error.contains("has 3 tuples, which do not fit"), "\(refused)")
    }
    try expectVerdicts()
    agent.signal(signal)
    _ = agent.finish()
    let before = try files()
    try expectVerdicts()
    #expect(try files() == before)
    let started = try WatchedAgent(options + ["--memory", "26MiB", "--redis", "127.0.0.1:0"]).finish()
    #expect(started.error.contains("has 3 tuples, which do not fit"), "\(started)")
  }

  @Test func `a name of the cluster that cannot be read stops the start and the check`() throws {
    try #require(mkdir(directory.file(data + "/cluster"), 0o700) == 0)
    #expect(try check().error.contains("is unreadable. To bring its tuples"))
    #expect(try WatchedAgent(options).finish().error.contains("is unreadable. To bring its tuples"))
  }

  @Test func `a link that leads nowhere is no data directory`() throws {
    try #require(rmdir(directory.file(data)) == 0 && symlink("nowhere", directory.file(data)) == 0)
    #expect(try check().error.contains("a broken symbolic link") && WatchedAgent(options).finish().code == 1)
  }

  @Test func `two servers at one address are refused`() throws {
    for checked in [
      try check("--redis", "127.0.0.1:7980", "--http", "7980"),
      try check("--redis", "unix:" + socket, "--control", socket),
    ] { #expect(checked.code == 64 && checked.error.contains("are both at"), "\(checked)") }
  }

  @Test(arguments: ["--join", "--bind", "--advertise", "--redis", "--http"])
  func `an address that the system would read as octal is refused`(option: String) throws {
    let checked = try RunningProgram(["agent", "--check", option, "127.000.000.010:7002"]).finish()
    #expect(checked.code == 64 && checked.error.contains("remove the leading zeros"), "\(checked)")
  }

  @Test(arguments: [String.Encoding.utf8, .utf16LittleEndian, .utf16BigEndian])
  func `a password in Base64 is the same in each encoding`(encoding: String.Encoding) throws {
    let password = "q83v+EjN/6vN7xI0VniQqw=="
    let bytes = try #require("\u{feff}\(password)\r\n".data(using: encoding))
    let file = try directory.write(Array(bytes), to: "password")
    #expect(try PageToken.read(file, for: .redis) == password)
    #expect(throws: ControlFailure.self) { try PageToken.read(file, for: .http) }
  }
}
