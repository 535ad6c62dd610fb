// Work that a node has accepted and not finished.

/// The number of waiting items of each kind.
package struct Backlog: Sendable, Equatable {
  /// Broadcasts that a neighbour is still to be sent.
  package var forNeighbours = 0
  /// Messages to one member, questions and answers that are not confirmed.
  package var unconfirmed = 0
  /// Large messages under way.
  package var transfers = 0
  /// Ordered messages that wait for others.
  package var heldBack = 0
  /// Links on which something waits for the limits of what the node sends.
  package var linksAtLimit = 0
  /// Whether all neighbours have all broadcasts of any length.
  package var isHandedOver = true

  /// Whether nothing waits.
  package var isEmpty: Bool { self == Backlog() }
}

/// The entries that a node's tables cannot give to others now.
package struct TableUse: Sendable, Equatable {
  /// Members, the departed ones included.
  package var members = 0
  /// Streams with messages that this node or a neighbour lacks, or that are still to be announced.
  package var streams = 0
}

/// A link to a neighbour.
package struct NodeLink: Sendable, Equatable {
  package var member: MemberID
  /// Zero before the first measurement.
  package var roundTrip: Nanoseconds
  /// Whether messages are pushed on it, rather than announced.
  package var isTree: Bool
}

extension Node {
  /// The number of neighbours.
  package var neighbourCount: Int { links.neighbourCount }

  /// The neighbours, in no particular order; the round trip is 0 before it was measured.
  package var neighbours: [(member: MemberID, endpoint: Endpoint, roundTrip: Nanoseconds)] {
    (0..<links.count).compactMap { slot in
      let link = links[slot]
      return link.phase == .up ? (MemberID(link.peer), link.endpoint, link.path.measuredMean) : nil
    }
  }

  /// Members known by address that are not neighbours.
  package var knownCount: Int { links.passive.count }

  /// The links to neighbours, in no particular order.
  package var linkStates: [NodeLink] {
    links.up.map { slot in
      let link = links[slot]
      return NodeLink(
        member: MemberID(link.peer), roundTrip: link.path.roundTrip.latest,
        isTree: broadcasts.tree.isEager(slot))
    }
  }

  /// The work that waits now.
  package var backlog: Backlog {
    var backlog = Backlog()
    for slot in links.targets {
      let behind = broadcasts.store.log.head &- broadcasts.pushes.cursor(slot)
      backlog.forNeighbours = max(backlog.forNeighbours, Int(clamping: behind))
    }
    if direct.isEnabled { backlog.unconfirmed = direct.outgoing.count - direct.freeSlots }
    backlog.transfers = transfers.places.count {
      $0.map { $0.phase != .complete && $0.phase != .ended } ?? false
    }
    backlog.heldBack = order.held.count
    backlog.isHandedOver =
      broadcasts.isHandedOver(to: links.up) && lane.broadcasts.isHandedOver(to: links.up)
      && transfers.isHandedOver(routes)
    backlog.linksAtLimit = limits.isOn ? ((limits.held | limits.heldControl) & links.up).count : 0
    return backlog
  }

  /// The number of times that a broadcast of the application's lane found no room.
  package var refusedBroadcasts: UInt64 { broadcasts.window.refusals }

  /// The entries of tables that are in use now.
  package var tableUse: TableUse {
    let streams = (0..<broadcasts.streams.placesUsed).count { place in
      broadcasts.recovery[place].isIncomplete
        || links.up.contains {
          broadcasts.digests.isOpen(place, on: $0)
        }
    }
    return TableUse(members: membership.table.livingCount + membership.table.goneCount, streams: streams)
  }

  /// Whether this node has all of a reliable message, or has skipped it.
  package func holds(_ sequence: UInt64, of origin: MemberID) -> Bool {
    broadcasts.streams.hasTaken((origin.value, sequence)) && !transfers.isUnderWay(origin.value, sequence)
  }

  /// Links to a member that this node may not know, such as one of another cluster that is to become one with this.
  ///
  /// While the node joins, it asks that member too.
  package mutating func meet(_ contact: Endpoint, now: Instant) {
    guard contact.isUsable, links.slot(of: contact).map({ links[$0].phase == .greeting }) ?? true else {
      return
    }
    defer { links.contacts.didRequest(contact) }
    if lifecycle == .joining, !links.contacts.named.contains(contact) {
      replaceContacts(Array(links.contacts.named) + [contact], now: now)
    } else if lifecycle == .connected {
      // The user wants the member there, also when a remembered one had the address.
      if links.contacts.isRemembered(contact) { links.contacts.remove(contact) }
      meetings.want(contact)
      overlay.algorithm.meet(contact, &links, now: now)
    }
  }
}
