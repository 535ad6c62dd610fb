// The control socket's request for events, at the level that the client asks for.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension ControlRequest {
  /// Sends events until the client closes the connection. Docs/control-socket.md describes it.
  static func events(_ listeners: Listeners) -> ControlRequest {
    let usage = "events [LEVEL]"
    var request = ControlRequest(name: "events", usage: usage) { words, answer in
      let level = LogLevel(name: words.first ?? "info")
      guard let level, words.count < 2 else {
        let levels = LogLevel.allCases.map { "\($0)" }.joined(separator: ", ")
        throw ControlFailure("found \(quoted(words.last ?? "")); it is \(usage), and levels are \(levels)")
      }
      let (events, notices) = (await listeners.node.events(), listeners.node.notices)
      try await end(answer) { _ in }
      try await withThrowingTaskGroup(of: Void.self) { group in
        group.addTask { for await event in events { try await tell(event, level, listeners, answer) } }
        group.addTask {
          for await notice in notices where level >= .warning {
            try await answer.send { line(.warning, notice.description, &$0) }
          }
        }
        // Either ends with the client, or both with the node.
        try await group.waitForAll()
      }
    }
    (request.isLong, request.isEndless) = (true, true)
    return request
  }

  private static func tell(
    _ event: Event, _ level: LogLevel, _ listeners: Listeners, _ answer: ControlAnswer
  ) async throws {
    guard event.level <= level else { return }
    let (names, sender): (MemberNames, String?) = (
      listeners.names, await listeners.node.sender(ofGap: event)
    )
    for run in event.runs { _ = await names.label(of: run) }
    guard let text = Report.text(event, sender: sender, name: { names.known($0)?.name }) else { return }
    try await answer.send { line(event.level, text, &$0) }
  }

  private static func line(_ level: LogLevel, _ text: String, _ writer: inout JSONWriter) {
    writer.event("log") { object in
      object.field("level", "\(level)")
      object.field("text", text)
    }
  }
}
