// Near neighbours first, where some members are near and others far away.
//
// A member trades links to far members for links to near ones, but for one, until its view holds near members and that one.
// After X-BOT (Leitão, Marques, Pereira, Rodrigues, IEEE TPDS 23(11), 2012), which finds candidates by shuffles and
// trades between four members at a time. Here each member knows all near ones and draws one of them, so near neighbours
// are as mixed as others. One that has too many far links closes one of these for the asker.
//
// Gateways have links with each other beside the view.

extension HyParView {
  /// Far links that a member keeps. Chosen here: with them, members that lost all others stay in touch.
  private static var farKept: Int { 1 }
  /// Near neighbours that a member insists on, at the cost of one that is complete. Chosen here: with two links drawn
  /// from all, newcomers in numbers do not only find each other.
  private static var nearInsisted: Int { 2 }
  /// Handshakes under way while another gateway is asked for a link. Chosen here: the others are for neighbours.
  private static var gatewaysAtOnce: Int { 2 }
  /// The time between two trades; longer after some in vain. Chosen here.
  static var tradePause: Nanoseconds { 500_000_000 }

  /// The neighbours in the view.
  func viewed(_ links: borrowing Links) -> SlotSet {
    links.up - links.surroundings.bridges - links.parting.slots
  }

  /// Far links that can be traded for near ones.
  func surplus(_ links: borrowing Links) -> SlotSet {
    let far = viewed(links) & links.surroundings.far
    let wanted = min(target - Self.farKept, links.surroundings.nearMembers)
    return far.count > target - wanted ? far : []
  }

  /// Whether a near member is to be asked next.
  private func prefersNear(_ links: borrowing Links) -> Bool {
    links.surroundings.isDivided
      && links.surroundings.near.count < min(target - Self.farKept, links.surroundings.nearMembers)
  }

  /// A near member to ask for a link; nil when none is wanted or known.
  func takeNear(_ links: inout Links) -> PeerRecord? {
    guard prefersNear(links) else { return nil }
    while let next = links.surroundings.candidates.popLast() {
      if links.surroundings.candidates.isEmpty { links.surroundings.areCandidatesUsedUp = true }
      if links.slot(of: next.endpoint) == nil { return next }
    }
    return nil
  }

  /// Returns the neighbour to drop for another.
  ///
  /// - Parameter isNear: Whether that one is near.
  func leastWanted(_ links: borrowing Links, except kept: SlotSet = []) -> Int? {
    let far = surplus(links) - kept
    return links.youngestNeighbour(except: far.isEmpty ? kept | ~viewed(links) : ~far)
  }

  /// Whether an asker is accepted though it can do without: it is near, and a far link is one too many.
  func hasPlaceForNear(_ links: borrowing Links) -> Bool {
    links.surroundings.isAskerNear && !surplus(links).isEmpty
  }

  /// Asks gateways without a link for one. Handshakes of the view do not hold them up: after a disaster, many of these
  /// are with the dead.
  private func greetGateways(_ links: inout Links, now: Instant) {
    var room = Self.gatewaysAtOnce
    for slot in links.pending where links.surroundings.isPartner(links[slot].peer) { room -= 1 }
    for gateway in links.surroundings.partners where room > 0 && links.slot(of: gateway.endpoint) == nil {
      if links.greet(gateway.endpoint, peer: gateway.id, need: .high, now: now) != nil { room -= 1 }
    }
  }

  /// Asks a near member, and the gateways without a link, for one.
  mutating func trade(_ links: inout Links, now: Instant) {
    nextTrade = now + links.jittered(tradePace.next())
    greetGateways(&links, now: now)
    if !surplus(links).isEmpty, let next = takeNear(&links) {
      let isNeeded = links.surroundings.near.count < Self.nearInsisted
      links.greet(next.endpoint, peer: next.id, need: isNeeded ? .high : .low, now: now)
    }
  }
}
