// The scripts that decide what is compiled.

import Foundation
import TestSupport
import Testing

#if os(Linux)
  @Suite("Scripts: builds", .timeLimit(.minutes(5)))
  struct BuildScriptTests {
    private let shop: Workshop

    /// The build writes an agent that prints its optimization, and notes each call.
    init() throws {
      shop = try Workshop()
      try shop.standIn("swiftc", #"echo "Swift $VERSION""#)
      try shop.standIn("git", "tar -c -T /dev/null")
      try shop.standIn(
        "build",
        #"""
        echo "$2" >>"$work/builds"; mkdir -p "$4/.build/release"; cd "$4/.build/release"
        printf '#!/bin/sh\necho %s\n' "$2" >grapevine; chmod +x grapevine
        """#)
    }

    /// Gets the agent of a commit in a new clone, and returns what that prints.
    private func agent(_ request: String, _ variables: String = "") throws -> String {
      let line = """
        cd checkout && rm -rf .build && cp "$scripts/released-agent" Scripts &&
        XDG_CACHE_HOME=$work/cache \(variables) Scripts/released-agent \(request) .build/agent build >&2 && .build/agent
        """
      return try shop.run(line).output
    }

    @Test func `a released agent is built once for a commit and a compiler`() throws {
      #expect(try agent("a -Onone") == "-Onone\n" && agent("a -Onone") == "-Onone\n")
      #expect(try agent("a -O") == "-O\n" && agent("a -Onone") == "-O\n")
      #expect(try shop.folder.text("builds") == "-Onone\n-O\n")
      #expect(try agent("b -Onone") == "-Onone\n" && agent("a -Onone", "VERSION=7") == "-Onone\n")
      #expect(try shop.folder.text("builds") == "-Onone\n-O\n-Onone\n-Onone\n")
    }

    @Test func `a copy that does not start is replaced, and a cache that cannot be written is no failure`()
      throws
    {
      _ = try agent("a -O")
      try shop.run(#"for copy in cache/grapevine/*; do echo 'exit 127' >"$copy"; done"#)
      #expect(try agent("a -O") == "-O\n" && agent("a -O") == "-O\n")
      #expect(try agent("a -O", "XDG_CACHE_HOME=/dev/null") == "-O\n")
      #expect(try shop.folder.text("builds") == "-O\n-O\n-O\n")
    }

    @Test(arguments: [
      ("BuildScriptTests", "TidyTests\n"),
      ("^ZeroMQTests|released agent is built", "TidyTests\nZeroMQTests\n"),
      ("^Nothing$", ""),
    ])
    func `a pattern chooses the modules that have such tests`(pattern: String, modules: String) throws {
      #expect(try shop.run(#""$scripts/test-names" --modules '\#(pattern)'"#).output == modules)
    }

    @Test func `the benchmarks are installed only when PARTS names them`() throws {
      func builds(_ parts: String) throws -> Bool {
        let plan = try shop.run(#"make -n -C "$scripts/.." install MAKE=true \#(parts)"#)
        try #require(plan.code == 0, "\(plan)")
        return plan.output.contains("grapevine-bench")
      }
      #expect(try !builds("") && builds("PARTS=grapevine-bench"))
    }
  }
#endif
