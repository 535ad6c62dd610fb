// All readers of delivered messages besides the agent's own output.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport
import Synchronization

/// Listeners at the control socket, and the subscriptions that they need at the node.
final class Listeners: Sendable {
  private struct State {
    /// The topics of the agent itself.
    var own: Set<String> = []
    /// The number of subscribers of each topic: the agent itself, listeners and handlers.
    var topics: [String: Int] = [:]
    /// Whether the node reports its deliveries.
    var isTold = false
  }

  let node: GossipNode
  let names: MemberNames
  let board = MessageBoard()
  private let handlers: Handlers
  private let state = Mutex(State())
  private let joining = JoiningTime()
  private let sentMessages = Atomic<UInt64>(0)

  init(_ node: GossipNode, _ handlers: Handlers) {
    (self.node, self.handlers) = (node, handlers)
    names = MemberNames(node)
  }

  /// Notes that the agent has joined.
  func didJoin() { joining.didJoin() }

  /// Begins to listen.
  ///
  /// - Parameters:
  ///   - topics: The topics to receive, which the agent subscribes to. Without any, all that the agent
  ///     receives anyway.
  ///   - isBrief: Whether the listener receives only as much as people can read.
  /// - Returns: The listener's number on the board.
  /// - Throws: `TopicError`; then there is no new listener.
  func begin(_ topics: [String], isBrief: Bool = false) async throws -> Int {
    await beTold()
    let own = state.withLock { $0.own }
    let listener = board.begin(topics.isEmpty ? own.union([""]) : Set(topics), isBrief: isBrief)
    do {
      try await hear(topics)
      return listener
    } catch {
      board.end(listener)
      throw error
    }
  }

  /// Stops listening.
  func end(_ listener: Int, _ topics: [String]) async {
    board.end(listener)
    await unhear(topics)
  }

  /// Replaces the agent's own subscriptions.
  func setTopics(_ topics: [String]) async throws {
    let topics = Set(topics)
    try await hear(Array(topics))
    let before = state.withLock { state in
      defer { state.own = topics }
      return state.own
    }
    await unhear(Array(before))
  }

  /// Replaces the handlers, and updates the subscriptions that they need.
  func setHandlers(
    _ options: [HandlerOption], _ limits: HandlerLimits,
    report: @escaping @Sendable (HandlerReport) async -> Void
  ) async throws {
    let before = handlers.topics
    try await hear(options.compactMap(\.topic))
    try await handlers.set(options, limits, of: node, names, report: report)
    await unhear(before)
    if handlers.hearMessages { await beTold() }
  }

  /// Registers for the node's deliveries when the first listener needs them.
  private func beTold() async {
    let isNew = state.withLock { state in
      defer { state.isTold = true }
      return !state.isTold
    }
    guard isNew else { return }
    await node.overhear { [weak self] in self?.take($0) }
  }

  /// Adds one subscriber to each topic.
  private func hear(_ topics: [String]) async throws {
    for (index, topic) in topics.enumerated() {
      let isNew = state.withLock { state in
        state.topics[topic, default: 0] += 1
        return state.topics[topic] == 1
      }
      guard isNew else { continue }
      do { try await node.subscribe(topic) } catch {
        await unhear(Array(topics[...index]))
        throw error
      }
    }
  }

  private func unhear(_ topics: [String]) async {
    for topic in topics {
      let isUnheard = state.withLock { state in
        let left = state.topics[topic, default: 1] - 1
        state.topics[topic] = left > 0 ? left : nil
        return left == 0
      }
      if isUnheard { await node.unsubscribe(topic) }
    }
  }

  /// Whether a message is also for the agent's own output.
  func isForAgent(_ message: Message) -> Bool {
    isForAgent(message.topic)
  }

  private func isForAgent(_ topic: String?) -> Bool {
    guard let topic else { return true }
    return state.withLock { $0.own.contains(topic) }
  }

  /// Notifies listeners and handlers of a broadcast sent through this agent, since the node delivers it only
  /// to other members.
  func sent(_ payload: [UInt8], topic: String? = nil) {
    sentMessages.wrappingAdd(1, ordering: .relaxed)
    take(HeardMessage(own: payload, topic: topic, by: node.identity))
  }

  /// The number of broadcasts sent through this agent. The core's `broadcasts` also counts internal ones,
  /// such as tuples.
  var sentCount: UInt64 { sentMessages.load(ordering: .relaxed) }

  /// Handles a delivery, on the node's thread.
  private func take(_ overheard: Overheard) {
    switch overheard {
    case .message(let message): take(HeardMessage(message, joinedAt: joining.time))
    case .direct(let message): take(HeardMessage(message))
    case .question(let question): handlers.take(question)
    case .joined: joining.didJoin()
    }
  }

  private func take(_ message: @autoclosure () -> HeardMessage) {
    guard board.isRead || handlers.hearMessages else { return }
    let message = message()
    board.post(message)
    handlers.take(message, isForAgent: isForAgent(message.topic))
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
