// What members store from 0.9.0 on can be read completely: many topics of listeners, and messages that no reader has handled.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Topics and unhandled messages of 0.9.0 open completely", .timeLimit(.minutes(5)))
struct ReleasedUnhandledTests {
  private let copy: ReleasedCopy
  private let large = String(repeating: "x", count: 300_000)

  init() throws { copy = try ReleasedCopy() }

  /// Starts an agent on a data directory, as if its predecessor had just stopped.
  private func resume(
    _ name: String, _ options: [String] = [], join: String? = nil, control: String = "none"
  ) throws -> WatchedAgent {
    try copy.redate("733b0f04/" + name)
    let data = ["--data", copy.file("733b0f04/" + name)] + (join == nil ? ["--join-timeout", "1"] : [])
    let agent = try WatchedAgent(data + options, join: join, control: control)
    try #require(agent.connects())
    return agent
  }

  private func payloads(_ events: [JSONValue]) -> [String] { events.compactMap { $0["payload"]?.text } }

  @Test func `an agent subscribes to the 200 topics of its earlier listeners`() throws {
    let (socket, senderSocket) = (copy.file("agent.sock"), copy.file("sender.sock"))
    let agent = try resume("listened", control: socket)
    let sender = try WatchedAgent(join: try agent.address(), control: senderSocket)
    try #require(sender.connects())
    let groups = (0..<4).map { group in (0..<50).map { "room/\(group * 50 + $0)" } }
    // The last message has no topic, and is delivered after the others.
    for option in groups.joined().map({ " topic=" + $0 }) + [""] {
      let connection = try ControlConnection(
        path: senderSocket, request: "broadcast 1 order=causal" + option,
        value: option.isEmpty ? [0x21] : [0x2e])
      try #require(try connection.next(within: 60_000)?.starts(with: #"{"end":true"#.utf8) == true)
    }
    try #require(agent.wait { payloads($0).contains("!") })
    // A listener that starts later finds the messages only if the agent was subscribed when they arrived.
    for topics in groups {
      let listener = try WatchedAgent(
        running: ["listen", "--json", "--from", "start", "--agent", socket] + topics.map { "--topic=" + $0 })
      #expect(listener.wait { $0.compactMap { $0["topic"]?.text } == topics })
    }
    withExtendedLifetime((agent, sender)) {}
  }

  @Test func `messages that were held back follow the large message that they waited for`() throws {
    let sender = try resume("held-sender")
    let agent = try resume("held", join: try sender.address())
    #expect(agent.wait { payloads($0) == [large, "held 1", "held 2"] })
    withExtendedLifetime(sender) {}
  }

  @Test func `an unread large message that no other member has is delivered`() throws {
    let seed = try WatchedAgent()
    let agent = try resume("unread-large", ["--topic", "room"], join: try seed.address())
    #expect(agent.wait { payloads($0) == [large, "unread"] })
    withExtendedLifetime(seed) {}
  }
}
