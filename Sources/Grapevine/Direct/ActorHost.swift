// The interface between a node and the actor system of `GrapevineActors`.

import GrapevineCore
import GrapevineTransport

/// The part of an actor system that runs on the node's thread.
package protocol ActorHost: AnyObject, Sendable {
  /// Handles a message of another actor system. `head` is valid during the call.
  ///
  /// - Parameter isExpired: Whether the sender has reported the message as failed.
  func receive(_ head: UnsafeRawBufferPointer, body: [UInt8]?, from sender: MemberID, isExpired: Bool)
  /// Handles the failure of a direct message, which need not be one of the host's.
  func messageDidFail(_ token: UInt64, _ failure: DirectFailure)
  /// Notes that a member or the node's lifecycle has changed.
  func membersDidChange()
  /// Sends queued messages and handles timeouts.
  func step(_ node: inout Node, now: Instant)
  /// When `step` is due at the latest.
  var nextDeadline: Instant { get }
  /// Its counters, for `GossipNode.metrics`.
  var metrics: [(path: [String], value: UInt64, isCounter: Bool)] { get }
  /// Calls `body` for each of its tables that refuses when it is full.
  func forEachFill(_ body: (TableFill) -> Void)
  /// Refuses new calls, and returns when the running ones are answered or after a timeout. Any thread calls it.
  func drain() async
  /// Ends all calls: the node has left.
  func finish()
}

extension GossipNode {
  /// Returns the node's router of calls, which the first call creates.
  ///
  /// - Throws: `DirectError.disabled`, or `DirectError.notConnected` if the node has left.
  package func callRouter() throws(DirectError) -> CallRouter {
    guard !client.hasLeft else { throw .notConnected }
    if let router = client.directInbox.host as? CallRouter { return router }
    try client.driver.node.receiveActorMessages()
    let router: CallRouter = CallRouter(run: identity, core: client.driver.node.configuration) { [loop] in
      loop.wake()
    }
    (client.directInbox.host, client.driver.actors) = (router, router)
    return router
  }

  /// The context in which the node's messages and tuples are decoded.
  package nonisolated var coding: CodingContext { client.inbox.coding }

  /// Sends a notice to the node's readers and its log.
  package nonisolated func report(_ notice: Notice) { client.notices.send(notice) }

  /// Returns the expected round trips to those of some runs that have one; that to this node is zero.
  package func roundTrips(to runs: Set<MemberID>) -> [MemberID: Nanoseconds] {
    var times: [MemberID: Nanoseconds] = [identity: 0]
    for run in runs where run != identity { times[run] = client.driver.node.roundTrip(to: run)?.estimate }
    return times
  }
}
