// A server between sockets and a node, on a thread of its own: clients never hold up the node's thread.

import Grapevine
import GrapevineCore
import GrapevineTransport

/// Serves Redis clients for a node. All but `deliver` runs on its own loop.
package final class RedisService: @unchecked Sendable {
  /// Receives each message that a client has published.
  package typealias Observer =
    @Sendable (_ payload: UnsafeRawBufferPointer, _ topic: UnsafeRawBufferPointer) -> Void

  private let node: GossipNode
  private let loop: EventLoop
  private let sockets: RedisSockets
  private let rules: RedisRules
  private let tap: TopicTap
  private let didPublish: Observer
  private let log: @Sendable (String) -> Void
  private lazy var server: RedisServer = RedisServer(rules, host: self)
  /// The lines that were logged in the present period, and when that ends.
  private var logged: (count: Int, until: Instant) = (0, Instant())

  /// The most lines in a period. Chosen here: clients must not fill the log.
  private static let logLimit: (lines: Int, period: Nanoseconds) = (20, 10_000_000_000)

  /// Begins to follow the node's messages. Call it before the node joins.
  ///
  /// - Parameters:
  ///   - listeners: Sockets that listen. Their connections wait until `start`.
  ///   - log: Must not block.
  package init(
    node: GossipNode, listeners: [Int32], rules: RedisRules, didPublish: @escaping Observer,
    log: @escaping @Sendable (String) -> Void
  ) async throws {
    (self.node, self.rules, self.didPublish, self.log) = (node, rules, didPublish, log)
    loop = try EventLoop(name: "redis")
    sockets = try RedisSockets(listeners: listeners)
    tap = try await node.tapTopics { [loop] in loop.wake() }
    try loop.watch(sockets.descriptor)
    loop.attach(self)
  }

  /// The counters between two steps, so that they include all that a client has seen.
  package var counters: RedisCounters { get async { await onLoop { $0.server.counters } } }

  /// Accepts connections.
  package func start() async { await onLoop { $0.sockets.startAccepting() } }

  /// Closes all connections, and accepts no more. The node has accepted each message whose publisher was answered.
  package func stop() async {
    await onLoop { service in
      service.sockets.stopAccepting()
      service.server.closeAll()
    }
  }

  /// Sends subscribers a message that this node has broadcast for somebody else.
  package func deliver(_ payload: [UInt8], topic: String) {
    tap.append(own: payload, topic: Array(topic.utf8))
  }

  /// Returns the answer to another agent's inquiry of `SubscriberCounts.kind`.
  package func answer(to inquiry: [UInt8]) async -> [UInt8] {
    await onLoop { SubscriberCounts.answer(to: inquiry, count: $0.server.subscriberCount) }
  }

  private func onLoop<Result: Sendable>(_ body: @escaping @Sendable (RedisService) -> Result) async -> Result
  {
    await Task(executorPreference: loop) { [self] in
      server.now = MonotonicClock.now()
      return body(self)
    }.value
  }
}

extension RedisService: EventLoopClient {
  package func step(readable: Bool, writable: Bool) -> EventLoopWait {
    server.now = MonotonicClock.now()
    let end: Int = server.work + 8 * RedisServer.turn
    let hasMore: Bool = tap.read(while: { server.work < end }, take)
    if readable { sockets.poll(for: server, report: report) }
    server.advance()
    sockets.advance(now: server.now)
    return EventLoopWait(deadline: hasMore ? Instant() : min(server.nextDeadline, sockets.nextDeadline))
  }

  private func take(_ item: TopicTap.Item) {
    switch item {
    case .message(let payload, let topic, let sentBy, let isLate):
      server.deliver(payload, topic: topic, sentBy: sentBy, isLate: isLate)
    case .loss(let sentBy): server.didLose(sentBy: sentBy)
    }
  }
}

extension RedisService: RedisHost {
  func write(_ bytes: UnsafeRawBufferPointer, to client: Int) -> Int? { sockets.write(bytes, to: client) }

  func watch(_ client: Int, reading: Bool, writing: Bool) {
    sockets.watch(client, reading: reading, writing: writing)
  }

  func close(_ client: Int) { sockets.close(client) }

  func tryPublishing(_ payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer) -> Bool {
    guard node.tryBroadcast(payload, topic: topic, order: .causal) else { return false }
    didPublish(payload, topic)
    return true
  }

  func publish(_ payload: [UInt8], topic: [UInt8]) {
    Task(executorPreference: loop) { [self] in
      var fault: String?
      do {
        try await node.broadcast(payload, topic: topic, order: .causal)
        payload.withUnsafeBytes { payload in topic.withUnsafeBytes { didPublish(payload, $0) } }
      } catch {
        fault = "\(error)"
      }
      server.now = MonotonicClock.now()
      server.didPublish(fault: fault)
    }
  }

  func countSubscribers(of topics: [[UInt8]], for client: Int) {
    Task(executorPreference: loop) { [self] in
      let (counts, isComplete): ([Int], Bool) = await SubscriberCounts.ask(node, about: topics)
      server.now = MonotonicClock.now()
      server.didCount(counts, isComplete: isComplete, for: client)
    }
  }

  func report(_ text: String) {
    let now: Instant = MonotonicClock.now()
    if now >= logged.until { logged = (0, now + Self.logLimit.period) }
    logged.count += 1
    if logged.count <= Self.logLimit.lines { log(text) }
    if logged.count == Self.logLimit.lines + 1 {
      log(
        "further problems of Redis clients are only counted for some seconds: see 'grapevine info --counters'"
      )
    }
  }
}
