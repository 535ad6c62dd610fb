// Runs the complete programs of the manual, and compares their output with the page.

import Foundation
import TestSupport
import Testing

#if os(Linux)
  @Suite("Documentation: programs", .serialized, .timeLimit(.minutes(10)))
  struct ProgramTests {
    /// The pages of the older systems, and the lines of code in the example of each system's README or
    /// self-test.
    private static let originalLines = [
      "pittacus": 46, "gossip-python": 36, "clojure-gossip": 25, "gossip-rs": 27, "zgossip": 19,
    ]

    @Test("the page of a system opens with a program that is no longer than the original's example")
    func openings() throws {
      for (name, limit) in Self.originalLines {
        let page = try #require(Page.all.first { $0.path == "Docs/systems/\(name).md" })
        let sample = try #require(page.samples.first, "\(name)")
        #expect(sample.isProgram, "\(name)")
        #expect(page.text.firstMatch(of: #/```\w*/#)?.output == "```swift", "\(name)")
        #expect(sample.code.count { !$0.isEmpty && !$0.hasPrefix("//") } <= limit, "\(name)")
      }
    }

    @Test(
      "each program prints the block that follows it",
      arguments: Page.all.filter { $0.samples.contains(where: \.isProgram) }.map(\.path))
    func programs(path: String) throws {
      let page = try #require(Page.all.first { $0.path == path })
      for sample in page.samples where sample.isProgram {
        let folder = try TemporaryDirectory()
        let source = (["#sourceLocation(file: \"\(path)\", line: \(sample.firstLine))"] + sample.code)
        let errors = try Compiler.link(source.joined(separator: "\n"), to: "program", in: folder)
        try #require(errors == [])
        // The folder receives the files that a program creates.
        let (output, error, code) = try RunningProgram(
          ["-C", folder.path, "timeout", "60", "./program"], program: URL(filePath: "/usr/bin/env")
        ).finish()
        #expect(code == 0, "\(path):\(sample.firstLine): \(error)")
        #expect(output == page.output(of: sample), "\(path):\(sample.firstLine)")
        withExtendedLifetime(folder) {}
      }
    }
  }
#endif
