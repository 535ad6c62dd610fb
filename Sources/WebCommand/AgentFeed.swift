// The agent's state and events, for pages and monitoring. This is an ordinary client of its control socket.
//
// All HTTP clients share one set of requests to the agent. These are sent at the intervals of `AgentTopic`,
// or when metrics are stale.

import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// Sends requests to the agent, and forwards its responses.
final class AgentFeed {
  /// A request in flight.
  private struct Call {
    let topic: AgentTopic
    let connection: ControlConnection
    /// Lines before the end.
    var lines: [ArraySlice<UInt8>] = []
    /// Whether what follows is new.
    var hasBegun = false
    /// Its timeout; never for a stream.
    let deadline: Instant
  }

  /// A list that a page waits for.
  private struct List {
    let connection: ControlConnection
    var lines: [UInt8] = []
    let deadline: Instant
    let take: ([UInt8]?) -> Void
  }

  /// A request that waits for the present state.
  private struct Waiter {
    /// The time of the oldest response that is fresh enough.
    let since: Instant
    let deadline: Instant
    let go: (_ isFresh: Bool) -> Void
  }

  /// For how long a state is fresh. Chosen here: more than one scraper may ask at once.
  private static let freshness: Nanoseconds = 500_000_000
  /// The timeout for the agent's response. Chosen here: less than the 10 s that Prometheus waits.
  static let patience: Nanoseconds = 5_000_000_000
  /// The timeout for connecting to the agent, in milliseconds. No client is served meanwhile. Chosen here.
  private static let connectionPatience: Int32 = 20
  /// Time after which the list is read again when it lacks the agent, or others that the agent counts. Chosen here.
  private static let correction: Nanoseconds = 1_000_000_000

  private let path: String
  private let hub: EventHub
  /// Whether no page can be opened. The agent is then only asked when a scraper or a probe waits.
  private let isMetricsOnly: Bool
  private var view = ClusterView()
  private var pulse = AgentPulse()
  /// The progress in the agent's messages. From its start, since a page's server starts after its agent.
  private var cursor: ListenCursor = ListenCursor(from: "start")
  private var calls: [Call] = []
  private var lists: [List] = []
  private var due: [AgentTopic: Instant] = [:]
  private var answered: [AgentTopic: Instant] = [:]
  private var waiting: [Waiter] = []
  private var wasWatched = false
  /// The deadline by which a page that has requested its files is expected to open its stream.
  private var expectsUntil = Instant()
  private(set) var state = JSONValue.null
  private var counters = JSONValue.null
  private var roundTrips = RoundTrips()
  private var reported = ReportedFailures()
  /// Whether `reported` is from before the latest connection to the agent.
  private var isReportOld = true
  /// The lines of the latest response to `links`.
  private var linkLines: [ArraySlice<UInt8>] = []
  private var metrics: [OpenMetrics.Format: PreparedAnswer] = [:]

  init(path: String, hub: EventHub, isPlayground: Bool, isMetricsOnly: Bool) {
    (self.path, self.hub, self.isMetricsOnly) = (path, hub, isMetricsOnly)
    hub.state = { [unowned self] in
      let silence = pulse.silence.map { EventHub.event("silence", $0) } ?? []
      return view.events(of: path, isPlayground: isPlayground) + silence
    }
  }

  private func isAnswered(_ topic: AgentTopic, since: Instant) -> Bool {
    answered[topic].map { $0 > since } ?? false
  }

  /// Calls `go` once state and counters are fresh, or on timeout.
  func whenFresh(within time: Nanoseconds = AgentFeed.patience, _ go: @escaping (_ isFresh: Bool) -> Void) {
    let now = MonotonicClock.now()
    let since = Instant(nanoseconds: now.nanoseconds - min(now.nanoseconds, Self.freshness))
    let old = [AgentTopic.state, .counters].filter { !isAnswered($0, since: since) }
    guard !old.isEmpty else { return go(true) }
    for topic in old { due[topic] = now }
    waiting.append(Waiter(since: since, deadline: now + time, go: go))
  }

