// Pages of the manual that are generated from the sources.

import Foundation

/// Keeps a generated page up to date.
public enum GeneratedPage {
  /// A page that differs from its generated text.
  private struct OutOfDate: Error, CustomStringConvertible {
    let description: String
  }

  /// Compares a page with its generated text. With `GRAPEVINE_WRITE_PAGES=1`, writes the page instead.
  ///
  /// - Parameters:
  ///   - text: What the page should contain.
  ///   - path: The page's path from the root of the repository, such as `Docs/commands.md`.
  /// - Throws: An error that describes the first differing line, or the error of the write.
  public static func check(_ text: String, isAt path: String) throws {
    let file: URL = Repository.root.appending(path: path)
    let stored: String = (try? String(contentsOf: file, encoding: .utf8)) ?? ""
    guard stored != text else { return }
    if ProcessInfo.processInfo.environment["GRAPEVINE_WRITE_PAGES"] == "1" {
      return try text.write(to: file, atomically: true, encoding: .utf8)
    }
    let found: [String] = stored.components(separatedBy: "\n")
    let expected: [String] = text.components(separatedBy: "\n")
    let index: Int = zip(found, expected).prefix { $0 == $1 }.count
    func line(of lines: [String]) -> String { index < lines.count ? lines[index] : "(end of file)" }
    throw OutOfDate(
      description: """
        \(path):\(index + 1) is out of date: run `make reference`
        found:    \(line(of: found))
        expected: \(line(of: expected))
        """)
  }
}
