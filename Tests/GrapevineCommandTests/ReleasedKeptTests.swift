// What agents store from 0.6.0 on can be read completely: kept messages, wrapped channels, passwords and settings.

import Foundation
import GrapevineConsole
import GrapevineCore
import TestSupport
import Testing

@testable import Grapevine

@Suite("Kept messages and settings from 0.6.0 on open completely", .timeLimit(.minutes(5)))
struct ReleasedKeptTests {
  private let copy: ReleasedCopy

  init() throws { copy = try ReleasedCopy() }

  private func file(_ name: String) -> String { copy.file("5f673166/" + name) }

  @Test(arguments: ["5f673166", "d53d2a3e", "bedf0b7a", "733b0f04"])
  func `a newcomer gets the saved messages of every kind`(commit: String) throws {
    let saved: String = copy.file(commit + "/saved")
    try copy.redate(commit + "/saved")
    let keeper = try WatchedAgent(["--data", saved, "--join-timeout", "1"])
    try #require(keeper.connects())
    let newcomer = try WatchedAgent(["--topic", "jobs"], join: try keeper.address())
    #expect(newcomer.wait { $0.count { $0["event"]?.text == "delivery" } == 6 })
    let texts = newcomer.printed.compactMap { $0["history"]?.truth == true ? $0["payload"]?.text : nil }
    let expected =
      ["message 7", "message 8", "job 7"] + [5_000, 300_000].map { String(repeating: "x", count: $0) }
    #expect(expected.count(where: texts.contains) == 5 && texts.count { $0.hasSuffix("typed") } == 1)
    withExtendedLifetime(keeper) {}
  }

  @Test(
    .enabled(if: access("/usr/bin/redis-cli", X_OK) == 0, "there is no redis-cli: make test-tools"),
    arguments: ["password", "password-utf16"])
  func `an agent takes the settings and the password, and wraps a channel into the same bytes`(
    password: String
  ) throws {
    let redis = copy.file("redis.sock")
    let agent = try WatchedAgent([
      "--config", file("agent.conf"), "--data", copy.file("data"), "--redis", "unix:" + redis,
      "--redis-password", file(password),
    ])
    let recorded = try Data(contentsOf: URL(filePath: file("wrapped"))).split(separator: 10).map {
      try JSONReader.read(Array($0)[...])
    }
    let other = try WatchedAgent(
      recorded.flatMap { ["--topic", $0["topic"]?.text ?? ""] }, join: try agent.address())
    try #require(recorded.count == 2 && other.connects())
    for verb in ["publish", "spublish"] {
      let words = [
        "-s", redis, "-a", "for+tests/alone+012=", verb, String(repeating: "n", count: 300), "by " + verb,
      ]
      #expect(try RunningProgram(words, program: URL(filePath: "/usr/bin/redis-cli")).finish().code == 0)
    }
    for field in ["topic", "payload"] {
      #expect(other.wait { $0.compactMap { $0[field] } == recorded.compactMap { $0[field] } })
    }
    withExtendedLifetime(agent) {}
  }
}
