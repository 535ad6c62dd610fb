// The web page of an agent: a program beside it, started with it, and started again when it fails.
//
// It holds the other end of a pipe, so it sees when the agent has ended, however that was.

import GrapevineControl
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Starts `grapevine-web` and looks after it.
struct WebPage: Sendable {
  /// Where to listen, as `HOST:PORT`.
  var address: String
  /// The file of a secret; nil without one.
  let tokenFile: String?
  /// Whether to serve metrics and probes, but no page.
  let isMetricsOnly: Bool
  /// The agent's control socket.
  let control: String
  let log: AgentLog
  /// Receives the page's URL at each start of the program, which generates a new token; nil without a page.
  let didStart: @Sendable (String?) -> Void

  /// Seconds until it is started again, which double each time it fails at once. Chosen here.
  private static let pauses = 1...64
  /// Seconds after which it counts as having worked. Chosen here.
  private static let steady: UInt64 = 60

  /// Starts it; returns where the page is, and the process that serves it.
  ///
  /// - Throws: `ControlFailure` when there can be no page, with what to do.
  func start() async throws -> (link: PageLink, process: pid_t) {
    let thread = try EventLoop(name: "web")
    let outcome = await withCheckedContinuation { continuation in
      Task.detached(executorPreference: thread) { self.run { continuation.resume(returning: $0) } }
    }
    return try outcome.get()
  }

  /// Looks after the program until this process ends, unless it does not begin.
  private func run(_ began: (Result<(link: PageLink, process: pid_t), ControlFailure>) -> Void) {
    let first: ServedPage
    do throws(ControlFailure) { first = try serve() } catch { return began(.failure(error)) }
    began(.success((first.link, first.process.pid)))
    var (page, pause): (ServedPage?, Int) = (first, Self.pauses.lowerBound)
    // A port that was any free one is to stay the same.
    var again = self
    if let colon = address.lastIndex(of: ":") { again.address = "\(address[..<colon]):\(first.port)" }
    while true {
      let start = MonotonicClock.now()
      let ended = page?.waitForEnd()
      let hasWorked = MonotonicClock.now().since(start) > Self.steady * 1_000_000_000
      if hasWorked { pause = Self.pauses.lowerBound }
      _ = poll(nil, 0, Int32(pause) * 1_000)
      // Behind the pause: a service manager ends this process together with that program.
      if let ended { log.complain("the web server exited (\(ended)), and is being restarted") }
      pause = min(2 * pause, Self.pauses.upperBound)
      do throws(ControlFailure) { page = try again.serve() } catch {
        page = nil
        log.complain("there is no web page: \(error)")
      }
    }
  }

  private func serve() throws(ControlFailure) -> ServedPage {
    var arguments: [String] = ["--agent", control, "--http", address, "--exit-at-end", "--json"]
    if isMetricsOnly { arguments.append("--metrics-only") }
    let page: ServedPage = try .start(arguments + (tokenFile.map { ["--http-token", $0] } ?? []))
    didStart(page.link.pageURL)
    return page
  }
}
