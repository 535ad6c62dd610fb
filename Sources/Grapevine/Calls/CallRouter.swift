// The meeting point of tasks and the node's thread.
//
// Tasks append commands under a lock and wake the node. Its thread owns all calls, so that one step sends many of them in
// few datagrams.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// Carries a node's actor calls and requests to roles, in both directions. Each call runs at most once.
package final class CallRouter: @unchecked Sendable {
  private enum Command {
    case call(UInt64, OutgoingCall)
    case cancel(UInt64)
    case reply(IncomingKey, Packet)
    case interrupt(Set<IncomingKey>)
    case statistics(CheckedContinuation<CallTotals, Never>)
    case drain(CheckedContinuation<Void, Never>, from: IncomingKey?)
  }

  private struct Shared {
    var commands: [Command] = []
    weak var system: (any ActorCallee)?
    /// The handlers of the roles that this node serves.
    var handlers: [ExactKey: RequestHandler] = [:]
    var hasServed: Bool = false
    var configuration = CallLimits()
    /// The last counters; set when the node has left.
    var final: CallTotals?
  }

  let run: MemberID
  package let limits: HeadLimits
  private let wake: @Sendable () -> Void
  private let shared = Mutex(Shared())
  private let lastCall = Atomic<UInt64>(0)

  // The node's thread alone uses these, and nothing reenters it.
  @exclusivity(unchecked) private var commands: [Command] = []
  @exclusivity(unchecked) var configuration = CallLimits()
  @exclusivity(unchecked) var totals = CallTotals()
  @exclusivity(unchecked) var budgets: (outgoing: CallBudget, incoming: CallBudget) = (
    CallBudget(), CallBudget()
  )
  /// Set once the node begins to leave.
  @exclusivity(unchecked) var draining: Drain?
  @exclusivity(unchecked) var outgoing: [UInt64: OutgoingCall] = [:]
  @exclusivity(unchecked) var incoming: [IncomingKey: IncomingCall] = [:]
  @exclusivity(unchecked) var peers: [MemberID: Peer] = [:]
  /// The peers that have something to send.
  @exclusivity(unchecked) var busyPeers: [Peer] = []
  /// When the next call may time out, and when members are checked next.
  @exclusivity(unchecked) var timeoutAt = Instant.never
  @exclusivity(unchecked) var memberCheckAt = Instant.never
  /// Whether something was queued since the last attempt to send.
  @exclusivity(unchecked) var hasNewMessages = false

  init(run: MemberID, core: GrapevineCore.Configuration, wake: @escaping @Sendable () -> Void) {
    (self.run, self.wake) = (run, wake)
    limits = HeadLimits(alone: core.directLimit, withBody: core.directHeadLimit)
  }

  /// The system; nil when the program has released it, and so all of its actors.
  var system: (any ActorCallee)? { shared.withLock { $0.system } }

  /// Whether other members may have found an actor or a served role on this node.
  var mayBeCalled: Bool { shared.withLock { $0.hasServed } || system?.mayBeCalled == true }
}

// From any thread.
extension CallRouter {
  /// Makes `system` the one that runs incoming calls.
  package func attach(_ system: any ActorCallee, limits: CallLimits) throws(ConfigurationError) {
    let former = shared.withLock { shared in
      if let former = shared.system { return Optional(former) }
      (shared.system, shared.configuration) = (system, limits)
      return nil
    }
    guard former == nil else {
      throw ConfigurationError(description: "the node has an actor system already: use that one")
    }
    wake()
  }

  /// Sets the executor of incoming calls, in a program without an actor system.
  package func runCalls(on executor: any TaskExecutor) {
    shared.withLock { $0.configuration.executor = executor }
  }

  /// Sets or removes the handler of a role.
  func setHandler(_ handler: RequestHandler?, for role: String) {
    // The old handler is released outside of the lock.
    _ = shared.withLock { shared in
      if handler != nil { shared.hasServed = true }
      return exchange(&shared.handlers[ExactKey(role)], with: shared.final == nil ? handler : nil)
    }
  }

  func handler(for role: String) -> RequestHandler? { shared.withLock { $0.handlers[ExactKey(role)] } }

  /// Sends a call, and returns its reply.
  ///
  /// - Throws: `CallFailure` or `CancellationError`.
  package nonisolated(nonsending) func call(
    _ message: consuming MessageWriter, to run: MemberID, timeout: Duration
  )
    async throws -> MessageReader
  {
    let number = lastCall.add(1, ordering: .relaxed).newValue
    message.setCall(number)
    let (isJoin, isRequest): (Bool, Bool) = (
      message.isJoin, message.bytes.first == CallMessageKind.request.rawValue
    )
    let (packet, deadline) = (message.packet(limits), MonotonicClock.now() + timeout.asNanoseconds)
    return try await withTaskCancellationHandler {
      try await withUnsafeThrowingContinuation {
        start(
          number,
          OutgoingCall(
            run: run, packet: packet, isJoin: isJoin, isRequest: isRequest, deadline: deadline, caller: $0))
      }
    } onCancel: {
      submit(.cancel(number))
    }
  }

