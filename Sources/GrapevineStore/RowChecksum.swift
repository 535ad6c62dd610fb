// Detects rows that a disk has changed.

/// A checksum over the columns of a row, eight bytes a step.
///
/// Every step is a bijection of the 64 bits of its state, so a change within one step always changes them.
/// Only half of them are stored, so one damaged row in 4 billion passes. It detects damage, not tampering.
/// The multiplier is that of MurmurHash3's finaliser.
struct RowChecksum {
  private var state: UInt64 = 0x9e37_79b9_7f4a_7c15

  /// The 32 bits that are stored.
  var value: Int64 { Int64(Int32(truncatingIfNeeded: state)) }

  /// Adds a number.
  mutating func add(_ number: UInt64) {
    state = (state ^ number) &* 0xff51_afd7_ed55_8ccd
    state ^= state >> 32
  }

  /// Adds bytes and their count.
  mutating func add(_ bytes: [UInt8]) {
    add(UInt64(bytes.count))
    bytes.withUnsafeBytes { bytes in
      var offset = 0
      while offset + 8 <= bytes.count {
        add(UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)))
        offset += 8
      }
      var rest: UInt64 = 0
      for byte in bytes[offset...] { rest = rest << 8 | UInt64(byte) }
      if offset < bytes.count { add(rest) }
    }
  }
}
