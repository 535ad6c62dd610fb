// What requests to roles and the actor system of `GrapevineActors` need from a node.

import GrapevineCore
import GrapevineTransport

extension GossipNode {
  /// Returns the node's router of calls, which the first call creates.
  ///
  /// - Throws: `DirectError.disabled`, or `DirectError.notConnected` if the node has left.
  package func callRouter() throws(DirectError) -> CallRouter {
    guard !client.hasLeft else { throw .notConnected }
    if let router = client.directInbox.router { return router }
    try client.driver.node.receiveActorMessages()
    let router: CallRouter = CallRouter(run: identity, core: client.driver.node.configuration) { [loop] in
      loop.wake()
    }
    (client.directInbox.router, client.driver.router) = (router, router)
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
