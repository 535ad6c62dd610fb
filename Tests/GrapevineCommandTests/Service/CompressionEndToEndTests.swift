// The option --compress of agents.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Agents that compress", .timeLimit(.minutes(5)))
struct CompressionEndToEndTests {
  let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  private func counters(_ name: String) throws -> JSONValue {
    let line = ["info", "--counters", "--json", "--agent", directory.file(name)]
    return try #require(try ControlEndToEndTests.lines(try RunningProgram(line).finish().output).last)
  }

  @Test func `a file reaches agents with and without the option, and counters tell what was saved`() throws {
    let first = try WatchedAgent(["--compress"], control: directory.file("a.sock"))
    let address = try first.address()
    let second = try WatchedAgent(["--compress"], join: address)
    #expect(first.wait { $0.contains { $0["event"]?.text == "neighbourUp" } })
    let text = String(repeating: "All agents of a cluster hear this. ", count: 2_000)
    let file = try directory.write(text, to: "text")
    let line = ["send", "--agent", directory.file("a.sock"), "--file", file]
    #expect(try RunningProgram(line).finish().code == 0)
    #expect(second.wait { $0.contains { $0["payload"]?.text == text } })
    let counters = try counters("a.sock")
    let before = try #require(counters["bytesBeforeCompression"]?.count)
    let after = try #require(counters["bytesAfterCompression"]?.count)
    #expect(before >= text.utf8.count && after > 0 && after * 5 < before, "\(counters)")
    let metrics = try RunningProgram(["info", "--openmetrics", "--agent", directory.file("a.sock")]).finish()
    let sample = try #require(
      RecordedMetrics.samples(in: metrics.output).first {
        $0.name == "grapevine_bytes_after_compression_total"
      })
    // It grows when something is sent again meanwhile.
    let later = try #require(try self.counters("a.sock")["bytesAfterCompression"]?.count)
    let metric = try #require(UInt64(sample.value))
    #expect(after <= metric && metric <= later)
    // It gets what the others still keep.
    let third = try WatchedAgent(join: address)
    #expect(third.wait { $0.contains { $0["payload"]?.text == text } })
    for agent in [third, second, first] { agent.signal(SIGTERM) }
    for agent in [third, second, first] { #expect(agent.finish().code == 0) }
  }

  #if os(Linux)
    @Test func `without the library, an agent names the package that it needs`() throws {
      // The loader stops at the first file of that name (ld.so(8), LD_LIBRARY_PATH), and this one is no library.
      try directory.write("", to: "libzstd.so.1")
      let environment = ["LD_LIBRARY_PATH": directory.path]
      let line = ["agent", "--bind", "127.0.0.1:0", "--control", "none", "--exit-at-end"]
      for (more, code) in [(["--check"], Int32(64)), ([], 1)] {
        let end = try RunningProgram(line + ["--compress"] + more, environment: environment).finish()
        #expect(
          end.code == code && end.error.contains("install it, on Debian the package libzstd1"), "\(end)")
      }
      let without = try RunningProgram(line, environment: environment)
      without.sayNoMore()
      #expect(without.finish().code == 0)
    }
  #endif
}
