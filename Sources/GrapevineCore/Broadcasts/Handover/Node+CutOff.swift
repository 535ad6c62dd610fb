// Members that this node cannot reach, and the messages that must wait for them when it leaves.

extension Node {
  /// The length of a cut that a leave bridges. Chosen here: as long as members keep messages for an absent one.
  private static var shortCut: Nanoseconds { 300_000_000_000 }

  /// Whether this node has no neighbour, although the others have not all left in order. It may also be the last survivor.
  package var isCutOff: Bool {
    guard links.up.isEmpty, membership.isEnabled else { return false }
    // After a restart during a cut, the others are only remembered.
    return mayHaveRunningMembers
      || departures.leftAt == nil
        && (0..<membership.table.placesUsed).contains {
          let entry: MemberEntry = membership.table[$0]
          return !entry.isFree && entry.isRecalled && entry.hasFailed && !entry.isForgotten
        }
  }

  /// Whether this node has messages that no member that stays has, and keeps trying although neighbours make no progress.
  func insistsOnHandover(now: Instant) -> Bool {
    // Without a neighbour, an agent's data directory takes the messages, and its next run offers them.
    let isSaved: Bool = links.up.isEmpty && configuration.hasStore && configuration.savesLog
    guard configuration.insistsOnHandover, !isSaved else { return false }
    if hasUnconfirmedMessages { return !links.up.isEmpty || mayHaveRunningMembers }
    // The neighbours that have confirmed the log, or sent it, may have left since.
    guard heirs.staying.isEmpty, !broadcasts.isInherited(by: []), mayHaveRunningMembers else { return false }
    return !heirs.leaving.isEmpty || departures.leftAt.map { now < $0 + Self.shortCut } ?? false
  }

  /// A number that rises when neighbours receive more from senders that fell silent before this node began to leave.
  var inheritedProgress: UInt64 {
    guard configuration.insistsOnHandover else { return 0 }
    var sum: UInt64 = 0
    for place in 0..<broadcasts.streams.placesUsed
    where broadcasts.store[place].logged > 0 && broadcasts.streams[place].lastActive < handover.startedAt {
      for slot in links.up { sum &+= broadcasts.streams[place, on: slot].floor }
    }
    return sum
  }

  /// Whether no neighbour has confirmed one of this node's messages.
  private var hasUnconfirmedMessages: Bool {
    // A neighbour that has skipped a message as history will never fetch it.
    let passed: UInt64 = links.up.reduce(broadcasts.streams.ownConfirmed) {
      max($0, broadcasts.streams[0, on: $1].floor)
    }
    return passed < broadcasts.streams[0].floor
      || !transfers.unsafe(heirs: nil).isEmpty && (links.up.isEmpty || !transfers.isHandedOver(routes))
  }

  /// Whether a member or a contact has not left in order.
  private var mayHaveRunningMembers: Bool {
    guard membership.isEnabled else { return false }
    let others: Int = membership.table.livingCount - (membership.table[0].isLiving ? 1 : 0)
    if others > 0 || hasSilentContacts { return true }
    let (failedAt, leftAt): (Instant?, Instant?) = departures
    // A member that left much later had outlived the failed ones, and was not cut off with this node.
    return failedAt.map { $0 + Self.shortCut > leftAt ?? Instant() } ?? false
  }

  /// When the last member failed, and when the last one left.
  private var departures: (failedAt: Instant?, leftAt: Instant?) {
    var (failedAt, leftAt): (Instant?, Instant?) = (nil, nil)
    for place in 1..<max(1, membership.table.placesUsed) {
      let entry: MemberEntry = membership.table[place]
      guard !entry.isFree, !entry.isRecalled, !entry.isForgotten, entry.isGone else { continue }
      if entry.hasFailed {
        failedAt = max(failedAt ?? entry.since, entry.since)
      } else {
        leftAt = max(leftAt ?? entry.since, entry.since)
      }
    }
    return (failedAt, leftAt)
  }
}
