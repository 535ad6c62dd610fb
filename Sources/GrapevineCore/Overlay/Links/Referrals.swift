// Introduces members with a free slot to each other.
//
// In a large cluster, nearly every candidate is full, and a longer search would add to idle traffic. So a REFUSE begins with the last member
// that was refused before, and its receiver asks that member next. Two searches then meet once they have asked the same member.

/// The members that a node names in its next REFUSE, and asks next.
struct Referrals {
  private var refused: PeerRecord?
  private var named: PeerRecord?

  /// Records a refusal, and returns the member to name in it.
  mutating func didRefuse(_ asker: PeerRecord) -> PeerRecord? {
    defer { refused = asker }
    guard let last = refused, last.endpoint != asker.endpoint, last.endpoint.isOfUse(to: asker.endpoint)
    else { return nil }
    return last
  }

  /// Records the first member of a REFUSE.
  mutating func didRead(_ first: PeerRecord) { named = first }

  /// Returns that member, once.
  mutating func take() -> PeerRecord? { exchange(&named, with: nil) }
}

extension Links {
  /// Returns the member that the last REFUSE began with. The members of a small cluster ask all candidates instead.
  mutating func takeReferral() -> PeerRecord? {
    guard let peer = referrals.take(), !maySplit, isCandidate(peer) else { return nil }
    return peer
  }
}
