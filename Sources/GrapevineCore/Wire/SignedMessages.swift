// Signed statements of members about themselves.
//
//   SIGNED-ALIVE  the fields of ALIVE  key(32)  signature(64)
//   SIGNED-LEFT   id(8)  incarnation(v)  run(8)  signature(64)
//
// They replace ALIVE and LEFT, which are ignored in clusters with signatures. The signature covers, after the
// signer's own prefix:
//
//   kind(1)  cluster(8)  id(8)  the fields up to the key, or behind the id up to the signature
//
// The cluster field is the hash of its name, which is also the key of open frames. So a fact of one cluster
// is invalid in another.

extension MessageKind {
  static let signedAlive: UInt8 = 0x4d
  static let signedLeft: UInt8 = 0x4e
}

/// The bytes that are signed.
enum FactBytes {
  /// The bytes before the fields.
  static let header = 1 + 8 + 8

  /// Returns the bytes to sign for the fields of a message.
  static func fact(_ kind: UInt8, cluster: UInt64, id: UInt64, fields: UnsafeRawBufferPointer) -> [UInt8] {
    var fact: [UInt8] = []
    fact.reserveCapacity(header + fields.count)
    fact.append(kind)
    append(cluster, to: &fact)
    append(id, to: &fact)
    fact.append(contentsOf: fields)
    return fact
  }

  private static func append(_ number: UInt64, to fact: inout [UInt8]) {
    for shift in stride(from: UInt64(56), through: 0, by: -8) {
      fact.append(UInt8(truncatingIfNeeded: number >> shift))
    }
  }
}

/// SIGNED-LEFT: a member announces that it leaves.
struct SignedLeft: Equatable {
  var incarnation: UInt32
  var run: UInt64

  /// The maximum size of the message in bytes.
  static let lengthLimit = 1 + 8 + 5 + 8 + SignedFact.signatureLength

  init(incarnation: UInt32, run: UInt64) {
    self.incarnation = incarnation
    self.run = run
  }

  /// Reads the fields that are signed.
  init(from cursor: inout Cursor) throws(DecodeError) {
    incarnation = try cursor.readIncarnation()
    run = try cursor.read(UInt64.self)
    guard run != 0 else { throw .outOfRange }
  }

  /// Writes the fields that are signed.
  func write(to writer: inout Writer) {
    writer.writeVariable(UInt64(incarnation))
    writer.write(run)
  }
}
