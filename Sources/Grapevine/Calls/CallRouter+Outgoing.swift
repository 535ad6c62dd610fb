// The calls that this node makes, from their start to their reply, failure or cancellation.

import GrapevineCore
import GrapevineTransport

/// A call that waits for its reply.
struct OutgoingCall {
  let run: MemberID
  let packet: Packet
  /// Whether it is for an entity that is ending, which a leaving member waits for.
  let isJoin: Bool
  /// Whether it is a request to a role, whose reply this node awaits before it leaves.
  let isRequest: Bool
  /// When it times out; nil once the callee has reported it lost.
  var deadline: Instant?
  let caller: UnsafeContinuation<MessageReader, any Error>
  /// Whether the node has accepted it, and the number of its direct message; 0 for a call to this node.
  var isSent = false
  var token: UInt64 = 0

  /// Whether it is withheld from a member that is leaving. It might arrive after that has left, and its outcome would be unknown.
  fileprivate var needsStayingCallee: Bool { !isSent && !isJoin && !CallSize(packet).isWatch }
}

extension CallRouter {
  /// The least time between two searches for calls that have timed out. Chosen here: a search reads all calls.
  private static var timeoutStep: Nanoseconds { 5_000_000 }

  /// Queues a call, or refuses it beyond the limits.
  func accept(_ call: OutgoingCall, as number: UInt64) {
    guard !peer(call.run).isLeaving || !call.needsStayingCallee else {
      return call.caller.resume(throwing: CallFailure(.memberGone, CallFailure.leaving))
    }
    guard budgets.outgoing.admit(CallSize(call.packet), of: call.run, configuration) else {
      return call.caller.resume(throwing: CallFailure(.overloaded, "at the caller"))
    }
    outgoing[number] = call
    timeoutAt = min(timeoutAt, call.deadline ?? Instant())
    queue(.call(number), isLong: call.packet.body != nil, for: call.run)
  }

  /// Resumes the caller with a reply. Replies to calls that have ended are ignored.
  func deliver(_ reply: MessageReader, from sender: MemberID) {
    guard outgoing[reply.call]?.run == sender else { return }
    if reply.kind == .failed { budgets.outgoing.counters.failed &+= 1 }
    remove(reply.call)?.caller.resume(returning: reply)
    if reply.failure == .memberGone { withholdCalls(from: peer(sender)) }
  }

  /// Ends the calls that wait for a member that is leaving, and has later ones refused. Each would prolong its drain.
  private func withholdCalls(from peer: Peer) {
    guard !exchange(&peer.isLeaving, with: true) else { return }
    for (number, call) in outgoing where call.run == peer.run && call.needsStayingCallee {
      fail(number, .memberGone, CallFailure.leaving)
    }
  }

  /// Ends a call with an error.
  func fail(_ number: UInt64, _ reason: CallFailure.Reason, _ detail: String = "") {
    guard let call = remove(number) else { return }
    budgets.outgoing.counters.failed &+= 1
    call.caller.resume(throwing: CallFailure(reason, detail, wasSent: call.isSent))
  }

  /// Handles the failure of a direct message, which need not belong to a call.
  func messageDidFail(_ token: UInt64, _ failure: DirectFailure) {
    guard let (number, call) = outgoing.first(where: { $0.value.token == token }) else { return }
    guard failure == .timedOut else { return fail(number, .memberGone) }
    // The callee may have received the call although no confirmation arrived.
    sendCancel(number, to: call.run)
    fail(number, .timedOut, CallFailure.unconfirmed)
  }

  /// Ends a call whose task is cancelled.
  func cancel(_ number: UInt64, _ node: inout Node) {
    stopCallee(of: number, &node)
    guard let call = remove(number) else { return }
    budgets.outgoing.counters.cancelled &+= 1
    call.caller.resume(throwing: CancellationError())
  }

  /// Lets the calls to a run time out now, up to a number.
  func giveUpCalls(through last: IncomingKey) {
    for number in outgoing.filter({ $1.run == last.run && $1.isSent && $0 <= last.call }).keys {
      outgoing[number]?.deadline = nil
      timeoutAt = Instant()
    }
  }

  /// Ends the calls whose deadline has passed.
  func timeOutCalls(_ node: inout Node, now: Instant) {
    for (number, call) in outgoing.filter({ $0.value.deadline ?? now <= now }) {
      stopCallee(of: number, &node)
      fail(number, .timedOut, call.deadline == nil ? CallFailure.lost : "")
    }
    timeoutAt = max(now + Self.timeoutStep, outgoing.values.lazy.compactMap(\.deadline).min() ?? .never)
  }

  /// Stops the retries of a call, so that none overtakes its cancellation, and has the callee's task cancelled.
  private func stopCallee(of number: UInt64, _ node: inout Node) {
    guard let call = outgoing[number], call.isSent else { return }
    node.withdrawDirect(call.token)
    sendCancel(number, to: call.run)
  }

  private func sendCancel(_ number: UInt64, to run: MemberID) {
    queue(.cancel(number), isLong: false, for: run)
  }

  private func remove(_ number: UInt64) -> OutgoingCall? {
    guard let call = outgoing.removeValue(forKey: number) else { return nil }
    budgets.outgoing.end(CallSize(call.packet), of: call.run)
    return call
  }
}
