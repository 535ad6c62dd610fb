// Many, slow and unwanted clients of the web page: others are served all the same.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Web page under load", .timeLimit(.minutes(5)))
struct WebLoadTests {
  @Test("clients that never read, or never finish their request, hold up nobody")
  func slowClients() throws {
    let web = try WebAgent()
    var clients: [TestBrowser] = []
    for _ in 0..<200 {
      let client = try TestBrowser(port: web.port)
      client.ask("/api/events", port: web.port, web.visitor.authorization)
      clients.append(client)
      let half = try TestBrowser(port: web.port)
      half.send("GET /metrics HTTP/1.1\r\nHost: 127.0.0.1")
      clients.append(half)
    }
    let page = try web.visitor.events()
    _ = try #require(try page.event("present"))
    // More than all that they are sent has room for on the way.
    let text = String(repeating: "a", count: 1_000)
    let start = ContinuousClock.now
    for _ in 0..<5 {
      let sent = try RunningProgram(["send", "--agent", web.control, text]).finish()
      #expect(sent.code == 0, "\(sent)")
      #expect(try page.event("message")?["payload"]?.text == text)
      #expect(try web.get("/metrics").status == 200)
    }
    #expect(ContinuousClock.now - start < .seconds(30))
    withExtendedLifetime(clients) {}
    web.end()
  }

  @Test("the server keeps the priority that it is started with, so a busy machine does not starve it")
  func priority() throws {
    let web = try WebAgent()
    let server = try #require(web.agent.printed.last { $0["event"]?.text == "page" }?["process"]?.count)
    // 0 is PRIO_PROCESS, whose type differs between C libraries.
    let (own, served) = (getpriority(0, 0), getpriority(0, id_t(server)))
    #expect(served == own)
    web.end()
  }

  @Test("messages that arrive faster than people read are counted, and not shown")
  func manyMessages() throws {
    let web = try WebAgent()
    let page = try web.visitor.events()
    _ = try #require(try page.event("present"))
    let sender = try RunningProgram([
      "agent", "--bind", "127.0.0.1:0", "--join", web.address, "--control", "none",
    ])
    _ = try #require(try page.event("member") { $0["change"]?.text == "joined" })
    sender.say(String(repeating: "again\n", count: 20_000))
    let missed = try #require(try page.event("missed"))
    #expect(missed["count"]?.count ?? 0 > 0)
    sender.terminate()
    web.end()
  }
}

@Suite("Playground, end to end", .timeLimit(.minutes(5)))
struct PlaygroundTests {
  @Test("buttons kill, start, pause and cut real members; other pages cannot press them")
  func buttons() throws {
    let demo = try RunningProgram(["demo", "--http", "127.0.0.1:0", "--nodes", "4", "--rate", "0.01"])
    let visitor = try PageVisitor(demo.line(with: "http://"))
    let stranger = try TestBrowser.get(
      "/api/demo", port: visitor.port, method: "POST", ["X-Grapevine": "demo"], body: #"{"do":"add"}"#)
    #expect(stranger.status == 401)
    let page = try visitor.events()
    #expect(try page.event("reset")?["demo"] == .bool(true))
    func press(_ body: String, _ headers: [String: String] = ["X-Grapevine": "demo"]) throws -> String {
      try visitor.get("/api/demo", method: "POST", headers, body: body).body
    }
    var ids: [String: String] = [:]
    while ids.count < 4, let member = try page.event("member") {
      ids[member["name"]?.text ?? ""] = member["id"]?.text
    }
    let (watched, other) = (try #require(ids["merlot"]), try #require(ids["riesling"]))
    func change(_ change: Set<String>, of id: String) throws -> Bool {
      try page.event("member") { change.contains($0["change"]?.text ?? "") && $0["id"]?.text == id } != nil
    }
    #expect(try press(#"{"do":"add"}"#, [:]).contains("error"))
    #expect(try press(#"{"do":"kill","member":"\#(watched)"}"#).contains("choose another one"))
    #expect(try press(#"{"do":"kill","member":"\#(other)"}"#).hasPrefix(#"{"done":true,"#))
    // The page knows before the members notice.
    #expect(try page.event("processes") { $0["processes"]?[other]?.text == "ended" } != nil)
    #expect(try change(["failed"], of: other))
    #expect(try press(#"{"do":"restart","member":"\#(other)"}"#).hasPrefix(#"{"done":true,"#))
    #expect(try change(["joined"], of: other))
    #expect(try press(#"{"do":"pause","member":"\#(other)"}"#).hasPrefix(#"{"done":true,"#))
    #expect(try change(["failed"], of: other))
    #expect(try press(#"{"do":"resume","member":"\#(other)"}"#).hasPrefix(#"{"done":true,"#))
    #expect(try change(["merged", "recovered", "joined"], of: other))
    #expect(try press(#"{"do":"cut","members":["\#(other)"]}"#).hasPrefix(#"{"done":true,"#))
    #expect(try change(["failed"], of: other))
    // A page that is opened during a cut knows how the other side sees it.
    let late = try visitor.events()
    #expect(try late.event("side") { $0["member"]?.text == other } != nil)
    #expect(try press(#"{"do":"add"}"#).contains("heal the network first"))
    #expect(try press(#"{"do":"heal"}"#).hasPrefix(#"{"done":true,"#))
    #expect(try change(["merged", "recovered", "joined"], of: other))
    // Which of the two events comes first is up to the agents.
    let second = try visitor.events()
    _ = try #require(try second.event("present"))
    #expect(try press(#"{"do":"send","member":"\#(other)","text":"hello"}"#).hasPrefix(#"{"done":true,"#))
    #expect(try page.event("message") { $0["payload"]?.text == "hello" }?["name"]?.text == "riesling")
    let isEverywhere = { (sent: JSONValue) in
      ids.values.allSatisfy { $0 == other || sent["reached"]?[$0] != nil }
    }
    #expect(try second.event("sent", where: isEverywhere)?["others"]?.count == 3)
    #expect(try press(#"{"do":"put","key":"a b","value":"c\nd"}"#).hasPrefix(#"{"done":true,"#))
    #expect(try page.event("tuple") { $0["key"]?.text == "a b" }?["value"]?.text == "c\nd")
    #expect(try press("no JSON").contains("error") && press(#"{"do":"fly"}"#).contains("error"))
    demo.send(SIGINT)
    #expect(demo.finish().code == 130)
    #expect(blockUntil { (try? TestBrowser(port: visitor.port)) == nil })
  }
}
