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
  /// Returns the node's host, which `make` creates at the first call; nil when the node has left.
  ///
  /// - Parameter make: Receives the node's configuration, and a function that schedules a step from any
  ///   thread.
  /// - Throws: `DirectError.disabled`.
  package func actorHost(
    _ make: @Sendable (GrapevineCore.Configuration, @escaping @Sendable () -> Void) -> any ActorHost
  ) throws(DirectError) -> (any ActorHost)? {
    guard !client.hasLeft else { return nil }
    if let host = client.directInbox.host { return host }
    try client.driver.node.receiveActorMessages()
    client.directInbox.host = make(client.driver.node.configuration) { [loop] in loop.wake() }
    client.driver.actors = client.directInbox.host
    return client.directInbox.host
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
