// Links with a direction, for overlays whose views are not symmetric.
//
// An arc from one member to another is a link between them on which the first states that it holds the second
// in its partial view. Two arcs the other way round share one link.

/// The purpose of our handshake that yielded to one from the other end.
struct YieldedHandshake: BitwiseCopyable {
  var need = LinkNeed.low
  var isOut = false
  var leaseUntil = Instant()
}

extension Links {
  /// The links that messages are pushed on, and those that they are received on: all, unless links have a direction.
  var targets: SlotSet { arcs.isDirected ? arcs.outgoing : up }
  var sources: SlotSet { arcs.isDirected ? arcs.incoming : up }

  /// Holds the other end of a link in our partial view, or does no longer.
  ///
  /// - Parameter until: When the other end's subscription expires; zero when it does not.
  mutating func setOut(_ slot: Int, _ isOut: Bool, until: Instant = Instant()) {
    if isOut { parting.remove(slot) }
    links[slot].arc.isOut = isOut
    links[slot].arc.leaseUntil = until
    arcs.update(slot, links[slot].arc, up: up)
  }

  /// Records whether the other end holds us in its partial view.
  mutating func setIn(_ slot: Int, _ isIn: Bool) {
    if isIn { parting.remove(slot) }
    links[slot].arc.isIn = isIn
    arcs.update(slot, links[slot].arc, up: up)
  }

  /// Arcs of ours in both directions, on established links outside of `excluded`.
  func degree(except excluded: SlotSet = []) -> Int {
    (arcs.outgoing - excluded).count + (arcs.incoming - excluded).count
  }

  /// The members of the partial view: out-arcs, and handshakes for more of them.
  var viewSize: Int {
    var size = arcs.outgoing.count
    for slot in pending {
      if links[slot].arc.isOut { size += 1 }
    }
    return size
  }

  /// The link of a random arc, whichever way it runs: one with both has twice the chance.
  mutating func randomArc(except excluded: SlotSet) -> Int? {
    let (out, into) = (arcs.outgoing - excluded, arcs.incoming - excluded)
    let count = out.count
    let draw = generator.below(count + into.count)
    return draw < count ? out.slot(at: draw) : into.slot(at: draw - count)
  }

  /// The link of a random member of the partial view.
  mutating func randomOut(except excluded: SlotSet = []) -> Int? {
    generator.slot(of: arcs.outgoing - excluded)
  }
}
