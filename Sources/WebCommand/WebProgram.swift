// One thread between the agent's control socket and browsers. It polls both, and handles whatever is ready.

import CGrapevineMicroHTTPD
import CGrapevineWebPage
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Everything that `grapevine-web` does after it has begun.
final class WebProgram {
  private let rules: AccessRules
  private let feed: AgentFeed
  private let hub = EventHub()
  private let playground: DemoLine?
  private let readsInput: Bool
  private var server: HTTPServer?
  /// The modules of the page, as `/all.js`.
  private lazy var script = PreparedAnswer(
    type: "text/javascript; charset=utf-8",
    Array(
      PageScript.joined(from: "page") {
        Self.bytes(of: $0 + ".js").map { String(decoding: $0, as: UTF8.self) }
      }.utf8))

  init(
    agent: String, _ place: ListeningPlace, _ rules: AccessRules, isPlayground: Bool, readsInput: Bool
  ) throws(ControlFailure) {
    (self.rules, self.readsInput) = (rules, readsInput)
    feed = AgentFeed(path: agent, hub: hub, isPlayground: isPlayground, isMetricsOnly: rules.isMetricsOnly)
    playground = isPlayground ? DemoLine { [hub] in hub.tell($0, $1) } : nil
    if let playground {
      let members = hub.state
      hub.state = { members() + playground.state }
    }
    let limits: HTTPServer.Limits = rules.isMetricsOnly ? .metrics : .page
    server = try HTTPServer(place.descriptors, limits, hub) { [unowned self] in answer($0) }
  }

  /// Serves until standard input ends, if that matters, or a signal is received.
  func run() -> Int32 {
    guard let server else { return ExitCode.failure }
    let input: Int32 = readsInput || playground != nil ? 0 : -1
    while true {
      server.run()
      // After the server, since its requests may schedule requests to the agent.
      let deadline = feed.turn()
      let own: [Int32] = [input] + feed.descriptors
      var list = own.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) } + server.waits
      _ = poll(&list, nfds_t(list.count), milliseconds(until: deadline, server.wait))
      let ready = list.prefix(own.count).filter { $0.revents != 0 }.map(\.fd)
      if ready.contains(input), !readInput() { return ExitCode.success }
      for descriptor in ready where descriptor != input { feed.read(descriptor) }
    }
  }

  private func milliseconds(until deadline: Instant, _ limit: Int32?) -> Int32 {
    let rest = deadline.since(MonotonicClock.now())
    let wait = deadline == .never ? Int32.max : Int32(clamping: rest / 1_000_000 + (rest > 0 ? 1 : 0))
    return min(wait, limit ?? .max)
  }

  /// Reads lines from the parent process; returns false when that has closed the pipe.
  private func readInput() -> Bool {
    var bytes = [UInt8](repeating: 0, count: 4_096)
    let count = read(0, &bytes, bytes.count)
    guard count > 0 else { return count < 0 && (errno == EAGAIN || errno == EINTR) }
    playground?.hear(bytes[..<count])
    return true
  }
}

