// The members on a disk, as bytes: the file `DIR/members`.
//
// All numbers are unsigned and big-endian.
//
//   bytes   content
//   8       magic: "GVMEMBER"
//   2       version of the format: 2
//   4       the node's own incarnation
//   1 + n   the length of the node's own name, 0 to 64, and the name in UTF-8; 0 for none
//   4       the number of records
//   8       FNV-1a of all bytes before
//           for each record:
//   8         the member's run, not 0
//   4         its incarnation
//   16        its IPv6 address; IPv4 in mapped form
//   4         the interface of a link-local address, else 0
//   2         its port
//   1 + n     the length of its name, 0 to 64, and the name in UTF-8; 0 for none
//   8         FNV-1a of the record's bytes before, preceded by the two bytes of the version
//
// Version 1 has no checksums but one of the whole file at its end. It is read and not written.
//
// The checksums find damage, not malice: a program that can write here can name any members. Every step of FNV-1a is
// a bijection of its state, so a change of any single byte changes it. Source: Fowler, Noll and Vo, 1991.

import GrapevineCore

/// The members, the node's name and its incarnation, as kept over a restart.
struct StoredSnapshot: Sendable, Equatable {
  /// The node's own name; empty for none.
  var name: String
  var snapshot: MemberSnapshot
}

/// The damage of a snapshot, in words.
struct SnapshotDamage: Error, Equatable {
  let reason: String
  /// The version that the file says it has, when that is a later one than this program knows.
  var newerVersion: UInt16?
}

/// Between a snapshot and its bytes; no input traps.
enum SnapshotFormat {
  /// The longest file read or written, in bytes. Chosen here: it takes little time and memory to read, and
  /// `recordLimit` members are far more than are needed to find the others.
  static let byteLimit = 4 << 20
  /// The records in a file at most: as many as fit when all names are of the greatest length.
  static let recordLimit = (byteLimit - headLimit) / (recordBytes + Member.nameLimit)

  static let magic = Array("GVMEMBER".utf8)
  static let version: UInt16 = 2
  /// The last version that a later program is expected to write. Chosen here: of 16 bits in a damaged version, one alone
  /// leads there.
  static let expectedVersion: UInt16 = version + 3
  /// The bytes before the records at most.
  private static let headLimit = 8 + 2 + 4 + 1 + Member.nameLimit + 4 + 8
  /// The bytes of a record without a name.
  private static let recordBytes = 8 + 4 + 16 + 4 + 2 + 1 + 8

  /// The bytes of a snapshot: of its first `recordLimit` members, without any that could not be read back.
  static func encode(_ stored: StoredSnapshot) -> [UInt8] {
    let members = stored.snapshot.members.lazy.filter(isStorable).prefix(recordLimit)
    var writer = SnapshotBytes()
    writer.bytes.reserveCapacity(headLimit + members.count * (recordBytes + 16))
    writer.bytes += magic
    writer.append(version)
    writer.append(stored.snapshot.incarnation)
    writer.append(name: stored.name.utf8.count <= Member.nameLimit ? stored.name : "")
    writer.append(UInt32(members.count))
    writer.append(checksum(writer.bytes[...]))
    for member in members { writer.append(member) }
    return writer.bytes
  }

  private static func isStorable(_ member: RememberedMember) -> Bool {
    member.endpoint.isUsable && (member.name?.utf8.count ?? 0) <= Member.nameLimit
  }

  /// Reads a snapshot.
  ///
  /// - Throws: `SnapshotDamage` for all bytes but the exact output of `encode`, in this version or in version 1.
  static func decode(_ bytes: [UInt8]) throws(SnapshotDamage) -> StoredSnapshot {
    guard bytes.count <= byteLimit else {
      throw SnapshotDamage(reason: "it has \(bytes.count) bytes; at most \(byteLimit) are read")
    }
    guard bytes.starts(with: magic) else {
      throw SnapshotDamage(reason: "it does not begin as a snapshot does")
    }
    var reader = SnapshotReader(bytes: bytes.dropFirst(magic.count))
    let found: UInt16 = try reader.number()
    switch found {
    case 1: reader.bytes = try withoutChecksum(bytes)
    case version: reader.bytes = bytes[...]
    default:
      throw SnapshotDamage(
        reason: "it is of format version \(found); this program reads up to version \(version)",
        newerVersion: found > version ? found : nil)
    }
    return try reader.snapshot(hasChecksums: found == version)
  }

  /// Verifies the checksum at the end of a file, and returns the bytes before it.
  static func withoutChecksum(_ bytes: [UInt8]) throws(SnapshotDamage) -> ArraySlice<UInt8> {
    var trailer = SnapshotReader(bytes: bytes.suffix(8))
    guard try trailer.number() == checksum(bytes.dropLast(8)) else {
      throw SnapshotDamage(reason: "its checksum is wrong: it was cut short or changed")
    }
    return bytes.dropLast(8)
  }

