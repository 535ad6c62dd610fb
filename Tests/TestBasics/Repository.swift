// The files of this repository that tests read.

import Foundation

/// Where the repository is.
public enum Repository {
  /// Its folder.
  public static let root = URL(filePath: #filePath)
    .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()

  /// The content of all blocks of a kind in a file of `Docs`, line by line; empty when there is no such file.
  public static func blocks(_ kind: String, in file: String) -> [Substring] {
    let text = (try? String(contentsOf: root.appending(path: "Docs/\(file)"), encoding: .utf8)) ?? ""
    var lines: [Substring] = []
    var isInside = false
    for line in text.split(separator: "\n") {
      if line.hasPrefix("```") {
        isInside = line == "```\(kind)"
      } else if isInside {
        lines.append(line)
      }
    }
    return lines
  }

  /// The examples of `Docs/wire.md`: the texts behind the colon in its blocks of a kind, by name.
  public static func vectors(_ kind: String) -> [String: String] {
    var vectors: [String: String] = [:]
    for line in blocks(kind, in: "wire.md") {
      guard let colon = line.firstIndex(of: ":") else { continue }
      vectors[String(line[..<colon])] = String(line[line.index(after: colon)...].drop { $0 == " " })
    }
    return vectors
  }
}
