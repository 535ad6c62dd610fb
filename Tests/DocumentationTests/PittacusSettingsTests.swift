// Whether the settings that the page of Pittacus lists change how libpittacus behaves.

import Foundation
import TestSupport
import Testing

#if os(Linux)
  @Suite("Documentation: the settings of libpittacus", .serialized, .timeLimit(.minutes(10)))
  struct PittacusSettingsTests {
    private let script = Repository.root.appending(path: "Scripts/pittacus-library").path

    private func run(_ words: [String]) throws -> (output: String, error: String, code: Int32) {
      try RunningProgram(words, program: URL(filePath: "/usr/bin/env")).finish()
    }

    @Test("a library that was built with other settings follows them")
    func settings() throws {
      let folder = try TemporaryDirectory()
      let settings = [
        "MAX_OUTPUT_MESSAGES=100", "DATA_LOG_SIZE=25", "MESSAGE_MAX_SIZE=600", "MESSAGE_RUMOR_FACTOR=1",
        "MESSAGE_RETRY_ATTEMPTS=2", "MESSAGE_RETRY_INTERVAL=100", "GOSSIP_TICK_INTERVAL=100",
      ]
      let source = Repository.root.appending(path: "Tests/PittacusLibrary/settings.c").path
      let compiler = ["cc", "-Wall", "-Wextra", "-Werror", "-I", folder.file("include"), source]
      for command in [
        settings + [script, folder.path],
        compiler + [folder.file("lib/libpittacus_static.a"), "-o", folder.file("settings")],
        [folder.file("settings")],
      ] {
        let result = try run(command)
        try #require(result.code == 0, "\(result.error)")
      }
      let header = try String(contentsOfFile: folder.file("include/pittacus/config.h"), encoding: .utf8)
      for setting in settings { #expect(header.contains("#define \(setting.replacing("=", with: " "))\n")) }
    }

    @Test(
      "an invalid setting stops the build, and the error names it",
      arguments: ["DATA_LOG_SIZE=0", "MESSAGE_RUMOR_FACTOR=65", "GOSSIP_TICK_INTERVAL=1s"])
    func invalid(setting: String) throws {
      let folder = try TemporaryDirectory()
      let result = try run([setting, script, folder.path])
      #expect(result.code == 2)
      #expect(result.error.hasPrefix(setting.replacing("=", with: " is '")))
    }
  }
#endif