  private func start(_ number: UInt64, _ call: OutgoingCall) {
    guard !Task.isCancelled else { return call.caller.resume(throwing: CancellationError()) }
    guard submit(.call(number, call)) else {
      return call.caller.resume(throwing: CallFailure(.notConnected))
    }
    // A cancellation since the first check may have been queued before the call.
    if Task.isCancelled { submit(.cancel(number)) }
  }

  func reply(_ message: MessageWriter, to key: IncomingKey) { submit(.reply(key, message.packet(limits))) }

  /// Cancels the tasks of calls. Their callers still get the replies.
  package func interrupt(_ calls: Set<IncomingKey>) { submit(.interrupt(calls)) }

  package func statistics() async -> CallTotals {
    await withCheckedContinuation { continuation in
      guard !submit(.statistics(continuation)) else { return }
      continuation.resume(returning: shared.withLock { $0.final } ?? CallTotals())
    }
  }

  /// Refuses new calls, and returns when the running ones are answered or after a timeout.
  func drain() async {
    async let withdrawn: Void? = system?.removePublishedTuples()
    await withCheckedContinuation { if !submit(.drain($0, from: IncomingKey.current)) { $0.resume() } }
    await withdrawn
  }

  /// Queues a command for the node's thread, and returns false when the node has left.
  @discardableResult
  private func submit(_ command: Command) -> Bool {
    let count = shared.withLock { shared in
      if shared.final == nil { shared.commands.append(command) }
      return shared.commands.count
    }
    if count == 1 { wake() }
    return count > 0
  }
}

// On the node's thread.
extension CallRouter {
  var nextDeadline: Instant {
    hasNewMessages ? Instant() : min(timeoutAt, memberCheckAt, draining?.checkAt ?? .never)
  }

  private var counters: CallTotals {
    var counters: CallTotals = totals
    (counters.outgoing, counters.incoming) = (budgets.outgoing.counters, budgets.incoming.counters)
    return counters
  }

  var metrics: [(path: [String], value: UInt64, isCounter: Bool)] { system?.metrics(counters) ?? [] }

  func forEachFill(_ body: (TableFill) -> Void) {
    system?.forEachFill(watches: max(budgets.outgoing.watches, budgets.incoming.watches), body)
  }

  /// Sends queued messages and handles timeouts.
  func step(_ node: inout Node, now: Instant) {
    shared.withLock { shared in
      swap(&shared.commands, &commands)
      configuration = shared.configuration
    }
    for command in commands { execute(command, &node) }
    commands.removeAll(keepingCapacity: true)
    if now >= memberCheckAt { checkMembers(&node, now: now) }
    if now >= timeoutAt { timeOutCalls(&node, now: now) }
    send(&node, now: now)
    if now >= draining?.checkAt ?? .never { checkDrain(node, now: now) }
  }

  private func execute(_ command: Command, _ node: inout Node) {
    switch command {
    case .call(let number, let call): accept(call, as: number)
    case .cancel(let number): cancel(number, &node)
    case .reply(let key, let packet): complete(key, with: packet)
    case .interrupt(let calls): for key in calls { incoming[key]?.task.cancel() }
    case .statistics(let continuation): continuation.resume(returning: counters)
    case .drain(let waiter, let call): beginDrain(waiter, from: call, node)
    }
  }

  /// Handles a message of another router. `head` is valid during the call.
  ///
  /// - Parameter isExpired: Whether the sender has reported the message as failed.
  func receive(_ head: UnsafeRawBufferPointer, body: [UInt8]?, from sender: MemberID, isExpired: Bool) {
    receive(Packet(head: Array(head), body: body), from: sender, isExpired: isExpired)
  }

  func receive(_ packet: Packet, from sender: MemberID, isExpired: Bool = false) {
    totals.bytesReceived &+= UInt64(packet.byteCount)
    guard let message = try? MessageReader(packet) else {
      totals.messagesDropped &+= 1
      return
    }
    let key = IncomingKey(run: sender, call: message.call)
    switch message.kind {
    case .call, .callByKey, .join, .watch, .request:
      if isExpired { totals.messagesDropped &+= 1 } else { run(message, as: key, size: CallSize(packet)) }
    case .cancel: cancel(key)
    case .lost: giveUpCalls(through: key)
    case .returned, .thrown, .failed: deliver(message, from: sender)
    }
  }

  func membersDidChange() { memberCheckAt = Instant() }

  /// Ends all calls, because the node has left.
  func finish() {
    for number in outgoing.keys { fail(number, .notConnected) }
    for key in incoming.keys { cancel(key) }
    (peers, busyPeers) = ([:], [])
    let rest = shared.withLock { shared in
      shared.final = counters
      return exchange(&shared.commands, with: [])
    }
    rest.forEach(reject)
    draining?.finish()
    _ = shared.withLock { exchange(&$0.handlers, with: [:]) }
    system?.finish()
  }

  private func reject(_ command: Command) {
    switch command {
    case .call(_, let call): call.caller.resume(throwing: CallFailure(.notConnected))
    case .statistics(let continuation): continuation.resume(returning: counters)
    case .drain(let waiter, _): waiter.resume()
    case .cancel, .reply, .interrupt: break
    }
  }
}
