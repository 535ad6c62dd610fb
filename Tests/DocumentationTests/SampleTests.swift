// Whether readers can use the Swift samples of README and Docs.

import Testing

#if os(Linux)
  @Suite("Documentation: samples")
  struct SampleTests {
    @Test("every Swift sample of pages, articles and declarations compiles")
    func pages() throws {
      let programs = Page.all.enumerated().compactMap { $1.program(named: "page\($0)") }
      #expect(programs.count > 5)
      for end in ["/TestingPrograms.md", "/MessageRouter.swift"] {
        #expect(Page.all.contains { $0.path.hasSuffix(end) && !$0.samples.isEmpty }, "\(end) has no sample")
      }
      for error in try Compiler.errors(in: programs) { Issue.record("\(error)") }
    }

    @Test("an error names the page and the line, and later samples see what earlier ones declare")
    func location() throws {
      let text = """
        # Title

        ```swift
        import GrapevineStore

        struct Note: GossipMessage { var text: String }
        ```

        ```
        no Swift
        ```

        ```swift
        try await node.broadcast(Note(text: "a"))
        try await node.broadcast(1.5)
        ```
        """
      let program = try #require(Page(path: "Docs/bad.md", text: text).program(named: "bad"))
      let errors = try Compiler.errors(in: [program])
      #expect(errors.count == 1)
      #expect(errors.first?.hasPrefix("Docs/bad.md:15:") == true, "\(errors)")
    }

    @Test("tests and complete programs are left out of a page's program")
    func leftOut() throws {
      let blocks = ["import Testing\n@Test func first() {}", "// main.swift\nprint(second)", "print(third)"]
      let page = Page(path: "Docs/page.md", text: blocks.map { "```swift\n\($0)\n```\n" }.joined())
      let program = try #require(page.program(named: "page"))
      #expect(["first", "second", "third"].filter { program.contains($0) } == ["third"])
    }
  }
#endif
