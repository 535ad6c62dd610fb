// The error of `grapevine send` after its timeout.

import Foundation
import GrapevineConsole
import GrapevineControl
import TestSupport
import Testing

@testable import GrapevineClient

@Suite("A message that times out", .timeLimit(.minutes(5)))
struct SendTimeoutTests {
  /// Sends a request with a short timeout, and returns the text of its error; empty without one.
  private func failure(at socket: String, _ words: DirectWords = DirectWords()) throws -> String {
    // The announced byte is never sent, so no answer can overtake the timeout.
    var request: DirectWords = DirectWords()
    request.length = 1
    let connection: ControlConnection = try ControlConnection(
      path: socket, request: request.line("broadcast"))
    do {
      _ = try SendTimeout.nextLine(of: connection, within: 10, words)
      return ""
    } catch {
      return error.description
    }
  }

  @Test func `the error names the rate limit only while a running agent has a backlog there`() throws {
    let directory: TemporaryDirectory = try TemporaryDirectory()
    let socket: String = directory.file("a")
    let founder: WatchedAgent = try WatchedAgent()
    defer { founder.signal(SIGKILL) }
    let agent: WatchedAgent = try WatchedAgent(
      ["--rate-limit", "16KB/s"], join: founder.address(), control: socket)
    defer { agent.signal(SIGKILL) }
    try #require(agent.connects())
    #expect(try blockUntil { try failure(at: socket).contains("does not respond") })

    // At this rate it takes more than a minute.
    agent.say(String(repeating: String(repeating: ".", count: 999) + "\n", count: 1_200))
    var (counted, direct): (DirectWords, DirectWords) = (DirectWords(), DirectWords())
    (counted.time, direct.members) = (.seconds(1), ["web-1"])
    for (words, outcome) in [
      (DirectWords(), "was not sent"), (counted, "may still arrive"), (direct, "may still arrive"),
    ] {
      let text: String = "backlog at its rate limit, and the message \(outcome): retry later"
      #expect(try blockUntil { try failure(at: socket, words).contains(text) })
    }

    agent.freeze()
    #expect(try failure(at: socket).contains("does not respond"))
  }
}
