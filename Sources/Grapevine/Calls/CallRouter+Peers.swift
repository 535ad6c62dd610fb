// Sending queued messages, and ending the calls of members that are gone.

import GrapevineCore
import GrapevineTransport

// Sending.
extension CallRouter {
  /// Peers remembered at most, besides those with calls. Chosen here: the default capacity of the list of members.
  private static var idlePeerLimit: Int { 4_096 }

  /// Returns the peer of a run. A new one is looked up among the members in the next step.
  func peer(_ run: MemberID) -> Peer {
    if let peer = peers[run] { return peer }
    if peers.count >= Self.idlePeerLimit + outgoing.count + incoming.count { removeIdlePeers() }
    let peer = Peer(run: run, now: MonotonicClock.now())
    (peers[run], memberCheckAt) = (peer, Instant())
    return peer
  }

  private func removeIdlePeers() {
    let used = Set(outgoing.values.map(\.run) + incoming.keys.map(\.run))
    peers = peers.filter { $0.value.isBusy || used.contains($0.key) }
  }

  func queue(_ message: QueuedMessage, isLong: Bool, for run: MemberID) {
    let peer = peer(run)
    if isLong { peer.long.append(message) } else { peer.short.append(message) }
    if !peer.isBusy { busyPeers.append(peer) }
    (peer.isBusy, hasNewMessages) = (true, true)
  }

  /// Hands queued messages to the node until it accepts no more. A confirmation causes the next step.
  func send(_ node: inout Node, now: Instant) {
    hasNewMessages = false
    for peer in busyPeers {
      while let message = peer.short.popFirst() {
        guard send(message, to: peer, &node, now: now) else {
          peer.short.putBack(message)
          break
        }
      }
      while let message = peer.long.popFirst() {
        guard send(message, to: peer, &node, now: now) else {
          peer.long.putBack(message)
          break
        }
      }
      peer.isBusy = peer.queuedCount > 0
    }
    busyPeers.removeAll { !$0.isBusy }
    // The peers take turns to be first, since they share the node's buffer.
    if busyPeers.count > 1 { busyPeers.append(busyPeers.removeFirst()) }
  }

  /// Sends a message or fails it, and returns false when it has to wait.
  private func send(_ message: QueuedMessage, to peer: Peer, _ node: inout Node, now: Instant) -> Bool {
    guard let packet = packet(of: message) else { return true }
    do throws(DirectError) {
      let token = try transmit(packet, to: peer, &node, now: now)
      totals.bytesSent &+= UInt64(packet.byteCount)
      if case .call(let number) = message { outgoing[number]?.markSent(token) }
    } catch {
      guard error != .wouldBlock else { return false }
      discard(message, for: peer, because: error)
    }
    if case .reply = message { budgets.incoming.addReply(bytes: -packet.byteCount, for: peer.run) }
    return true
  }

  /// Returns the bytes of a message; nil for a call that has ended.
  private func packet(of message: QueuedMessage) -> Packet? {
    switch message {
    case .call(let number): outgoing[number]?.packet
    case .cancel(let number): MessageWriter(.cancel, call: number).packet(limits)
    case .reply(_, let packet): packet
    case .lost(let number): MessageWriter(.lost, call: number).packet(limits)
    }
  }

  /// Passes a packet to the node, or to this router if it is for this node. Returns the number of its direct message.
  private func transmit(_ packet: Packet, to peer: Peer, _ node: inout Node, now: Instant) throws(DirectError)
    -> UInt64
  {
    guard peer.run != run else {
      receive(packet, from: run)
      return 0
    }
    guard node.lifecycle == .connected else { throw .notConnected }
    guard let id = peer.id else { throw now < peer.unknownUntil ? .wouldBlock : .unknownMember }
    return try packet.head.withUnsafeBufferPointer { head throws(DirectError) in
      try node.sendToActors(UnsafeRawBufferPointer(head), body: packet.body, of: id, run: peer.run, now: now)
    }
  }

  private func discard(_ message: QueuedMessage, for peer: Peer, because error: DirectError) {
    switch (message, error) {
    case (.call(let number), .tooLarge(let limit)): fail(number, .tooLarge, "more than \(limit) bytes")
    case (.call(let number), _): fail(number, error == .unknownMember ? .memberGone : .notConnected)
    case (.reply(let call, _), .tooLarge(let limit)):
      refuse(IncomingKey(run: peer.run, call: call), CallFailure(.badResult, "more than \(limit) bytes"))
    case (.reply(let call, _), _):
      totals.messagesDropped &+= 1
      peer.lastLostCall = max(peer.lastLostCall, call)
    case (.lost(let call), _): peer.lastLostCall = max(peer.lastLostCall, call)
    case (.cancel, _): break
    }
  }
}

extension OutgoingCall {
  fileprivate mutating func markSent(_ token: UInt64) { (isSent, self.token) = (true, token) }
}

// Members.
extension CallRouter {
  /// Looks up unknown runs, and ends the calls to and from those that are gone.
  ///
  /// A run that returns may never have found this one gone, and would wait for replies. So it is told which calls are lost.
  func checkMembers(_ node: inout Node, now: Instant) {
    memberCheckAt = .never
    let isMember = node.lifecycle == .connected || node.lifecycle == .leaving
    var gone: Set<MemberID> = []
    for peer in peers.values where peer.run != run {
      if !isMember || isGone(peer, node, now: now) {
        gone.insert(peer.run)
        peer.lastLostCall = peer.lastCall
      } else if peer.lastLostCall > 0 {
        queue(.lost(exchange(&peer.lastLostCall, with: 0)), isLong: false, for: peer.run)
      }
    }
    guard !gone.isEmpty else { return }
    for (number, call) in outgoing where gone.contains(call.run) {
      node.withdrawDirect(call.token)
      fail(number, isMember ? .memberGone : .notConnected)
    }
    for key in incoming.keys where gone.contains(key.run) { cancel(key) }
  }

  private func isGone(_ peer: Peer, _ node: borrowing Node, now: Instant) -> Bool {
    if peer.id == nil { peer.id = node.stableID(ofRun: peer.run) }
    if let id = peer.id { return !node.isLiving(id, run: peer.run) }
    if now < peer.unknownUntil { memberCheckAt = min(memberCheckAt, peer.unknownUntil) }
    return now >= peer.unknownUntil
  }
}
