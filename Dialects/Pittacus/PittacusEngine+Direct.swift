// Copies beyond the fanout, for what originals cannot repair.
//
// An original drops a message that arrives after a later one of the same originator, and keeps only the last one for
// repair (gossip.c, `gossip_handle_data`). So it gets this peer's messages directly, in order. And a message that comes
// directly from an original goes to all members, since other originals may not forward it.

import GrapevineCore

extension PittacusEngine {
  /// The largest cluster in which such copies are sent. Chosen here: originals fail beyond 20 originators.
  private static var directLimit: Int { 32 }
  /// Messages that a member acknowledges without sending one back, until it counts as a peer of ours. An original with 32
  /// members sends back 3 in 32, so it is mistaken once in 300,000 times. Chosen here.
  private static var echoLimit: UInt8 { 128 }

  /// The number of members that may get such a copy.
  @inline(__always)
  var directCount: Int {
    roster.count <= min(Self.directLimit, configuration.outputSlots / 4) ? roster.count : 0
  }

  /// Sends a message to the members that need a direct copy, besides the first `chosen` ones in `drawn`.
  mutating func sendDirectly(_ reference: UInt64, _ originator: PittacusID, besides chosen: Int) {
    for number in 0..<directCount {
      let place = roster.place(number)
      let isNeeded =
        originator == messageID ? mayBeOriginal(place) : !roster[place].member.speaks(as: originator)
      guard isNeeded, !(0..<chosen).contains(where: { Int(drawn[$0]) == place }) else { continue }
      enqueue(.data, to: roster[place].member.endpoint, subject: reference, limit: configuration.attempts)
    }
  }

  /// Whether the originator at `place`, which has an original's name, counts as one. Peers of ours take such names only in
  /// a crowd.
  func isOriginal(_ source: Endpoint, at place: Int) -> Bool {
    roster.count < Self.crowd || originators[place].formerHighest > 0
      || roster.find(source).map { roster[$0].isOriginal } ?? false
  }

  private func mayBeOriginal(_ place: Int) -> Bool {
    roster[place].isOriginal || roster[place].acknowledgements < Self.echoLimit
  }

  /// Notes a member that sends a message of this run back. Originals do not leave out its originator.
  mutating func noteEcho(of version: PittacusVersion, from source: Endpoint) {
    guard version.number > ownStart, let place = roster.find(source), log.find(version) != nil else { return }
    roster[place].isOriginal = true
  }
}

// A restarted original sends each message to three random members, and other originals drop it as old. If none of the
// three is ours, it is lost. So peers of ours enter its members several times, under other protocol versions, which it
// tells apart and never checks (member.c, `cluster_member_equals`).
extension PittacusEngine {
  /// Marks the subject of a MEMBER_LIST of aliases; the low bits are the version of the first.
  static var aliasFlag: UInt64 { 1 << 63 }
  /// Lists of aliases that an original gets. Chosen here: all peers together add at most 150 entries, half of what breaks
  /// an original as a seed. Among five originals and five of ours, one message in 24,000 is lost and not one in 20.
  private var aliasLists: Int { min(5, 50 / max(1, roster.count)) }

  mutating func sendAliases(to place: Int) {
    roster[place].needsAliases = false
    guard roster.count < PittacusWire.statusLimit else { return }
    for list in 0..<aliasLists {
      let first = UInt64(PittacusWire.version) + 1 + UInt64(list * recordsPerList)
      enqueue(
        .memberList, to: roster[place].member.endpoint, subject: Self.aliasFlag | first,
        limit: configuration.attempts)
    }
  }

  /// Writes aliases of this peer. They are the same for all runs with its id, so they do not pile up.
  func writeAliases(_ entry: OutputEntry, into bytes: UnsafeMutableRawBufferPointer) -> Int {
    var list = PittacusEncoder.List.members(entry.number, into: bytes)
    var alias = record(for: entry.destination)
    alias.uid &= 0xffff_0000
    for offset in 0..<recordsPerList {
      alias.version = UInt16(truncatingIfNeeded: entry.subject) + UInt16(truncatingIfNeeded: offset)
      list.append(alias)
    }
    return list.length
  }
}