  /// The number of failed members that only other agents know.
  var failedElsewhere: Int { reported.unknown { view.members[$0] != nil }.count }

  /// Least time between questions to the cluster for hidden pages. Chosen here: every third of their requests.
  private static let hiddenPause: Nanoseconds = 25_000_000_000

  /// Schedules a question to the cluster if `failedElsewhere` may be outdated. An unchanged, healthy cluster is not asked.
  func renewFailures() {
    let now = MonotonicClock.now()
    let living = ["alive", "suspect"].compactMap { state["counts"]?[$0]?.count }.reduce(0, +)
    guard
      isReportOld || living != reported.answers || reported.hasUnknown(isKnown: { view.members[$0] != nil }),
      answered[.links].map({ now.since($0) > Self.hiddenPause }) ?? true
    else { return }
    due[.links] = due[.links] ?? now
  }

  /// Returns the metrics of the latest state.
  func metrics(_ format: OpenMetrics.Format) -> PreparedAnswer {
    if let answer = metrics[format] { return answer }
    var writer = OpenMetrics()
    writer.addState(state)
    writer.addCounters(counters)
    writer.addRoundTrips(roundTrips)
    let answer = PreparedAnswer(type: format.contentType, Array(writer.text(format).utf8))
    metrics[format] = answer
    return answer
  }
}

// Sending requests.
extension AgentFeed {
  /// Time for a page to load its files. Chosen here: far beyond what a bad network needs.
  private static let opening: Nanoseconds = 5_000_000_000

  /// Starts requesting a page's initial data, since a browser is loading one.
  func expectPage() { expectsUntil = MonotonicClock.now() + Self.opening }

  /// Sends the requests that are due, and drops those that have timed out.
  ///
  /// - Returns: The deadline of the next call.
  func turn() -> Instant {
    let now = MonotonicClock.now()
    let isWatched = hub.isWatched || now < expectsUntil
    var next = Instant.never
    // A newly opened page does not wait for the schedule that applied without one.
    if isWatched, !wasWatched { due = [:] }
    wasWatched = isWatched
    calls.removeAll { call in
      call.deadline <= now || (call.topic.isLasting && call.topic.pause(isWatched: isWatched) == nil)
    }
    for topic in AgentTopic.allCases where !calls.contains(where: { $0.topic == topic }) {
      let pause: Nanoseconds? = isMetricsOnly ? nil : topic.pause(isWatched: isWatched)
      guard let time = due[topic] ?? pause.map({ _ in now }) else { continue }
      if time <= now {
        let isAsked = ask(topic, now)
        due[topic] = !isAsked && !waiting.isEmpty ? now + Self.retry : pause.map { now + $0 }
      }
      next = min(next, due[topic] ?? .never)
    }
    for call in calls { next = min(next, call.deadline) }
    let (isSilent, look) = pulse.turn(now)
    if isSilent, let silence = pulse.silence { hub.tell("silence", silence) }
    return min(next, look, giveUp(now))
  }

  /// The retry interval after a failed connection, while a client waits. Chosen here.
  private static let retry: Nanoseconds = 200_000_000

  /// Sends a request; returns whether the agent accepted the connection.
  private func ask(_ topic: AgentTopic, _ now: Instant) -> Bool {
    let words: [String] = [topic.line] + (topic == .messages ? cursor.words : [])
    let connection = connect(words.joined(separator: " "), lineLimit: 1 << 20)
    if connection == nil || !topic.isLasting { pulse.ask(now) }
    guard let connection else { return false }
    let deadline = topic.isLasting ? .never : now + Self.patience
    calls.append(Call(topic: topic, connection: connection, deadline: deadline))
    if topic == .changes { view.beginList() }
    return true
  }

  private func connect(_ line: String, lineLimit: Int) -> ControlConnection? {
    try? ControlConnection(path: path, request: line, lineLimit: lineLimit, patience: Self.connectionPatience)
  }

