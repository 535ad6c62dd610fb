// The control socket's request for messages.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension ControlRequest {
  /// Sends messages and gaps until the client closes the connection. Docs/control-socket.md describes it.
  static func listen(_ listeners: Listeners) -> ControlRequest {
    var request = ControlRequest(name: "listen", usage: ListenWords.usage) { arguments, answer in
      let words: ListenWords = try ListenWords(arguments)
      let lines: ListenLines = ListenLines(words, listeners)
      let (listener, number): (Int, Int?) = try await listeners.begin(words)
      do {
        try await end(answer) { object in
          if let position = lines.position(number) { object.field("position", position.description) }
        }
        try await answer.follow { await lines.next(for: listener) }
      } catch {
        await listeners.end(listener, words.topics)
        throw error
      }
      await listeners.end(listener, words.topics)
    }
    (request.isLong, request.isEndless, request.mayPause) = (true, true, true)
    return request
  }
}

/// Makes the lines of one listener.
private struct ListenLines: Sendable {
  private let words: ListenWords
  private let listeners: Listeners
  private let run: String

  /// Bytes of a payload that people are shown. Chosen here.
  private static let briefBytes: Int = 1_024
  /// The least time between two counts for a brief listener in a flood. Chosen here: people see no difference.
  private static let countInterval: Duration = .milliseconds(50)

  init(_ words: ListenWords, _ listeners: Listeners) {
    (self.words, self.listeners, run) = (words, listeners, listeners.node.identity.description)
  }

  /// Returns a position in the agent's present run.
  func position(_ number: Int?) -> ListenPosition? {
    number.map { ListenPosition(run: run, number: $0) }
  }

  /// Waits for the next lines; returns nil when there will be none.
  nonisolated(nonsending) func next(for listener: Int) async -> [UInt8]? {
    guard let news = await listeners.board.next(for: listener) else { return nil }
    if words.isBrief, news.entries.isEmpty { try? await Task.sleep(for: Self.countInterval) }
    var writer: JSONWriter = JSONWriter()
    if news.missed > 0 {
      writer.object { object in
        object.field("event", "missed")
        object.field("count", news.missed)
        object.moment()
      }
    }
    var bytes: [UInt8] = writer.bytes
    for entry in news.entries { bytes += await line(of: entry) }
    return bytes
  }

  /// Returns the line of an entry. That of a whole message is formatted for the first listener, and cached.
  private nonisolated(nonsending) func line(of entry: BoardEntry) async -> [UInt8] {
    if !words.isBrief, let line = entry.line { return line }
    var writer: JSONWriter = JSONWriter()
    switch entry.content {
    case .message(let message):
      let label: MemberLabel? = await listeners.names.label(of: message.sender)
      let limit: Int = words.isBrief ? Self.briefBytes : .max
      message.write(label, position: position(entry.position), limit: limit, to: &writer)
      if !words.isBrief { entry.line = writer.bytes }
    case .gap(let gap):
      var label: MemberLabel?
      if let sender = gap.sender { label = await listeners.names.label(of: sender) }
      gap.write(label, position: position(entry.position), knowsGaps: words.from != nil, to: &writer)
    }
    return writer.bytes
  }
}
