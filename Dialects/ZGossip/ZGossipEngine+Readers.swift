// Slots of the replica, and tuples for links that speak the protocol of the original, with or without a slot.

import GrapevineCore

extension ZGossipEngine {
  /// The slots of the replica: the most that it allows.
  static var slotLimit: Int { 64 }
  /// Slots that may be in use when an original gets one; the others are kept for nodes of ours. Chosen here.
  private static var readerSlotLimit: Int { 32 }
  /// Keys that wait to be resent on a link without a slot. Chosen here.
  private static var resendLimit: Int { 64 }

  /// Assigns a link a slot of the replica, if fewer than `limit` are in use.
  mutating func assignSlot(to link: Int, limit: Int = slotLimit) -> Int? {
    guard usedSlots.nonzeroBitCount < limit else { return nil }
    let slot = (~usedSlots).trailingZeroBitCount
    usedSlots |= 1 << UInt64(slot)
    links[link].slot = slot
    return slot
  }

  /// Frees a link's slot and its pending keys.
  mutating func release(_ link: Int, now: Instant) {
    resends[link] = nil
    guard let slot = links[link].slot else { return }
    replica.linkDown(slot, now: now)
    usedSlots &= ~(1 << UInt64(slot))
    links[link].slot = nil
  }

  /// Sends a link every tuple, and all that come later.
  mutating func rewind(_ link: Int) {
    if !links[link].isReading, let slot = assignSlot(to: link, limit: Self.readerSlotLimit) {
      return replica.readerUp(slot)
    }
    if let slot = links[link].slot { return replica.rewindReader(slot) }
    if !feed.isKept { fillFeed() }
    (links[link].feedNext, links[link].feedStart) = (0, feed.end)
  }

  private mutating func fillFeed() {
    feed.isKept = true
    for tuple in replica.tuples() { feed.append(tuple.key, from: Self.elsewhere) }
  }

  /// Sends a link the present tuple of a key again.
  mutating func resend(_ key: UnsafeRawBufferPointer, on link: Int) {
    if let slot = links[link].slot { return replica.tell(slot, key) }
    if resends[link, default: []].count < Self.resendLimit { resends[link, default: []].append(Array(key)) }
  }

  /// Whether tuples may be pending for a link.
  func hasTuples(for link: Int, now: Instant) -> Bool {
    if let slot = links[link].slot { return replica.hasMessage(slot, now: now) }
    return resends[link] != nil || feed.next(from: links[link].feedNext) != nil
  }

  /// Writes a link's next tuple. Returns its length, 0 for one that is skipped, and nil when none is pending.
  mutating func writeTuple(_ link: Int, into buffer: UnsafeMutableRawBufferPointer) -> Int? {
    guard let slot = links[link].slot else {
      return nextKey(link)?.withUnsafeBytes { key in
        replica.find(key).map { ZGossipMessage.publish(key: key, value: $0.value).write(into: buffer) } ?? 0
      }
    }
    return replica.nextTuple(slot).map { ZGossipMessage.publish(key: $0, value: $1).write(into: buffer) }
  }

  /// Returns the next key for a link without a slot. Values that came over it since it began to read are skipped.
  private mutating func nextKey(_ link: Int) -> [UInt8]? {
    if let key = resends[link]?.popLast() { return key }
    resends[link] = nil
    while let entry = feed.next(from: links[link].feedNext) {
      links[link].feedNext = entry.number + 1
      if entry.source != link || entry.number < links[link].feedStart { return entry.key }
    }
    links[link].feedNext = feed.end
    return nil
  }
}
