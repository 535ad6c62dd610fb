// `grapevine agent --on`, with real agents.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Commands that an agent runs for events, end to end", .timeLimit(.minutes(5)))
struct HandlerEndToEndTests {
  /// The handlers' reports: the event as it was written, and the output of its command.
  private func outputs(_ events: [JSONValue]) -> [String] {
    events.compactMap { event in
      guard event["event"]?.text == "handler", let output = event["output"]?.text else { return nil }
      return "\(event["on"]?.text ?? ""): \(output)"
    }
  }

  @Test("messages, topics, tuples, questions and members each have their command run")
  func events() throws {
    let pair = try AgentPair([
      "--on", "message=echo \"$GRAPEVINE_NAME says $(cat)\"",
      "--on", "message:deploy=echo \"$GRAPEVINE_TOPIC $(cat)\" >&2",
      "--on", "tuple:web/=echo \"$GRAPEVINE_KEY $GRAPEVINE_CHANGE $(cat)\"",
      "--on", "question=echo \"asked $(cat)\"",
      "--on", "joined=grep -c '\"name\":\"a\"'",
      "--on", "left=echo \"$GRAPEVINE_NAME has left\"",
    ])
    try pair.send("hello")
    try pair.send("--topic", "deploy", "v42")
    let at = ["--agent", pair.directory.file("a")]
    #expect(try RunningProgram(["tuples", "put", "web/port", "80"] + at).finish().code == 0)
    // Nobody answers, and a question ends with its time.
    let asker = try RunningProgram(["ask", "--within", "60", "load?"] + at)
    #expect(pair.second.wait { outputs($0).contains("question: asked load?") })
    asker.send(SIGKILL)
    _ = asker.finish()
    pair.first.signal(SIGTERM)
    let expected: Set = [
      "message: a says hello", "message:deploy: deploy v42", "tuple:web/: web/port published 80",
      "question: asked load?", "joined: 1", "left: a has left",
    ]
    #expect(pair.second.wait { Set(outputs($0)) == expected }, "\(outputs(pair.second.printed))")
    // A second signal would end the first agent with another code.
    pair.second.signal(SIGTERM)
    #expect([pair.first, pair.second].map { $0.finish().code } == [0, 0])
    let delivered = pair.second.printed.filter { $0["event"]?.text == "delivery" }
    #expect(delivered.map { $0["payload"]?.text } == ["hello"])
  }

  @Test("a command that fails or times out is reported, and the next one runs")
  func faults() throws {
    let pair = try AgentPair([
      "--on-timeout", "4.5", "--on",
      "message=read word; case $word in slow) sleep 100;; bad) exit 3;; esac; echo $word",
    ])
    for word in ["bad", "slow", "good"] { try pair.send(word + "\n") }
    #expect(pair.second.wait { outputs($0) == ["message: good"] })
    let faults = pair.second.printed.compactMap { $0["event"]?.text == "handler" ? $0["fault"]?.text : nil }
    #expect(faults == ["exit code 3", "it timed out after 4.5 s"])
    pair.end()
  }

  @Test(
    "messages from before the agent joined are printed, and handled only when asked to",
    arguments: [false, true])
  func history(isWanted: Bool) throws {
    let pair = try AgentPair()
    try pair.send("old")
    // Members tell ages to 0.1 s.
    Thread.sleep(forTimeInterval: 0.5)
    let late = try WatchedAgent(
      ["--on", "message=cat"] + (isWanted ? ["--history", "handle"] : []), join: try pair.first.address())
    #expect(late.wait { $0.contains { $0["event"]?.text == "delivery" } })
    try pair.send("new")
    let expected = (isWanted ? ["message: old"] : []) + ["message: new"]
    #expect(late.wait { outputs($0) == expected }, "\(outputs(late.printed))")
    late.signal(SIGTERM)
    #expect(late.finish().code == 0)
    pair.end()
  }

  @Test("an invalid handler is refused with what is allowed")
  func usage() throws {
    for (text, error) in [
      ("message", "it must be EVENT=COMMAND"), ("message=", "it must be EVENT=COMMAND"),
      ("arrived=true", "has the event \"arrived\"; the events are message"),
      ("message:=true", "has the event \"message:\""),
    ] {
      let result = try RunningProgram(["agent", "--on", text]).finish()
      #expect(result.code == 64 && result.error.contains(error), "\(result)")
    }
  }
}