// Requests.
extension WebProgram {
  /// Returns the response to a request; nil when it is sent later.
  private func answer(_ request: Request) -> Answer? {
    let isSafe = ["GET", "HEAD"].contains(request.method)
    let isProbe = Self.probes.contains(request.path)
    guard !rules.isMetricsOnly || isProbe || request.path == "/metrics" else {
      return .text(404, "this server has --metrics-only: it serves /metrics, /health and /ready")
    }
    let applicable: AccessRules = request.path == "/metrics" ? rules.forMetrics : rules
    switch applicable.verdict(on: Credentials(request), isProbe: isProbe, isSafe: isSafe) {
    case .allowed: break
    case .refused(401, let reason):
      return .text(401, reason, headers: [("WWW-Authenticate", #"Bearer realm="grapevine""#)])
    case .refused(let status, let reason): return .text(status, reason)
    case .keepsToken: return .content(status: 303, [], headers: [("Location", "/"), ("Set-Cookie", cookie)])
    }
    if request.path == "/api/demo", let playground { return act(request, playground) }
    guard isSafe else {
      return .text(405, "this server only answers GET and HEAD", headers: [("Allow", "GET, HEAD")])
    }
    return tell(request)
  }

  /// The paths that answer any client, whatever it calls this server.
  private static let probes: Set = ["/health", "/ready"]

  /// The token as a cookie. Lax: links of other pages open this one, and their other requests do not get the cookie. 400
  /// days is the longest age that browsers accept (RFC 6265bis, 5.5 and 5.6.7).
  private var cookie: String {
    "\(rules.cookieName)=\(rules.token ?? ""); Path=/; Max-Age=\(400 * 86_400); HttpOnly; SameSite=Lax"
  }

  private func tell(_ request: Request) -> Answer? {
    switch request.path {
    case "/metrics":
      let isOpen = request.header("Accept")?.contains("application/openmetrics-text") == true
      let format = isOpen ? OpenMetrics.Format.openMetrics : .prometheus
      return later(request) { .prepared($0.metrics(format)) }
    case "/health": return later(request, within: Self.probeTime) { _ in .text(200, "the agent answers") }
    case "/ready":
      return later(request, within: Self.probeTime) { feed in
        if let fault = AgentHealth.fault(in: feed.state) { return .text(503, fault) }
        return .text(200, feed.state["lifecycle"]?.text ?? "unknown")
      }
    case "/api/events":
      return hub.hasRoom ? .events : .text(503, "too many pages are open")
    case "/api/status":
      return later(request, within: Self.probeTime) { feed in
        feed.renewFailures()
        return Self.status(feed)
      }
    case "/api/tuples": return tuples(request)
    case "/":
      feed.expectPage()
      return file("page.html")
    default: return file(String(request.path.dropFirst()))
    }
  }

  /// Returns how many members are in each state, for hidden pages.
  private static func status(_ feed: AgentFeed) -> Answer {
    .json { object in
      object.field("counts") { counts in
        for status in MemberStatus.allCases {
          counts.field(.escaping("\(status)"), feed.state["counts"]?["\(status)"]?.count ?? 0)
        }
      }
      object.field("failedElsewhere", feed.failedElsewhere)
    }
  }

  /// Answers with the tuples of a prefix, or with one tuple in full.
  private func tuples(_ request: Request) -> Answer? {
    let hexadecimal = request.query("keyHex").map { Hexadecimal.bytes($0) ?? [] }
    let key = hexadecimal ?? request.query("key").map { Array($0.utf8) }
    let prefix = request.query("prefix") ?? ""
    guard max(prefix.utf8.count, key?.count ?? 0) <= Self.prefixLimit else {
      return .text(400, "no key is as long as this prefix")
    }
    let take: ([UInt8]?) -> Void = { [weak self] lines in
      let answer = lines.map { Answer.content(type: "application/x-ndjson", $0) }
      self?.server?.resume(request, answer ?? Self.silence)
    }
    if let key { feed.readTuple(key: key, take: take) } else { feed.listTuples(prefix: prefix, take: take) }
    return nil
  }

  /// Bytes of the longest key (wire.md).
  private static let prefixLimit = 255
  /// The timeout for the agent to answer a probe. Chosen here: less than the 1 s that Kubernetes waits.
  private static let probeTime: Nanoseconds = 900_000_000
  private static var silence: Answer { .text(503, "the agent does not answer") }

  /// Answers with the state of the agent, once that is fresh.
  private func later(
    _ request: Request, within time: Nanoseconds = AgentFeed.patience,
    _ answer: @escaping (AgentFeed) -> Answer
  ) -> Answer? {
    feed.whenFresh(within: time) { [weak self] isFresh in
      guard let self else { return }
      server?.resume(request, isFresh ? answer(feed) : Self.silence)
    }
    return nil
  }

  private static func bytes(of name: String) -> UnsafeRawBufferPointer? {
    gv_page_find(name).map { UnsafeRawBufferPointer(start: $0.pointee.bytes, count: $0.pointee.length) }
  }

  private func file(_ name: String) -> Answer {
    if name == "all.js" { return .prepared(script) }
    guard let bytes = Self.bytes(of: name) else { return .text(404, "there is no such page") }
    let types = ["html": "text/html", "css": "text/css", "js": "text/javascript", "svg": "image/svg+xml"]
    let type = types[name.split(separator: ".").last.map(String.init) ?? ""] ?? "application/octet-stream"
    return .file(type: type + "; charset=utf-8", bytes)
  }

  private func act(_ request: Request, _ playground: DemoLine) -> Answer? {
    // A foreign page can send neither this header nor a method such as PUT without permission (Fetch
    // Standard, 3.2.1 and 4.8: what is not safelisted has a preflight, which is not answered here).
    guard request.method == "POST", request.header("X-Grapevine") == "demo" else {
      return .json(403) { $0.field("error", "Only the page of the playground does this.") }
    }
    playground.ask(request.body) { [weak self] answer in
      self?.server?.resume(request, .content(type: "application/json", answer))
    }
    return nil
  }
}

extension Credentials {
  init(_ request: Request) {
    self.init(
      host: request.header("Host"), origin: request.header("Origin"),
      site: request.header("Sec-Fetch-Site"), authorization: request.header("Authorization"),
      cookie: request.header("Cookie"), token: request.query("token"))
  }
}
