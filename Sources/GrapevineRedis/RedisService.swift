// A server between sockets and a node, on a thread of its own: clients never hold up the node's thread.
//
// While that thread sleeps, the node's thread stands in for a few short messages. A delivery then wakes one thread, not two.

import Grapevine
import GrapevineCore
import GrapevineTransport
import Synchronization

/// Serves Redis clients for a node, on its own loop.
package final class RedisService: @unchecked Sendable {
  private let node: GossipNode
  private let loop: EventLoop
  private let sockets: RedisSockets
  private let rules: RedisRules
  private let tap: TopicTap
  private let filter: TopicFilter = TopicFilter()
  private let counts: SubscriberCounts
  private let log: @Sendable (String) -> Void
  private lazy var server: RedisServer = RedisServer(
    rules, host: self, filter: filter, now: MonotonicClock.now())
  /// The memory of the clients after the last step.
  private let used: Atomic<Int> = Atomic(0)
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
    node: GossipNode, listeners: [Int32], rules: RedisRules, log: @escaping @Sendable (String) -> Void
  ) async throws {
    (self.node, self.rules, self.log) = (node, rules, log)
    loop = try EventLoop(name: "redis")
    sockets = try RedisSockets(listeners: listeners)
    counts = SubscriberCounts(node, on: loop)
    tap = try await node.tapTopics(filter) { [loop] count in
      // Each message costs a look-up and a write at least.
      guard 2 * count <= RedisServer.briefTurn else { return loop.wake() }
      loop.standIn { ($0 as? RedisService)?.deliverBriefly() == true }
    }
    try loop.watch(sockets.descriptor)
    loop.attach(self)
  }

  /// The counters between two steps, so that they include all that a client has seen.
  package var counters: RedisCounters { get async { await onLoop { $0.server.counters } } }

  /// The part of the clients' memory that they do not use at present.
  package var spareMemory: Int { rules.memory - used.load(ordering: .relaxed) }

  /// Accepts connections.
  package func start() async {
    let events: AsyncStream<Event> = await node.events()
    await updateReach()
    await onLoop { $0.sockets.startAccepting() }
    Task(executorPreference: loop) { [self] in
      for await event in events {
        switch event {
        case .member, .neighbourUp, .neighbourDown: await updateReach()
        default: break
        }
      }
    }
  }

  private func updateReach() async {
    let (members, isCutOff): (Int, Bool) = (await node.reachedMembers, await node.isCutOff)
    await onLoop { $0.server.didReach(members: members, isCutOff: isCutOff) }
  }

  /// Closes all connections, and accepts no more. The node has accepted each message whose publisher was answered.
  package func stop() async {
    await onLoop { service in
      service.sockets.stopAccepting()
      service.server.closeAll()
    }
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
    let server: RedisServer = server
    server.now = MonotonicClock.now()
    let hasMore: Bool = readTap(until: server.work + 8 * RedisServer.turn)
    if readable { sockets.poll(for: server, report: report) }
    counts.advance(now: server.now).forEach(server.didCount)
    server.advance()
    sockets.advance(now: server.now)
    used.store(
      server.clients.tableBytes + server.clients.inputBytes + server.clients.outputBytes, ordering: .relaxed)
    // Both budgets at their limits would leave the allocator no room. Chosen here: kept messages yield a quarter of the clients' budget.
    if server.clients.outputBytes > rules.memory / 2 { node.reserveMemory(rules.memory / 4) }
    return EventLoopWait(
      deadline: hasMore ? Instant() : min(server.nextDeadline, sockets.nextDeadline, counts.deadline))
  }

  /// Passes on the tap's items up to a count, for one turn, and returns whether that was enough.
  private func readTap(upTo count: Int) -> Bool {
    server.now = MonotonicClock.now()
    let end: Int = server.work + RedisServer.turn
    while tap.readCount < count, server.work < end { _ = readTap(until: end) }
    return tap.readCount >= count
  }

  /// Passes on items until the server's work reaches a number, and returns whether more may be left.
  private func readTap(until end: Int) -> Bool {
    let server: RedisServer = server
    return tap.read { item in
      guard server.work < end else { return false }
      Self.pass(item, to: server)
      return true
    }
  }

  /// Delivers the messages that fit into a brief turn, and returns whether no step is needed.
  private func deliverBriefly() -> Bool {
    let server: RedisServer = server
    server.now = MonotonicClock.now()
    let end: Int = server.work + RedisServer.briefTurn
    return server.clients.writeBriefly {
      !tap.read { item in
        guard case .message(let payload, let topic, let sentBy) = item else { return false }
        return server.deliver(payload, topic: topic, sentBy: sentBy, within: end - server.work)
      }
    }
  }

  private static func pass(_ item: TopicTap.Item, to server: RedisServer) {
    switch item {
    case .message(let payload, let topic, let sentBy): server.deliver(payload, topic: topic, sentBy: sentBy)
    case .loss(let topic, let sentBy): server.didLose(topic: topic, sentBy: sentBy)
    }
  }
}

extension RedisService: RedisHost {
  func write(_ bytes: UnsafeRawBufferPointer, to client: Int) -> Int? { sockets.write(bytes, to: client) }

  func watch(_ client: Int, reading: Bool, writing: Bool) {
    sockets.watch(client, reading: reading, writing: writing)
  }

  func bufferedBytes(of client: Int) -> Int { sockets.bufferedBytes(of: client) }

  func close(_ client: Int, discards: Bool) { sockets.close(client, discards: discards) }

  func tryPublishing(_ payload: UnsafeRawBufferPointer, topic: UnsafeRawBufferPointer) -> Bool {
    // Subscribers here get the message from the server, so those that the node has accepted or delivered must come first.
    if node.isTapBehind || tap.readCount < tap.count, filter.passes(topic) {
      guard !node.isTapBehind, readTap(upTo: tap.count) else { return false }
    }
    return node.tryBroadcast(served: payload, topic: topic)
  }

  func publish(_ payload: [UInt8], topic: [UInt8]) {
    Task(executorPreference: loop) { [self] in
      var fault: String?
      do {
        if topic.withUnsafeBytes(filter.passes) {
          try await node.fillTap()
          let count: Int = tap.count
          while !readTap(upTo: count) { await Task.yield() }
        }
        try await node.broadcast(served: payload, topic: topic)
      } catch {
        fault = "\(error)"
      }
      server.now = MonotonicClock.now()
      server.didPublish(fault: fault)
    }
  }

  func countSubscribers(of topics: [[UInt8]], ticket: Int) { counts.add(topics, ticket: ticket) }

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
