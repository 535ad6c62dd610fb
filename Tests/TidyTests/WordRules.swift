// The vocabulary of comments and strings in `Sources`, as the section "Words" of Docs/architecture.md sets it.

// MARK: Glossary

/// The phrases to avoid, each with the term that replaces it.
struct Glossary {
  /// One phrase in lower case. `…` stands for up to three words.
  struct Entry: Equatable {
    let phrase: [String]
    let term: String
  }

  private(set) var entries: [Entry] = []

  /// Reads the table below the heading "Words": terms from its first column, and the phrases in backticks from
  /// its second.
  init(page: String) {
    let section = lines(of: page).drop { $0 != "## Words" }.dropFirst().prefix { !$0.hasPrefix("## ") }
    for row in section where row.hasPrefix("|") {
      let cells = row.split(separator: "|")
      guard cells.count == 2 else { continue }
      let term = cells[0].split(separator: " ").joined(separator: " ")
      for match in cells[1].matches(of: #/`([^`]+)`/#) {
        let phrase = match.output.1.lowercased().split(separator: " ").map(String.init)
        entries.append(Entry(phrase: phrase, term: term))
      }
    }
  }
}

/// Finds the glossary's phrases in comments and strings, also across line breaks.
func avoidedPhrases(_ file: File, _ glossary: Glossary) -> [Finding] {
  guard file.isSource else { return [] }
  let words = prose(of: file)
  let entries = Dictionary(grouping: glossary.entries) { $0.phrase[0] }
  return words.indices.flatMap { index in
    entries[String(words[index].text), default: []].filter { begins(words[index...], with: $0.phrase[...]) }
      .map { entry in
        file.finding(
          words[index].line, "'\(entry.phrase.joined(separator: " "))'",
          "write \(entry.term) (CONTRIBUTING.md, Words)")
      }
  }
}

private func begins(_ words: ArraySlice<Token>, with phrase: ArraySlice<String>) -> Bool {
  guard let first = phrase.first else { return true }
  guard first == "…" else {
    return words.first?.text == first[...] && begins(words.dropFirst(), with: phrase.dropFirst())
  }
  let gap = words.prefix(3).prefix(while: \.isWord).count
  return (0...gap).contains { begins(words.dropFirst($0), with: phrase.dropFirst()) }
}

/// Returns the words and punctuation of a file's comments and strings, in lower case.
///
/// Names are no prose: text in backticks and the labels of documented parameters are skipped. A line of code ends
/// a sentence.
private func prose(of file: File) -> [Token] {
  let space = UInt8(ascii: " ")
  let bytes = zip(file.text.utf8, file.code.utf8).map { $1 == space || $1 == UInt8(ascii: "\n") ? $0 : space }
  let texts = lines(of: String(decoding: bytes, as: UTF8.self).lowercased()).map { line in
    var text = line.drop { $0 == " " || $0 == "/" }
    if text.hasPrefix("- "), let label = text.prefixMatch(of: #/- (parameter )?\w+:/#) {
      text = text[label.range.upperBound...]
    }
    // Errors name options as programs write them.
    if text.contains(".") { text.replace(#/[a-z]\.[a-z]+/#, with: "name") }
    let parts = text.split(separator: "`", omittingEmptySubsequences: false)
    let outside = parts.enumerated().map { $0.offset.isMultiple(of: 2) ? $0.element : "name" }
    return text.isEmpty ? "." : outside.joined(separator: " ")
  }
  return tokens(of: texts.joined(separator: "\n")).filter { $0.isWord || ".,;:".contains($0.text) }
}

extension File {
  /// Whether it is a Swift file of the library or its agent.
  fileprivate var isSource: Bool { path.hasPrefix("Sources/") && path.hasSuffix(".swift") }
}
