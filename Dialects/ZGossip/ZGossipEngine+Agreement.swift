// Whether others have all tuples from here, for a node that is about to end.

import GrapevineCore

extension ZGossipEngine {
  /// Whether the other end of a connection has all that is here, as far as that can be known: one of ours said that its
  /// map is the same; a server of the original answered behind all tuples, or was sent those that came since it was last
  /// asked.
  package func isSettled(_ slot: Int, now: Instant) -> Bool {
    guard slot >= 0, slot < links.count else { return true }
    let link = links[slot]
    switch link.peer {
    case .none, .ignored: return true
    case .unknown: return false
    case .replica: return link.slot.map { replica.isShared($0, now: now) } ?? true
    case .original:
      return !link.isPassing && link.passAt == .never
        && !(link.isReading && hasTuples(for: slot, now: now))
    }
  }

  /// Asks the other end of a connection whether it has all tuples from here: one of ours, or a server of the
  /// original, which answers after it has read all earlier messages. Clients of the original answer nothing.
  ///
  /// - Returns: Whether it was asked; a server that still owes an answer, or will get all tuples again, is not.
  @discardableResult
  package mutating func ask(_ slot: Int, now: Instant) -> Bool {
    guard slot >= 0, slot < links.count else { return false }
    let link = links[slot]
    switch link.peer {
    case .replica:
      if let slot = link.slot { replica.ask(slot, now: now) }
      return true
    case .original where link.isClient && link.isReading:
      // A fence that is yet to be sent comes behind all tuples as well.
      if link.owesFence { return true }
      guard !link.isPassing, link.passAt == .never else { return false }
      (links[slot].owesFence, links[slot].sawInvalid) = (true, false)
      // If it has forgotten this node, it is to be said HELLO.
      links[slot].saidHello = false
      return true
    case .none, .unknown, .original, .ignored: return false
    }
  }
}
