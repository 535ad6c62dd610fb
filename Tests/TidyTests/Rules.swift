// The house rules that neither the compiler nor the formatter knows.
//
// Each rule is a function from one file's path and text to its findings; the walk over the repository is elsewhere,
// so that every rule can be shown to fail on a bad sample.

import Foundation

/// One place where a rule is broken.
struct Finding: Equatable, CustomStringConvertible {
  let path: String
  let line: Int
  let found: String
  let allowed: String

  var description: String { "\(path):\(line): \(found); \(allowed)" }
}

/// One file: its path from the root of the repository, its text, and of Swift files only the code.
struct File: Sendable {
  let path: String
  let text: String
  let code: String

  init(path: String, text: String) {
    self.path = path
    self.text = text
    code = path.hasSuffix(".swift") ? codeOnly(text) : ""
  }

  var isTest: Bool { path.hasPrefix("Tests/") }
  var name: String { String(path.split(separator: "/").last ?? "") }

  /// The module of this source, or nil outside of all modules.
  var module: String? {
    let parts = path.split(separator: "/").map(String.init)
    guard parts.count > 2, houses.contains(parts[0]), !toolFolders.contains(parts[1]) else { return nil }
    return parts[1]
  }

  func finding(_ line: Int, _ found: String, _ allowed: String) -> Finding {
    Finding(path: path, line: line, found: found, allowed: allowed)
  }
}

/// The folders of the library with its agent, of the wires of other systems, and of the programs that check and
/// measure both.
let houses: Set<String> = ["Sources", "Dialects", "Laboratory"]

/// Folders in these that are no modules.
private let toolFolders: Set<String> = ["Benchmarks", "Embedded", "Fuzz", "Platforms"]

/// A rule that is checked on every Swift file.
struct SwiftRule: Sendable, CustomStringConvertible {
  let description: String
  let check: @Sendable (File) -> [Finding]
}

let swiftRules = [
  SwiftRule(description: "files are short", check: fileLength),
  SwiftRule(description: "functions are short", check: functionLength),
  SwiftRule(description: "types of the core have few fields", check: storedFields),
  SwiftRule(description: "files say what they are", check: headerComment),
  SwiftRule(description: "the core is pure", check: pureCore),
  SwiftRule(
    description: "only FoundationEssentials is imported, and only outside the library", check: noFoundation),
  SwiftRule(description: "the core imports the C library alone", check: coreImports),
  SwiftRule(description: "engines of the core stand apart", check: enginesApart),
  SwiftRule(description: "parts of public types are documented", check: documentedParts),
  SwiftRule(description: "tests beside programs have time", check: patientTests),
  SwiftRule(description: "skipped tests have a reason", check: skipReasons),
]

// MARK: Length

let fileLinesMax = 500
/// Swift's `private` ends at the file, so a lower limit would make a type open its fields.
let closedTypeLinesMax = 700
let testFileLinesMax = 600
let functionLinesMax = 70

func fileLength(_ file: File) -> [Finding] {
  let count = lines(of: file.text).count
  let limit =
    file.isTest
    ? testFileLinesMax : count > fileLinesMax && isOneClosedType(file) ? closedTypeLinesMax : fileLinesMax
  guard count > limit else { return [] }
  return [
    file.finding(count, "the file has \(count) lines", "at most \(limit) are allowed: split it by idea")
  ]
}

func functionLength(_ file: File) -> [Finding] {
  functions(in: file.code).compactMap { function in
    guard function.lineCount > functionLinesMax else { return nil }
    return file.finding(
      function.line, "\(function.name) has \(function.lineCount) lines",
      "at most \(functionLinesMax) are allowed: name its parts")
  }
}

/// A function or initialiser with a body, from the line of its keyword to that of its closing brace.
struct Function: Equatable {
  let name: String
  let line: Int
  let lineCount: Int
}

func functions(in code: String) -> [Function] {
  let tokens = tokens(of: code)
  return tokens.indices.compactMap { index in
    guard let name = declaredFunction(at: index, in: tokens), let body = body(after: index, in: tokens),
      let end = closing(body, in: tokens)
    else { return nil }
    let line = tokens[index].line
    return Function(name: name, line: line, lineCount: tokens[end].line - line + 1)
  }
}

