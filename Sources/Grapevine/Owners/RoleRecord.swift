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
  /// The low bits of the hashes of keys whose instances are still ending.
  var ending: [UInt32] = []
  /// The fingerprint with which it last took over keys; 0 before the first.
  var agreed: UInt64 = 0
  /// No term of the member exceeds it.
  var ceiling: Int64 = 0

  /// The beginning of the keys of all roles.
  static let root: [UInt8] = Array("owners/".utf8)
}

/// The records of the other members that offer a role.
struct RoleRecords {
  struct Entry {
    let owner: KeyOwner
    let version: TupleVersion
    let record: RoleRecord
  }

  private let prefix: [UInt8]
  private(set) var entries: [MemberID: Entry] = [:]

  init(role: String) { prefix = RoleRecord.root + role.utf8 + [UInt8(ascii: "/")] }

  func key(of member: StableID) -> TupleKey { TupleKey(prefix + member.description.utf8) }

  /// Reads the tuples of the role, and returns the records whose `agreed` is new here.
  mutating func read(from node: borrowing Node, except own: StableID?) -> [RoleRecord] {
    let before: [MemberID: Entry] = exchange(&entries, with: [:])
    for tuple in node.tuples(prefix: prefix) where tuple.isEphemeral && tuple.key.count == prefix.count + 16 {
      let known: Entry? = before[tuple.version.writer]
      guard let entry = known?.version == tuple.version ? known : Self.entry(tuple), entry.owner.id != own
      else { continue }
      entries[tuple.version.writer] = entry
    }
    return entries.filter { $1.record.agreed != before[$0]?.record.agreed }.map(\.value.record)
  }

  private static func entry(_ tuple: Tuple) -> Entry? {
    guard let id = UInt64(String(decoding: tuple.key.suffix(16), as: UTF8.self), radix: 16),
      let record = try? tuple.decoded(as: RoleRecord.self)
    else { return nil }
    return Entry(
      owner: KeyOwner(id: StableID(id), run: tuple.version.writer), version: tuple.version, record: record)
  }
}