  /// The intact parts of a damaged file: each record with a correct checksum, at any offset, and the head if its
  /// checksum is correct.
  ///
  /// - Returns: Nil when there is no intact record, as in a file of version 1 or of another program.
  static func salvage(_ bytes: [UInt8]) -> StoredSnapshot? {
    var stored = StoredSnapshot(name: "", snapshot: MemberSnapshot())
    var reader = SnapshotReader(bytes: bytes.prefix(byteLimit))
    if let (head, _) = try? reader.head(hasChecksum: true) {
      stored = head
    } else {
      reader.bytes = bytes.prefix(byteLimit)
    }
    while reader.bytes.count >= recordBytes {
      let start = reader.bytes
      if let member = try? reader.record() {
        stored.snapshot.members.append(member)
      } else {
        reader.bytes = start.dropFirst()
      }
    }
    return stored.snapshot.members.isEmpty ? nil : stored
  }

  static func checksum(_ bytes: ArraySlice<UInt8>, from start: UInt64 = 0xcbf2_9ce4_8422_2325) -> UInt64 {
    var hash = start
    for byte in bytes { hash = (hash ^ UInt64(byte)) &* 0x0000_0100_0000_01b3 }
    return hash
  }

  /// The checksum of a record, which is another one in each version: a later one is not taken for damage of this one.
  static func checksum(ofRecord bytes: ArraySlice<UInt8>) -> UInt64 {
    checksum(bytes, from: checksum([UInt8(version >> 8), UInt8(version & 0xff)]))
  }
}

/// Bytes in the making.
struct SnapshotBytes {
  var bytes: [UInt8] = []

  mutating func append<Number: FixedWidthInteger>(_ number: Number) {
    withUnsafeBytes(of: number.bigEndian) { bytes += $0 }
  }

  /// Appends a record with its checksum.
  mutating func append(_ member: RememberedMember) {
    let start = bytes.count
    append(member.run.value)
    append(member.incarnation)
    append(member.endpoint.high)
    append(member.endpoint.low)
    append(member.endpoint.scope)
    append(member.endpoint.port)
    append(name: member.name ?? "")
    append(SnapshotFormat.checksum(ofRecord: bytes[start...]))
  }

  /// Appends a name of at most `Member.nameLimit` bytes.
  mutating func append(name: String) {
    bytes.append(UInt8(truncatingIfNeeded: name.utf8.count))
    bytes += name.utf8
  }
}

/// Bytes not read yet; every read checks that there are enough.
struct SnapshotReader {
  var bytes: ArraySlice<UInt8>

  private mutating func take(_ count: Int) throws(SnapshotDamage) -> ArraySlice<UInt8> {
    guard bytes.count >= count else { throw SnapshotDamage(reason: "it ends too early") }
    defer { bytes = bytes.dropFirst(count) }
    return bytes.prefix(count)
  }

  mutating func number<Number: FixedWidthInteger & UnsignedInteger>() throws(SnapshotDamage) -> Number {
    var number: UInt64 = 0
    for byte in try take(MemoryLayout<Number>.size) { number = number << 8 | UInt64(byte) }
    return Number(truncatingIfNeeded: number)
  }

  mutating func name() throws(SnapshotDamage) -> String? {
    let count: UInt8 = try number()
    guard count > 0 else { return nil }
    guard count <= Member.nameLimit, let name = String(validating: try take(Int(count)), as: UTF8.self) else {
      throw SnapshotDamage(reason: "a name in it is none that a member may have")
    }
    return name
  }

  /// The node's own name and incarnation, and how many records follow.
  mutating func head(hasChecksum: Bool) throws(SnapshotDamage) -> (stored: StoredSnapshot, count: Int) {
    let start = bytes
    _ = try take(SnapshotFormat.magic.count + 2)
    let incarnation: UInt32 = try number()
    let stored = StoredSnapshot(name: try name() ?? "", snapshot: MemberSnapshot(incarnation: incarnation))
    let count: UInt32 = try number()
    if hasChecksum { try check(SnapshotFormat.checksum(start.prefix(start.count - bytes.count)), "its head") }
    return (stored, Int(count))
  }

  /// All of a snapshot; `record` reads one of its records.
  mutating func snapshot(hasChecksums: Bool) throws(SnapshotDamage) -> StoredSnapshot {
    let (head, count) = try head(hasChecksum: hasChecksums)
    var stored = head
    for _ in 0..<count { stored.snapshot.members.append(try hasChecksums ? record() : content()) }
    guard bytes.isEmpty else {
      throw SnapshotDamage(reason: "it has \(bytes.count) bytes after its last record")
    }
    return stored
  }

  /// A record of version 2, with its checksum.
  mutating func record() throws(SnapshotDamage) -> RememberedMember {
    let start = bytes
    let member = try content()
    try check(SnapshotFormat.checksum(ofRecord: start.prefix(start.count - bytes.count)), "a record in it")
    return member
  }

  /// A record without its checksum.
  mutating func content() throws(SnapshotDamage) -> RememberedMember {
    let run: UInt64 = try number()
    let incarnation: UInt32 = try number()
    let endpoint = Endpoint(
      high: try number(), low: try number(), scope: try number(), port: try number())
    guard run != 0, endpoint.isUsable else { throw SnapshotDamage(reason: "a record in it names no member") }
    return RememberedMember(
      run: MemberID(run), name: try name(), endpoint: endpoint, incarnation: incarnation)
  }

  private mutating func check(_ expected: UInt64, _ part: String) throws(SnapshotDamage) {
    let found: UInt64 = try number()
    guard found == expected else {
      throw SnapshotDamage(reason: "the checksum of \(part) is wrong: it was cut short or changed")
    }
  }
}
