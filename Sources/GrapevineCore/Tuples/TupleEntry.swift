// The layout of a tuple in memory.

/// The fixed part of a tuple; all zero when the entry is free.
struct TupleEntry: BitwiseCopyable {
  var clock: UInt64 = 0
  var writer: UInt64 = 0
  /// The hash of the key and version, by which sets of tuples are compared.
  var hash: UInt64 = 0
  /// Its block in the arena; 0 when the entry is free, and then `lengths` is the next free index, plus 1.
  var block: UInt32 = 0
  /// 8 bits of the key's length, 24 of the value's.
  var lengths: UInt32 = 0

  init() {}

  var isFree: Bool { block == 0 }
  var keyLength: Int { Int(lengths >> 24) }
  var valueLength: Int { Int(lengths & 0xff_ffff) }
  var version: TupleVersion { TupleVersion(clock: TupleClock(bits: clock), writer: MemberID(writer)) }

  mutating func setLengths(key: Int, value: Int) {
    lengths = UInt32(truncatingIfNeeded: key) << 24 | UInt32(truncatingIfNeeded: value) & 0xff_ffff
  }
}

/// Properties of a tuple besides its key and value.
struct TupleTraits: OptionSet, BitwiseCopyable {
  let rawValue: UInt8

  /// It records a removal, and has no value.
  static let tombstone = TupleTraits(rawValue: 1)
  /// It expires.
  static let timed = TupleTraits(rawValue: 2)
  /// It is bound to its writer's membership.
  static let ephemeral = TupleTraits(rawValue: 4)
  /// This node wrote it and renews it before it expires. Never sent.
  static let renewed = TupleTraits(rawValue: 8)
  /// It is ephemeral and its writer is no member now. Never sent.
  static let hidden = TupleTraits(rawValue: 16)

  /// Traits that are the same on all members.
  static let shared: TupleTraits = [.tombstone, .timed, .ephemeral]
}

/// A version of a tuple outside of the table; it borrows its bytes.
struct TupleRecord {
  var key: UnsafeRawBufferPointer
  var value: UnsafeRawBufferPointer
  var clock: TupleClock
  var writer: UInt64
  var traits: TupleTraits
  /// When it expires, in milliseconds since 1970; 0 when it does not.
  var expiresAt: UInt64 = 0
  /// The milliseconds of a renewed tuple that is written here; otherwise 0. Never sent.
  var lifetime: UInt64 = 0

  var version: TupleVersion { TupleVersion(clock: clock, writer: MemberID(writer)) }

  /// Turns it into its own tombstone. All members derive the same one.
  mutating func end() {
    value = UnsafeRawBufferPointer(start: nil, count: 0)
    traits = .tombstone
    expiresAt = 0
  }

  /// The hash of everything in this version, so that two members with the same hashes have the same map. The keys of
  /// the function are public, since all members must compute the same. Forged collisions only make comparisons fall
  /// back to sending the whole map.
  var hash: UInt64 {
    var hash = SipHash(key: SecretKey(first: 0x7475_706c_6573, second: 0x7665_7273_696f_6e73))
    hash.add(key)
    hash.add(clock.bits)
    hash.add(writer)
    hash.add(UInt64(traits.intersection(.shared).rawValue))
    if traits.contains(.timed) { hash.add(expiresAt) }
    if !value.isEmpty { hash.add(value) }
    return max(1, hash.finish())
  }
}
