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
          "write \(entry.term) (Docs/architecture.md, Words)")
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

// MARK: Comments on functions

/// Finds functions whose comment begins with "Has", as in "Has the node leave".
func commentsBeginWithEffect(_ file: File) -> [Finding] {
  guard file.isSource else { return [] }
  let (texts, code) = (lines(of: file.text), lines(of: file.code))
  return texts.indices.compactMap { index in
    guard isComment(texts[index]), index == 0 || !isComment(texts[index - 1]),
      texts[index].drop(while: { $0 == " " || $0 == "/" }).hasPrefix("Has ")
    else { return nil }
    let declaration = (index..<texts.count).first {
      !isComment(texts[$0]) && code[$0].wholeMatch(of: #/(\s*@\w+(\(.*\))?)+/#) == nil
    }
    guard let declaration, code[declaration].contains(#/^[^={]*(\bfunc |\b(init|subscript)[(<?!])/#) else {
      return nil
    }
    return file.finding(
      index + 1, "a function's comment begins with 'Has'", "begin with what it does: sends, marks, schedules")
  }
}

private func isComment(_ line: Substring) -> Bool { line.drop { $0 == " " }.hasPrefix("//") }

// MARK: Verbs

/// Limits per 1,000 words of `//` lines. Comments of swift-nio and memberlist have 3 to 6 small verbs, and about
/// 12 verbs of the field.
let smallVerbsMax = 10
let fieldVerbsMin = 12

private let smallVerbs = Set(
  """
  say says said saying tell tells told telling take takes took taken taking give gives gave given giving
  let lets letting go goes went gone going come comes came coming
  """.split(whereSeparator: \.isWhitespace))

private let fieldVerbs = Set(
  """
  return returns returned returning send sends sent sending receive receives received receiving
  handle handles handled handling schedule schedules scheduled scheduling update updates updated updating
  remove removes removed removing notify notifies notified notifying
  """.split(whereSeparator: \.isWhitespace))

/// The words of one file's `//` lines.
private struct VerbCount {
  let file: File
  var words = 0
  var field = 0
  /// The line of each small verb.
  var smallLines: [Int] = []

  init(_ file: File) {
    self.file = file
    for (index, line) in lines(of: file.text).enumerated() where isComment(line) {
      words += line.split { !($0.isASCII && $0.isLetter) && $0 != "'" }.count
      for word in line.lowercased().split(whereSeparator: { !isWordCharacter($0) }) {
        if smallVerbs.contains(word) { smallLines.append(index + 1) }
        if fieldVerbs.contains(word) { field += 1 }
      }
    }
  }

  /// The small verbs above the limit, and the field's verbs below it, times 1,000.
  var excess: Int { 1_000 * smallLines.count - smallVerbsMax * words }
  var shortfall: Int { fieldVerbsMin * words - 1_000 * field }
}

/// Checks both limits over all of `Sources`. For a broken one, finds the ten files that miss it by the most verbs.
func verbRatios(_ files: [File]) -> [Finding] {
  let counts = files.filter(\.isSource).map(VerbCount.init)
  func total(_ value: (VerbCount) -> Int) -> Int { counts.map(value).reduce(0, +) }
  func worst(by miss: (VerbCount) -> Int) -> [VerbCount] {
    guard total(miss) > 0 else { return [] }
    return Array(counts.filter { miss($0) > 0 }.sorted { miss($0) > miss($1) }.prefix(10))
  }
  let (words, small, field) = (total(\.words), total(\.smallLines.count), total(\.field))
  return worst(by: \.excess).map { count in
    count.file.finding(
      count.smallLines[0], "forms of say, tell, take, give, let, go or come in lines \(count.smallLines)",
      "Sources has \(small) in \(words) words of comments, and at most \(smallVerbsMax) per 1,000 are allowed"
    )
  }
    + worst(by: \.shortfall).map { count in
      count.file.finding(
        1, "\(count.field) forms of return, send, receive, handle, schedule, update, remove or notify",
        "Sources has \(field) in \(words) words of comments, and needs at least \(fieldVerbsMin) per 1,000")
    }
}

extension File {
  /// Whether it is a Swift file of the library or its agent.
  fileprivate var isSource: Bool { path.hasPrefix("Sources/") && path.hasSuffix(".swift") }
}
