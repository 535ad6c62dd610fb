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

    /// Returns the commands that a target would run.
    private func plan(_ arguments: String) throws -> String {
      let end = try shop.run(#"env -u ONLY -u MAKEFLAGS make -n -C "$scripts/.." MAKE=true \#(arguments)"#)
      try #require(end.code == 0, "\(end)")
      return end.output
    }

    @Test func `continuous integration runs each module of tests once`() throws {
      let lists = try plan("test test-rest").matches(of: #/TEST_MODULES="([^"]*)"/#).map(\.1)
      let modules = try shop.run(#""$scripts/test-names" --modules ."#).output.split(separator: "\n")
      #expect(lists.count == 2 && lists.flatMap { $0.split(separator: " ") }.sorted() == modules.sorted())
    }

    @Test func `make test installs only the packages that the library's tests link against`() throws {
      let packages = try plan("test").matches(of: #/Scripts/need (.*)/#).flatMap {
        $0.1.split(separator: " ")
      }
      #expect(packages.sorted() == ["g++", "libc6-dev", "libsodium-dev", "libssl-dev"])
    }

    @Test(arguments: [("^GrapevineCoreTests", false), ("OwnerCronTests", false), ("BrowserTests", true)])
    func `ONLY installs tools only for modules that start them`(pattern: String, installs: Bool) throws {
      #expect(try plan("test-programs ONLY=\(pattern)").contains("chromium") == installs)
    }

    @Test func `make help lists a few targets, and all of them exist`() throws {
      let listed = try shop.run(#"make -s -C "$scripts/.." help"#).output.matches(of: #/(?m)^  make /#)
      let makefile = try #require(TidyTests.files.first { $0.path == "Makefile" }).text
      let everyday = try #require(makefile.firstMatch(of: #/\nEVERYDAY := (.*)/#)).1.split(separator: " ")
      #expect(listed.count == everyday.count && listed.count <= 12)
    }

    @Test func `the benchmarks are installed only when PARTS names them`() throws {
      func builds(_ parts: String) throws -> Bool { try plan("install " + parts).contains("grapevine-bench") }
      #expect(try !builds("") && builds("PARTS=grapevine-bench"))
    }
  }
#endif
