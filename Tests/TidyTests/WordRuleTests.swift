// Each rule of the vocabulary must fail on a bad sample and pass a good one.

import Testing

@Suite("Tidy: each rule of words can fail")
struct WordRuleTests {
  private let glossary = Glossary(
    page: """
      ## Threads

      | thread | `before` |

      ## Words

      | write | not |
      |---|---|
      | timeout | `patience` |
      | retry | `go on`, persist |
      | remove | `leave … away` |

      ## Next

      | other | `after` |
      """)

  private func source(_ text: String) -> File {
    File(path: "Sources/Grapevine/A.swift", text: text)
  }

  @Test("the glossary has the phrases in backticks of the section Words")
  func reading() {
    #expect(glossary.entries.map(\.phrase) == [["patience"], ["go", "on"], ["leave", "…", "away"]])
    #expect(glossary.entries.map(\.term) == ["timeout", "retry", "remove"])
  }

  @Test(
    "a phrase of the glossary is found in comments and strings, at its first line",
    arguments: [
      "/// Patience for a peer.", "let a = 1  // Then we go on.", "/// Readers go\n/// on later.",
      #"fail("leave --control none away")"#, #"fail("leave \(quoted(a, b)) away")"#,
      "let a = \"leave it \"\n  + \"away\"", "/// - limit: The patience.", "// Leave `--all` away.",
    ])
  func phrase(text: String) {
    #expect(avoidedPhrases(source("import A\n" + text), glossary).map(\.line) == [2])
    #expect(avoidedPhrases(File(path: "Tests/ATests/A.swift", text: text), glossary).isEmpty)
  }

  @Test(
    "names, parts of words and separate sentences are no phrases",
    arguments: [
      "let patience = 1", #"fail("after \(patience) s")"#, "/// Doubles `patience`.",
      "/// - Parameter patience: The timeout.", "///   - patience: The timeout.", "// They go once.",
      "// They go. On arrival they stop.", "// They go\nstop()\n// on arrival",
      #"fail("order.patience is too long")"#, "// Members leave, or are away.",
      "// Members leave when their contacts are away.",
    ])
  func noPhrase(text: String) {
    #expect(avoidedPhrases(source(text), glossary).isEmpty)
  }
}
