// Keys and signatures that prove the members' statements about themselves.

/// The public key of each entry of the member table, and the signature of its member's last statement.
struct MemberProofs: ~Copyable {
  /// For each entry a state, the key and the signature.
  private let bytes: FixedTable<UInt8>
  /// Whether proofs are kept: a cluster that does not sign needs none.
  let isOn: Bool

  private static var stride: Int { 1 + SignedFact.keyLength + SignedFact.signatureLength }
  private static var unknown: UInt8 { 0 }
  private static var bound: UInt8 { 1 }
  private static var signed: UInt8 { 2 }

  init(capacity: Int, isOn: Bool) {
    self.isOn = isOn
    bytes = FixedTable(count: isOn ? capacity * Self.stride : 1)
  }

  /// Returns the size in bytes of the proofs of `capacity` entries.
  static func bytes(capacity: Int) -> Int { capacity * stride }

  /// Whether an entry has a key.
  func isBound(_ place: Int) -> Bool { isOn && bytes[place * Self.stride] != Self.unknown }

  /// Whether the last statement of an entry's member is signed.
  func isSigned(_ place: Int) -> Bool { isOn && bytes[place * Self.stride] == Self.signed }

  /// Returns the key of an entry; empty when it has none.
  func key(_ place: Int) -> UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(
      start: bytes.pointer(at: place * Self.stride + 1), count: isBound(place) ? SignedFact.keyLength : 0)
  }

  /// Returns the signature of an entry; meaningful only when it is signed.
  func signature(_ place: Int) -> UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(
      start: bytes.pointer(at: place * Self.stride + 1 + SignedFact.keyLength),
      count: SignedFact.signatureLength)
  }

  /// Stores the key and the signature of a member's new statement.
  func set(_ place: Int, key: [UInt8], signature: [UInt8]) {
    guard isOn, key.count == SignedFact.keyLength, signature.count == SignedFact.signatureLength else {
      return
    }
    let start = place * Self.stride
    for index in 0..<SignedFact.keyLength { bytes[start + 1 + index] = key[index] }
    for index in 0..<SignedFact.signatureLength {
      bytes[start + 1 + SignedFact.keyLength + index] = signature[index]
    }
    bytes[start] = Self.signed
  }

  /// Marks an entry as unsigned, because its member's statement changed.
  func unsign(_ place: Int) {
    guard isSigned(place) else { return }
    bytes[place * Self.stride] = Self.bound
  }

  /// Removes an entry's key and signature, so that another member can use the entry.
  func clear(_ place: Int) {
    guard isOn else { return }
    bytes[place * Self.stride] = Self.unknown
  }
}
