// Documentation comments, read from the sources for the generated pages.

import Foundation
import TestSupport

/// A declaration with its documentation comment.
struct CommentedDeclaration {
  /// The first line of the declaration, without indentation.
  let line: String
  /// The lines of its body.
  let body: [String]
  /// The paragraphs of its comment, each on one line.
  let paragraphs: [String]
  /// The title of the last `// MARK:` above it.
  let mark: String?

  /// Returns the declarations that begin with one of the prefixes.
  static func all(in lines: [String], prefixes: [String]) -> [CommentedDeclaration] {
    var found: [CommentedDeclaration] = []
    var comment: [String] = []
    var mark: String?
    for (index, indented) in lines.enumerated() {
      let line = String(indented.drop { $0 == " " })
      if line.hasPrefix("///") {
        comment.append(String(line.dropFirst(4)))
        continue
      }
      if line.hasPrefix("// MARK: ") { mark = String(line.dropFirst("// MARK: ".count)) }
      if prefixes.contains(where: { line.hasPrefix($0) }) {
        let paragraphs: [String] = comment.split(separator: "").map {
          $0.joined(separator: " ").replacing("``", with: "`")
        }
        found.append(
          CommentedDeclaration(
            line: line, body: body(at: index, in: lines), paragraphs: paragraphs, mark: mark))
      }
      comment = []
    }
    return found
  }

  /// Returns the lines of a file of the repository.
  static func lines(of path: String) throws -> [String] {
    try String(contentsOf: Repository.root.appending(path: path), encoding: .utf8)
      .components(separatedBy: "\n")
  }

  /// Returns the lines below a declaration that are indented further.
  private static func body(at index: Int, in lines: [String]) -> [String] {
    let indentation: String = String(lines[index].prefix { $0 == " " }) + " "
    return Array(lines[(index + 1)...].prefix { $0.isEmpty || $0.hasPrefix(indentation) })
  }
}
