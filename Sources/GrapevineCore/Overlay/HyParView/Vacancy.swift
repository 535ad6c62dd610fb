// Why a view has a free slot.

/// Tells the slot of a neighbour that has failed from one that a neighbour has closed.
///
/// A member may displace another's neighbour once for each failure. The displaced one may not, or a cluster with an odd number of
/// slots would never rest.
struct Vacancy {
  /// Whether a neighbour has failed since the view was last full.
  private(set) var isOfFailure: Bool = false
  /// The number of lost members after the last change of a link.
  private var lostBefore: Int = 0

  mutating func didLink(isFull: Bool, lost: Int) {
    (isOfFailure, lostBefore) = (isOfFailure && !isFull, lost)
  }

  mutating func didLoseLink(wasNeighbour: Bool, lost: Int) {
    (isOfFailure, lostBefore) = (isOfFailure || wasNeighbour && lost > lostBefore, lost)
  }
}
