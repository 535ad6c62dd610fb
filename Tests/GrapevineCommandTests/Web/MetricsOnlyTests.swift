// `--metrics-only`: a port that needs no token, because it shows no data of the application.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("Web server with --metrics-only", .timeLimit(.minutes(5)))
struct MetricsOnlyTests {
  private static let pagePaths = [
    "/", "/all.js", "/page.html", "/api/events", "/api/status", "/api/tuples?prefix=",
    "/api/tuples?key=confidential", "/api/demo", "/metrics/../api/tuples",
  ]

  @Test func `other machines get metrics and probes without a token, and nothing else`() throws {
    let web = try WebAgent(["--http", "0.0.0.0:0", "--metrics-only", "--tag", "confidential=confidential"])
    for words in [
      ["tuples", "put", "confidential", "confidential"], ["send", "--topic", "confidential", "confidential"],
    ] {
      #expect(try RunningProgram(words + ["--agent", web.control]).finish().code == 0)
    }
    #expect(try web.passes("/health") && web.passes("/ready"))
    #expect(try blockUntil { try web.get("/metrics").body.contains("\ngrapevine_tuples 1\n") })
    let metrics = try web.get("/metrics", ["Host": "gossip:7980"])
    #expect(metrics.status == 200 && !metrics.body.contains("confidential"))
    #expect(!metrics.body.contains("watched"), "the metrics name a member")
    for path in Self.pagePaths {
      for method in ["GET", "POST"] {
        let answer = try web.get(path, method: method)
        #expect(answer.status == 404 && answer.body.contains("--metrics-only"), "\(method) \(path)")
      }
    }
    #expect(try web.get("/metrics", method: "POST").status == 405)
    web.end()
  }

  @Test func `a token protects the metrics, and does not bring the page back`() throws {
    let directory = try TemporaryDirectory()
    let (file, secret) = (directory.file("token"), "0123456789abcdef")
    try secret.write(toFile: file, atomically: true, encoding: .utf8)
    chmod(file, 0o600)
    let web = try WebAgent(["--metrics-only", "--http-token", file])
    let header = ["Authorization": "Bearer " + secret]
    #expect(try web.get("/metrics").status == 401 && web.passes("/health"))
    #expect(try web.get("/metrics", header).status == 200)
    for path in Self.pagePaths { #expect(try web.get(path, header).status == 404, "\(path)") }
    web.end()
  }

  @Test func `a server that is restarted still serves no page`() throws {
    let web = try WebAgent(["--metrics-only"])
    let server = try #require(web.agent.printed.last { $0["event"]?.text == "page" }?["process"]?.count)
    kill(pid_t(server), SIGKILL)
    #expect(blockUntil { kill(pid_t(server), 0) != 0 && (try? web.get("/metrics"))?.status == 200 })
    #expect(try web.get("/").status == 404)
    web.end()
  }

  @Test(arguments: [
    (["agent", "--metrics-only"], "--metrics-only requires --http"),
    (["web", "--metrics-only", "--playground"], "--playground needs the web page"),
    (["agent", "--http", "0.0.0.0:7980"], "or add --metrics-only"),
  ])
  func `options that do not fit together are refused`(words: [String], cause: String) throws {
    let end = try RunningProgram(words).finish()
    #expect(end.code == 64 && end.error.contains(cause), "\(end)")
  }
}
