// Programs that end without calling `leave`.

import Foundation
import TestSupport
import Testing

#if os(Linux)
  @Suite("Programs that do not call leave", .timeLimit(.minutes(10)))
  struct ExitTests {
    private static let source = """
      import Grapevine
      import Glibc

      func work(_ way: String) async throws -> GossipNode {
        let node = try await GossipNode()
        try await node.join(CommandLine.arguments[1])
        for number in 0..<2_000 { try await node.broadcast("\\(way) \\(number)") }
        try await node.tuples.publish(TupleKey(Array(way.utf8)), "done")
        return node
      }

      let way = CommandLine.arguments[2]
      var node: GossipNode? = try await work(way)
      if way == "exit" { exit(0) }
      if way == "release" { node = nil }
      if way == "warn" {
        let idle = try await GossipNode()
        _ = await idle.notices.first { _ in true }
      }
      """

    @Test func `all their messages and tuples arrive, and warnings go to standard error`() throws {
      let folder = try TemporaryDirectory()
      try #require(try Compiler.link(Self.source, to: "program", in: folder) == [])
      let agent = try RunningProgram(["agent", "--control", folder.file("control")])
      let address = try #require(agent.line(with: "listening on")?.split(separator: " ").last)
      for way in ["return", "exit", "release", "warn"] {
        let program = try RunningProgram(
          [String(address), way], program: URL(filePath: folder.file("program")))
        for number in 0..<2_000 { try #require(agent.nextLine()?.hasSuffix("\(way) \(number)") == true) }
        let end = program.finish()
        #expect(end.code == 0)
        #expect(
          way == "warn" ? end.error.hasPrefix("grapevine: warning: this node is not") : end.error.isEmpty)
        let read = try RunningProgram(["tuples", "get", way, "--agent", folder.file("control")]).finish()
        #expect(read.output == "done")
      }
      agent.terminate()
    }
  }
#endif
