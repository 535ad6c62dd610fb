// The examples that run the agent as a subprocess.

import Foundation
import TestSupport
import Testing

#if os(Linux)
  @Suite("Documentation: the agent as a subprocess", .serialized, .timeLimit(.minutes(10)))
  struct SubprocessTests {
    private static let folder = Repository.root.appending(path: "Examples/subprocess").path
    /// Debian's packages `clojure` and `libdata-json-clojure`.
    private static let jars = ["clojure", "spec.alpha", "core.specs.alpha", "data.json"].map {
      "/usr/share/java/\($0).jar"
    }

    private static func exist(_ paths: [String]) -> Bool { paths.allSatisfy(FileManager.default.fileExists) }

    private func run(_ words: [String]) throws -> RunningProgram {
      let path = RunningProgram.grapevine.deletingLastPathComponent().path + ":/usr/bin:/bin"
      return try RunningProgram(words, environment: ["PATH": path], program: URL(filePath: "/usr/bin/env"))
    }

    /// Runs an example beside an agent, and exchanges a message in each direction.
    private func exchange(_ language: String, _ command: String...) throws {
      let member = try RunningProgram(["agent", "--bind", "127.0.0.1:0", "--json"])
      let address = try #require(member.line(with: "\"listening\"")?.firstMatch(of: #/127\.0\.0\.1:\d+/#))
      let example = try run(command + [String(address.output)])
      #expect(member.line(with: "hello from \(language)") != nil)
      member.say("and back\n")
      #expect(example.line(with: "and back") != nil)
      example.sayNoMore()
    }

    @Test("the page shows each example as it is", arguments: ["node.clj", "node.c", "node.sh"])
    func page(name: String) throws {
      let page = try #require(Page.all.first { $0.path == "Docs/systems/subprocess.md" })
      #expect(page.text.contains(try String(contentsOfFile: "\(Self.folder)/\(name)", encoding: .utf8)))
    }

    @Test(
      "a program in Clojure sends and receives",
      .enabled(
        if: exist(jars + ["/usr/bin/java"]),
        "there is no Clojure: apt-get install clojure libdata-json-clojure"))
    func clojure() throws {
      try exchange(
        "Clojure", "java", "-cp", Self.jars.joined(separator: ":"), "clojure.main", "\(Self.folder)/node.clj")
    }

    @Test("a program in C sends and receives")
    func c() throws {
      let folder = try TemporaryDirectory()
      let program = try folder.write("", to: "node")
      let compiled = try run(["cc", "-Wall", "-Werror", "\(Self.folder)/node.c", "-o", program]).finish()
      try #require(compiled.code == 0, "\(compiled.error)")
      try withExtendedLifetime(folder) { try exchange("C", program) }
    }

    @Test("a shell script sends and receives")
    func shell() throws { try exchange("sh", "sh", "\(Self.folder)/node.sh") }
  }
#endif
