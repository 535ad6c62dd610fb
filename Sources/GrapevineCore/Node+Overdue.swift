// Finds busy loops: parts of a node whose deadline stays in the past. For tests and the simulator.

/// Counts the steps in a row after which each part of a node was overdue.
package struct OverdueSteps {
  /// A part of a node that has deadlines.
  fileprivate enum Part: Int, CaseIterable {
    case links, fragments, overlay, membership, direct, transfers, broadcasts, lane, order, tuples

    /// The steps in a row that it may ask for at once. Chosen here: order and tuples work in slices. The others ask for
    /// another step when one part has made work for another, and needed ten at most in all tests and campaigns.
    var limit: Int { self == .order || self == .tuples ? 1_000 : 16 }
  }

  private var counts: SIMD16<Int> = SIMD16()

  package init() {}

  /// Checks a node after `advance` and a `flush` that returned false, both at `now`.
  package mutating func check(_ node: borrowing Node, now: Instant) throws(BrokenInvariant) {
    try node.checkInvariants(now: now)
    // A rate limit holds back the node's deadline, and not those of its parts.
    let isHasty = node.nextDeadline <= now
    for part in Part.allCases {
      let isOverdue = isHasty && node.deadline(of: part) <= now
      counts[part.rawValue] = isOverdue ? counts[part.rawValue] + 1 : 0
      guard counts[part.rawValue] <= part.limit else {
        throw BrokenInvariant(
          description: "expected: the deadline of \(part) is past for \(part.limit) steps at most")
      }
    }
  }
}

extension Node {
  fileprivate func deadline(of part: OverdueSteps.Part) -> Instant {
    switch part {
    case .links: links.nextDeadline
    case .fragments: (links.up - limits.heldControl).reduce(.never) { min($0, timers($1).deadline) }
    case .overlay: overlay.nextDeadline(links)
    case .membership: membership.nextDeadline
    case .direct: directDeadline
    case .transfers: transfers.nextDeadline
    case .broadcasts: broadcasts.nextDeadline
    case .lane: limits.isHolding ? .never : lane.nextDeadline
    case .order: order.nextDeadline
    case .tuples: tuples.deadline(up: links.up)
    }
  }
}
