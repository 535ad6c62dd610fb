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
  let board = MessageBoard()
  private let handlers: Handlers
  private let subscriptions: Subscriptions = Subscriptions()
  private let joining = JoiningTime()
  private let sentMessages = Atomic<UInt64>(0)

  /// Registers for the node's deliveries and losses. Call it before the node joins.
  init(_ node: GossipNode, _ handlers: Handlers) async {
    (self.node, self.handlers) = (node, handlers)
    names = MemberNames(node)
    await node.overhear { [weak self] in self?.take($0) }
    await node.observeDeliveries(self)
  }

  /// Notes that the agent has joined.
  func didJoin() { joining.didJoin() }

  /// Begins to listen, and subscribes to the listener's topics.
  ///
  /// - Returns: The listener's number on the board, and its position unless its first entries are gaps.
  /// - Throws: `TopicError`; then there is no new listener.
  func begin(_ words: ListenWords) async throws -> (listener: Int, position: Int?) {
    try await begin(words, on: node)
  }

  /// Runs on the node's thread, so that no delivery falls between the subscription and the listener's start.
  private func begin(_ words: ListenWords, on node: isolated GossipNode) throws -> (
    listener: Int, position: Int?
  ) {
    let unsubscribed: UInt64 = try subscriptions.add(words.topics, to: node)
    var start: ListenStart? = words.start(run: node.identity, hasEarlierRun: node.snapshotRecovery != .none)
    start?.unsubscribed = unsubscribed
    return board.begin(Set(words.topics), isBrief: words.isBrief, from: start)
  }

  /// Stops listening.
  func end(_ listener: Int, _ topics: [String]) async {
    board.end(listener)
    await subscriptions.remove(topics, from: node)
  }

  /// Replaces the agent's own subscriptions.
  func setTopics(_ topics: [String]) async throws { try await setTopics(Set(topics), on: node) }

  private func setTopics(_ topics: Set<String>, on node: isolated GossipNode) throws {
    try subscriptions.add(Array(topics), to: node)
    subscriptions.remove(Array(board.ownTopics), from: node)
    board.ownTopics = topics
  }

  /// Replaces the handlers, and updates the subscriptions that they need.
  func setHandlers(
    _ options: [HandlerOption], _ limits: HandlerLimits,
    report: @escaping @Sendable (HandlerReport) async -> Void
  ) async throws {
    let before = handlers.topics
    try await subscriptions.add(options.compactMap(\.topic), to: node)
    try await handlers.set(options, limits, of: node, names, report: report)
    await subscriptions.remove(before, from: node)
  }

  /// Whether a message is also for the agent's own output.
  func isForAgent(_ message: Message) -> Bool {
    isForAgent(message.topic)
  }

  private func isForAgent(_ topic: String?) -> Bool {
    guard let topic else { return true }
    return board.ownTopics.contains(topic)
  }

  /// The number of broadcasts sent through this agent. The core's `broadcasts` also counts internal ones,
  /// such as tuples.
  var sentCount: UInt64 { sentMessages.load(ordering: .relaxed) }

  func take(_ messages: DeliveredMessages) {
    let isOwn: Bool = messages.source != .others
    if isOwn { sentMessages.wrappingAdd(UInt64(messages.count), ordering: .relaxed) }
    take(count: messages.count) { HeardMessage(messages[$0], joinedAt: isOwn ? nil : joining.time) }
  }

  /// An overtaken message is delivered later, or reported again.
  func take(_ loss: MessageLoss) { if loss.reason != .overtaken { board.post(.gap(loss)) } }

  /// Handles a direct message or a question, on the node's thread.
  private func take(_ overheard: Overheard) {
    switch overheard {
    case .direct(let message): take(count: 1) { _ in HeardMessage(message) }
    case .question(let question): handlers.take(question)
    case .joined: joining.didJoin()
    }
  }

  private func take(count: Int, _ make: (_ index: Int) -> HeardMessage) {
    guard handlers.hearMessages else { return board.post(count: count, make) }
    for index in 0..<count {
      let message: HeardMessage = make(index)
      board.post(count: 1) { _ in message }
      handlers.take(message, isForAgent: isForAgent(message.topic))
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
