// How far a message of the playground has come, from the lines that its agents print.

import GrapevineConsole
import Testing

@testable import GrapevineCommand

@Suite("Playground: how far messages have spread")
struct MessageCountTests {
  private let sender = PlaygroundAgent(0, directory: "/nowhere", loss: 0)

  private func line(_ event: String, _ number: Int, _ text: String, at: Int) throws -> JSONValue {
    let name = event == "broadcast" ? "text" : "payload"
    let line = #"{"event":"\#(event)","sender":"","sequence":\#(number),"\#(name)":"\#(text)","at":\#(at)}"#
    return try JSONReader.read(Array(line.utf8)[...])
  }

  private func events(of news: inout PlaygroundNews) throws -> [JSONValue] {
    try news.lines(of: []).map { try JSONReader.read($0[...]) }.filter { $0["event"]?.text == "sent" }
  }

  @Test("a message is recognised at other members whatever number it has there")
  func numbers() throws {
    var news = PlaygroundNews()
    news.count("hello", from: sender)
    // The sender counts the lines that it read, the cluster all that it sends.
    news.take(try line("delivery", 3, "hello", at: 1_500), from: "early")
    #expect(try events(of: &news).isEmpty)
    news.take(try line("broadcast", 1, "hello", at: 1_000), from: sender.id)
    news.take(try line("delivery", 3, "hello", at: 3_000), from: "late")
    news.take(try line("delivery", 2, "other", at: 3_000), from: "third")
    let sent = try #require(try events(of: &news).first)
    #expect(sent["sequence"]?.count == 1)
    #expect(sent["reached"] == .object(["early": .integer(500), "late": .integer(2000)]))
  }

  @Test("two messages with the same text are counted apart")
  func sameText() throws {
    var news = PlaygroundNews()
    for number in 1...2 {
      news.count("hello", from: sender)
      news.take(try line("broadcast", number, "hello", at: 1_000 * number), from: sender.id)
    }
    news.take(try line("delivery", 5, "hello", at: 5_000), from: "one")
    news.take(try line("delivery", 6, "hello", at: 6_000), from: "one")
    let sent = try events(of: &news)
    #expect(sent.map { $0["reached"]?["one"]?.count } == [4_000, 4_000])
    #expect(sent.map { $0["repeated"]?.count } == [0, 0])
  }
}
