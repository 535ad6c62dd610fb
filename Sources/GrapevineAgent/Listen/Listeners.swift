// All readers of delivered messages besides the agent's own output.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport
import Synchronization

/// Listeners at the control socket, and the subscriptions that they need at the node.
final class Listeners: DeliveryObserver {
  let node: GossipNode
  let names: MemberNames
  let backlog = ReaderBacklog()
  let lines = LineCache()
  let handlers: Handlers
  private let subscriptions: Subscriptions = Subscriptions()
  private let kept: KeptTopics?
  /// The topics that are subscribed for the listeners of the last run.
  private let carried: Mutex<[String]> = Mutex([])
  private let joining = JoiningTime()
  private let sentMessages = Atomic<UInt64>(0)

  /// Registers for the node's deliveries and losses. Call it before the node joins.
  init(_ node: GossipNode, _ handlers: Handlers, kept: KeptTopics? = nil) async {
    (self.node, self.handlers, self.kept) = (node, handlers, kept)
    names = MemberNames(node)
    await node.overhear { [weak self] in self?.take($0) }
    await node.observeDeliveries(self)
  }

  /// Subscribes for the listeners of the last run. Call it before the node joins.
  func resubscribe() async { await resubscribe(kept?.earlier ?? [], on: node) }

  private func resubscribe(_ topics: [String], on node: isolated GossipNode) {
    // Beyond the limit of topics, a returning listener gets the error itself.
    let subscribed: [String] = topics.filter { (try? subscriptions.add([$0], to: node)) != nil }
    carried.withLock { $0 = subscribed }
  }

  /// Notes that the agent has joined. Call it once.
  func didJoin() {
    joining.didJoin()
    guard let kept, !kept.earlier.isEmpty else { return }
    kept.didJoin()
    let topics: [String] = carried.withLock { exchange(&$0, with: []) }
    Task(executorPreference: node.executor) { [subscriptions, node] in
      _ = await Task.pause(for: .nanoseconds(kept.grace))
      await subscriptions.remove(topics, from: node)
    }
  }

  /// Begins to listen, and subscribes to the listener's topics.
  ///
  /// - Returns: The listener's cursor, and its position unless its first entries are gaps.
  /// - Throws: `TopicError`; then there is no new listener.
  func begin(_ words: ListenWords) async throws -> (cursor: BacklogCursor, position: Int?) {
    try await begin(words, on: node)
  }

  /// Runs on the node's thread, so that no delivery falls between the subscription and the listener's start.
  private func begin(_ words: ListenWords, on node: isolated GossipNode) throws -> (
    cursor: BacklogCursor, position: Int?
  ) {
    // A broadcast that the agent has confirmed is earlier than this listener.
    node.flushBroadcasts()
    let unsubscribed: UInt64 = try subscriptions.add(words.topics, to: node)
    kept?.count(words.topics, by: 1)
    var start: ListenStart? = words.start(run: node.identity, hasEarlierRun: node.snapshotRecovery != .none)
    start?.unsubscribed = unsubscribed
    return backlog.begin(Set(words.topics), isBrief: words.isBrief, from: start)
  }

  /// Waits until listeners have the last messages of a node that has left. Its next run does not fetch them again.
  func drain() async {
    // Chosen here: a listener that keeps up needs far less, and one that stands still delays a restart little.
    let end: Instant = MonotonicClock.now() + 1_000_000_000
    kept?.store()
    while !backlog.isDrained || kept?.isSaved == false, MonotonicClock.now() < end,
      await Task.pause(for: .milliseconds(2))
    {}
  }

  /// Stops listening.
  func end(_ cursor: BacklogCursor, _ topics: [String]) async {
    backlog.end(cursor)
    kept?.count(topics, by: -1)
    await subscriptions.remove(topics, from: node)
  }

  /// Replaces the agent's own subscriptions.
  func setTopics(_ topics: [String]) async throws { try await setTopics(Set(topics), on: node) }

  private func setTopics(_ topics: Set<String>, on node: isolated GossipNode) throws {
    try subscriptions.add(Array(topics), to: node)
    subscriptions.remove(Array(backlog.ownTopics), from: node)
    backlog.ownTopics = topics
  }

  /// Replaces the handlers, and updates the subscriptions that they need.
  func setHandlers(
    _ options: [HandlerOption], _ limits: HandlerLimits,
    report: @escaping @Sendable (HandlerReport) async -> Void
  ) async throws {
    let before = handlers.topics
    try await subscriptions.add(options.compactMap(\.topic), to: node)
    try await handlers.set(options, limits, of: node, names, backlog, report: report)
    await subscriptions.remove(before, from: node)
  }

  /// Whether a message is also for the agent's own output.
  func isForAgent(_ message: Message) -> Bool {
    guard let topic = message.topic else { return true }
    return backlog.ownTopics.contains(topic)
  }

  /// The number of broadcasts sent through this agent. The core's `broadcasts` also counts internal ones,
  /// such as tuples.
  var sentCount: UInt64 { sentMessages.load(ordering: .relaxed) }

  func take(_ messages: DeliveredMessages) {
    let isOwn: Bool = messages.source != .others
    if isOwn { sentMessages.wrappingAdd(UInt64(messages.count), ordering: .relaxed) }
    backlog.post(
      count: messages.count, topic: { messages[$0].topic },
      {
        HeardMessage(
          messages[$0], topic: $1, large: messages.largeContent(at: $0), joinedAt: isOwn ? nil : joining.time)
      })
  }

  func take(_ loss: MessageLoss) { backlog.post(loss) }

  /// Handles a direct message or a question, on the node's thread.
  private func take(_ overheard: Overheard) {
    switch overheard {
    case .direct(let message): backlog.post(count: 1, topic: { _ in nil }, { _, _ in HeardMessage(message) })
    case .question(let question): handlers.take(question)
    case .joined: joining.didJoin()
    }
  }
}

/// When the agent joined, or when it started if it has not joined yet.
final class JoiningTime: Sendable {
  private let state = Mutex((time: MonotonicClock.now(), hasJoined: false))

  var time: Instant { state.withLock { $0.time } }

  /// Notes the first time.
  func didJoin() {
    state.withLock { if !$0.hasJoined { $0 = (MonotonicClock.now(), true) } }
  }
}
