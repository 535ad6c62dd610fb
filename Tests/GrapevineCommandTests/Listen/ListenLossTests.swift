// Every way in which a listener can miss a message ends in a report to it, with real agents.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@testable import GrapevineControl

/// A program that listens at a control socket.
private final class SocketListener {
  private let connection: ControlConnection
  /// The line that confirmed the request, and those since.
  private(set) var lines: [JSONValue] = []

  init(_ request: String, at path: String) throws {
    connection = try ControlConnection(path: path, request: request, lineLimit: 1 << 20)
    try #require(try next()["end"] == .bool(true))
  }

  @discardableResult
  func next() throws -> JSONValue {
    lines.append(try JSONReader.read(try #require(try connection.next(within: 60_000))[...]))
    return lines[lines.count - 1]
  }

  /// The position from which it continues.
  var position: String { lines.compactMap { $0["position"]?.text }.last ?? "now" }
}

/// Agents `a` and `b`, of which the second can be restarted.
private final class Agents {
  let directory: TemporaryDirectory
  let sender: WatchedAgent
  private(set) var receiver: WatchedAgent
  private let options: [String]

  /// The control socket of `b`.
  var path: String { directory.file("b") }

  init(_ more: [String] = [], hasData: Bool = true) throws {
    directory = try TemporaryDirectory()
    sender = try WatchedAgent(["--name", "a", "--keep", "0"], control: directory.file("a"))
    options = ["--name", "b"] + more + (hasData ? ["--data", directory.file("data")] : [])
    try #require(sender.connects())
    receiver = try WatchedAgent(options, join: try sender.address(), control: directory.file("b"))
    try #require(receiver.connects())
    try broadcast("first")
    try awaitDelivery(of: "first")
  }

  func broadcast(_ text: String, topic: String? = nil) throws {
    let request = "broadcast \(text.utf8.count)" + (topic.map { " topic=\($0)" } ?? "")
    let connection = try ControlConnection(
      path: directory.file("a"), request: request, value: Array(text.utf8))
    try #require(try connection.next(within: 120_000)?.starts(with: #"{"end":true"#.utf8) == true)
  }

  func awaitDelivery(of text: String, count: Int = 1) throws {
    try #require(receiver.wait { $0.count { $0["payload"]?.text == text } >= count })
  }

  /// Stops `b`, runs `meanwhile`, and starts it again.
  func restart(_ meanwhile: () throws -> Void) throws {
    receiver.signal(SIGTERM)
    #expect(receiver.finish().code == 0)
    try meanwhile()
    receiver = try WatchedAgent(options, join: try sender.address(), control: path)
    try #require(receiver.connects())
  }

  /// Restarts `b`, and waits until it has fetched three messages of a topic and one without.
  func restartAndFetch() throws {
    try restart {
      for _ in 0..<3 { try broadcast("away", topic: "news") }
      try broadcast("last")
    }
    try awaitDelivery(of: "last")
    if options.contains("news") { try awaitDelivery(of: "away", count: 3) }
  }
}

@Suite("Listeners learn of every loss", .timeLimit(.minutes(5)))
struct ListenLossTests {
  @Test(arguments: [("", "missed", "count"), (" from=now", "gap", "missing")])
  func `a listener whose agent stands still gets each message or a report`(
    from: String, event: String, field: String
  ) throws {
    let agents = try Agents()
    let listener = try SocketListener("listen topic=news" + from, at: agents.path)
    agents.receiver.freeze()
    // Four times what the log holds.
    let (count, text) = (560, String(repeating: "x", count: 30_000))
    for _ in 0..<count { try agents.broadcast(text, topic: "news") }
    agents.receiver.signal(SIGCONT)
    var (delivered, lost): (UInt64, UInt64) = (0, 0)
    while delivered + lost < count {
      let line = try listener.next()
      if line["event"]?.text == "delivery" { delivered += 1 }
      if line["event"]?.text == event, line["reason"]?.text == "lost" { lost += line[field]?.count ?? 0 }
    }
    #expect(lost > 0)
  }

  @Test func `a large message that fails is reported by the command and by the page`() throws {
    let agents = try Agents(["--message-limit", "300000", "--http", "127.0.0.1:0"], hasData: false)
    let page = try PageVisitor(agent: agents.path).events()
    let listener = try RunningProgram(["listen", "--agent", agents.path])
    #expect(listener.nextLine(of: listener.error) == "listening")
    #expect(
      listener.nextLine(of: listener.error)?.hasSuffix("up to 1 message came before listening began") == true)
    _ = try #require(try page.event("present"))
    try agents.broadcast(String(repeating: "x", count: 400_000))
    #expect(listener.nextLine(of: listener.error) == "grapevine listen: gap: 1 message of a is lost")
    #expect(try page.event("gap")?["missing"]?.count == 1)
  }

  @Test(arguments: [true, false], [["--topic", "news"], []])
  func `each listener that returns without a position is told of what its restarted agent has fetched`(
    hasData: Bool, options: [String]
  ) throws {
    let agents = try Agents(options, hasData: hasData)
    try agents.restartAndFetch()
    for _ in 0..<2 {
      let gap = try SocketListener("listen topic=news", at: agents.path).next()
      #expect(gap["event"]?.text == "gap" && gap["reason"]?.text == "earlier", "\(gap)")
      #expect(gap["missing"]?.count ?? 0 >= (options.isEmpty ? 1 : 3))
    }
  }

  @Test func `a listener that returns with its position gets what its restarted agent has fetched`() throws {
    let agents = try Agents(["--topic", "news"])
    let before = try SocketListener("listen topic=news from=now", at: agents.path)
    try agents.restartAndFetch()
    let after = try SocketListener("listen topic=news from=\(before.position)", at: agents.path)
    #expect(try after.next()["reason"]?.text == "restart")
    #expect(try after.next()["payload"]?.text == "away")
    // Within a run it continues exactly.
    let again = try SocketListener("listen topic=news from=\(after.position)", at: agents.path)
    try agents.broadcast("new", topic: "news")
    #expect(try (0..<3).map { _ in try again.next()["payload"]?.text } == ["away", "away", "new"])
  }

  @Test func `listeners of 2,000 topics get their messages after two restarts in a row`() throws {
    let agents = try Agents()
    let groups = (0..<40).map { group in (0..<50).map { "room/\(group * 50 + $0)" } }
    func listen(_ topics: [String], from: String) throws -> SocketListener {
      try SocketListener("listen from=\(from) topic=" + topics.joined(separator: " topic="), at: agents.path)
    }
    // The listeners end just before their agent stops, and are not back before it stops again.
    _ = try groups.map { try listen($0, from: "now") }
    try agents.restart {}
    try agents.restart {
      for topics in groups { try agents.broadcast("away", topic: topics[0]) }
      try agents.broadcast("last")
    }
    try agents.awaitDelivery(of: "last")
    for topics in groups {
      try #require(try listen(topics, from: "start").next()["topic"]?.text == topics[0])
    }
  }

  @Test func `a listener that stops reading leaves the retained messages to an absent member`() throws {
    let directory = try TemporaryDirectory()
    let (first, second) = (directory.file("a"), directory.file("b"))
    let sender = try WatchedAgent(["--memory", "64MiB"], control: first)
    try #require(sender.connects())
    let receiver = try WatchedAgent(join: try sender.address(), control: second)
    try #require(receiver.connects())
    func send(_ count: Int, topic: String) throws {
      let value = [UInt8](repeating: 120, count: 50_000)
      for _ in 0..<count {
        let connection = try ControlConnection(
          path: first, request: "broadcast 50000 topic=\(topic)", value: value)
        try #require(try connection.next(within: 120_000)?.starts(with: #"{"end":true"#.utf8) == true)
      }
    }
    let stalled = try SocketListener("listen topic=unread", at: first)
    try send(640, topic: "unread")
    let reading = try SocketListener("listen topic=news from=start", at: second)
    // The agent has no signal for a stalled listener, which it recognizes after 4 s.
    Thread.sleep(forTimeInterval: 4)
    receiver.freeze()
    try #require(sender.wait { $0.contains { $0["event"]?.text == "neighbourDown" } })
    try send(480, topic: "news")
    receiver.signal(SIGCONT)
    var delivered = 0
    while delivered < 480 {
      let line = try reading.next()
      try #require(line["event"]?.text == "delivery" || line["reason"]?.text == "earlier", "\(line)")
      if line["event"]?.text == "delivery" { delivered += 1 }
    }
    withExtendedLifetime(stalled) {}
  }

  @Test func `the command reconnects, and runs its command for what the agent has fetched`() throws {
    let agents = try Agents(["--topic", "news"])
    let listener = try RunningProgram([
      "listen", "--agent", agents.path, "--topic", "news", "--reconnect", "--exec", "cat; echo",
    ])
    #expect(listener.nextLine(of: listener.error) == "listening")
    try agents.restartAndFetch()
    try agents.broadcast("new", topic: "news")
    #expect((0..<4).map { _ in listener.nextLine() } == ["away", "away", "away", "new"])
    #expect(listener.line(with: "gap: the agent restarted", of: listener.error) != nil)
    // It does not outlive its reader while it waits.
    agents.receiver.signal(SIGTERM)
    #expect(listener.line(with: "waiting for it", of: listener.error) != nil)
    try listener.output.fileHandleForReading.close()
    listener.process.waitUntilExit()
    #expect(listener.process.terminationStatus == 0)
  }

  @Test func `a page that outlives its agent shows the restart, and what the agent has fetched`() throws {
    let agents = try Agents(["--topic", "news"])
    let web = try RunningProgram(["web", "--agent", agents.path, "--http", "127.0.0.1:0"])
    let visitor = try PageVisitor(web.line(with: "the web page is at http://127.0.0.1:"))
    let page = try visitor.events()
    try agents.broadcast("here")
    // The page may have it as a past message.
    while let line = page.line(), !line.contains(#""payload":"here""#) {}
    try agents.restartAndFetch()
    #expect(try page.event("gap")?["reason"]?.text == "restart")
    #expect(try page.event("message") { $0["payload"]?.text == "away" } != nil)
    web.terminate()
  }

  @Test func `history is marked, and skipping it is reported`() throws {
    let agents = try Agents(hasData: false)
    try agents.restartAndFetch()
    let line = ["listen", "--agent", agents.path, "--from", "start"]
    // Far older than the agent, whatever the clock's resolution.
    #expect(try RunningProgram(line).line(with: "first") == "a (history): first")
    let marked = try RunningProgram(
      line + ["--history", "deliver", "--exec", "echo $(cat) $GRAPEVINE_HISTORY"])
    #expect(marked.line(with: "first") == "first 1")
    let skipping = try RunningProgram(line + ["--exec", "cat"])
    #expect(skipping.line(with: "are skipped", of: skipping.error) != nil)
  }

  @Test func `a position that cannot be meant is refused`() throws {
    let end = try RunningProgram(["listen", "--from", "yesterday"]).finish()
    #expect(end.code == 64 && end.error.contains("--from is \"yesterday\""), "\(end)")
    for word in ["from=", "from=1:2", "from=0123456789abcdef:-1"] {
      #expect(throws: ControlFailure.self) { try ListenWords([word]) }
    }
  }
}