/// The name of the declaration at `index`; nil for everything but `func` and the `init` of a declaration.
private func declaredFunction(at index: Int, in tokens: [Token]) -> String? {
  let before = index > 0 ? tokens[index - 1].text : ""
  guard before != ".", before != "`", index + 1 < tokens.count else { return nil }
  switch tokens[index].text {
  case "func": return String(tokens[index + 1].text)
  case "init" where ["(", "<", "?", "!"].contains(tokens[index + 1].text): return "init"
  default: return nil
  }
}

private let opening: [Substring: Int] = ["(": 1, "[": 1, ")": -1, "]": -1]

private let declarationKeywords: Set<Substring> = [
  "associatedtype", "case", "class", "deinit", "enum", "extension", "func", "init", "let", "protocol",
  "static",
  "struct", "subscript", "typealias", "var",
]

/// Where the body of the function declared at `index` opens; nil for a requirement of a protocol, which has
/// none.
private func body(after index: Int, in tokens: [Token]) -> Int? {
  var depth = 0
  for position in (index + 1)..<tokens.count {
    let text = tokens[position].text
    depth += opening[text] ?? 0
    guard depth == 0 else { continue }
    if text == "{" { return position }
    if text == "}" || text == ";" || declarationKeywords.contains(text) { return nil }
  }
  return nil
}

private func closing(_ brace: Int, in tokens: [Token]) -> Int? {
  var depth = 0
  for position in brace..<tokens.count {
    if tokens[position].text == "{" { depth += 1 }
    if tokens[position].text == "}" { depth -= 1 }
    if depth == 0 { return position }
  }
  return nil
}

// MARK: Header

func headerComment(_ file: File) -> [Finding] {
  guard !file.isTest, file.path != "Package.swift" else { return [] }
  let first = lines(of: file.text).first ?? ""
  guard !first.hasPrefix("//") || first.hasPrefix("///") else { return [] }
  return [
    file.finding(
      1, "the file starts with '\(first)'", "a source file starts with a // comment that says what it is")
  ]
}

// MARK: The pure core

/// Words that mean waiting, reading a clock or drawing unseeded chance.
private let forbiddenWords: Set<Substring> = [
  "Task", "async", "await", "clock_gettime", "gettimeofday", "mach_absolute_time", "ContinuousClock",
  "SuspendingClock", "SystemRandomNumberGenerator", "fatalError",
]