  /// Notifies the waiters that have timed out; returns the next deadline.
  private func giveUp(_ now: Instant) -> Instant {
    let (late, lateLists) = (waiting.filter { $0.deadline <= now }, lists.filter { $0.deadline <= now })
    waiting.removeAll { $0.deadline <= now }
    lists.removeAll { $0.deadline <= now }
    for one in late { one.go(false) }
    for list in lateLists { list.take(nil) }
    return min(waiting.map(\.deadline).min() ?? .never, lists.map(\.deadline).min() ?? .never)
  }

  /// Requests the first tuples with a key prefix. `take` receives their lines, or nil without a response.
  func listTuples(prefix: String, take: @escaping ([UInt8]?) -> Void) {
    list("tuple-list \(ControlLine.escaped(prefix)) brief", take: take)
  }

  /// Requests one tuple with its whole value.
  func readTuple(key: [UInt8], take: @escaping ([UInt8]?) -> Void) {
    list("tuple-get \(ControlLine.escaped(key))", take: take)
  }

  private func list(_ line: String, take: @escaping ([UInt8]?) -> Void) {
    guard line.utf8.count <= ControlLine.lineLimit, let connection = connect(line, lineLimit: 1 << 20) else {
      return take(nil)
    }
    lists.append(List(connection: connection, deadline: MonotonicClock.now() + Self.patience, take: take))
  }

  /// The connections to poll.
  var descriptors: [Int32] { calls.map(\.connection.descriptor) + lists.map(\.connection.descriptor) }
}

// Receiving responses.
extension AgentFeed {
  /// Handles the data that was received on a connection.
  func read(_ descriptor: Int32) {
    if let index = calls.firstIndex(where: { $0.connection.descriptor == descriptor }) {
      var call = calls[index]
      let isOpen = call.connection.takeReady { line in
        hear()
        take(line, of: &call)
      }
      if !isOpen { pulse.hearEnd(at: WallClock.milliseconds()) }
      if isOpen { calls[index] = call } else { calls.remove(at: index) }
    } else if let index = lists.firstIndex(where: { $0.connection.descriptor == descriptor }) {
      var lines: [UInt8] = []
      let isOpen = lists[index].connection.takeReady { lines += $0 + [UInt8(ascii: "\n")] }
      lists[index].lines += lines
      guard !isOpen else { return }
      let list = lists.remove(at: index)
      list.take(list.lines)
    }
  }

  private func hear() {
    if pulse.hear(at: WallClock.milliseconds()) { hub.tell("silence", AgentPulse.end) }
  }

  private func take(_ line: ArraySlice<UInt8>, of call: inout Call) {
    if call.topic == .messages { cursor.advance(to: line) }
    if call.hasBegun { return tell(line, call.topic) }
    guard line.starts(with: #"{"end":true"#.utf8) else {
      if call.topic == .changes { view.list(line) } else { call.lines.append(line) }
      return
    }
    call.hasBegun = true
    let now = MonotonicClock.now()
    answered[call.topic] = now
    switch call.topic {
    case .changes:
      let isFirst = !view.isWhole
      // The agent may be a new run, which knows fewer members.
      isReportOld = true
      for change in view.endList() { hub.tell("member", change) }
      if isFirst { hub.tell("present", "{}".utf8) }
      lookForOwn(now)
    case .members:
      for news in view.renew(call.lines) { hub.tell("member", news) }
      lookForOwn(now)
    case .state: takeState(line, neighbours: call.lines)
    case .counters: takeCounters(line)
    case .links: takeLinks(line, members: call.lines)
    case .messages, .tuples, .log: break
    }
    let ready = waiting.filter {
      isAnswered(.state, since: $0.since) && isAnswered(.counters, since: $0.since)
    }
    waiting.removeAll { one in ready.contains { $0.since == one.since } }
    for one in ready { one.go(true) }
  }

