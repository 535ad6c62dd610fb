// What agents store from 0.7.0 on can be read completely: the directory `applied`, an admitted group, and a caller's backup.

import Foundation
import GrapevineConsole
import GrapevineStore
import TestSupport
import Testing

@testable import Grapevine
@testable import GrapevineCore

@Suite("Applied tuples, settings and backups of 0.7.0 open completely", .timeLimit(.minutes(5)))
struct ReleasedAppliedTests {
  private let copy: ReleasedCopy

  init() throws { copy = try ReleasedCopy() }

  private func file(_ name: String) -> String { copy.file("d53d2a3e/" + name) }

  /// A handler of the same event as in `handled.conf`, with another command.
  private static let edited: [String] = ["--on", "tuple:flags/=echo $GRAPEVINE_KEY $GRAPEVINE_CHANGE"]

  /// Starts an agent on `handled/`, and checks that its commands print these lines and no other, in any order.
  private func check(_ options: [String], prints expected: [String]) throws {
    func outputs(_ events: [JSONValue]) -> [String] { events.compactMap { $0["output"]?.text } }
    func isLast(_ line: String) -> Bool { line.hasPrefix("flags/~last") }
    let socket: String = copy.file("agent.sock")
    // Another process may have the id of the unfinished command. The agent then waits for `--on-timeout`.
    let agent: WatchedAgent = try WatchedAgent(
      ["--data", file("handled"), "--on-timeout", "20"] + options, control: socket)
    try #require(agent.connects())
    #expect(agent.wait { outputs($0).count >= expected.count })
    // The command for this write follows those for the stored tuples.
    let write: [String] = ["tuples", "put", "flags/~last", "new", "--agent", socket]
    #expect(try RunningProgram(write).finish().code == 0)
    #expect(agent.wait { outputs($0).contains(where: isLast) })
    agent.signal(SIGTERM)
    #expect(agent.finish().code == 0)
    let printed: [String] = outputs(agent.printed).filter { !isLast($0) }
    #expect(printed.sorted() == expected)
  }

  @Test func `the command runs for unfinished, changed and ended tuples, and for no other`() throws {
    try check(
      ["--config", file("handled.conf")],
      prints: [
        "flags/changed published new", "flags/expiring expired", "flags/held departed",
        "flags/removed removed", "flags/unfinished published new repeated", "flags/waiting published new",
      ])
  }

  @Test func `an edited command runs for all tuples, and for those that have ended`() throws {
    try check(
      Self.edited,
      prints: [
        "flags/changed published", "flags/expiring expired", "flags/failed published",
        "flags/finished published", "flags/größe published", "flags/held departed", "flags/removed removed",
        "flags/unfinished published", "flags/waiting published",
      ])
  }

  @Test func `with the empty directory of an agent without handlers, no tuple counts as applied`() throws {
    try FileManager.default.removeItem(atPath: file("handled/applied"))
    try FileManager.default.moveItem(atPath: file("stopped/applied"), toPath: file("handled/applied"))
    try check(
      Self.edited,
      prints: [
        "flags/changed published", "flags/failed published", "flags/finished published",
        "flags/größe published", "flags/unfinished published", "flags/waiting published",
      ])
  }

  @Test func `without the directory, all stored tuples count as applied`() throws {
    try FileManager.default.removeItem(atPath: file("handled/applied"))
    try check(Self.edited, prints: ["flags/held departed"])
  }

  @Test func `an agent accepts the settings with an admitted group`() throws {
    let result = try RunningProgram([
      "agent", "--config", file("agent.conf"), "--data", copy.file("data"), "--control",
      copy.file("agent.sock"), "--check",
      // The settings have `on message`, with which a Redis port needs a password.
      "--redis", "unix:" + copy.file("redis"),
    ]).finish()
    #expect(result.code == 0, "\(result.error)")
  }

  @Test(arguments: ["backup", "streamed"])
  func `a backup has the tuples and the removed keys`(name: String) throws {
    let loaded: LoadedTuples = try TupleBackup.read(file(name))
    #expect(loaded.damage == nil && loaded.findings.damaged == 0)
    let versions: [String] = ["1764286439587.0@0325f143c0a87c93", "1764286439978.65535@ffffffffffffffff"]
    #expect(loaded.tuples.map { "\($0.tuple.version)" } == versions)
    #expect(loaded.removedKeys.map(\.number) == [156, 218])
  }
}
