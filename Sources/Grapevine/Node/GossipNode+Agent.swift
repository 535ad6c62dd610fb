// Functions of nodes that agents need and applications do not.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// A broadcast, and the number of members that have it.
package struct CountedBroadcast: Sendable {
  /// Its number among the node's messages.
  package let sequence: UInt64
  /// How many members have it, whenever that changes.
  package let counts: AsyncStream<Int>
}

extension GossipNode.Configuration {
  /// Wraps a transport to inject the configured faults; returns it unchanged when there are none.
  func withFaults(_ transport: any DatagramTransport) -> any DatagramTransport {
    injectedLoss > 0 || cut != nil ? LossyTransport(transport, loss: injectedLoss, cut: cut) : transport
  }
}

extension GossipNode {
  /// This node as it is shown to people while its own address is not known: at the address that it is bound to. Nil
  /// once it is a member, and before it has joined.
  ///
  /// A node that is bound to all addresses learns its own from another member. So the first member of a
  /// cluster may be missing from its own list for a long time.
  package var lonelyMember: Member? {
    guard lifecycle == .connected, client.driver.ownMember == nil else { return nil }
    let name = client.driver.name
    return Member(
      id: name.map { StableID(name: $0) } ?? StableID(address: localEndpoint), run: identity,
      endpoint: localEndpoint, name: name, tags: client.driver.node.ownTags,
      since: startedAt)
  }

  /// Returns a reader of the later events.
  package nonisolated func eventReader(of scope: EventReader.Scope) -> EventReader {
    client.events.reader(of: scope)
  }

  /// Where the node is bound now.
  package var boundEndpoint: Endpoint { client.driver.transport.localEndpoint }

  /// The contacts that the node joins through, as people know them.
  package var contactLabels: [String] { client.search?.labels ?? [] }

  /// The ports by which a node reaches others.
  package enum Ports: Sendable { case datagrams, streams, both }

  /// The ports by which the node reaches others.
  package var ports: Ports {
    client.usesStreamsAlone ? .streams : client.socket == nil ? .both : .datagrams
  }

  /// Binds the node to another address of this machine, and announces it unless the node advertises a
  /// different one.
  ///
  /// - Returns: False when the node's transport cannot move: only UDP alone can.
  /// - Throws: `TransportError` when the address cannot be used; nothing changed.
  package func move(to endpoint: Endpoint) throws(TransportError) -> Bool {
    guard let socket = client.socket else { return false }
    let isListed = client.driver.advertised == socket.localEndpoint
    try socket.move(to: endpoint)
    try loop.watch(socket.fileDescriptor)
    if isListed { client.driver.advertise(socket.localEndpoint) }
    loop.wake()
    return true
  }

  /// The system's error when it has refused every datagram so far; nil once one was sent.
  package var sendingError: Int32? {
    let counters = client.driver.transport.counters
    return counters.datagramsSent == 0 && counters.lastSendError != 0 ? counters.lastSendError : nil
  }

  /// The links to neighbours, as they are shown to people.
  package var links: [NodeLink] { client.driver.node.linkStates }

  /// The members that are too slow for the messages of the others.
  package var slowMembers: [SlowMember] { client.driver.node.slowMembers(now: MonotonicClock.now()) }

  /// Whether the node has no neighbour, although the other members have not all left in order.
  package var isCutOff: Bool { lifecycle == .connected && client.driver.node.isCutOff }

  /// Whether other members may have tuples that this node lacks, because it was cut off or its map refused some.
  package var lacksTuples: Bool { lifecycle == .connected && client.driver.node.lacksTuples }

  /// The members that the node is in touch with, itself included.
  package var reachedMembers: Int {
    client.driver.node.neighbourCount == 0
      ? 1 : max(client.driver.node.memberCounts.alive, client.driver.node.neighbourCount + 1)
  }

  /// Why the node's next message would take the tree; nil if it would go directly to every member.
  package var treeReason: TreeReason? { client.driver.node.treeReason(now: MonotonicClock.now()) }

  /// Work that the node has accepted and not finished.
  package var backlog: Backlog { client.driver.node.backlog }

  /// The run of the member that forwards messages between this node's region and others; nil without regions.
  package var gateway: MemberID? { client.driver.node.gateway }

  /// The node's rate limits.
  package var sendingLimits: SendingRules { client.driver.node.sendingRules }

  /// Updates the node's rate limits.
  package func setSendingLimits(_ rules: SendingRules) throws(ConfigurationError) {
    try client.driver.node.setLimits(rules)
  }

  /// Returns the name of a gap's sender, who may have ended; nil for other events.
  package func sender(ofGap event: Event) -> String? {
    guard case .gap(let origin, _, _, _, _) = event else { return nil }
    return client.driver.node.name(ofAnyRun: origin)
  }

  /// The messages that the node keeps for absent members, and the absence that they cover.
  package var kept: (bytes: Int, budget: Int?, seconds: Int) {
    let seconds: Nanoseconds = client.driver.node.coveredTime(now: MonotonicClock.now()) / 1_000_000_000
    return (client.driver.node.keptUse.bytes, client.driver.node.keptBytes, Int(seconds))
  }

  /// Replaces the budget of these messages.
  package func setKeptBytes(_ bytes: Int?) { client.driver.node.setKeptBytes(bytes) }

  /// See `Node.limitKeptGrowth`.
  package func limitKeptGrowth(to bytes: Int) -> Int { client.driver.node.limitKeptGrowth(to: bytes) }

  /// Makes kept messages yield the memory that the caller is about to use.
  package nonisolated func reserveMemory(_ bytes: Int) {
    guard memoryBudget != nil else { return }
    client.wantedMemory.max(bytes, ordering: .relaxed)
    loop.wake()
  }

  /// Whether this node has a reliable message of a run of a member.
  package func holds(_ sequence: UInt64, of origin: MemberID) -> Bool {
    client.driver.node.holds(sequence, of: origin)
  }

  /// Links to members that this node may not know, so that their cluster and this one become one. While it joins, it
  /// asks them besides its contacts.
  package func meet(_ contacts: [Endpoint]) {
    let now = MonotonicClock.now()
    for contact in contacts { client.driver.node.meet(contact, now: now) }
  }

  /// The questions of other agents, which are received when `Configuration.answersInquiries` is set.
  package nonisolated var inquiries: DirectSequence<MemberQuestion> {
    DirectSequence(mailbox: client.directInbox.inquiries.general)
  }

  /// Sends an inquiry to all agents, or to those with a tag. Applications do not receive it.
  package nonisolated(nonsending) func inquire(
    _ payload: [UInt8], of audience: Audience = .all, within time: Duration
  ) async throws -> MemberAnswers {
    let endCall = callEnder
    return try await retry { try $0.inquire(payload, audience, lifetime: time, onEnd: endCall) }
  }
}
