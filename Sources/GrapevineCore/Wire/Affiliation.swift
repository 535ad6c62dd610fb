// The end of a CHALLENGE, from which the initiator decides whether an unknown process belongs to its cluster.
//
//   flags(1)  name(8)  seeds(1)  hashes(4 each), until the datagram ends

/// A sample of the seeds and members that the sender of a CHALLENGE knows.
struct Affiliation: Equatable {
  /// Whether the sender lists the initiator as a member.
  var listsInitiator: Bool = false
  /// Whether the sender bootstrapped its cluster, and was never told to join another member.
  var hasBootstrapped: Bool = false
  /// Whether the sender has no seeds, lists no live member, and no longer waits for members that it remembers.
  var isAlone: Bool = false
  /// The ID of the sender's name; 0 if it has no name.
  var name: UInt64 = 0
  /// The hashes of the seeds' addresses, followed by the hashes of the members' IDs and runs.
  private var hashes: SIMD8<UInt32> = SIMD8()
  private var seedCount: Int = 0
  private var count: Int = 0

  /// The maximum number of hashes. With more, a CHALLENGE would exceed three times the length of its HELLO.
  private static var hashLimit: Int { 7 }
  /// The maximum number of seeds, which leaves room for four members.
  private static var seedLimit: Int { 3 }

  init() {}

  init(from cursor: inout Cursor) throws(DecodeError) {
    let flags: UInt8 = try cursor.read(UInt8.self)
    (listsInitiator, hasBootstrapped, isAlone) = (flags & 1 != 0, flags & 2 != 0, flags & 4 != 0)
    name = try cursor.read(UInt64.self)
    seedCount = Int(try cursor.read(UInt8.self))
    while cursor.remaining > 0, !isFull { append(try cursor.read(UInt32.self)) }
    guard seedCount <= count else { throw .outOfRange }
  }

  func write(to writer: inout Writer) {
    var flags: UInt8 = listsInitiator ? 1 : 0
    if hasBootstrapped { flags |= 2 }
    if isAlone { flags |= 4 }
    writer.write(flags)
    writer.write(name)
    writer.write(UInt8(seedCount))
    for index in 0..<count { writer.write(hashes[index]) }
  }

  var hasSeeds: Bool { seedCount > 0 }
  var isFull: Bool { count == Self.hashLimit }
  var hasRoomForSeed: Bool { seedCount == count && seedCount < Self.seedLimit }

  /// Adds a seed. Seeds must be added before members.
  mutating func add(seed: Endpoint) {
    append(Self.hash(StableID(address: seed).value))
    seedCount += 1
  }

  mutating func add(member id: UInt64) { append(Self.hash(id)) }

  func contains(seed: Endpoint) -> Bool { contains(StableID(address: seed).value, in: 0..<seedCount) }

  func contains(member id: UInt64) -> Bool { contains(id, in: seedCount..<count) }

  private func contains(_ id: UInt64, in range: Range<Int>) -> Bool {
    range.contains { hashes[$0] == Self.hash(id) }
  }

  private mutating func append(_ hash: UInt32) {
    hashes[count] = hash
    count += 1
  }

  private static func hash(_ id: UInt64) -> UInt32 { UInt32(truncatingIfNeeded: id) }
}
