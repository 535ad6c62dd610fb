// The arguments of the control socket's request for messages.

import GrapevineConsole
import GrapevineCore

/// What a listener asks for.
package struct ListenWords: Sendable {
  /// The value of `from=`.
  package enum From: Equatable, Sendable {
    case now
    /// The start of the agent's present run.
    case start
    case position(ListenPosition)

    /// Parses a value; returns nil for other text.
    package init?(_ text: String) {
      guard let from = ["now": .now, "start": .start][text] ?? ListenPosition(text).map(From.position) else {
        return nil
      }
      self = from
    }
  }

  package static let usage: String = "listen [brief] [topic=NAME]... [from=now|start|POSITION]"

  /// Whether it receives only as much as people can read.
  package let isBrief: Bool
  /// The topics to receive. Without any, all that the agent receives anyway.
  package private(set) var topics: [String] = []
  /// Nil for a client that may know no gaps and positions.
  package private(set) var from: From?

  package init(_ words: [String]) throws(ControlFailure) {
    isBrief = words.first == "brief"
    for word in words.dropFirst(isBrief ? 1 : 0) {
      if word.hasPrefix("topic=") {
        let topic: String = String(word.dropFirst("topic=".count))
        if let fault = DirectWords.fault(ofTopic: topic) { throw ControlFailure("topic \(fault)") }
        topics.append(topic)
      } else if from == nil, word.hasPrefix("from="), let value = From(String(word.dropFirst("from=".count)))
      {
        from = value
      } else {
        throw ControlFailure("found \(quoted(word)) after listen; it is \(Self.usage)")
      }
    }
  }
}
