// Telling the messages of a restarted original from those of its earlier runs.
//
// A restarted original keeps its id and counts from 1 again. Other originals drop its messages until it has passed its
// former number, and keep resending its last former message, even to itself, which then forwards it (gossip.c,
// `gossip_handle_status` and `gossip_handle_data`). So a known number may come with new bytes, and known bytes may be new.

import GrapevineCore

extension PittacusEngine {
  /// Numbers from which on an originator is a peer of ours: those begin at multiples of this.
  private static var originalNumberLimit: UInt32 { 1 << 15 }

  /// Notes the run of an originator. After a restart, former messages are no longer offered to others.
  ///
  /// - Returns: Whether it counts from 1 again.
  mutating func noteRun(_ member: PittacusMember, of id: PittacusID, isRestarted: Bool, now: Instant) -> Bool
  {
    guard let place = originators.find(id), place != ownPlace else { return false }
    originators[place].uid = member.uid
    guard isRestarted, originators[place].highest < Self.originalNumberLimit else { return false }
    // The announcement of a run is resent for as long as anything is.
    log.retire(id, earlySince: Instant(nanoseconds: now.nanoseconds - min(now.nanoseconds, times.patience)))
    originators.restart(at: place)
    return true
  }

  /// Notes the run of a member that was forgotten while it was down; returns as `noteRun` does.
  mutating func noteReturn(of member: PittacusMember, isDirect: Bool, now: Instant) -> Bool {
    guard let place = originators.find(member.id) else { return false }
    let known = originators[place].uid
    guard isDirect || member.uid > known else { return false }
    return noteRun(member, of: member.id, isRestarted: known != 0 && known != member.uid, now: now)
  }

  /// Whether a message came from its originator, under the name that an original has at that address.
  func isOriginator(_ source: Endpoint, of version: PittacusVersion) -> Bool {
    guard UInt16(truncatingIfNeeded: version.id.bytes >> 16) == source.port, let place = roster.find(source)
    else {
      return false
    }
    let member = roster[place].member
    return member.speaks(as: version.id) && (version.id.bytes ^ member.id.bytes) & 0xffff == 0
  }

  /// The mark by which peers of ours tell each other that known bytes belong to an originator's present run.
  func runMark(of place: Int) -> UInt16 { UInt16(truncatingIfNeeded: originators[place].uid) | 0x8000 }

  /// Notes a message; false when it was delivered before. The bytes are compared first, so that the number of a former
  /// message opens no gap.
  mutating func isNew(
    _ version: PittacusVersion, _ payload: UnsafeRawBufferPointer, at place: Int, isFirstHand: Bool,
    mark: UInt16,
    now: Instant
  ) -> Bool {
    let isCompared = log.hasFormer || version.number <= originators[place].highest
    let match = isCompared ? log.compare(version, payload) : .absent
    if match == .former, mark != runMark(of: place), !(isFirstHand && isSentAgain(version.number, at: place))
    {
      if !originators.has(version.number, at: place) { originators[place].circulating = version.number }
      return false
    }
    let isNumberNew = originators.note(version.number, at: place, now: now) == .new
    guard match == .different || (isNumberNew && match != .same) else { return false }
    originators[place].isRepeating = match == .former
    return true
  }

  /// Whether an original's program has sent the bytes of an earlier run again, under the same number. The last message
  /// of that run counts only in its turn; and if it circulates, only as the first one or after other repeated ones.
  private func isSentAgain(_ number: UInt32, at place: Int) -> Bool {
    let record = originators[place]
    guard number == record.formerHighest || number == record.circulating else { return true }
    return number &- 1 == record.highest
      && (number != record.circulating || number == 1 || record.isRepeating)
  }
}
