// The web page of a real agent, and what it tells monitoring.

import Foundation
import GrapevineConsole
import GrapevineCore
import GrapevineTransport
import TestSupport
import Testing

@Suite("Web page, end to end", .timeLimit(.minutes(5)))
struct WebEndToEndTests {
  @Test("every file of the page is served, with headers that keep others out")
  func files() throws {
    let web = try WebAgent()
    let page = try web.get("/")
    #expect(page.status == 200 && page.headers["content-type"] == "text/html; charset=utf-8")
    #expect(
      page.headers["content-security-policy"]?.hasPrefix("default-src 'none'; script-src 'self';") == true)
    #expect(page.headers["x-content-type-options"] == "nosniff" && page.headers["x-frame-options"] == "DENY")
    let folder = Repository.root.appending(path: "Sources/C/WebPage/page")
    for file in try FileManager.default.contentsOfDirectory(atPath: folder.path) {
      let answer = try web.get("/" + file)
      #expect(answer.status == 200, "\(file) is missing in CWebPage.c")
      #expect(try answer.body == String(contentsOf: folder.appending(path: file), encoding: .utf8))
    }
    let script = try web.get("/all.js").body
    #expect(!script.contains("\nimport ") && !script.contains("\nexport "))
    #expect(try web.get("/../Package.swift").status == 404 && web.get("/nothing").status == 404)
    let wrong = try web.get("/metrics", method: "POST")
    #expect(wrong.status == 405 && wrong.headers["allow"] == "GET, HEAD")
    let long = String(repeating: "a", count: 70_000)
    #expect(try TestBrowser.get("/metrics", port: web.port, method: "POST", body: long).status == 413)
    // A foreign page has no token, and cannot read the metrics, which need none.
    for headers in [["Host": "evil.example"], ["Origin": "http://evil.example"]] {
      #expect(try TestBrowser.get("/api/events", port: web.port, headers).status == 401)
      #expect(try TestBrowser.get("/metrics", port: web.port, headers).status == 403)
    }
    web.end()
  }

  @Test func `without epoll, as on a Mac, the page and its metrics are served`() throws {
    let directory = try TemporaryDirectory()
    let agent = try RunningProgram(
      [
        "agent", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--json", "--control", directory.file("a"),
      ],
      environment: ["GRAPEVINE_NO_EPOLL": "1"])
    let url = try #require(agent.line(with: "\"page\"")?.firstMatch(of: #/127\.0\.0\.1:(\d+)/#))
    let port = try #require(UInt16(url.output.1))
    #expect(try PageVisitor(agent: directory.file("a")).get("/").status == 200)
    #expect(
      try blockUntil {
        try TestBrowser.get("/metrics", port: port).body.contains("grapevine_deliveries_total")
      })
    #expect(agent.terminate().code == 0)
  }

  @Test("metrics are served in both formats of Prometheus, health and readiness as status codes")
  func monitoring() throws {
    let web = try WebAgent()
    let plain = try web.get("/metrics")
    #expect(plain.headers["content-type"] == "text/plain; version=0.0.4; charset=utf-8")
    #expect(plain.body.contains("\n# TYPE grapevine_deliveries_total counter\n"))
    #expect(plain.body.contains("\ngrapevine_members{status=\"alive\"} 1\n"))
    #expect(plain.body.contains("\n# TYPE grapevine_round_trip_seconds histogram\n"))
    // A help text says more than the name.
    let vague = plain.body.split(separator: "\n").filter { $0.hasPrefix("# HELP grapevine_") }.filter {
      line in
      let words = line.dropFirst("# HELP grapevine_".count).split(separator: " ", maxSplits: 1)
      let name = words[0].replacing("_total", with: "").replacing("_", with: " ")
      return words[1].dropLast().lowercased().replacing(":", with: "") == name
    }
    #expect(vague.isEmpty, "without a comment in the sources: \(vague)")
    let open = try web.get(
      "/metrics", ["Accept": "application/openmetrics-text;version=1.0.0,text/plain;q=0.5"])
    #expect(open.headers["content-type"]?.hasPrefix("application/openmetrics-text; version=1.0.0") == true)
    #expect(open.body.contains("\n# TYPE grapevine_deliveries counter\n") && open.body.hasSuffix("# EOF\n"))
    #expect(try web.passes("/health") && web.passes("/ready"))
    // As load balancers ask: HTTP/1.0 without a Host.
    let isHealthy = try blockUntil {
      let probe = try TestBrowser(port: web.port)
      probe.ask("/health", port: web.port, ["Host": ""], version: "1.0")
      return try probe.head().status == 200
    }
    #expect(isHealthy)
    // Nobody listens where it looks for its contact.
    let joining = try WebAgent(["--join-timeout", "forever"], join: "127.0.0.1:9")
    #expect(try joining.passes("/health") && joining.get("/ready").status == 503)
    joining.end()
    // Stopped, it answers nobody, and its page's program says so.
    web.agent.signal(SIGSTOP)
    #expect(blockUntil { (try? web.get("/health").status) == 503 })
    web.agent.signal(SIGCONT)
    #expect(blockUntil { (try? web.get("/health").status) == 200 })
    web.end()
  }

  @Test("the page is notified of members that join, fail and return, of messages, tuples and links")
  func events() throws {
    let web = try WebAgent()
    let page = try web.visitor.events()
    let reset = try #require(try page.event("reset"))
    #expect(reset["demo"] == .bool(false) && reset["version"]?.text == Release.version)
    let own = try #require(try page.event("member") { $0["name"]?.text == "watched" })
    #expect(own["self"] == .bool(true) && own["change"] == nil)
    func other() throws -> WatchedAgent { try WatchedAgent(["--name", "<b>\"]}"], join: web.address) }
    let first = try other()
    let joined = try #require(try page.event("member") { $0["change"]?.text == "joined" })
    #expect(joined["name"]?.text == "<b>\"]}")
    let id = try #require(joined["id"]?.text)
    let links = try #require(try page.event("links") { $0["members"]?[id] != nil })
    #expect(links["asked"]?.count == 2 && links["silent"] == .array([]))
    #expect(
      try RunningProgram(["tuples", "put", "--agent", web.control, "colour", "green"]).finish().code == 0)
    #expect(try page.event("tuple")?["key"]?.text == "colour")
    #expect(try RunningProgram(["send", "--agent", web.control, "</script>"]).finish().code == 0)
    #expect(try page.event("message")?["payload"]?.text == "</script>")
    first.signal(SIGKILL)
    #expect(try page.event("member") { $0["change"]?.text == "failed" }?["id"]?.text == id)
    let second = try other()
    #expect(try page.event("member") { $0["change"]?.text == "joined" }?["id"]?.text == id)
    // Earlier changes stand at the beginning of a page that is opened later.
    let later = try web.visitor.events()
    #expect(try later.event("past") { $0["data"]?["change"]?.text == "failed" }?["data"]?["id"]?.text == id)
    let message = try #require(try later.event("past") { $0["event"]?.text == "message" })
    #expect(message["data"]?["payload"]?.text == "</script>")
    // The cluster broadcasts tuples and questions as well.
    #expect(
      blockUntil { (try? web.get("/metrics").body.contains("\ngrapevine_messages_sent_total 1\n")) == true })
    let tuples = try web.get("/api/tuples?prefix=col").body.split(separator: "\n")
    #expect(tuples.count == 2 && tuples[0].contains("green") && tuples[1].contains("\"count\":1"))
    #expect(try web.get("/api/tuples?key=colour").body.contains("green"))
    #expect(try web.get("/api/tuples?keyHex=636f6c6f7572").body.contains("green"))
    // The numbers are asked for every two seconds.
    #expect(
      blockUntil { (try? web.get("/api/status").body.contains(#""counts":{"alive":2"#)) == true })
    second.signal(SIGTERM)
    _ = second.finish()
    web.end()
  }

  @Test("a page that was open before the agent had joined is notified of joining members, and of the agent")
  func early() throws {
    // Nobody listens where it looks for its contact.
    let web = try WebAgent(["--join-timeout", "forever"], join: "127.0.0.1:9")
    let page = try web.visitor.events()
    _ = try #require(try page.event("present"))
    let other = try WatchedAgent(["--name", "other"], join: web.address)
    var left: Set = ["watched", "other joined"]
    let last = try page.event("member") { member in
      left.remove((member["name"]?.text ?? "") + (member["change"]?.text.map { " \($0)" } ?? ""))
      return left.isEmpty
    }
    #expect(last != nil, "not told: \(left)")
    other.signal(SIGKILL)
    web.end()
  }

  @Test func `by default, only users of the control socket can open the page, and metrics stay open`() throws
  {
    let web = try WebAgent()
    #expect(try RunningProgram(["tuples", "put", "--agent", web.control, "k", "hunter2"]).finish().code == 0)
    for path in ["/", "/api/events", "/api/status", "/api/tuples?key=k", "/metrics/../api/tuples?key=k"] {
      let answer = try TestBrowser.get(path, port: web.port)
      #expect(answer.status == 401 && answer.body.contains("'grapevine info'"), "\(path)")
    }
    for path in ["/metrics", "/health", "/ready"] {
      #expect(try blockUntil { try TestBrowser.get(path, port: web.port).status == 200 }, "\(path)")
    }
    let token = try #require(web.visitor.url.split(separator: "=").last.map(String.init))
    let cookie = try #require(try TestBrowser.get("/?token=" + token, port: web.port).headers["set-cookie"])
    let header = ["Cookie": String(cookie.prefix { $0 != ";" })]
    #expect(try TestBrowser.get("/api/tuples?key=k", port: web.port, header).body.contains("hunter2"))
    // Neither a saved page nor a log may contain the token.
    let state = try #require(try web.visitor.events().event("agent"))
    #expect(token.count == 32 && !"\(state)".contains(token) && !"\(web.agent.printed)".contains(token))
    web.end()
    let logged = try RunningProgram(["agent", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"])
    #expect(logged.line(with: "the web page is at", of: logged.error)?.contains("token=") == false)
    logged.terminate()
  }

  @Test("with a token, a page is opened with it once, and monitoring sends it each time")
  func token() throws {
    let directory = try TemporaryDirectory()
    let (file, secret) = (directory.file("token"), "0123456789abcdef")
    try "\(secret)\n".write(toFile: file, atomically: true, encoding: .utf8)
    chmod(file, 0o600)
    let web = try WebAgent(["--http", "0.0.0.0:0", "--http-token", file])
    let url = try #require(web.agent.printed.last { $0["event"]?.text == "page" }?["url"]?.text)
    #expect(!url.contains("0.0.0.0"), "no browser finds \(url)")
    let refused = try web.get("/")
    #expect(refused.status == 401 && refused.headers["www-authenticate"] == #"Bearer realm="grapevine""#)
    #expect(try web.get("/api/events").status == 401)
    #expect(try web.get("/metrics").status == 401 && web.passes("/health"))
    #expect(try web.get("/?token=fedcba9876543210").status == 401)
    let first = try web.get("/?token=" + secret)
    #expect(first.status == 303 && first.headers["location"] == "/")
    let cookie = try #require(first.headers["set-cookie"])
    #expect(cookie.hasSuffix("; Path=/; Max-Age=34560000; HttpOnly; SameSite=Lax"))
    #expect(try web.get("/", ["Cookie": String(cookie.prefix { $0 != ";" })]).status == 200)
    #expect(try web.get("/metrics", ["Authorization": "Bearer " + secret]).status == 200)
    web.end()
  }

  @Test("grapevine web serves the page of an agent that runs already")
  func beside() throws {
    let directory = try TemporaryDirectory()
    let agent = try WatchedAgent(control: directory.file("a.sock"))
    _ = try agent.address()
    let web = try RunningProgram(["web", "--agent", directory.file("a.sock"), "--http", "127.0.0.1:0"])
    let visitor = try PageVisitor(web.line(with: "the web page is at http://127.0.0.1:"))
    #expect(try blockUntil { try visitor.get("/ready").status == 200 })
    #expect(try TestBrowser.get("/api/tuples?prefix=", port: visitor.port).status == 401)
    let page = try visitor.events()
    _ = try #require(try page.event("present"))
    // A dead agent is told again and again, and to new pages with its last state.
    let death = UInt64(Date().timeIntervalSince1970 * 1_000)
    agent.signal(SIGKILL)
    _ = agent.finish()
    for _ in 0..<3 {
      let since = try #require(try page.event("silence")?["since"]?.count)
      #expect(since + 2_000 > death && since < death + 2_000)
    }
    let later = try visitor.events()
    #expect(try later.event("silence")?["since"] != nil)
    #expect(try visitor.get("/health").status == 503)
    let next = try WatchedAgent(control: directory.file("a.sock"))
    #expect(try page.event("silence") { $0["since"] == nil } != nil)
    web.terminate()
    next.signal(SIGTERM)
    _ = next.finish()
  }

  @Test("a page at localhost answers at all addresses of that name")
  func localhost() throws {
    let web = try WebAgent(["--http", "localhost:0"])
    for address in try Endpoint.resolve("localhost:\(web.port)") {
      let host = address.ipv4 == nil ? "::1" : "127.0.0.1"
      let script =
        "exec 3<>/dev/tcp/\(host)/\(web.port); printf 'GET /health HTTP/1.0\\r\\n\\r\\n' >&3; head -n 1 <&3"
      var answer = ""
      // The status is 503 while the agent is slow.
      _ = try blockUntil {
        answer = try RunningProgram(["-c", script], program: URL(filePath: "/bin/bash")).finish().output
        return !answer.contains(" 503 ")
      }
      #expect(answer.hasPrefix("HTTP/1.0 200") || answer.hasPrefix("HTTP/1.1 200"), "\(host): \(answer)")
    }
    web.end()
  }

  @Test("an agent that cannot serve its page ends, and reports why")
  func noPage() throws {
    let web = try WebAgent()
    let directory = try TemporaryDirectory()
    func start(_ line: String..., program: URL = RunningProgram.grapevine) throws -> (
      error: String, code: Int32
    ) {
      let end = try RunningProgram(
        ["agent", "--bind", "127.0.0.1:0", "--control", directory.file("b.sock")] + line, program: program
      ).finish()
      return (end.error, end.code)
    }
    let taken = try start("--http", "127.0.0.1:\(web.port)")
    #expect(
      taken.code == 1 && taken.error.contains("is in use: choose another port with --http\n"), "\(taken)")
    let port = try start("--http", "\(web.port)")
    #expect(port.code == 1 && port.error.contains("127.0.0.1:\(web.port) is in use"), "\(port)")
    // It may be this agent that has the port.
    let check = try start("--check", "--http", "127.0.0.1:\(web.port)")
    #expect(check.code == 0, "\(check)")
    let alone = directory.file("grapevine")
    // By another process: a child of another test would inherit a descriptor for writing, and a program that is open for
    // writing cannot start (execve(2), ETXTBSY).
    let copied = try RunningProgram(
      [RunningProgram.grapevine.path, alone], program: URL(filePath: "/bin/cp")
    ).finish()
    try #require(copied.code == 0, "\(copied.error)")
    let missing = try start("--http", "127.0.0.1:0", program: URL(filePath: alone))
    #expect(missing.code == 1 && missing.error.contains("grapevine-web is missing"), "\(missing)")
    web.end()
  }

  @Test func `a server gets a port that the previous one releases while it waits`() throws {
    func address(_ port: UInt16) throws -> PageAddress {
      try CommandLineTable.web.pageAddress("127.0.0.1:\(port)", .none)
    }
    let previous = try ListeningPlace(try address(0))
    #expect(throws: ControlFailure.self) { try ListeningPlace.open(try address(previous.port)) { false } }
    var attempts = 0
    let next = try ListeningPlace.open(try address(previous.port)) {
      attempts += 1
      if attempts == 2 { previous.stop() }
      Thread.sleep(forTimeInterval: 0.02)
      return attempts < 3_000
    }
    next.stop()
    #expect(attempts >= 2 && next.port == previous.port)
  }

  @Test(arguments: ["nowhere", "99999", "0.0.0.0:7980", "[::]:7980"])
  func `an address that cannot be meant is a fault of the command line, wherever it is given`(address: String)
    throws
  {
    for command in [["agent"], ["agent", "--check"], ["web"], ["demo"]] {
      let end = try RunningProgram(command + ["--http", address]).finish()
      let cause = address.hasSuffix(":7980") ? "--http \(address) is reachable" : "--http is \"\(address)\""
      #expect(end.code == 64 && end.error.contains(cause), "\(command): \(end)")
      // A demo has no such option.
      let hasAdvice = end.error.contains("--http-token")
      #expect(hasAdvice == (address.hasSuffix(":7980") && command != ["demo"]), "\(command): \(end)")
    }
  }

  @Test func `a secret that is missing, or that others can read, is refused`() throws {
    let directory = try TemporaryDirectory()
    let file = directory.file("token")
    func ends(_ text: String) throws {
      for (more, code) in [(["--check"], Int32(64)), ([], 1)] {
        let line = ["agent", "--bind", "127.0.0.1:0", "--control", directory.file("a.sock")] + more
        let end = try RunningProgram(line + ["--http", "127.0.0.1:0", "--http-token", file]).finish()
        #expect(end.code == code && end.error.contains(text), "\(end)")
      }
    }
    try ends("does not exist")
    try "0123456789abcdef\n".write(toFile: file, atomically: true, encoding: .utf8)
    chmod(file, 0o644)
    try ends("chmod 600 \(file)")
  }

  @Test("the page ends with its agent however that ends, and is back when only its own program fails")
  func lives() throws {
    let web = try WebAgent()
    let program = try #require(web.agent.printed.last { $0["event"]?.text == "page" }?["process"]?.count)
    let page = try web.visitor.events()
    kill(pid_t(program), SIGKILL)
    #expect(try page.event("nothing") == nil)
    #expect(blockUntil { (try? web.get("/health").status) == 200 })
    #expect(try blockUntil { try PageVisitor(agent: web.control).get("/").status == 200 })
    web.agent.signal(SIGKILL)
    #expect(web.agent.finish().error.contains("the web server exited (signal 9)"))
    #expect(blockUntil { (try? TestBrowser(port: web.port)) == nil })
  }
}
