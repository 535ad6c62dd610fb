// The calls to this node's actors and roles: each runs in a task of its own.

import GrapevineCore
import GrapevineTransport

/// The name of a call at its callee.
package struct IncomingKey: Hashable, Sendable {
  let run: MemberID
  let call: UInt64

  /// The call that the present task runs.
  @TaskLocal package static var current: IncomingKey?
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
    var message: MessageReader = message
    let isRequest: Bool = message.kind == .request
    let handler: RequestHandler? = isRequest ? (try? message.readText()).flatMap(handler(for:)) : nil
    let system: (any ActorCallee)? = isRequest ? nil : system
    let now: Instant = MonotonicClock.now()
    if !size.isWatch { draining?.wasCalled(now: now) }
    guard handler != nil || system != nil else { return refuse(key, CallFailure(.unknownActor)) }
    guard draining == nil || size.isWatch || message.kind == .join else {
      return refuse(key, CallFailure(.memberGone, CallFailure.leaving))
    }
    guard budgets.incoming.admit(size, of: key.run, configuration) else {
      return refuse(key, CallFailure(.overloaded, "at the callee"))
    }
    let task = Task.detached(executorPreference: configuration.executor) { [message] in
      await IncomingKey.$current.withValue(key) {
        if let handler { self.reply(await handler.reply(to: message, from: key.run, self.limits), to: key) }
        if let system { self.reply(await system.reply(to: message, receivedAt: now), to: key) }
      }
    }
    incoming[key] = IncomingCall(task: task, size: size)
  }

  /// Queues the reply of a task that has ended.
  func complete(_ key: IncomingKey, with reply: Packet) {
    guard let call = incoming.removeValue(forKey: key) else { return }
    budgets.incoming.end(call.size, of: key.run)
    if reply.head.first == CallMessageKind.failed.rawValue { budgets.incoming.counters.failed &+= 1 }
    if !call.isCancelled { queueReply(reply, to: key) }
  }

  /// Cancels the task of a call.
  func cancel(_ key: IncomingKey) {
    guard let call = incoming[key], !call.isCancelled else { return }
    incoming[key]?.isCancelled = true
    budgets.incoming.counters.cancelled &+= 1
    call.task.cancel()
  }

  func refuse(_ key: IncomingKey, _ error: CallFailure) {
    queueReply(MessageWriter(refusal: error, call: key.call).packet(limits), to: key)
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
