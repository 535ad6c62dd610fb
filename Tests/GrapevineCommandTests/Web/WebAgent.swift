// An agent with a web page, for tests.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

/// An agent that shows its cluster at a free port of this machine.
struct WebAgent {
  let directory: TemporaryDirectory
  let agent: WatchedAgent
  let address: String
  let visitor: PageVisitor

  init(_ more: [String] = [], join: String? = nil) throws {
    directory = try TemporaryDirectory()
    agent = try WatchedAgent(
      ["--name", "watched", "--http", "127.0.0.1:0"] + more, join: join, control: directory.file("a.sock"))
    address = try agent.address()
    _ = agent.wait { $0.contains { $0["event"]?.text == "page" } }
    let url = agent.printed.last { $0["event"]?.text == "page" }?["url"]?.text
    visitor =
      try more.contains("--metrics-only") ? PageVisitor(url) : PageVisitor(agent: directory.file("a.sock"))
    // One that founds a cluster is its member a moment after it listens.
    if join == nil { #expect(agent.wait { $0.contains { $0["state"]?.text == "connected" } }) }
  }

  var port: UInt16 { visitor.port }
  var control: String { directory.file("a.sock") }

  func get(_ path: String, method: String = "GET", _ headers: [String: String] = [:]) throws
    -> TestBrowser.Answer
  {
    try visitor.get(path, method: method, headers)
  }

  /// Waits until a probe succeeds. It fails rightly while the agent needs 0.9 s to answer.
  func passes(_ probe: String) throws -> Bool { try blockUntil { try get(probe).status == 200 } }

  func end() {
    agent.signal(SIGTERM)
    #expect(agent.finish().code == 0)
  }
}
