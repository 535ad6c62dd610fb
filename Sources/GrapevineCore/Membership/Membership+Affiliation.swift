// Decides whether an unknown process at a known address belongs to this cluster.
//
// An address proves nothing, because another cluster may reuse it. A random cluster ID would not help either: a member
// that restarts without data has lost it. So the process must have something in common with this node: a name, a member
// or a seed.

extension MemberEntry {
  /// Whether the member is alive, or was remembered across a restart and has not been found yet. The address of any other
  /// member may belong to another cluster by now.
  fileprivate var isCurrent: Bool { isLiving || isRecalled && !isFree && !isForgotten }
}

extension Membership {
  /// The maximum number of table entries that are examined for one HELLO, which anybody can send.
  private static var sampleLimit: Int { 256 }

  /// Returns what this node tells the sender of a HELLO about its cluster; nil if it keeps no member list.
  func affiliation(for hello: Hello, from source: Endpoint, _ contacts: borrowing Contacts, ownRuns: OwnRuns)
    -> Affiliation?
  {
    guard isOpen else { return nil }
    var affiliation = Affiliation()
    affiliation.name = rules.name.isEmpty ? 0 : own.id
    affiliation.listsInitiator =
      table.place(ofAnyRun: hello.sender) != nil
      || table.find(StableID(address: source).value).map { table[$0].isCurrent } ?? false
    affiliation.hasBootstrapped = contacts.hasNone(besides: own.address)
    affiliation.isAlone = !sync.isNewcomer && others == 0 && contacts.namesNone(besides: own.address)
    // The nonce varies the sample, so that a retry can succeed where two long lists overlap only in part.
    let start: Int = Int(hello.nonce >> 40)
    let seeds: ArraySlice<Endpoint> = contacts.named
    for step in 0..<seeds.count where affiliation.hasRoomForSeed {
      let seed: Endpoint = seeds[(start + step) % seeds.count]
      if seed != own.address, seed.isOfUse(to: source) { affiliation.add(seed: seed) }
    }
    let entries: Int = table.placesUsed - 1
    for step in 0..<min(entries, Self.sampleLimit) where !affiliation.isFull {
      let place: Int = 1 + (start + step) % entries
      if table[place].isCurrent { affiliation.add(member: table[place].id) }
      // The initiator may have seen a remembered member leave since. Unlike an address, its run is still proof then.
      if table[place].isRecalled, table[place].isCurrent, !affiliation.isFull {
        affiliation.add(member: table[place].run)
      }
    }
    // An initiator that left before this node restarted is no longer listed, and knows this node only by an earlier run.
    for run in ownRuns.origins where !affiliation.isFull { affiliation.add(member: run) }
    return affiliation
  }

  /// Returns whether the process that answered at `source` belongs to this node's cluster.
  func isOwnCluster(_ theirs: Affiliation, at source: Endpoint, _ contacts: borrowing Contacts) -> Bool {
    if theirs.listsInitiator || theirs.name != 0 && table.find(theirs.name) != nil { return true }
    // The first member of a cluster knows nobody after it restarts without data. New members may reach a seed before we do.
    if contacts.named.contains(source), theirs.hasBootstrapped || theirs.isAlone { return true }
    if theirs.isAlone, theirs.name == 0 { return true }
    if contacts.named.contains(where: theirs.contains(seed:)) || theirs.contains(member: own.id) {
      return true
    }
    return (1..<max(1, table.placesUsed)).contains { place in
      let entry: MemberEntry = table[place]
      guard !entry.isFree else { return false }
      if theirs.contains(member: entry.run) { return true }
      return entry.endpoint != source
        && (theirs.contains(seed: entry.endpoint) || entry.isCurrent && theirs.contains(member: entry.id))
    }
  }
}
