// The Swift samples of a page, as one program.

import Foundation
import TestSupport

/// A page of the documentation.
struct Page {
  /// Its path from the root of the repository.
  let path: String
  let text: String

  /// README, all other pages and articles, and the documentation of declarations.
  static let all: [Page] = {
    let folders = ["Docs", "Examples", "Sources", "Dialects", "Laboratory"].flatMap { folder in
      let walk = FileManager.default.enumerator(atPath: Repository.root.appending(path: folder).path)
      return (walk?.compactMap { $0 as? String } ?? []).map { "\(folder)/\($0)" }
    }
    return (["README.md"] + folders.sorted()).compactMap { path in
      guard path.hasSuffix(".md") || path.hasSuffix(".swift"),
        let text = try? String(contentsOf: Repository.root.appending(path: path), encoding: .utf8)
      else { return nil }
      return Page(path: path, text: path.hasSuffix(".md") ? text : documentation(in: text))
    }
  }()

  /// The documentation of the declarations in a source file, on the same lines; its other lines are empty.
  static func documentation(in source: String) -> String {
    source.split(separator: "\n", omittingEmptySubsequences: false).map { line in
      let comment = line.drop { $0 == " " }
      return comment.hasPrefix("///") ? String(comment.dropFirst(comment.hasPrefix("/// ") ? 4 : 3)) : ""
    }.joined(separator: "\n")
  }

  /// A block of Swift, and the page's line at which its code begins.
  struct Sample {
    var firstLine: Int
    var code: [Substring] = []

    /// Whether it is a complete program, which `ProgramTests` builds and runs.
    var isProgram: Bool { code.first == "// main.swift" }
    /// Whether it is a user's test, whose declarations cannot be inside a function.
    var isTest: Bool { code.contains("import Testing") }
  }

  /// The blocks that are marked as Swift.
  var samples: [Sample] {
    var samples: [Sample] = []
    var isInside = false
    for (index, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
      if line.hasPrefix("```") {
        isInside = line == "```swift"
        if isInside { samples.append(Sample(firstLine: index + 2)) }
      } else if isInside {
        samples[samples.count - 1].code.append(line)
      }
    }
    return samples
  }

  /// The text of the next block after a sample, which shows what a program prints.
  func output(of sample: Sample) -> String {
    text.split(separator: "\n", omittingEmptySubsequences: false).dropFirst(
      sample.firstLine + sample.code.count
    )
    .drop { !$0.hasPrefix("```") }.dropFirst().prefix { $0 != "```" }.map { $0 + "\n" }.joined()
  }

  /// The samples as a source file; its errors name the page and its lines. Nil when the page has no samples.
  ///
  /// A page is one program: each sample sees what the ones above it declare, and may declare it anew. `Grapevine` is
  /// imported, and `node` is a `GossipNode`. Complete programs and tests are left out.
  func program(named function: String, importing module: String = "Grapevine") -> String? {
    let samples = samples.filter { !$0.isProgram && !$0.isTest }
    guard !samples.isEmpty else { return nil }
    var imports = ["#sourceLocation(file: \"\(path)\", line: 1)", "import " + module]
    var body = ["func \(function)(node: GossipNode) async throws {"]
    for sample in samples {
      body += ["do {", "#sourceLocation(file: \"\(path)\", line: \(sample.firstLine))"]
      for (offset, line) in sample.code.enumerated() {
        let isImport = line.hasPrefix("import ")
        body.append(isImport ? "" : String(line))
        if isImport {
          imports += ["#sourceLocation(file: \"\(path)\", line: \(sample.firstLine + offset))", String(line)]
        }
      }
      body.append("#sourceLocation()")
    }
    body.append(String(repeating: "}", count: samples.count + 1))
    return (imports + ["#sourceLocation()"] + body).joined(separator: "\n") + "\n"
  }
}
