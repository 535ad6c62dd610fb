// The control socket's request for messages.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension ControlRequest {
  /// Sends messages until the client closes the connection. Docs/control.md describes it.
  static func listen(_ listeners: Listeners) -> ControlRequest {
    let usage = "listen [brief] [topic=NAME]..."
    var request = ControlRequest(name: "listen", usage: usage) { words, answer in
      let isBrief = words.first == "brief"
      let topics = try words.dropFirst(isBrief ? 1 : 0).map { word throws(ControlFailure) in
        try Self.topic(word, usage)
      }
      let listener = try await listeners.begin(topics, isBrief: isBrief)
      do {
        try await end(answer) { _ in }
        try await answer.follow {
          guard let news = await listeners.board.next(for: listener) else { return nil }
          return await lines(of: news, listeners.names, isBrief: isBrief)
        }
      } catch {
        await listeners.end(listener, topics)
        throw error
      }
      await listeners.end(listener, topics)
    }
    (request.isLong, request.mayPause) = (true, true)
    return request
  }

  private static func topic(_ word: String, _ usage: String) throws(ControlFailure) -> String {
    guard word.hasPrefix("topic=") else {
      throw ControlFailure("found \(quoted(word)) after listen; it is \(usage)")
    }
    let topic = String(word.dropFirst(6))
    if let fault = DirectWords.fault(ofTopic: topic) { throw ControlFailure("topic \(fault)") }
    return topic
  }

  private nonisolated(nonsending) static func lines(
    of news: MessageBoard.News, _ names: MemberNames, isBrief: Bool
  ) async -> [UInt8] {
    var writer = JSONWriter()
    if news.missed > 0 {
      writer.object { object in
        object.field("event", "missed")
        object.field("count", news.missed)
        object.moment()
      }
    }
    var bytes = writer.bytes
    for entry in news.entries {
      bytes += isBrief ? await brief(entry.message, names) : await line(of: entry, names)
    }
    return bytes
  }

  /// Bytes of a payload that people are shown. Chosen here.
  private static let briefBytes = 1_024

  /// Returns the line of a message, whose payload may be truncated.
  private nonisolated(nonsending) static func brief(
    _ message: HeardMessage, _ names: MemberNames
  ) async -> [UInt8] {
    let label = await names.label(of: message.sender)
    var writer = JSONWriter()
    message.write(label, limit: briefBytes, to: &writer)
    return writer.bytes
  }

  /// Returns the line of a message. It is formatted for the first listener, and cached.
  private nonisolated(nonsending) static func line(
    of entry: MessageBoard.Entry, _ names: MemberNames
  ) async -> [UInt8] {
    if let line = entry.line { return line }
    let label = await names.label(of: entry.message.sender)
    var writer = JSONWriter()
    entry.message.write(label, to: &writer)
    entry.line = writer.bytes
    return writer.bytes
  }
}
