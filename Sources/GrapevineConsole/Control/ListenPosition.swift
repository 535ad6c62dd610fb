// Positions in the messages of an agent, with which a listener continues after its connection has ended.

/// A position as lines and requests have it: the agent's run, a colon and a number.
package struct ListenPosition: Equatable, Sendable, CustomStringConvertible {
  package let run: String
  /// How many messages and gaps of the run precede it.
  package let number: Int

  package init(run: String, number: Int) { (self.run, self.number) = (run, number) }

  /// Parses a position; returns nil for other text.
  package init?(_ text: String) {
    let parts: [Substring] = text.split(separator: ":", omittingEmptySubsequences: false)
    guard parts.count == 2, parts[0].count == 16, parts[0].allSatisfy(\.isHexDigit),
      let number = Int(parts[1]),
      number >= 0
    else { return nil }
    self.init(run: String(parts[0]), number: number)
  }

  package var description: String { "\(run):\(number)" }
}

/// A client's progress in the answers to `listen`, across connections.
package struct ListenCursor: Sendable {
  /// `now`, `start`, or the latest position.
  private var from: String

  private static let field: [UInt8] = Array(#","position":""#.utf8)

  package init(from: String) { self.from = from }

  /// The words that end the next request.
  package var words: [String] { ["from=" + from] }

  /// Notes the position of a line, if it has one. It is the second field.
  package mutating func advance(to line: ArraySlice<UInt8>) {
    guard let start = line.prefix(40).firstRange(of: Self.field)?.upperBound else { return }
    from = String(decoding: line[start...].prefix { $0 != UInt8(ascii: "\"") }, as: UTF8.self)
  }
}
