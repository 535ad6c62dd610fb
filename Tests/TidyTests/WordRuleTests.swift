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

  private func source(_ text: String, _ name: String = "A") -> File {
    File(path: "Sources/Grapevine/\(name).swift", text: text)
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

  @Test(
    "a function's comment that begins with Has is found",
    arguments: [
      "func a() {}", "/// More.\n@discardableResult\npublic mutating func a() -> Int { 1 }",
      "init?(a: Int) {}",
      "@inline(__always) func a() {}",
    ])
  func has(declaration: String) {
    #expect(commentsBeginWithEffect(source("\n  /// Has it leave.\n" + declaration)).map(\.line) == [2])
    for comment in ["/// Hashes it.\n", "/// Leaves.\n/// Has no effect twice.\n"] {
      #expect(commentsBeginWithEffect(source(comment + declaration)).isEmpty)
    }
    #expect(commentsBeginWithEffect(source("/// Has a value.\nvar a = B.init(1)\n" + declaration)).isEmpty)
  }

  /// Returns a file of 1,000 words of comments, one a line: small verbs, verbs of the field, and nouns.
  private func comments(small: Int, field: Int, _ name: String = "A") -> File {
    let words = [("Told", small), ("sends", field), ("gossip", 1_000 - small - field)]
    let text = words.map { String(repeating: "// \($0)\n", count: $1) }.joined()
    return source("let a = take(1)\n" + text, name)
  }

  @Test("too many small verbs and too few of the field are found")
  func ratios() {
    #expect(verbRatios([comments(small: smallVerbsMax, field: fieldVerbsMin)]).isEmpty)
    #expect(verbRatios([comments(small: smallVerbsMax + 1, field: fieldVerbsMin)]).map(\.line) == [2])
    #expect(verbRatios([comments(small: smallVerbsMax, field: fieldVerbsMin - 1)]).map(\.line) == [1])
  }

  @Test("the limits of verbs hold for all files together, and a failure names the files that miss them")
  func allFiles() {
    let good = comments(small: 0, field: 2 * fieldVerbsMin)
    #expect(verbRatios([good, comments(small: 2 * smallVerbsMax, field: 0, "B")]).isEmpty)
    let findings = verbRatios([good, comments(small: 2 * smallVerbsMax + 1, field: 0, "B")])
    #expect(findings.map(\.path) == ["Sources/Grapevine/B.swift"])
  }
}
