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
      let (cursor, number): (BacklogCursor, Int?) = try await listeners.begin(words)
      let lines = ListenLines(words, cursor, listeners)
      do {
        try await end(answer) { object in
          if let position = lines.position(number) { object.field("position", position.description) }
        }
        try await answer.follow { await lines.next() }
      } catch {
        await listeners.end(cursor, words.topics)
        throw error
      }
      await listeners.end(cursor, words.topics)
    }
    (request.isLong, request.isEndless, request.mayPause) = (true, true, true)
    return request
  }
}