  /// Schedules another request for the list while it lacks the agent. The agent is not listed before it has
  /// joined.
  private func lookForOwn(_ now: Instant) {
    if !view.hasOwn { due[.members] = now + Self.correction }
  }

  /// Forwards a line of a stream to all pages.
  private func tell(_ line: ArraySlice<UInt8>, _ topic: AgentTopic) {
    switch topic {
    case .changes:
      // The agent's own join is no news for people; `lookForOwn` lists it.
      let change: JSONValue? = try? JSONReader.read(line)
      guard change?["event"]?.text != "ready",
        change?["self"]?.truth != true || change?["change"]?.text != "joined"
      else { return }
      view.change(line)
      hub.tell("member", line)
    case .messages: hub.tell(view.remember(message: line), line)
    case .tuples: hub.tell("tuple", line)
    case .log: hub.tell("log", line)
    case .state, .counters, .links, .members: break
    }
  }

  private func takeState(_ line: ArraySlice<UInt8>, neighbours: [ArraySlice<UInt8>]) {
    state = (try? JSONReader.read(line)) ?? .null
    for line in neighbours {
      guard let link = try? JSONReader.read(line), let time = link["roundTrip"]?.count else { continue }
      roundTrips.add(nanoseconds: time, of: link["neighbour"]?.text ?? "")
    }
    metrics = [:]
    // Users save the page and pass the file on, so the page must not receive the URL with the token.
    let shown: [UInt8] = state["page"]?.text.map { Array(line).replacing($0.utf8, with: []) } ?? Array(line)
    view.agent = shown
    hub.tell("agent", shown)
    let known = MemberStatus.allCases.compactMap { state["counts"]?["\($0)"]?.count }.reduce(0, +)
    guard known != view.members.count, let planned = due[.members] else { return }
    due[.members] = min(planned, MonotonicClock.now() + Self.correction)
  }

  private func takeCounters(_ line: ArraySlice<UInt8>) {
    counters = (try? JSONReader.read(line)) ?? .null
    metrics = [:]
    guard !isMetricsOnly else { return }
    view.remember(counters: line)
    hub.tell("counters", line)
  }

  /// Merges the links of all members into one object, and sends it if it has changed.
  private func takeLinks(_ line: ArraySlice<UInt8>, members: [ArraySlice<UInt8>]) {
    // The agent repeats its response until it asks the cluster again. Parsing takes tens of milliseconds for 200 members.
    let lines: [ArraySlice<UInt8>] = members + [line]
    guard isReportOld || lines != linkLines else { return }
    linkLines = lines
    let end = (try? JSONReader.read(line)) ?? .null
    let (start, middle) = (Array(#","links":"#.utf8), Array(#","failures":"#.utf8))
    var (links, failures): ([UInt8], [UInt8]) = ([], [])
    (reported, isReportOld) = (ReportedFailures(), false)
    reported.add(end)
    for member in members {
      let value = (try? JSONReader.read(member)) ?? .null
      reported.add(value)
      // A line is {"id":"ID","failures":[...],"links":[...]}; the objects get "ID":[...]. Names cannot look like a field:
      // quotes in them are escaped.
      guard let id = value["id"]?.text, let list = member.firstRange(of: start) else { continue }
      let key = Array(",\"\(id)\":".utf8)
      links += key + member[list.upperBound...].dropLast()
      guard let first = member.firstRange(of: middle) else { continue }
      failures += key + member[first.upperBound..<list.lowerBound]
    }
    links = Array(#"{"members":{"#.utf8) + links.dropFirst()
    links += Array(#"},"failures":{"#.utf8) + failures.dropFirst() + Array(#"},"silent":["#.utf8)
    if case .array(let silent)? = end["silent"] {
      links += silent.compactMap(\.text).map { "\"\($0)\"" }.joined(separator: ",").utf8
    }
    links += Array("],\"asked\":\(end["asked"]?.count ?? 0),\"time\":\(end["time"]?.count ?? 0)}".utf8)
    guard links != view.links else { return }
    view.links = links
    hub.tell("links", links)
  }
}
