// The calls to this system's actors: each runs in a task of its own.

import Grapevine

/// The name of a call at its callee.
struct IncomingKey: Hashable {
  let run: MemberID
  let call: UInt64
}

/// A call whose task runs.
struct IncomingCall {
  let task: Task<Void, Never>
  let byteCount: Int
  /// Whether the caller has stopped waiting. The call counts towards the limits until its task ends.
  var isCancelled = false
}

extension CallRouter {
  /// Starts the task of a call, or refuses the call.
  func run(_ message: MessageReader, as key: IncomingKey, byteCount: Int) {
    guard incoming[key] == nil else {
      counters.messagesDropped &+= 1
      return
    }
    guard let system else { return refuse(key, RemoteCallError(.unknownActor)) }
    guard counters.incoming.admit(byteCount: byteCount, system.configuration) else {
      return refuse(key, RemoteCallError(.overloaded, "at the callee"))
    }
    let task = Task.detached(executorPreference: system.configuration.executor) {
      self.reply(await system.reply(to: message), to: key)
    }
    incoming[key] = IncomingCall(task: task, byteCount: byteCount)
    // Known from now on, so that the call is cancelled when its caller's member is gone.
    _ = peer(key.run)
  }

  /// Queues the reply of a task that has ended.
  func complete(_ key: IncomingKey, with reply: Packet) {
    guard let call = incoming.removeValue(forKey: key) else { return }
    counters.incoming.end(byteCount: call.byteCount)
    if reply.head.first == ActorMessageKind.failed.rawValue { counters.incoming.failed &+= 1 }
    if !call.isCancelled { queueReply(reply, to: key) }
  }

  /// Cancels the task of a call.
  func cancel(_ key: IncomingKey) {
    guard let call = incoming[key], !call.isCancelled else { return }
    incoming[key]?.isCancelled = true
    counters.incoming.cancelled &+= 1
    call.task.cancel()
  }

  func refuse(_ key: IncomingKey, _ error: RemoteCallError) {
    queueReply(MessageWriter(error, call: key.call).packet(limits), to: key)
  }

  /// Queues a reply. A caller that confirms nothing cannot make its queue grow without a bound.
  private func queueReply(_ reply: Packet, to key: IncomingKey) {
    guard peer(key.run).queuedCount < Peer.queueLimit else {
      counters.messagesDropped &+= 1
      return
    }
    counters.incoming.pendingBytes += reply.byteCount
    queue(.reply(key.call, reply), isLong: reply.body != nil, for: key.run)
  }
}
