// All handlers of an agent, and the events they receive.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// The commands that an agent runs for events.
final class Handlers: Sendable {
  private struct State {
    var handlers: [Handler] = []
    /// Replaced handlers, which still have events.
    var replaced: [Handler] = []
    var watches: [Task<Void, Never>] = []
    var followers: [Task<Void, Never>] = []
    var limits: HandlerLimits?
    var isStopped = false
  }

  /// The timeout for running commands when the agent stops. Chosen here: together with leaving, below the 10
  /// s after which `docker stop` kills (https://docs.docker.com/reference/cli/docker/container/stop/).
  static let stopLimit = Duration.seconds(5)

  /// The data directory; nil without one.
  private let data: String?
  /// Reports faults of the data directory.
  private let warn: @Sendable (String) -> Void
  private let state = Mutex(State())
  private let spool = Mutex<CommandSpool?>(nil)
  private let applied: Mutex<AppliedDirectory>
  private let readiness = BackPressure()

  init(data: String?, warn: @escaping @Sendable (String) -> Void) {
    (self.data, self.warn) = (data, warn)
    applied = Mutex(AppliedDirectory(data: data, warn: warn))
  }

  /// Lets the handlers of tuples catch up with the map, which is whole now.
  func didBecomeReady() { readiness.finish() }

  private var all: [Handler] { state.withLock { $0.handlers } }

  /// The topics that they need.
  var topics: [String] { all.compactMap { $0.option.topic } }

  /// The keys whose last command has failed, for all handlers of tuples.
  var unappliedCount: Int { all.reduce(0) { $0 + ($1.applied?.failedCount ?? 0) } }

  /// Replaces all handlers, and repeats the failed commands for tuples. The old handlers first handle their queued events.
  ///
  /// - Throws: `TransportError` when the process cannot start more threads.
  func set(
    _ options: [HandlerOption], _ limits: HandlerLimits, of node: GossipNode, _ names: MemberNames,
    _ backlog: ReaderBacklog, report: @escaping @Sendable (HandlerReport) async -> Void
  ) async throws {
    guard all.map(\.option) != options || state.withLock({ $0.limits }) != limits else {
      if unappliedCount > 0 { await follow(all, of: node, limits) }
      return
    }
    let spool = try openSpool(names, isNeeded: !options.isEmpty)
    var directory: AppliedDirectory = applied.withLock { $0 }
    let new: [Handler] = zip(options, await directory.open(options, of: node)).map {
      Handler(HandlerIntake($0, limits, spool), $1, backlog)
    }
    applied.withLock { [directory] in $0 = directory }
    for one in await spool?.restore(to: new) ?? [] { await report(one) }
    for handler in new { try handler.start(names, report: report) }
    let watches = watch(new, of: node)
    let readers: [Handler] = new.filter { if case .message = $0.option.event { true } else { false } }
    backlog.subscribe(readers.map(\.cursor), insteadOf: all.map(\.cursor))
    let (old, isStopped) = state.withLock { state in
      defer {
        state.replaced = (state.replaced + state.handlers).filter { $0.openCount > 0 }
        (state.handlers, state.watches, state.limits) = (new, watches, limits)
      }
      return (state, state.isStopped)
    }
    for watch in old.watches { watch.cancel() }
    for watch in old.watches { await watch.value }
    await follow(new, of: node, limits)
    for handler in old.handlers { handler.finish() }
    if isStopped { for handler in new { handler.stop() } }
  }

  /// Queues a question for its handlers, which do not answer it.
  func take(_ question: MemberQuestion) {
    for handler in all where handler.option.event == .question {
      var variables = EventVariables(event: "question")
      variables.sender = question.run.description
      handler.queue(
        HandlerEvent(variables: variables, input: .copied(question.payload), sender: question.run))
    }
  }
}

// The end of the agent.
extension Handlers {
  private var open: [Handler] { state.withLock { $0.handlers + $0.replaced } }

  /// Starts no more commands, and waits for those that run.
  func stop() async {
    state.withLock { $0.isStopped = true }
    for handler in open { handler.stop() }
    let end = MonotonicClock.now() + Self.stopLimit.asNanoseconds
    while open.contains(where: \.isRunning), MonotonicClock.now() < end {
      do { try await Task.sleep(for: .milliseconds(10)) } catch { return }
    }
  }

  /// Keeps the events whose commands have not exited for the next start.
  ///
  /// - Returns: How many these are, or without a data directory, how many are lost.
  func finish() async -> [HandlerReport] {
    applied.withLock { $0 }.finish()
    let isKept = await spool.withLock { $0 }?.finish()
    return open.flatMap { handler in
      let (missed, skipped, left) = (handler.takeMissed(), handler.intake.takeSkipped(), handler.openCount)
      let rest: HandlerReport.What =
        isKept == true ? .kept(left) : .missed(left, isKept == nil ? .stopped : .unwritten)
      return [(missed, .missed(missed, .queueFull)), (skipped, .skipped(skipped)), (left, rest)]
        .filter { $0.0 > 0 }
        .map { HandlerReport(handler: handler.option.name, what: $0.1) }
    }
  }

  /// Returns the spool of the data directory; nil without one, or while it would have nothing to keep.
  private func openSpool(_ names: MemberNames, isNeeded: Bool) throws(TransportError) -> CommandSpool? {
    guard let data else { return nil }
    return try spool.withLock { spool throws(TransportError) in
      if spool == nil, isNeeded || access(CommandSpool.directory(in: data), F_OK) == 0 {
        spool = try CommandSpool(data: data, names, warn: warn)
      }
      return spool
    }
  }
}

// The watches of members and tuples that handlers need.
extension Handlers {
  private func watch(_ handlers: [Handler], of node: GossipNode) -> [Task<Void, Never>] {
    let members = handlers.filter { if case .member = $0.option.event { true } else { false } }
    guard !members.isEmpty else { return [] }
    let events: EventReader = node.eventReader(of: .members)
    return [
      Task(executorPreference: node.executor) {
        while let event = await events.next()?.member { Self.tell(members, of: event) }
      }
    ]
  }

  /// Replaces the followers of tuples, and waits for the end of the old ones. A memory of tuples has one follower at a time.
  private func follow(_ handlers: [Handler], of node: GossipNode, _ limits: HandlerLimits) async {
    let replaced: [Task<Void, Never>] = state.withLock { state in
      let replaced: [Task<Void, Never>] = state.followers
      state.followers = handlers.compactMap { handler in
        guard let scope = handler.option.scope, let applied = handler.applied else { return nil }
        let follower = TupleFollower(
          node: node, scope: scope, handler: handler, applied: applied, limits: limits)
        return Task(executorPreference: node.executor) { [readiness] in
          for task in replaced { await task.value }
          await follower.run(readiness)
        }
      }
      return replaced
    }
    for task in replaced { task.cancel() }
    for task in replaced { await task.value }
  }

  private static func tell(_ handlers: [Handler], of event: MemberEvent) {
    for handler in handlers where handler.option.event == .member(event.change) {
      var variables = EventVariables(event: "\(event.change)")
      variables.sender = event.member.run.description
      (variables.name, variables.address) = (event.member.name, event.member.endpoint.text)
      var writer = JSONWriter()
      MemberReport.event(event, at: MonotonicClock.now().nanoseconds, &writer)
      handler.queue(HandlerEvent(variables: variables, input: .copied(writer.bytes)))
    }
  }
}
