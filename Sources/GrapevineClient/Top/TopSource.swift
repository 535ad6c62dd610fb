// The connections of `grapevine top` to an agent: repeated requests, and streams of events and messages. None of them
// blocks, so keys work while the agent is stopped or restarts.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// An event or a message.
struct TopNews: Equatable {
  var time: String
  var text: String
  var isWarning = false
}

/// Polls an agent, and reconnects when it restarts.
final class TopSource {
  /// Events that are kept. Chosen here: more than a terminal shows.
  private static let linesKept = 200
  /// The response timeout, after which the screen shows a warning. Chosen here: far more than a running agent
  /// needs.
  private static let patience: Nanoseconds = 5_000_000_000
  /// Time between attempts to reconnect. Chosen here.
  private static let retry: Nanoseconds = 500_000_000
  /// Least time between the counters of a rate. Chosen here: rates over less vary too much.
  private static let leastSpan: Nanoseconds = 500_000_000
  /// Time between requests for the failures that other members saw. Chosen here: as for the web page.
  private static let failureInterval: Nanoseconds = 10_000_000_000

  private let path: String
  private let interval: Nanoseconds
  private var round: TopRound?
  private var failures: TopFailures?
  private var (due, failuresDue) = (Instant(), Instant())
  /// Whether the next response replaces the accounts of failures. Their times vary by milliseconds between responses.
  private var wantsAccounts = false
  /// The connections that stream messages and events.
  private var streams: [ControlConnection] = []
  /// The latest counters with the agent's timestamps: as many as rates need.
  private var counted: [(at: UInt64, counters: JSONValue)] = []

  /// The latest snapshot; nil before the first response.
  private(set) var look: TopLook?
  private(set) var news: [TopNews] = []
  /// Since when the agent has not answered, as a sentence; nil while it answers.
  private(set) var silence: String? { didSet { if silence != oldValue { changes += 1 } } }
  /// Counts changes, so that the screen is drawn only for new ones.
  private(set) var changes = 0

  init(path: String, interval: Nanoseconds) { (self.path, self.interval) = (path, interval) }

  /// Descriptors to poll for `turn`.
  var descriptors: [Int32] {
    streams.map(\.descriptor) + (round?.descriptors ?? []) + (failures.map { [$0.descriptor] } ?? [])
  }

  /// Waits for the first response.
  func begin() throws(ControlFailure) -> TopLook {
    let end = MonotonicClock.now() + Self.patience
    while true {
      try step()
      if let look { return look }
      guard MonotonicClock.now() < end else {
        throw ControlFailure("the agent at \(path) does not respond: it may be stopped or overloaded")
      }
      wait()
    }
  }

  /// Waits for the failures that other members saw, and returns the snapshot with them. After a timeout it has none.
  func complete() -> TopLook? {
    let end = MonotonicClock.now() + Self.patience
    while failures != nil, MonotonicClock.now() < end {
      wait()
      listen()
      readFailures()
    }
    return look
  }

  private func wait() {
    var waits = descriptors.map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
    _ = poll(&waits, nfds_t(waits.count), 100)
  }

  /// Reads what has arrived, and sends requests that are due.
  func turn() {
    do throws(ControlFailure) { try step() } catch {
      // The counters of another run start at 0.
      (round, streams, counted) = (nil, [], [])
      failuresDue = Instant()
      due = MonotonicClock.now() + Self.retry
      let isGone = access(path, F_OK) != 0 || UnixSocket.isDead(path)
      silence =
        silence
        ?? (isGone ? "The agent exited at \(WallClock.text()). Waiting for it to restart." : "\(error)")
    }
  }

  /// Asks all members, through the agent, how they saw failures.
  func requestFailures(withAccounts: Bool = true) {
    if failures == nil { failures = try? TopFailures(path: path) }
    wantsAccounts = wantsAccounts || withAccounts
    failuresDue = MonotonicClock.now() + Self.failureInterval
  }

  private func readFailures() {
    guard let request = failures, request.read() else { return }
    look?.reported = request.reported
    if wantsAccounts { look?.failures = request.accounts }
    (failures, wantsAccounts) = (nil, false)
    changes += 1
  }

  private func step() throws(ControlFailure) {
    let now = MonotonicClock.now()
    listen()
    readFailures()
    guard let round else {
      guard due <= now else { return }
      due = now + interval
      self.round = try TopRound(path: path)
      if streams.isEmpty { streams = [try stream("listen brief"), try stream("events info")] }
      return
    }
    if let (members, state, counters) = try round.read() {
      take(members, state, counters)
      (self.round, silence) = (nil, nil)
      if failuresDue <= now { requestFailures(withAccounts: false) }
    } else if round.begin + Self.patience < now {
      silence = silence ?? "No response since \(WallClock.text()): the agent may be stopped or overloaded."
    }
  }

  private func stream(_ request: String) throws(ControlFailure) -> ControlConnection {
    try ControlConnection(path: path, request: request, patience: TopRound.connectionPatience)
  }

  private func take(_ members: [MemberRecord], _ state: JSONValue, _ counters: JSONValue) {
    let at = counters["at"]?.count ?? 0
    let before = counted.lastIndex { $0.at + Self.leastSpan <= at }
    if let before { counted.removeFirst(before) }
    look = TopLook(
      state: state, members: members, counters: counters, before: before == nil ? nil : counted.first,
      failures: look?.failures ?? [:], reported: look?.reported ?? ReportedFailures())
    counted.append((at, counters))
    changes += 1
  }

  /// Reads messages and events. After the end of a stream the next request is sent soon, since the agent may have ended.
  private func listen() {
    var isWhole = true
    for stream in streams {
      let isOpen = stream.takeReady { line in
        guard let value = try? JSONReader.read(line, as: ListenLine.self) else { return }
        let isEvent = value.event == "log"
        guard let text = isEvent ? value.text : ListenedMessage(value)?.text else { return }
        let isWarning = isEvent && value.level != "info"
        news.append(TopNews(time: WallClock.text(), text: Terminal.printable(text), isWarning: isWarning))
        changes += 1
      }
      isWhole = isWhole && isOpen
    }
    if !isWhole { (streams, due) = ([], min(due, MonotonicClock.now() + Self.retry)) }
    news.removeFirst(max(0, news.count - Self.linesKept))
  }
}
