// The web page of an agent: a program beside it, started with it, and started again when it fails.
//
// It holds the other end of a pipe, so it sees when the agent has ended, however that was.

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
  /// The agent's control socket.
  let control: String
  let log: AgentLog

  /// Seconds until it is started again, which double each time it fails at once. Chosen here.
  private static let pauses = 1...64
  /// Seconds after which it counts as having worked. Chosen here.
  private static let steady: UInt64 = 60

  /// Starts it; returns where the page is, and the process that serves it.
  ///
  /// - Throws: `ControlFailure` when there can be no page, with what to do.
  func start() async throws -> (url: String, process: pid_t) {
    let thread = try EventLoop(name: "web")
    let outcome = await withCheckedContinuation { continuation in
      Task.detached(executorPreference: thread) { self.run { continuation.resume(returning: $0) } }
    }
    return try outcome.get()
  }

  /// Looks after the program until this process ends, unless it does not begin.
  private func run(_ began: (Result<(url: String, process: pid_t), ControlFailure>) -> Void) {
    let first: ServedPage
    do throws(ControlFailure) { first = try serve() } catch { return began(.failure(error)) }
    began(.success((first.url, first.process.pid)))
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
      if let ended { log.complain("the program of the web page has ended (\(ended)), and is started again") }
      pause = min(2 * pause, Self.pauses.upperBound)
      do throws(ControlFailure) { page = try again.serve() } catch {
        page = nil
        log.complain("there is no web page: \(error)")
      }
    }
  }

  private func serve() throws(ControlFailure) -> ServedPage {
    let arguments = ["--agent", control, "--http", address, "--exit-at-end", "--json"]
    return try ServedPage.start(arguments + (tokenFile.map { ["--http-token", $0] } ?? []))
  }
}

/// A running `grapevine-web`.
struct ServedPage {
  let process: ChildProcess
  /// Where the page is.
  let url: String
  let port: UInt64

  /// Milliseconds for it to begin. Chosen here: far beyond what it needs, also where a name server is slow.
  private static let patience: Int32 = 20_000

  /// Starts it with these arguments, among them `--json`, and waits until it listens.
  static func start(_ arguments: [String]) throws(ControlFailure) -> ServedPage {
    let path = try WebCommand.program.path()
    let process: ChildProcess
    do {
      // In a group of its own, so that a Ctrl-C reaches it no earlier than the agent has left.
      process = try .start(path: path, arguments: arguments, leadsGroup: true)
    } catch {
      throw ControlFailure(error.description)
    }
    var first: JSONValue?
    while first == nil, process.output >= 0 {
      var wait = pollfd(fd: process.output, events: Int16(POLLIN), revents: 0)
      guard poll(&wait, 1, Self.patience) != 0 else { break }
      _ = process.readLines { line in first = first ?? (try? JSONReader.read(line)) }
    }
    guard let url = first?["url"]?.text else {
      process.signal(SIGKILL)
      process.reap(waiting: true)
      throw ControlFailure(
        first?["error"]?.text ?? "\(path) does not start: \(process.statusText)",
        reason: first?["reason"]?.text)
    }
    return ServedPage(process: process, url: url, port: first?["port"]?.count ?? 0)
  }

  /// Waits until it ends; returns how.
  func waitForEnd() -> String {
    while process.output >= 0 {
      var wait = pollfd(fd: process.output, events: Int16(POLLIN), revents: 0)
      _ = poll(&wait, 1, -1)
      _ = process.readBytes()
    }
    process.reap(waiting: true)
    return process.statusText
  }
}
