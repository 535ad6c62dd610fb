// Choosing one of several connections to the same peer.
//
// Two nodes that need each other at the same time open a connection each. Both then know both greetings, and keep the
// connection that the node with the lower run has opened. The node that opened the other one sends its waiting frames
// and ends its direction, and both read it to its end. So no frame is lost.
//
// The port in a greeting is a claim: another process at the same address can claim the same. A connection
// that this side opened proves that the peer listens there, so it is never replaced by one that another run
// claims. Over Unix sockets the system reports the peer's user, which must own the socket of the claimed
// number.

import GrapevineCore

extension StreamTransport {
  /// Whether the peer of a connection may be the node that its greeting claims.
  func mayGreet(_ connection: StreamConnection, as hello: StreamHello) -> Bool {
    // This side opened it by the socket's path, so the path identifies the peer, not the greeting.
    guard let seat, !connection.isOutgoing else { return true }
    let directory = seat.directory
    // Where users may replace each other's sockets, there is nothing to protect.
    return UnixRights.mayClaim(
      peer: UnixRights.peer(of: connection.descriptor),
      owner: UnixRights.owner(ofSocket: directory.socketPath(hello.port)),
      unknown: directory.isSticky ? OverflowID.user : nil)
  }

  /// Handles the greeting of a connection's peer.
  func settle(_ connection: StreamConnection, _ hello: StreamHello, _ now: Instant) {
    connection.hasHello = true
    connection.run = hello.run
    if connection.isOutgoing {
      // This side opened it, so the address identifies the peer, not the greeting.
      tally.opened += 1
    } else {
      connection.remote.port = hello.port
      tally.accepted += 1
    }
    backOffs[connection.remote] = nil
    guard connection.state == .greeting else { return }
    connection.state = .open
    guard let other = senders[connection.remote], other !== connection else {
      senders[connection.remote] = connection
      return
    }
    choose(between: connection, and: other, now)
  }

  /// Decides whether a new connection replaces the one in use.
  private func choose(between new: StreamConnection, and old: StreamConnection, _ now: Instant) {
    // This node's own: either end will do.
    guard new.run != run else { return }
    if old.isOutgoing != new.isOutgoing, !old.hasHello || old.run == new.run {
      // One of each side: both sides keep the one that the lower run has opened.
      let isNewKept = new.isOutgoing == (run < new.run)
      if isNewKept {
        replace(old, by: new, now)
      } else if new.isOutgoing {
        end(new, now)
      }
      return
    }
    // Another run claims the endpoint.
    if old.isOutgoing, old.hasHello { return }
    replace(old, by: new, now)
  }

  private func replace(_ old: StreamConnection, by new: StreamConnection, _ now: Instant) {
    senders[new.remote] = new
    if old.state == .connecting {
      new.takeOver(from: old)
      drop(old, isFailure: false, now)
      touch(new)
    } else if old.isOutgoing || old.run != new.run {
      end(old, now)
    }
    // Otherwise its opener ends it.
  }
}
