// What a member tells the others about its offer of a role: the ephemeral tuple `owners/ROLE/ID`.

import GrapevineCore

/// The value of the tuple of an offer.
package struct RoleRecord: Codable, Equatable {
  /// Grows whenever the member ends all its instances and begins anew.
  var generation: UInt64 = 0
  /// Whether it takes no keys any more, and only ends its instances.
  var isLeaving: Bool = false
  /// The fingerprint of the offers that it knows. It runs no key that these give to another member, except those in `ending`.
  var view: UInt64 = 0
  /// The keys whose instances are still ending.
  var ending: Set<KeyMark> = []
  /// The fingerprint with which it last took over keys; 0 before the first.
  var agreed: UInt64 = 0
  /// No term of the member exceeds it.
  var ceiling: Int64 = 0
  /// The identity of its `StateStore`; left out without one.
  var store: UInt64?
  /// The number of its question while it cannot reach the store, and of the last question that it has answered; see `StoreWatch`.
  var asks: UInt32?
  var answers: UInt32?
  /// How its voters differ from the hosts of `view`; left out by a host with a fixed quorum.
  var roster: Roster?
  /// True if it serves requests to the role; left out otherwise.
  var serves: Bool?

  /// The beginning of the keys of all roles.
  static let root: [UInt8] = Array("owners/".utf8)

  /// Returns how many ending keys fit into a tuple. CBOR needs 5 bytes for each, and less than 136 for the other fields
  /// without the roster.
  static func endingLimit(valueLimit: Int) -> Int { max(0, valueLimit - 136) / 5 }
}

/// The low bits of the hash of a key. Keys with one mark only wait for each other.
package struct KeyMark: Hashable, Sendable, Codable, RawRepresentable {
  package let rawValue: UInt32

  package init(rawValue: UInt32) { self.rawValue = rawValue }
  package init(_ key: String) { self.init(hash: KeyPlacement.hash(key)) }
  init(hash: UInt64) { rawValue = UInt32(truncatingIfNeeded: hash) }
}

/// The records of the other members that offer a role.
struct RoleRecords {
  struct Entry {
    let owner: KeyOwner
    let version: TupleVersion
    let record: RoleRecord
  }

  let role: String
  private let prefix: [UInt8]
  private(set) var entries: [MemberID: Entry] = [:]
  /// The tuples that are no records.
  private var unreadable: Set<TupleKey> = []

  init(role: String) { (self.role, prefix) = (role, RoleRecord.root + role.utf8 + [UInt8(ascii: "/")]) }

  func key(of member: StableID) -> TupleKey { TupleKey(prefix + member.description.utf8) }

  func member(ending key: KeyMark) -> MemberID? { entries.first { $1.record.ending.contains(key) }?.key }

  /// Returns when a host has ended its offer itself; nil while it lasts, or when the host has failed.
  func withdrawal(of host: KeyOwner, in node: borrowing Node) -> TupleClock? {
    if let entry = entries[host.run] { return entry.record.isLeaving ? entry.version.clock : nil }
    guard let stored = key(of: host.id).bytes.withUnsafeBytes({ node.storedTuple(at: $0) }),
      stored.isTombstone,
      stored.tuple.version.writer == host.run
    else { return nil }
    return stored.tuple.version.clock
  }

  /// Reads the tuples of the role, and returns the records whose `agreed` is new here.
  mutating func read(from node: borrowing Node, except own: StableID?, notices: inout [Notice])
    -> [RoleRecord]
  {
    let before: [MemberID: Entry] = exchange(&entries, with: [:])
    let reported: Set<TupleKey> = exchange(&unreadable, with: [])
    // Longer keys belong to roles whose names begin with this one's.
    for tuple in node.tuples(prefix: prefix) where tuple.key.count == prefix.count + 16 {
      guard let id = UInt64(String(decoding: tuple.key.suffix(16), as: UTF8.self), radix: 16),
        StableID(id) != own
      else { continue }
      let known: Entry? = before[tuple.version.writer]
      if let entry = known?.version == tuple.version ? known : Self.entry(tuple, of: StableID(id)) {
        entries[tuple.version.writer] = entry
      } else {
        unreadable.insert(tuple.name)
        if !reported.contains(tuple.name) {
          notices.append(Notice(.offerUnreadable, name: tuple.name.description))
        }
      }
    }
    return entries.filter { $1.record.agreed != before[$0]?.record.agreed }.map(\.value.record)
  }

  private static func entry(_ tuple: Tuple, of id: StableID) -> Entry? {
    guard tuple.isEphemeral, let record = try? tuple.decoded(as: RoleRecord.self) else { return nil }
    return Entry(owner: KeyOwner(id: id, run: tuple.version.writer), version: tuple.version, record: record)
  }
}

// What the records say together.
extension RoleRecords {
  /// The records of the members that take keys.
  var offers: [Entry] { entries.values.filter { !$0.record.isLeaving } }

  /// Returns the fingerprint of a set of offers.
  static func view(of offers: [(run: MemberID, generation: UInt64)]) -> UInt64 {
    offers.reduce(1) { sum, offer in
      var hash: SipHash = SipHash(key: SecretKey(first: offer.run.value, second: offer.generation))
      return sum &+ hash.finish()
    }
  }

  /// Whether at least half of the hosts, this member counted, announce the view that consists of themselves. They then divide all
  /// keys among themselves, and know nothing of this member's offer. A smaller group is the odd one out, as with a full map.
  ///
  /// - Parameter isOutdated: Whether a record is from a returning minority, which runs no keys.
  func hasClosedGroup(ignoring isOutdated: (RoleRecord) -> Bool) -> Bool {
    let offers: [Entry] = offers
    return Dictionary(grouping: offers.filter { !isOutdated($0.record) }, by: \.record.view).contains {
      view, group in
      2 * group.count > offers.count
        && Self.view(of: group.map { ($0.owner.run, $0.record.generation) }) == view
    }
  }

  /// Returns whether members with another store go before one with this store. A store with which keys have been taken over goes
  /// first, then the one with more hosts, and then the greater number.
  ///
  /// - Parameter hasRun: Whether this member has taken over keys; nil before its offer, when any other store goes first.
  func hasStore(before own: UInt64, hasRun: Bool?) -> Bool {
    let groups: [UInt64?: [RoleRecord]] = Dictionary(grouping: offers.map(\.record), by: \.store)
    func rank(_ store: UInt64) -> (Int, Int, UInt64) {
      let (hosts, isOwn): ([RoleRecord], Bool) = (groups[store] ?? [], store == own && hasRun != nil)
      let isUsed: Bool = isOwn && hasRun == true || hosts.contains { $0.agreed != 0 }
      return (isUsed ? 1 : 0, hosts.count + (isOwn ? 1 : 0), store)
    }
    return groups.keys.contains { $0.map { rank($0) > rank(own) } ?? false }
  }
}