func pureCore(_ file: File) -> [Finding] {
  guard file.module == "GrapevineCore" else { return [] }
  let rule = "the core takes time and chance as arguments, waits for nothing and does not trap"
  let words = tokens(of: file.code).filter { forbiddenWords.contains($0.text) }.map {
    ($0.line, String($0.text))
  }
  let patterns = [
    (#/\bDate\s*\(/#, "Date("),
    (#/\btry\s*!/#, "try!"),
    (#/\.shuffled?\s*\(\s*\)/#, "a shuffle without 'using:'"),
    (#/\.randomElement\s*\(\s*\)/#, "randomElement without 'using:'"),
    (#/\.random\s*\(\s*\)/#, "random without 'using:'"),
  ].flatMap { pattern, found in
    file.code.matches(of: pattern).map { (line(of: $0.range.lowerBound, in: file.code), found) }
  }
  let draws = unseededRandom(in: file.code).map { ($0, "random(in:) without 'using:'") }
  return (words + patterns + draws).sorted { $0.0 < $1.0 }.map { file.finding($0, $1, rule) }
}

private func line(of index: String.Index, in text: String) -> Int {
  1 + text.utf8[..<index].count { $0 == UInt8(ascii: "\n") }
}

/// The lines of calls of `.random(in:` without a generator among their arguments.
private func unseededRandom(in code: String) -> [Int] {
  code.matches(of: #/\.random\s*\(\s*in\s*:/#).compactMap { match in
    var depth = 1
    let arguments = code[match.range.upperBound...].prefix { character in
      depth += opening[Substring(String(character))] ?? 0
      return depth > 0
    }
    return arguments.contains(#/\busing\s*:/#) ? nil : line(of: match.range.lowerBound, in: code)
  }
}

// MARK: Imports

/// The modules that each file imports, and where.
func imports(in code: String) -> [(line: Int, module: String)] {
  let statement = #/\bimport\s+(?:(?:typealias|struct|class|enum|protocol|let|var|func)\s+)?(\w+)/#
  return code.matches(of: statement).map { (line(of: $0.range.lowerBound, in: code), String($0.output.1)) }
}

func noFoundation(_ file: File) -> [Finding] {
  guard let module = file.module else { return [] }
  let isLibrary: Bool = ["GrapevineCore", "GrapevineTransport", "Grapevine"].contains(module)
  let found = imports(in: file.code).filter { $0.module.hasPrefix("Foundation") }
  // Apple's systems have FoundationEssentials only as a part of Foundation.
  let isEssential: Bool =
    found.map(\.module) == ["FoundationEssentials", "Foundation"]
    && String(file.code).contains("#if canImport(FoundationEssentials)")
  guard isLibrary || !isEssential else { return [] }
  return found.map {
    file.finding(
      $0.line, "import \($0.module)",
      "it costs start-up time and memory: outside the library, import FoundationEssentials where it exists")
  }
}

/// The core imports the C library alone. The compiler checks other modules against `Package.swift`: see `Scripts/run-tests`.
func coreImports(_ file: File) -> [Finding] {
  guard file.module == "GrapevineCore" else { return [] }
  return imports(in: file.code).filter { !["Glibc", "Musl", "Darwin"].contains($0.module) }.map {
    file.finding($0.line, "the core imports \($0.module)", "it may import only the C library")
  }
}

// MARK: Documentation

/// The text of the `///` lines right above line `index`, past attributes.
func documentation(above index: Int, in lines: [Substring]) -> String {
  let trimmed = lines[..<index].reversed().lazy.map { $0.drop { $0 == " " } }
  let comment = trimmed.drop { $0.hasPrefix("@") }.prefix { $0.hasPrefix("///") }
  return comment.reversed().map { String($0.dropFirst(3)) }.joined(separator: "\n")
}

// MARK: Time limits

/// Tests of commands hold the threads while they wait for programs, so any other test beside them waits, too.
func patientTests(_ file: File) -> [Finding] {
  guard file.path.hasPrefix("Tests/GrapevineCommandTests/") else { return [] }
  return file.code.matches(of: #/\.timeLimit\(\.minutes\(([12])\)\)/#).map {
    file.finding(
      line(of: $0.range.lowerBound, in: file.code), "a test has \($0.output.1) min",
      "tests of commands get at least 3, as they wait for each other")
  }
}

/// Finds conditions of tests without a comment, which `make test` prints as the reason of a skip.
func skipReasons(_ file: File) -> [Finding] {
  guard file.isTest else { return [] }
  return file.code.matches(of: #/\.(?:en|dis)abled\((?=if:|\s+if:|\))/#).compactMap { match in
    var depth = 0
    for character in file.code[match.range.upperBound...] {
      if character == "," && depth == 0 { return nil }
      if "([{".contains(character) { depth += 1 }
      if ")]}".contains(character) { depth -= 1 }
      if depth < 0 { break }
    }
    return file.finding(
      line(of: match.range.lowerBound, in: file.code), "a test may be skipped without a reason",
      "add a comment that names what is missing")
  }
}

// MARK: Markers

/// Spelt in halves, so that this file does not find itself.
private let markers = ["TO" + "DO", "FIX" + "ME", "XX" + "X"]

/// Leftover markers; unlike the others this rule reads comments, and files of every kind.
func leftoverMarkers(_ file: File) -> [Finding] {
  guard file.text.utf8.contains(0) || markers.contains(where: { strstr(file.text, $0) != nil }) else {
    return []
  }
  return lines(of: file.text).enumerated().compactMap { index, line in
    guard
      let marker = line.split(whereSeparator: { !isWordCharacter($0) }).first(where: {
        markers.contains(String($0))
      })
    else { return nil }
    return file.finding(index + 1, "'\(marker)'", "do it, record it in an issue, or state the limit")
  }
}
