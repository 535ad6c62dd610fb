// The meeting point of tasks and the node's thread.
//
// Tasks append commands under a lock and wake the node. Its thread owns all calls, so that one step sends many of them in
// few datagrams.

import Grapevine
import Synchronization

/// Carries the calls of a node's actor system in both directions.
final class CallRouter: ActorHost, @unchecked Sendable {
  private enum Command {
    case call(UInt64, OutgoingCall)
    case cancel(UInt64)
    case reply(IncomingKey, Packet)
    case statistics(CheckedContinuation<GossipActorSystem.Statistics, Never>)
  }

  private struct Shared {
    var commands: [Command] = []
    weak var system: GossipActorSystem?
    var configuration = GossipActorSystem.Configuration()
    /// The last counters; set when the node has left.
    var final: GossipActorSystem.Statistics?
  }

  let run: MemberID
  let limits: HeadLimits
  private let wake: @Sendable () -> Void
  private let shared = Mutex(Shared())
  private let lastCall = Atomic<UInt64>(0)

  // The node's thread alone uses these.
  private var commands: [Command] = []
  var configuration = GossipActorSystem.Configuration()
  var counters = GossipActorSystem.Statistics()
  var outgoing: [UInt64: OutgoingCall] = [:]
  var incoming: [IncomingKey: IncomingCall] = [:]
  var peers: [MemberID: Peer] = [:]
  /// The peers that have something to send.
  var busyPeers: [Peer] = []
  /// When the next call may time out, and when members are checked next.
  var timeoutAt = Instant.never
  var memberCheckAt = Instant.never
  /// Whether something was queued since the last attempt to send.
  var hasNewMessages = false

  init(run: MemberID, core: GrapevineCore.Configuration, wake: @escaping @Sendable () -> Void) {
    (self.run, self.wake) = (run, wake)
    limits = HeadLimits(alone: core.directLimit, withBody: core.directHeadLimit)
  }

  /// The system; nil when the program has released it, and so all of its actors.
  var system: GossipActorSystem? { shared.withLock { $0.system } }
}

// From any thread.
extension CallRouter {
  /// Makes `system` the one that runs incoming calls.
  func attach(_ system: GossipActorSystem) throws(ConfigurationError) {
    let former = shared.withLock { shared in
      if let former = shared.system { return Optional(former) }
      (shared.system, shared.configuration) = (system, system.configuration)
      return nil
    }
    guard former == nil else {
      throw ConfigurationError(description: "the node has an actor system already: use that one")
    }
    wake()
  }

  /// Sends a call, and returns its reply.
  ///
  /// - Throws: `RemoteCallError` or `CancellationError`.
  nonisolated(nonsending) func call(_ message: consuming MessageWriter, to run: MemberID, timeout: Duration)
    async throws -> MessageReader
  {
    let number = lastCall.add(1, ordering: .relaxed).newValue
    message.setCall(number)
    let (packet, deadline) = (message.packet(limits), MonotonicClock.now() + timeout.asNanoseconds)
    return try await withTaskCancellationHandler {
      try await withUnsafeThrowingContinuation {
        start(number, OutgoingCall(run: run, packet: packet, deadline: deadline, caller: $0))
      }
    } onCancel: {
      submit(.cancel(number))
    }
  }

  private func start(_ number: UInt64, _ call: OutgoingCall) {
    guard !Task.isCancelled else { return call.caller.resume(throwing: CancellationError()) }
    guard submit(.call(number, call)) else {
      return call.caller.resume(throwing: RemoteCallError(.notConnected))
    }
    // A cancellation since the first check may have been queued before the call.
    if Task.isCancelled { submit(.cancel(number)) }
  }

  func reply(_ message: MessageWriter, to key: IncomingKey) { submit(.reply(key, message.packet(limits))) }

  func statistics() async -> GossipActorSystem.Statistics {
    await withCheckedContinuation { continuation in
      guard !submit(.statistics(continuation)) else { return }
      continuation.resume(returning: shared.withLock { $0.final } ?? .init())
    }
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
  var nextDeadline: Instant { hasNewMessages ? Instant() : min(timeoutAt, memberCheckAt) }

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
  }

  private func execute(_ command: Command, _ node: inout Node) {
    switch command {
    case .call(let number, let call): accept(call, as: number)
    case .cancel(let number): cancel(number, &node)
    case .reply(let key, let packet): complete(key, with: packet)
    case .statistics(let continuation): continuation.resume(returning: counters)
    }
  }

  func receive(_ head: UnsafeRawBufferPointer, body: [UInt8]?, from sender: MemberID) {
    receive(Packet(head: Array(head), body: body), from: sender)
  }

  func receive(_ packet: Packet, from sender: MemberID) {
    counters.bytesReceived &+= UInt64(packet.byteCount)
    guard let message = try? MessageReader(packet) else {
      counters.messagesDropped &+= 1
      return
    }
    let key = IncomingKey(run: sender, call: message.call)
    switch message.kind {
    case .call, .watch: run(message, as: key, byteCount: packet.byteCount)
    case .cancel: cancel(key)
    case .returned, .thrown, .failed: deliver(message, from: sender)
    }
  }

  func membersDidChange() { memberCheckAt = Instant() }

  func finish() {
    for number in outgoing.keys { fail(number, .notConnected) }
    for key in incoming.keys { cancel(key) }
    (peers, busyPeers) = ([:], [])
    let rest = shared.withLock { shared in
      shared.final = counters
      return exchange(&shared.commands, with: [])
    }
    rest.forEach(reject)
    system?.registry.withdrawAll()
  }

  private func reject(_ command: Command) {
    switch command {
    case .call(_, let call): call.caller.resume(throwing: RemoteCallError(.notConnected))
    case .statistics(let continuation): continuation.resume(returning: counters)
    case .cancel, .reply: break
    }
  }
}

extension GossipActorSystem.CallCounters {
  /// Counts a new call, and returns whether it is within the limits.
  mutating func admit(byteCount: Int, _ limits: GossipActorSystem.Configuration) -> Bool {
    guard pending < limits.callLimit, pendingBytes + byteCount <= limits.byteLimit else {
      refused &+= 1
      return false
    }
    (started, pending, pendingBytes) = (started &+ 1, pending + 1, pendingBytes + byteCount)
    return true
  }

  /// Counts the end of a call.
  mutating func end(byteCount: Int) { (pending, pendingBytes) = (pending - 1, pendingBytes - byteCount) }
}
