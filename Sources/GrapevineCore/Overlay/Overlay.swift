// The protocol of all overlays.
//
// `Links` handles links; an overlay decides with which members. It gets the arriving messages and the time;
// it greets, accepts, refuses and closes. Neighbours, a
// random sample of members, and links that were established or closed are the same for all overlays: they are in `Links`.

/// The rules of an overlay.
protocol OverlayAlgorithm {
  /// The node joins; its contacts are known.
  mutating func open(_ links: inout Links, now: Instant)

  /// There are other contacts than before.
  mutating func contactsChanged(now: Instant)

  /// A proven member asks for a link: call `establish` or `refuse`.
  mutating func onConnect(
    _ connect: Connect, from source: Endpoint, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects)

  /// Handles a new link.
  mutating func linkUp(
    _ slot: Int, _ links: inout Links, now: Instant, counters: inout Counters,
    into effects: inout Effects)

  /// Handles a closed link, or a handshake of ours that was refused and brought other members to turn to.
  mutating func linkLost(_ links: inout Links, now: Instant)

  /// Notifies neighbours that the node leaves; its links are closed afterwards.
  mutating func shut(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects)

  /// A message of the overlay arrived on a link.
  mutating func onMessage(
    _ kind: UInt8, from slot: Int, _ cursor: inout Cursor, _ links: inout Links, now: Instant,
    counters: inout Counters, into effects: inout Effects) throws(DecodeError)

  /// The answer to a shuffle of ours arrived, in a frame that any member can send.
  mutating func onShuffleReply(
    _ cursor: inout Cursor, _ links: inout Links, now: Instant, counters: inout Counters
  ) throws(DecodeError)

  /// Does the work that is due.
  mutating func advance(
    _ links: inout Links, now: Instant, counters: inout Counters, into effects: inout Effects)

  /// A member that was lost is there again, perhaps with others that are not in reach otherwise.
  mutating func introduce(_ record: PeerRecord, _ links: inout Links, now: Instant)

  /// The earliest time at which `advance` has work.
  func nextDeadline(_ links: borrowing Links) -> Instant

  /// Asks the node at a contact's address for a link. It may belong to the other half of a split cluster.
  func meet(_ contact: Endpoint, _ links: inout Links, now: Instant)
}

extension OverlayAlgorithm {
  func meet(_ contact: Endpoint, _ links: inout Links, now: Instant) {
    links.greet(contact, peer: 0, need: .high, now: now)
  }

  mutating func onShuffleReply(
    _ cursor: inout Cursor, _ links: inout Links, now: Instant, counters: inout Counters
  ) throws(DecodeError) {
    throw .unknownKind
  }

  mutating func introduce(_ record: PeerRecord, _ links: inout Links, now: Instant) {
    links.lost.remove(record.endpoint)
    links.learn(record, now: now)
  }
}

extension Configuration {
  /// The rules of the overlay that was chosen.
  var overlayAlgorithm: any OverlayAlgorithm {
    switch overlay {
    case .hyParView: HyParView(self)
    case .full: FullView(self)
    case .scamp(let rules): Scamp(rules, self)
    }
  }
}
