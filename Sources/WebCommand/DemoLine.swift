// The buttons of a demo. A page's request is sent as a line to the demo, which started this program, and the
// response is a line too. Between responses the demo sends events about processes and messages, for all
// pages.

import GrapevineConsole

/// Forwards requests to the demo, in order.
final class DemoLine {
  /// The most pending requests. Chosen here.
  private static let limit = 64

  private var waiting: [([UInt8]) -> Void] = []
  private var incoming: [UInt8] = []
  /// The latest event of each kind that describes a state: the processes, and how the other side of a
  /// partition sees them.
  private var present: [String: [UInt8]] = ["processes": [], "side": []]
  /// Receives the demo's events: the kind of event, and its line.
  private let news: (String, [UInt8]) -> Void

  init(news: @escaping (String, [UInt8]) -> Void) { self.news = news }

  /// Sends a request to the demo. `take` receives the response, a JSON object.
  func ask(_ request: [UInt8], take: @escaping ([UInt8]) -> Void) {
    guard case .object? = try? JSONReader.read(request[...]), waiting.count < Self.limit else {
      return take(Array(#"{"error":"The request is no JSON object, or too many wait."}"#.utf8))
    }
    waiting.append(take)
    // White space in JSON may be any (RFC 8259, 2): a line break would end the line.
    let line = request.map { $0 == 0x0a || $0 == 0x0d ? 0x20 : $0 }
    _ = Standard.write(line + [0x0a], to: 1)
  }

  /// The events for a page that is opened now.
  var state: [UInt8] {
    present.filter { !$0.value.isEmpty }.flatMap { EventHub.event($0.key, $0.value) }
  }

  /// Handles the demo's output: one line for each request, in order, and events.
  func hear(_ bytes: ArraySlice<UInt8>) {
    incoming += bytes
    while let stop = incoming.firstIndex(of: 0x0a) {
      let line = Array(incoming[..<stop])
      incoming.removeSubrange(...stop)
      if line.starts(with: #"{"event":""#.utf8), let event = (try? JSONReader.read(line[...]))?["event"]?.text
      {
        if present[event] != nil { present[event] = line }
        news(event, line)
      } else if !waiting.isEmpty {
        waiting.removeFirst()(line)
      }
    }
  }
}
