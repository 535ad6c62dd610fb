// The calls to this system's actors: each runs in a task of its own.

import Grapevine

/// The name of a call at its callee.
struct IncomingKey: Hashable {
  let run: MemberID
  let call: UInt64

  /// The call that the present task runs.
  @TaskLocal static var current: IncomingKey?
}

/// A call whose task runs.
struct IncomingCall {
  let task: Task<Void, Never>
  let size: CallSize
  /// Whether the caller has stopped waiting. The call counts towards the limits until its task ends.
  var isCancelled = false
}

extension CallRouter {
  /// Starts the task of a call, or refuses the call.
  func run(_ message: MessageReader, as key: IncomingKey, size: CallSize) {
    guard incoming[key] == nil else {
      totals.messagesDropped &+= 1
      return
    }
    // Known from now on, so that the call is cancelled when its caller's member is gone.
    let caller: Peer = peer(key.run)
    caller.lastCall = max(caller.lastCall, key.call)
    guard let system else { return refuse(key, RemoteCallError(.unknownActor)) }
    let now: Instant = MonotonicClock.now()
    if !size.isWatch { draining?.wasCalled(now: now) }
    guard draining == nil || size.isWatch || message.kind == .join else {
      return refuse(key, RemoteCallError(.memberGone, RemoteCallError.leaving))
    }
    guard budgets.incoming.admit(size, of: key.run, system.configuration) else {
      return refuse(key, RemoteCallError(.overloaded, "at the callee"))
    }
    let task = Task.detached(executorPreference: system.configuration.executor) {
      await IncomingKey.$current.withValue(key) {
        self.reply(await system.reply(to: message, receivedAt: now), to: key)
      }
    }
    incoming[key] = IncomingCall(task: task, size: size)
  }

  /// Queues the reply of a task that has ended.
  func complete(_ key: IncomingKey, with reply: Packet) {
    guard let call = incoming.removeValue(forKey: key) else { return }
    budgets.incoming.end(call.size, of: key.run)
    if reply.head.first == ActorMessageKind.failed.rawValue { budgets.incoming.counters.failed &+= 1 }
    if !call.isCancelled { queueReply(reply, to: key) }
  }

  /// Cancels the task of a call.
  func cancel(_ key: IncomingKey) {
    guard let call = incoming[key], !call.isCancelled else { return }
    incoming[key]?.isCancelled = true
    budgets.incoming.counters.cancelled &+= 1
    call.task.cancel()
  }

  func refuse(_ key: IncomingKey, _ error: RemoteCallError) {
    queueReply(MessageWriter(error, call: key.call).packet(limits), to: key)
  }

  /// Queues a reply. A caller that confirms nothing cannot make its queue grow without a bound.
  private func queueReply(_ reply: Packet, to key: IncomingKey) {
    guard peer(key.run).queuedCount < Peer.queueLimit else {
      totals.messagesDropped &+= 1
      return
    }
    budgets.incoming.addReply(bytes: reply.byteCount, for: key.run)
    queue(.reply(key.call, reply), isLong: reply.body != nil, for: key.run)
  }
}
