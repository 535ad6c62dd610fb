// The arguments for calling and serving a role, as an agent parses them and as a client formats them.

import Grapevine
import GrapevineConsole
import GrapevineCore

/// The receiver and the timeout of a request to a role.
package struct RequestWords {
  package static let usage: String = "request ID LENGTH ROLE [key=KEY] [within=MS]"

  package var role: String
  package var key: String?
  package var time: Duration = .seconds(30)

  package init(role: String) { self.role = role }

  /// Parses the words after the length.
  package init(_ words: ArraySlice<[UInt8]>) throws(ControlFailure) {
    guard let first = words.first else { throw ControlFailure("the role is missing; usage: \(Self.usage)") }
    role = try Self.text(first[...])
    for word in words.dropFirst() {
      if word.starts(with: "key=".utf8) {
        key = try Self.text(word.dropFirst(4))
      } else if word.starts(with: "within=".utf8), let milliseconds = Int(try Self.text(word.dropFirst(7))),
        1...86_400_000 ~= milliseconds
      {
        time = .milliseconds(milliseconds)
      } else {
        throw ControlFailure("expected key=KEY, or within=MS from 1 ms to a day, but got \(quoted(word))")
      }
    }
  }

  /// Returns the line of the request, without its end.
  package func line(id: UInt64, length: Int) -> String {
    ControlLine.line(
      ["request", "\(id)", "\(length)", role, "within=\(time.asNanoseconds / 1_000_000)"]
        + (key.map { ["key=" + $0] } ?? []))
  }

  private static func text(_ word: ArraySlice<UInt8>) throws(ControlFailure) -> String {
    var text: String = String(decoding: word, as: UTF8.self)
    guard text.withUTF8({ $0.elementsEqual(word) }) else {
      throw ControlFailure("a role and a key must be UTF-8, but got \(quoted(Array(word)))")
    }
    return text
  }
}

/// The role that a client serves, and how many requests it handles at once.
package struct ServeWords: Sendable {
  package static let usage: String = "serve ROLE [limit=N]"

  package let role: String
  package let limit: Int

  package init(role: String, limit: Int) { (self.role, self.limit) = (role, limit) }

  /// Parses the words after `serve`.
  package init(_ words: [String]) throws {
    let option: String = words.count == 2 ? words[1] : "limit=1"
    guard 1...2 ~= words.count, option.hasPrefix("limit="), let limit = Int(option.dropFirst(6)), limit > 0
    else {
      throw ControlFailure("usage: \(Self.usage), where N is at least 1")
    }
    try GossipNode.check(role: words[0])
    self.init(role: words[0], limit: limit)
  }

  /// The line of the request, without its end.
  package var line: String { ControlLine.line(["serve", role, "limit=\(limit)"]) }
}
